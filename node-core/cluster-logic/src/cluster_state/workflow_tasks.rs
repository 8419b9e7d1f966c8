//! Tasks of workflows: submitted in the entries that make them due.

use std::collections::BTreeSet;

use covey_types::{ContentId, ids::NodeId};

use crate::{
    cluster_state::{ApplyResponse, ApplyResult, ClusterState},
    tasks::ApplyContext,
    workflows::WorkflowCommand,
};

impl ClusterState {
    /// Returns the files that the open jobs of the submitter `node`, its schedules, and later steps
    /// of its workflows need, each once.
    #[must_use]
    pub fn job_inputs(&self, node: NodeId) -> Vec<ContentId> {
        let step_files = self.workflows.iter().flat_map(|workflow| workflow.files(node));
        let schedules = self.schedules.iter().filter(|(_, schedule)| schedule.owner == node);
        let schedule_files = schedules.flat_map(|(_, schedule)| schedule.plan.task.job_inputs());
        let job_files = self.tasks.job_inputs(node);
        let files: BTreeSet<_> = step_files.chain(schedule_files).chain(job_files).collect();
        files.into_iter().collect()
    }

    /// Returns the files that the schedules of all nodes need, each with the node that keeps them.
    #[must_use]
    pub fn schedule_inputs(&self) -> Vec<(ContentId, NodeId)> {
        let schedules = self.schedules.iter().map(|(_, schedule)| schedule);
        let inputs = schedules.map(|schedule| (schedule.plan.task.job_inputs(), schedule.owner));
        inputs.flat_map(|(files, owner)| files.map(move |file| (file, owner))).collect()
    }

    /// Applies a command of workflows, and submits the tasks that follow.
    pub(super) fn apply_workflow_command(
        &mut self,
        context: ApplyContext,
        command: WorkflowCommand,
    ) -> ApplyResult {
        let mut events = Vec::new();
        self.workflows.apply(context, command, &mut self.tasks, &mut events)?;
        self.change_log.record(context.by, context.at, events);
        Ok(ApplyResponse::Workflows)
    }

    /// Continues the workflows whose tasks are among `ending_tasks` and have ended.
    pub(super) fn settle_workflows(&mut self, context: ApplyContext, ending_tasks: &[u64]) {
        let mut events = Vec::new();
        self.workflows.settle(context, ending_tasks, &mut self.tasks, &mut events);
        self.change_log.record(context.by, context.at, events);
    }
}
