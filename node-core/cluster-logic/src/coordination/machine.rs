//! State machine of the coordination primitives.
//!
//! The cluster state passes each committed command to [`Coordination::apply`], which hands it to
//! the table of leases, barriers, counters or variables. All other methods only read. A *revision*
//! is the number of a log entry. A *decision* is a write-once value, and its name is its
//! *question*.

use std::{collections::BTreeMap, time::Duration};

use covey_types::{
    ids::{Name, NodeId},
    lease::{LeaseHolder, LockKey},
};
use serde::{Deserialize, Serialize};

use crate::coordination::{
    ActiveLease, Barrier, CoordinationCommand, CoordinationError, CoordinationResponse,
    CoordinationResult, Counter, LockState, Variable, VariableWrite, Waiter, barrier::Barriers,
    lease_table::LeaseTable, variables::Variables,
};

/// Replicated state of all coordination primitives.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Coordination {
    leases: LeaseTable,
    barriers: Barriers,
    counters: BTreeMap<Name, Counter>,
    variables: Variables,
}

impl Coordination {
    /// Maximum number of locks, barriers, counters, variables and questions, for each kind.
    pub const CAPACITY: usize = 100_000;
    /// Maximum total size of variables and decisions, in bytes. It is limited because every member
    /// stores all of them, and every Raft snapshot contains them.
    pub const MAX_BYTES: usize = 64 * 1024 * 1024;

    /// Applies a command at `revision`, which is greater than that of every earlier command.
    /// `actor` is the proposing node, and `agent` is the agent that sent the command, if any.
    ///
    /// # Errors
    ///
    /// See [`CoordinationError`].
    pub fn apply(
        &mut self,
        revision: u64,
        actor: NodeId,
        agent: Option<&Name>,
        command: CoordinationCommand,
    ) -> CoordinationResult {
        let new_write = |value| VariableWrite { value, version: revision, by: actor };

        match command {
            CoordinationCommand::Acquire { lock, holder, permits, lease, wait } => {
                self.leases.acquire(revision, lock, holder, lease, permits, wait)
            }
            CoordinationCommand::Renew { lock, token } => {
                self.leases.check_holder(actor, agent, &lock, token)?;
                self.leases.renew(revision, &lock, token)
            }
            CoordinationCommand::Release { lock, token } => {
                self.leases.check_holder(actor, agent, &lock, token)?;
                self.leases.release(revision, &lock, token)
            }
            CoordinationCommand::Revoke { lock, token } => {
                self.leases.release(revision, &lock, token)
            }
            CoordinationCommand::Withdraw { lock, holder, request_revision, gone } => Ok(self
                .leases
                .withdraw_request(revision, &lock, &holder, request_revision, gone)),
            CoordinationCommand::Expire { lock, token, renewed } => {
                self.leases.expire(revision, &lock, token, renewed)
            }
            CoordinationCommand::Depart { node, before } => {
                self.leases.remove_node(node, before);
                self.barriers.remove_node(node, before);
                Ok(CoordinationResponse::Free)
            }

            CoordinationCommand::Arrive { barrier, party, parties } => {
                self.barriers.arrive(revision, barrier, party, parties)
            }
            CoordinationCommand::Leave { barrier, round, party, cause } => {
                self.barriers.leave(&barrier, round, party, cause);
                Ok(CoordinationResponse::Free)
            }
            CoordinationCommand::Break { barrier, round, by } => {
                self.barriers.interrupt(&barrier, round, by)
            }

            CoordinationCommand::Add { counter, by } => self.add(revision, counter, by),
            CoordinationCommand::Discard { counter } => {
                self.counters.remove(&counter);
                Ok(CoordinationResponse::Erased)
            }

            CoordinationCommand::Register { variable, value, terms } => {
                self.variables.register(variable, new_write(value), terms)
            }
            CoordinationCommand::Write { variable, value, expected } => {
                self.variables.write(variable, new_write(value), expected)
            }
            CoordinationCommand::Erase { variable, expected } => {
                self.variables.erase(&variable, actor, expected)
            }
            CoordinationCommand::Decide { question, value } => {
                self.variables.decide(question, new_write(value))
            }
            CoordinationCommand::Reopen { question } => Ok(self.variables.reopen(&question)),

            CoordinationCommand::Fenced { lock, token, command } => {
                // This fails unless the lease is still active.
                self.leases.lease(&lock, token)?;
                if matches!(*command, CoordinationCommand::Fenced { .. }) {
                    return Err(CoordinationError::NestedFence);
                }

                self.apply(revision, actor, agent, *command)
            }
        }
    }

    /// Replaces all fencing tokens and current versions by numbers from `first` on, after a forced
    /// recovery. Returns the highest of these.
    pub(crate) fn renumber(&mut self, first: u64) -> u64 {
        self.variables.renumber(first);
        for counter in self.counters.values_mut() {
            counter.version = first;
        }
        self.leases.renumber(first)
    }

    /// Returns all held locks, with their leases and queues.
    pub fn locks(&self) -> impl Iterator<Item = (&LockKey, &LockState)> {
        self.leases.iter()
    }

    /// Returns a lock, election or semaphore, if it is held.
    #[must_use]
    pub fn lock_state(&self, lock: &LockKey) -> Option<&LockState> {
        self.leases.get(lock)
    }

    /// Returns all active leases with their durations.
    pub fn leases(&self) -> impl Iterator<Item = (ActiveLease, Duration)> {
        self.leases.leases()
    }

    /// Returns the barriers with waiting parties or recent rounds.
    pub fn barriers(&self) -> impl Iterator<Item = (&Name, &Barrier)> {
        self.barriers.iter()
    }

    /// Returns one barrier.
    #[must_use]
    pub fn barrier(&self, barrier: &Name) -> Option<&Barrier> {
        self.barriers.get(barrier)
    }

    /// Returns all waiters, in queues and at barriers, with the revision of their request.
    pub fn waiting(&self) -> impl Iterator<Item = (&LeaseHolder, u64)> {
        let in_queues = self
            .leases
            .iter()
            .flat_map(|(_, lock_state)| &lock_state.queue)
            .flat_map(Waiter::requests);
        let at_barriers = self
            .barriers
            .iter()
            .flat_map(|(_, barrier)| &barrier.arrived)
            .map(|(party, revision)| (party, *revision));

        in_queues.chain(at_barriers)
    }

    /// Returns all counters.
    pub fn counters(&self) -> impl Iterator<Item = (&Name, &Counter)> {
        self.counters.iter()
    }

    /// Returns a counter, if it exists.
    pub(super) fn existing_counter(&self, counter: &Name) -> Option<&Counter> {
        self.counters.get(counter)
    }

    /// Returns a counter, or zero if it does not exist.
    #[must_use]
    pub fn counter(&self, counter: &Name) -> Counter {
        self.counters.get(counter).copied().unwrap_or_default()
    }

    /// Returns all variables.
    pub fn variables(&self) -> impl Iterator<Item = (&Name, &Variable)> {
        self.variables.variables().iter()
    }

    /// Returns one variable.
    #[must_use]
    pub fn variable(&self, variable: &Name) -> Option<&Variable> {
        self.variables.variables().get(variable)
    }

    /// Returns all settled questions with their answers.
    pub fn decisions(&self) -> impl Iterator<Item = (&Name, &VariableWrite)> {
        self.variables.decisions().iter()
    }

    /// Returns the answer to a question, if it is settled.
    #[must_use]
    pub fn decision(&self, question: &Name) -> Option<&VariableWrite> {
        self.variables.decisions().get(question)
    }

    /// Adds `by` to a counter, and creates the counter if necessary.
    fn add(&mut self, revision: u64, counter: Name, by: i64) -> CoordinationResult {
        let Some(value) = self.counter(&counter).value.checked_add(by) else {
            return Err(CoordinationError::Overflow { counter });
        };

        if !self.counters.contains_key(&counter) {
            check_capacity(self.counters.len())?;
        }

        self.counters.insert(counter, Counter { value, version: revision });
        Ok(CoordinationResponse::Counted { value })
    }
}

/// Returns an error if a table with `len` entries cannot take another one.
pub(super) fn check_capacity(len: usize) -> Result<(), CoordinationError> {
    let capacity = Coordination::CAPACITY;
    if len < capacity {
        Ok(())
    } else {
        Err(CoordinationError::Full { capacity })
    }
}
