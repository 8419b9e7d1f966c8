//! Events caused by coordination commands.
//!
//! The primitives emit no events themselves. Instead, the cluster state captures a
//! [`PreviousState`] before it applies a command, and compares it with the state afterwards. The
//! differences become the events of the change log.

use covey_types::{
    event::{EventKind, Excerpt, ReleaseReason},
    ids::Name,
    lease::{LeaseHolder, LockKey},
};

use crate::coordination::{Barrier, Coordination, CoordinationCommand, Lease};

/// The part of the state that a command may change, as it was before the command.
#[derive(Debug)]
pub(crate) enum PreviousState {
    /// The command causes no events.
    Nothing,
    /// Lock, with the lease that the command may end.
    Lock(LockKey, Option<EndingLease>),
    /// Barriers, each with the id of its last completed round (use), or 0 if there is none.
    Barriers(Vec<(Name, u64)>),
    /// Counter, with its value if it exists.
    Counter(Name, Option<i64>),
    /// Variable, with its value and version if it exists.
    Variable(Name, Option<VersionedValue>),
    /// Write-once decision: its question, and the answer if one has been given.
    Question(Name, Option<Excerpt>),
}

/// Lease that a command is about to end.
#[derive(Debug)]
pub(crate) struct EndingLease {
    holder: LeaseHolder,
    token: u64,
    reason: ReleaseReason,
}

/// Value of a variable, shortened for an event.
#[derive(Debug, PartialEq)]
pub(crate) struct VersionedValue {
    value: Excerpt,
    version: u64,
}

impl PreviousState {
    /// Captures the state that `command` may change.
    pub(crate) fn capture(state: &Coordination, command: &CoordinationCommand) -> Self {
        match command {
            CoordinationCommand::Acquire { lock, .. } => Self::Lock(lock.clone(), None),
            CoordinationCommand::Release { lock, token } => {
                Self::capture_lease(state, lock, *token, ReleaseReason::Released)
            }
            CoordinationCommand::Revoke { lock, token } => {
                Self::capture_lease(state, lock, *token, ReleaseReason::Revoked)
            }
            CoordinationCommand::Expire { lock, token, .. } => {
                Self::capture_lease(state, lock, *token, ReleaseReason::Expired)
            }
            CoordinationCommand::Withdraw { lock, holder, request_revision, .. } => {
                // The request may have been granted while the withdrawal was on its way. In that
                // case, the withdrawal can end the new lease.
                let Some(lock_state) = state.lock_state(lock) else {
                    return Self::Nothing;
                };
                let granted_lease = lock_state
                    .leases
                    .iter()
                    .find(|lease| lease.was_granted_for(holder, *request_revision));
                let Some(lease) = granted_lease else {
                    return Self::Nothing;
                };

                Self::capture_lease(state, lock, lease.token, ReleaseReason::Released)
            }
            CoordinationCommand::Renew { .. } => Self::Nothing,

            CoordinationCommand::Arrive { barrier, .. }
            | CoordinationCommand::Leave { barrier, .. }
            | CoordinationCommand::Break { barrier, .. } => {
                let round = state.barrier(barrier).map_or(0, Barrier::last_ended_round);
                Self::Barriers(vec![(barrier.clone(), round)])
            }
            CoordinationCommand::Depart { node, .. } => {
                let mut affected_barriers = Vec::new();
                for (name, barrier) in state.barriers() {
                    if barrier.arrived.keys().any(|party| party.node == *node) {
                        affected_barriers.push((name.clone(), barrier.last_ended_round()));
                    }
                }
                Self::Barriers(affected_barriers)
            }

            CoordinationCommand::Add { counter, .. } | CoordinationCommand::Discard { counter } => {
                Self::Counter(counter.clone(), counter_value(state, counter))
            }
            CoordinationCommand::Register { variable, .. }
            | CoordinationCommand::Write { variable, .. }
            | CoordinationCommand::Erase { variable, .. } => {
                Self::Variable(variable.clone(), variable_state(state, variable))
            }
            CoordinationCommand::Decide { question, .. }
            | CoordinationCommand::Reopen { question } => {
                Self::Question(question.clone(), answer(state, question))
            }
            CoordinationCommand::Fenced { command, .. } => Self::capture(state, command),
        }
    }

    fn capture_lease(
        state: &Coordination,
        lock: &LockKey,
        token: u64,
        reason: ReleaseReason,
    ) -> Self {
        let ending_lease = find_lease(state, lock, token).map(|lease| EndingLease {
            holder: lease.holder.clone(),
            token,
            reason,
        });
        Self::Lock(lock.clone(), ending_lease)
    }

    /// Returns the events caused by the command that was applied at `revision` and led to `state`.
    pub(crate) fn changes(self, revision: u64, state: &Coordination) -> Vec<EventKind> {
        match self {
            Self::Nothing => Vec::new(),
            Self::Lock(lock, ending_lease) => lease_events(revision, state, lock, ending_lease),
            Self::Barriers(previous) => previous
                .into_iter()
                .filter_map(|(barrier, last)| barrier_event(state, barrier, last))
                .collect(),
            Self::Counter(counter, previous) => match (previous, counter_value(state, &counter)) {
                (None, Some(_)) => vec![EventKind::CounterCreated { counter }],
                (Some(value), None) => {
                    vec![EventKind::CounterRemoved { counter, value: value.to_string() }]
                }
                _ => Vec::new(),
            },
            Self::Variable(variable, previous) => {
                let current = variable_state(state, &variable);
                if previous == current {
                    return Vec::new();
                }

                let old_version = previous.as_ref().map_or(0, |previous| previous.version);
                vec![EventKind::VariableChanged {
                    variable,
                    old: previous.map(|previous| previous.value),
                    new: current.map(|current| current.value),
                    old_version,
                    version: revision,
                }]
            }
            Self::Question(question, previous) => match (previous, answer(state, &question)) {
                (None, Some(answer)) => vec![EventKind::QuestionSettled { question, answer }],
                (Some(answer), None) => vec![EventKind::QuestionReopened { question, answer }],
                _ => Vec::new(),
            },
        }
    }
}

/// Returns the events for the end of `ending_lease`, and for a lease granted at `revision`.
fn lease_events(
    revision: u64,
    state: &Coordination,
    lock: LockKey,
    ending_lease: Option<EndingLease>,
) -> Vec<EventKind> {
    let mut events = Vec::new();

    // The lease may have survived the command, as when a renewal came just before its expiry.
    if let Some(EndingLease { holder, token, reason }) = ending_lease
        && find_lease(state, &lock, token).is_none()
    {
        events.push(EventKind::LeaseEnded { lock: lock.clone(), holder, token, reason });
    }

    // A lease's token is the revision that granted it, so this finds only a lease that is new.
    if let Some(lease) = find_lease(state, &lock, revision) {
        let holder = lease.holder.clone();
        events.push(EventKind::LeaseGranted { lock, holder, token: revision });
    }

    events
}

/// Returns an event if the barrier has opened or broken since `previous_round` ended.
fn barrier_event(state: &Coordination, barrier: Name, previous_round: u64) -> Option<EventKind> {
    let barrier_state = state.barrier(&barrier)?;
    let (round, outcome) = barrier_state.ended.back()?.clone();
    if round == previous_round {
        return None;
    }

    Some(EventKind::BarrierEnded { barrier, round, parties: barrier_state.parties, outcome })
}

fn find_lease<'a>(state: &'a Coordination, lock: &LockKey, token: u64) -> Option<&'a Lease> {
    state.lock_state(lock)?.lease(token)
}

fn counter_value(state: &Coordination, counter: &Name) -> Option<i64> {
    state.existing_counter(counter).map(|counter| counter.value)
}

fn variable_state(state: &Coordination, variable: &Name) -> Option<VersionedValue> {
    let last_write = &state.variable(variable)?.last;
    Some(VersionedValue { value: Excerpt::new(&last_write.value), version: last_write.version })
}

fn answer(state: &Coordination, question: &Name) -> Option<Excerpt> {
    state.decision(question).map(|decision| Excerpt::new(&decision.value))
}
