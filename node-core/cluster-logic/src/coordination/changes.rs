//! Events caused by coordination commands.
//!
//! [`PreviousState`] captures the affected state before a command is applied and compares it afterwards,
//! so the primitives need not emit events.

use covey_types::{
    event::{EventKind, Excerpt, ReleaseReason},
    ids::Name,
    lease::{LeaseHolder, LockKey},
};

use crate::coordination::{Coordination, CoordinationCommand};

/// Affected state before a command is applied.
#[derive(Debug)]
pub(crate) enum PreviousState {
    Nothing,
    /// Lock key; for a command that ends a lease, also the holder, the token and the reason.
    Lock(LockKey, Option<(LeaseHolder, u64, ReleaseReason)>),
    /// Barriers, each with its last completed generation.
    Barriers(Vec<(Name, u64)>),
    /// Counter, with its value if it exists.
    Counter(Name, Option<i64>),
    /// Variable, with its value and version if it exists.
    Variable(Name, Option<(Excerpt, u64)>),
    /// Question, with its answer if it is settled.
    Question(Name, Option<Excerpt>),
}

impl PreviousState {
    /// Captures the state that `command` may change.
    pub(crate) fn capture(state: &Coordination, command: &CoordinationCommand) -> Self {
        let capture_lease = |lock: &LockKey, token: u64, reason: ReleaseReason| {
            let current_lease =
                state.lock_state(lock).and_then(|lock_state| lock_state.lease(token));
            let ending_lease = current_lease.map(|lease| (lease.holder.clone(), token, reason));
            Self::Lock(lock.clone(), ending_lease)
        };
        match command {
            CoordinationCommand::Acquire { lock, .. } => Self::Lock(lock.clone(), None),
            CoordinationCommand::Release { lock, token } => {
                capture_lease(lock, *token, ReleaseReason::Released)
            }
            CoordinationCommand::Revoke { lock, token } => {
                capture_lease(lock, *token, ReleaseReason::Revoked)
            }
            CoordinationCommand::Expire { lock, token, .. } => {
                capture_lease(lock, *token, ReleaseReason::Expired)
            }
            CoordinationCommand::Arrive { barrier, .. }
            | CoordinationCommand::Leave { barrier, .. }
            | CoordinationCommand::Break { barrier, .. } => {
                Self::Barriers(vec![(barrier.clone(), last_ended_generation(state, barrier))])
            }
            CoordinationCommand::Depart { node, .. } => {
                let affected_barriers = state.barriers().filter(|(_, barrier_state)| {
                    barrier_state.arrived.keys().any(|party| party.node == *node)
                });
                let generations = affected_barriers
                    .map(|(name, _)| (name.clone(), last_ended_generation(state, name)));
                Self::Barriers(generations.collect())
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
            CoordinationCommand::Withdraw { lock, holder, request_revision, .. } => {
                let mut leases =
                    state.lock_state(lock).into_iter().flat_map(|lock_state| &lock_state.leases);
                match leases.find(|lease| lease.was_granted_for(holder, *request_revision)) {
                    Some(lease) => capture_lease(lock, lease.token, ReleaseReason::Released),
                    None => Self::Nothing,
                }
            }
            CoordinationCommand::Renew { .. } => Self::Nothing,
        }
    }

    /// Returns the events caused by the command at the revision `revision`.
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
                (None, None) | (Some(_), Some(_)) => Vec::new(),
            },
            Self::Variable(variable, previous) => {
                let current = variable_state(state, &variable);
                if previous == current {
                    return Vec::new();
                }
                let (old, old_version) =
                    previous.map_or((None, 0), |(old, version)| (Some(old), version));
                let new = current.map(|(new, _)| new);
                vec![EventKind::VariableChanged {
                    variable,
                    old,
                    new,
                    old_version,
                    version: revision,
                }]
            }
            Self::Question(question, previous) => match (previous, answer(state, &question)) {
                (None, Some(answer)) => vec![EventKind::QuestionSettled { question, answer }],
                (Some(answer), None) => vec![EventKind::QuestionReopened { question, answer }],
                (None, None) | (Some(_), Some(_)) => Vec::new(),
            },
        }
    }
}

/// Returns the events for the end of `ending_lease`, if that lease has ended, and for a lease granted at
/// the revision `revision`.
fn lease_events(
    revision: u64,
    state: &Coordination,
    lock: LockKey,
    ending_lease: Option<(LeaseHolder, u64, ReleaseReason)>,
) -> Vec<EventKind> {
    let find_lease = |token| state.lock_state(&lock).and_then(|lock_state| lock_state.lease(token));
    let ended_lease = ending_lease.filter(|(_, token, _)| find_lease(*token).is_none());
    // The fencing token is the revision of the grant.
    let new_holder = find_lease(revision).map(|lease| lease.holder.clone());
    let ended_event = ended_lease.map(|(holder, token, reason)| EventKind::LeaseEnded {
        lock: lock.clone(),
        holder,
        token,
        reason,
    });
    let granted_event =
        new_holder.map(|holder| EventKind::LeaseGranted { lock, holder, token: revision });
    ended_event.into_iter().chain(granted_event).collect()
}

fn barrier_event(
    state: &Coordination,
    barrier: Name,
    previous_generation: u64,
) -> Option<EventKind> {
    let barrier_state = state.barrier(&barrier)?;
    let (generation, outcome) = barrier_state
        .ended
        .back()
        .filter(|(ended_generation, _)| *ended_generation != previous_generation)?
        .clone();
    Some(EventKind::BarrierEnded { barrier, generation, parties: barrier_state.parties, outcome })
}

/// Returns the last completed generation of a barrier, or 0.
fn last_ended_generation(state: &Coordination, barrier: &Name) -> u64 {
    state
        .barrier(barrier)
        .and_then(|barrier_state| barrier_state.ended.back())
        .map_or(0, |(generation, _)| *generation)
}

fn counter_value(state: &Coordination, counter: &Name) -> Option<i64> {
    state.existing_counter(counter).map(|counter| counter.value)
}

fn variable_state(state: &Coordination, variable: &Name) -> Option<(Excerpt, u64)> {
    let last_write = &state.variable(variable)?.last;
    Some((Excerpt::new(&last_write.value), last_write.version))
}

fn answer(state: &Coordination, question: &Name) -> Option<Excerpt> {
    state.decision(question).map(|decision| Excerpt::new(&decision.value))
}
