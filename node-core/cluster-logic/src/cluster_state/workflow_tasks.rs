//! Tasks of workflows, and the files that future jobs need.
//!
//! The log entry that makes a step of a workflow due also submits the task of that step. No node
//! has to drive a workflow, so no failure can leave it stuck between two steps.

use std::collections::BTreeSet;

use covey_types::{ContentId, ids::NodeId};

use crate::{
    cluster_state::{ApplyResponse, ApplyResult, ClusterState},
    tasks::ApplyContext,
    workflows::WorkflowCommand,
};

impl ClusterState {
    /// Returns the files that the submitter `node` still needs, without duplicates: for its open
    /// jobs, its schedules, and the later steps of its workflows.
    #[must_use]
    pub fn job_inputs(&self, node: NodeId) -> Vec<ContentId> {
        let mut files: BTreeSet<ContentId> = BTreeSet::new();
        files.extend(self.tasks.job_inputs(node));

        for (_, schedule) in self.schedules.iter() {
            if schedule.owner == node {
                files.extend(schedule.plan.task.job_inputs());
            }
        }

        for workflow in self.workflows.iter() {
            files.extend(workflow.files(node));
        }

        files.into_iter().collect()
    }

    /// Returns the files that the schedules of all nodes need, each with the node that keeps them.
    #[must_use]
    pub fn schedule_inputs(&self) -> Vec<(ContentId, NodeId)> {
        let mut inputs = Vec::new();
        for (_, schedule) in self.schedules.iter() {
            for file in schedule.plan.task.job_inputs() {
                inputs.push((file, schedule.owner));
            }
        }
        inputs
    }

    /// Applies a workflow command, and submits the tasks of any steps that become due.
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

    /// Advances the workflows that waited for one of `ending_tasks`. A listed task is ignored if it
    /// is still open, for example because it is being retried.
    pub(super) fn settle_workflows(&mut self, context: ApplyContext, ending_tasks: &[u64]) {
        let mut events = Vec::new();
        self.workflows
            .settle(context, ending_tasks, &mut self.tasks, &mut events);
        self.change_log.record(context.by, context.at, events);
    }
}
