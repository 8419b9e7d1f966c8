//! Tasks of workflows: submitted in the entries that make them due.

use std::collections::BTreeSet;

use covey_types::{ContentId, ids::NodeId};

use crate::{
    balancer::ApplyContext,
    cluster_state::{ApplyResponse, ApplyResult, ClusterState},
    workflows::WorkflowCommand,
};

impl ClusterState {
    /// Returns the files that the open jobs of the submitter `node`, its schedules, and later steps
    /// of its workflows need, each once.
    #[must_use]
    pub fn job_inputs(&self, node: NodeId) -> Vec<ContentId> {
        let of_steps = self.workflows.iter().flat_map(|workflow| workflow.files(node));
        let schedules = self.schedules.iter().filter(|(_, schedule)| schedule.owner == node);
        let of_schedules = schedules.flat_map(|(_, schedule)| schedule.plan.task.job_inputs());
        let of_jobs = self.tasks.job_inputs(node);
        let files: BTreeSet<_> = of_steps.chain(of_schedules).chain(of_jobs).collect();
        files.into_iter().collect()
    }

    /// Returns the files that the schedules of all nodes need, each with the node that keeps them.
    #[must_use]
    pub fn schedule_inputs(&self) -> Vec<(ContentId, NodeId)> {
        let schedules = self.schedules.iter().map(|(_, schedule)| schedule);
        let inputs = schedules.map(|schedule| (schedule.plan.task.job_inputs(), schedule.owner));
        inputs.flat_map(|(files, owner)| files.map(move |files| (files, owner))).collect()
    }

    /// Applies a command of workflows, and submits the tasks that follow.
    pub(super) fn apply_workflow_command(
        &mut self,
        context: ApplyContext,
        command: WorkflowCommand,
    ) -> ApplyResult {
        let mut events = Vec::new();
        self.workflows.apply(context, command, &mut self.tasks, &mut events)?;
        self.change_log.note(context.by, context.at, events);
        Ok(ApplyResponse::Workflows)
    }

    /// Continues the workflows whose tasks are among `ending` and have ended.
    pub(super) fn settle_workflows(&mut self, context: ApplyContext, ending: &[u64]) {
        let mut events = Vec::new();
        self.workflows.settle(context, ending, &mut self.tasks, &mut events);
        self.change_log.note(context.by, context.at, events);
    }
}
