//! Proposals on names to the Raft group, and the progress of each machine in its log.

use std::collections::BTreeMap;

use covey_core::Input;
use covey_state::{
    cluster_state::{ApplyError, ApplyResponse, NameCommandError, ProposalId},
    name_leases::{self, NameLeases},
};
use covey_types::{NodeId, Ticket};

use crate::world::{World, group::Turn, shell::SimEvent};

/// Id of a proposal: machine, number of its process, and ticket.
type Which = (usize, u64, Ticket);

/// Pending proposals, and the progress of each machine.
#[derive(Debug, Default)]
pub(super) struct Names {
    /// Pending proposals, with the end of their retries.
    proposals: BTreeMap<Which, (name_leases::NameLeaseCommand, u64)>,
    /// Log revision that each process has applied.
    delivered: BTreeMap<(usize, u64), u64>,
}

impl World {
    const WISH_TIMEOUT: u64 = 5_000_000;
    const WISH_PAUSE: u64 = 100_000;
    /// Share of lost responses, per thousand; a lost response causes a retry.
    const LOST_ANSWERS: u32 = 100;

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
        let which = (machine, self.machine(machine).boot_count, ticket);
        let until = self.now + Self::WISH_TIMEOUT;
        self.group.names.proposals.insert(which, (command, until));
        let delay = self.rng.log_micros(200, 200_000);
        self.after(delay, SimEvent::Group(Turn::NameProposal(machine, which.1, ticket)));
    }

    #[expect(clippy::panic, reason = "a wish for names is answered as one")]
    pub(super) fn deliver_name_request(&mut self, which @ (machine, boot_count, ticket): Which) {
        let Some((command, until)) = self.group.names.proposals.get(&which).cloned() else {
            return;
        };
        if self.process_mut(machine, boot_count).is_none() {
            self.group.names.proposals.remove(&which);
            return;
        }
        let result = if self.reaches_group(machine) {
            self.end_leases();
            let process = (u64::try_from(machine).unwrap_or(u64::MAX) << 32) | boot_count;
            let proposal = ProposalId { process, number: ticket.0, oldest: 0 };
            match self.agree(self.machine(machine).id, Some(proposal), command.into()) {
                Ok(ApplyResponse::Names(done)) => Ok(done),
                Err(ApplyError::Names(refused)) => Err(NameCommandError::Refused(refused)),
                other => panic!("group: {other:?}"),
            }
        } else {
            Err(NameCommandError::Unknown)
        };
        let lost = result.is_err() && !matches!(result, Err(NameCommandError::Refused(_)))
            || self.rng.chance(Self::LOST_ANSWERS);
        if lost && self.now < until {
            self.after(
                Self::WISH_PAUSE,
                SimEvent::Group(Turn::NameProposal(machine, boot_count, ticket)),
            );
            return;
        }
        self.group.names.proposals.remove(&which);
        let result = if lost { Err(NameCommandError::Unknown) } else { result };
        let delay = self.rng.log_micros(200, 200_000);
        let input = Input::NameLeaseResponse { ticket, result };
        self.after(delay, SimEvent::Deliver { machine, boot_count, input });
    }

    /// Applies the changes of names on a machine, and schedules the next run.
    pub(super) fn follow_names(&mut self, machine: usize) {
        let boot_count = self.machine(machine).boot_count;
        let delay = self.rng.log_micros(1_000, 300_000);
        let runs = self.process_mut(machine, boot_count).is_some_and(|process| !process.frozen());
        if runs && self.reaches_group(machine) {
            self.end_leases();
            self.end_previous_lease(machine);
            if let Some(input) = self.updates_for(machine, boot_count) {
                self.after(delay, SimEvent::Deliver { machine, boot_count, input });
            }
        }
        // After the input in flight, so that inputs stay in order.
        self.after(delay + 1, SimEvent::Group(Turn::Follow(machine)));
    }

    fn updates_for(&mut self, machine: usize, boot_count: u64) -> Option<Input> {
        let delivered = self.group.names.delivered.get(&(machine, boot_count)).copied();
        let holdings = self.group.cluster_state.name_leases();
        let index = holdings.changed();
        let known = delivered.and_then(|delivered| holdings.changed_after(delivered));
        let (whole, names) = match known {
            Some(_) if delivered == Some(index) => return None,
            Some(names) => {
                let current =
                    |name: &covey_types::Name| (name.clone(), holdings.get(name).cloned());
                (false, names.map(current).collect())
            }
            None => {
                let all = holdings.iter().map(|(name, held)| (name.clone(), Some(held.clone())));
                (true, all.collect())
            }
        };
        self.group.names.delivered.insert((machine, boot_count), index);
        Some(Input::NamesHeld { index, whole, names })
    }

    /// Fencing token under which the node of a machine believes to hold a name exclusively. `None`
    /// for a frozen node, and while timers are due: a node handles its timers before it answers.
    #[must_use]
    pub fn believed_token(&self, machine: usize, name: &covey_types::Name) -> Option<u64> {
        let process = self.machine(machine).process.as_ref()?;
        let due = process.node.poll_timeout().is_some_and(|at| at <= self.moment(machine).at);
        let me: NodeId = self.machine(machine).id;
        let owner = process.node.registry().owner(name).filter(|owner| owner.node == me)?;
        owner.token.filter(|_| !process.frozen() && !due)
    }
}
