//! The log and the state as an observer gets them: without what jobs are started with, and print.
//!
//! An observer applies the redacted entries like any others, so they must have the same effects.
//! Only workflows read the texts of jobs: the references in their plans, and the output of the steps
//! that these name. Both therefore stay.

use super::{ClusterState, Proposal, ProposalEntry};
use crate::{
    schedules::ScheduleCommand,
    tasks::{AttemptEnd, TaskCommand, TaskValue, filler},
    workflows::WorkflowCommand,
};

impl ProposalEntry {
    /// Redacts the jobs in the entry.
    pub fn redact(&mut self) {
        match &mut self.proposal {
            Proposal::Tasks(TaskCommand::Submit(tasks)) => {
                tasks.iter_mut().for_each(|task| task.redact(filler));
            }
            Proposal::Tasks(TaskCommand::Settle(settlements)) => {
                for settlement in settlements {
                    if let AttemptEnd::Done { value, .. } = &mut settlement.end {
                        value.redact(!self.private_outputs.contains(&settlement.task));
                    }
                }
            }
            Proposal::Tasks(TaskCommand::MergeOverlay(overlay)) => {
                overlay.tasks.values_mut().for_each(|task| task.redact_merged());
            }
            Proposal::Schedules(
                ScheduleCommand::Add { plan, .. }
                | ScheduleCommand::Change { plan, .. }
                | ScheduleCommand::MergeOverlay { added: Some(plan), .. },
            ) => plan.task.redact(filler),
            Proposal::Workflows(WorkflowCommand::Start { plan, .. }) => plan.redact(),
            Proposal::Tasks(_)
            | Proposal::Schedules(_)
            | Proposal::Workflows(_)
            | Proposal::Coordination(_)
            | Proposal::Settings(_)
            | Proposal::Quota(_)
            | Proposal::Names(_)
            | Proposal::ResetRate(_)
            | Proposal::Market(_)
            | Proposal::Sessions(_)
            | Proposal::Questions(_) => {}
        }
    }
}

impl ClusterState {
    /// Redacts the jobs, the schedules and the workflows.
    pub fn redact(&mut self) {
        self.tasks.redact();
        self.schedules.redact();
        self.workflows.redact();
    }

    /// Returns the [`ProposalEntry::private_outputs`] of a proposal. Its proposer finds them, because
    /// the leader may send the entry to an observer long after the workflows have ended.
    #[must_use]
    pub fn private_outputs(&self, proposal: &Proposal) -> Vec<u64> {
        let Proposal::Tasks(TaskCommand::Settle(settlements)) = proposal else {
            return Vec::new();
        };

        settlements
            .iter()
            .filter(|it| matches!(it.end, AttemptEnd::Done { value: TaskValue::Job(_), .. }))
            .map(|settlement| settlement.task)
            .filter(|task| !self.workflows.passes_on(*task))
            .collect()
    }
}
