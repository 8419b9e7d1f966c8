//! Authorisation of proposals: which role a node needs, and on whose behalf it may act.
//!
//! The Raft leader checks each proposal here before it appends the proposal to the log. Some rules
//! mention an *overlay*: the copy of the state in which the survivor of a two-node cluster keeps
//! running jobs, and which it merges into the log once it has a majority again.

use std::collections::BTreeMap;

use covey_types::{certificate::Role, ids::NodeId};

use super::{Proposal, ProposalEntry};
use crate::{
    questions::QuestionCommand, schedules::ScheduleCommand, tasks::TaskCommand,
    workflows::WorkflowCommand,
};

impl ProposalEntry {
    /// Returns `true` if `leader` may append this entry to the log (invariant A6 in
    /// `cluster_state`). `sender` is the authenticated node that the entry came from, which may be
    /// the leader itself. `roles` lists all members.
    ///
    /// Statements about agents and stewards need a further check: see [`Proposal::hosts`] and
    /// [`Proposal::steward_keys`].
    #[must_use]
    pub fn is_authorised(
        &self,
        sender: NodeId,
        leader: NodeId,
        roles: &BTreeMap<NodeId, Role>,
    ) -> bool {
        if self.actor != sender {
            return false;
        }

        let Some(&role) = roles.get(&sender) else { return false };
        if role < self.proposal.required_role(roles.len()) {
            return false;
        }

        // Only the leader may act on behalf of other members. It has to, because it ends their
        // expired leases and removes lost nodes from lock queues.
        sender == leader || self.proposal.is_allowed_for(sender)
    }
}

impl Proposal {
    /// Returns the lowest role that may submit the proposal in a cluster of `member_count` members.
    fn required_role(&self, member_count: usize) -> Role {
        match self {
            Self::Coordination(command) if command.is_forced() => Role::Admin,
            Self::Coordination(_) => Role::Worker,

            Self::Tasks(TaskCommand::SetStrategy { .. } | TaskCommand::Cancel(_)) => Role::Admin,
            Self::Tasks(TaskCommand::MergeOverlay(tasks)) if tasks.cancels() => Role::Admin,
            // An overlay reports on the tasks of all members. A mere worker may do that only as the
            // survivor of a two-node cluster.
            Self::Tasks(TaskCommand::MergeOverlay(_))
            | Self::Schedules(ScheduleCommand::MergeOverlay { .. })
                if member_count > 2 =>
            {
                Role::Admin
            }
            // A job can run any program, so it needs the same role as starting an agent.
            Self::Tasks(TaskCommand::Submit(tasks))
                if tasks.iter().any(|task| task.queue.is_job()) =>
            {
                Role::Admin
            }
            Self::Tasks(_) => Role::Worker,

            Self::Quota(_) | Self::Names(_) => Role::Worker,
            Self::Settings(_) | Self::ResetRate(_) => Role::Admin,
            Self::Market(command) => command.required_role(),

            Self::Sessions(command) if command.is_forced() => Role::Admin,
            Self::Sessions(_) => Role::Worker,

            Self::Schedules(command) if command.is_planned() => Role::Worker,
            // A worker may enter the runs of its overlay, unless that also adds a schedule.
            Self::Schedules(ScheduleCommand::MergeOverlay { added: None, .. }) => Role::Worker,
            Self::Schedules(_) => Role::Admin,

            // An answer states the role of the person who gave it, and the node must really have
            // that role. It must be at least a worker, because observers may not change anything.
            Self::Questions(QuestionCommand::Answer { role, .. }) => (*role).max(Role::Worker),
            Self::Questions(_) => Role::Worker,

            Self::Workflows(WorkflowCommand::Start { plan, .. }) if !plan.has_jobs() => {
                Role::Worker
            }
            Self::Workflows(WorkflowCommand::Withdraw { .. }) => Role::Worker,
            Self::Workflows(_) => Role::Admin,
        }
    }

    /// Returns `true` unless the proposal acts on behalf of a node other than `member`. Only
    /// coordination commands can do so, for example by naming a lock's holder. All other commands
    /// act for [`ProposalEntry::actor`].
    fn is_allowed_for(&self, member: NodeId) -> bool {
        match self {
            Self::Coordination(command) => command.is_allowed_for(member),
            Self::Settings(_)
            | Self::Quota(_)
            | Self::Names(_)
            | Self::ResetRate(_)
            | Self::Market(_)
            | Self::Sessions(_)
            | Self::Tasks(_)
            | Self::Schedules(_)
            | Self::Questions(_)
            | Self::Workflows(_) => true,
        }
    }
}
