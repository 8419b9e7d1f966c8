//! Proposals on names to the Raft group, and the progress of each machine in its log.

use std::collections::BTreeMap;

use covey_cluster_logic::{
    cluster_state::{ApplyError, ApplyResponse, NameCommandError, ProposalId},
    name_leases::{self, NameLeases},
};
use covey_node_logic::Input;
use covey_types::{NodeId, Ticket};

use crate::world::{World, group::GroupStep, shell::SimEvent};

/// Id of a proposal: the machine, its boot count, and the ticket.
type ProposalKey = (usize, u64, Ticket);

/// Pending proposals, and the progress of each machine.
#[derive(Debug, Default)]
pub(super) struct Names {
    /// Pending proposals, each with the world time at which its retries end.
    proposals: BTreeMap<ProposalKey, (name_leases::NameLeaseCommand, u64)>,
    /// Log revision that each process has applied, by machine and boot count.
    applied_revisions: BTreeMap<(usize, u64), u64>,
}

impl World {
    /// Time for which a proposal is retried, in microseconds.
    const PROPOSAL_TIMEOUT: u64 = 5_000_000;
    /// Pause between two attempts of a proposal, in microseconds.
    const PROPOSAL_RETRY_PAUSE: u64 = 100_000;
    /// Share of lost responses, per thousand; a lost response causes a retry.
    const RESPONSE_LOSS_PERMILLE: u32 = 100;

    /// Holders of names in the Raft group.
    #[must_use]
    pub fn name_leases(&self) -> &NameLeases {
        self.group.cluster_state.name_leases()
    }

    pub(super) fn propose_names(
        &mut self,
        machine: usize,
        ticket: Ticket,
        command: name_leases::NameLeaseCommand,
    ) {
        let key = (machine, self.machine(machine).boot_count, ticket);
        let deadline = self.now + Self::PROPOSAL_TIMEOUT;
        self.group.names.proposals.insert(key, (command, deadline));
        let delay = self.rng.log_micros(200, 200_000);
        self.after(delay, SimEvent::Group(GroupStep::NameProposal(machine, key.1, ticket)));
    }

    pub(super) fn deliver_name_request(
        &mut self,
        key @ (machine, boot_count, ticket): ProposalKey,
    ) {
        let Some((command, deadline)) = self.group.names.proposals.get(&key).cloned() else {
            return;
        };
        if self.process_mut(machine, boot_count).is_none() {
            self.group.names.proposals.remove(&key);
            return;
        }
        let result = if self.reaches_group(machine) {
            self.expire_leases();
            let process = (u64::try_from(machine).unwrap_or(u64::MAX) << 32) | boot_count;
            let proposal = ProposalId { process, number: ticket.0, oldest: 0 };
            match self.apply_proposal(self.machine(machine).id, Some(proposal), command.into()) {
                Ok(ApplyResponse::Names(response)) => Ok(response),
                Err(ApplyError::Names(error)) => Err(NameCommandError::Refused(error)),
                other => panic!("group: {other:?}"),
            }
        } else {
            Err(NameCommandError::Unknown)
        };
        let is_response_lost = result.is_err()
            && !matches!(result, Err(NameCommandError::Refused(_)))
            || self.rng.chance(Self::RESPONSE_LOSS_PERMILLE);
        if is_response_lost && self.now < deadline {
            self.after(
                Self::PROPOSAL_RETRY_PAUSE,
                SimEvent::Group(GroupStep::NameProposal(machine, boot_count, ticket)),
            );
            return;
        }
        self.group.names.proposals.remove(&key);
        let result = if is_response_lost {
            Err(NameCommandError::Unknown)
        } else {
            result
        };
        let delay = self.rng.log_micros(200, 200_000);
        let input = Input::NameLeaseResponse { ticket, result };
        self.after(delay, SimEvent::Deliver { machine, boot_count, input });
    }

    /// Applies the changes of names on a machine, and schedules the next run.
    pub(super) fn follow_names(&mut self, machine: usize) {
        let boot_count = self.machine(machine).boot_count;
        let delay = self.rng.log_micros(1_000, 300_000);
        let is_running = self
            .process_mut(machine, boot_count)
            .is_some_and(|process| !process.frozen());
        if is_running && self.reaches_group(machine) {
            self.expire_leases();
            self.end_previous_lease(machine);
            if let Some(input) = self.updates_for(machine, boot_count) {
                self.after(delay, SimEvent::Deliver { machine, boot_count, input });
            }
        }
        // The next run comes after the input in flight, so that inputs stay in order.
        self.after(delay + 1, SimEvent::Group(GroupStep::Follow(machine)));
    }

    /// Returns the changes of names that a process has not applied yet, or all names if the changes
    /// are no longer available; `None` if the process is up to date.
    fn updates_for(&mut self, machine: usize, boot_count: u64) -> Option<Input> {
        let applied_revision = self
            .group
            .names
            .applied_revisions
            .get(&(machine, boot_count))
            .copied();
        let leases = self.group.cluster_state.name_leases();
        let index = leases.last_change();
        let changed_names =
            applied_revision.and_then(|applied_revision| leases.changed_after(applied_revision));
        let (whole, names) = match changed_names {
            Some(_) if applied_revision == Some(index) => return None,
            Some(names) => {
                let with_lease =
                    |name: &covey_types::Name| (name.clone(), leases.get(name).cloned());
                (false, names.map(with_lease).collect())
            }
            None => {
                let entries =
                    leases.iter().map(|(name, lease)| (name.clone(), Some(lease.clone())));
                (true, entries.collect())
            }
        };
        self.group
            .names
            .applied_revisions
            .insert((machine, boot_count), index);
        Some(Input::NamesHeld { index, whole, names })
    }

    /// Returns the fencing token under which the node of a machine believes to hold a name
    /// exclusively.
    ///
    /// Returns `None` for a frozen node and while timers are due, because a node handles its timers
    /// before it answers.
    #[must_use]
    pub fn believed_token(&self, machine: usize, name: &covey_types::Name) -> Option<u64> {
        let process = self.machine(machine).process.as_ref()?;
        let has_due_timer = process
            .node
            .poll_timeout()
            .is_some_and(|at| at <= self.local_time(machine).at);
        let own_id: NodeId = self.machine(machine).id;
        let owner = process
            .node
            .registry()
            .owner(name)
            .filter(|owner| owner.node == own_id)?;
        owner.token.filter(|_| !process.frozen() && !has_due_timer)
    }
}
