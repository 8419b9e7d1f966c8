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
    Place(LockKey, Option<(LeaseHolder, u64, ReleaseReason)>),
    /// Barriers, each with its last completed generation.
    Barriers(Vec<(Name, u64)>),
    Counter(Name, Option<i64>),
    Variable(Name, Option<(Excerpt, u64)>),
    Question(Name, Option<Excerpt>),
}

impl PreviousState {
    pub(crate) fn of(state: &Coordination, command: &CoordinationCommand) -> Self {
        let ends = |lock: &LockKey, token: u64, how: ReleaseReason| {
            let held = state.lock_state(lock).and_then(|lock_state| lock_state.lease(token));
            let gone = held.map(|lease| (lease.holder.clone(), token, how));
            Self::Place(lock.clone(), gone)
        };
        match command {
            CoordinationCommand::Acquire { lock, .. } => Self::Place(lock.clone(), None),
            CoordinationCommand::Release { lock, token } => {
                ends(lock, *token, ReleaseReason::Released)
            }
            CoordinationCommand::Revoke { lock, token } => {
                ends(lock, *token, ReleaseReason::Revoked)
            }
            CoordinationCommand::Expire { lock, token, .. } => {
                ends(lock, *token, ReleaseReason::Expired)
            }
            CoordinationCommand::Arrive { barrier, .. }
            | CoordinationCommand::Leave { barrier, .. }
            | CoordinationCommand::Break { barrier, .. } => {
                Self::Barriers(vec![(barrier.clone(), ended(state, barrier))])
            }
            CoordinationCommand::Depart { node, .. } => {
                let concerned = state
                    .barriers()
                    .filter(|(_, there)| there.arrived.keys().any(|party| party.node == *node));
                let named = concerned.map(|(name, _)| (name.clone(), ended(state, name)));
                Self::Barriers(named.collect())
            }
            CoordinationCommand::Add { counter, .. } | CoordinationCommand::Discard { counter } => {
                Self::Counter(counter.clone(), value(state, counter))
            }
            CoordinationCommand::Register { variable, .. }
            | CoordinationCommand::Write { variable, .. }
            | CoordinationCommand::Erase { variable, .. } => {
                Self::Variable(variable.clone(), written(state, variable))
            }
            CoordinationCommand::Decide { question, .. }
            | CoordinationCommand::Reopen { question } => {
                Self::Question(question.clone(), answer(state, question))
            }
            CoordinationCommand::Fenced { command, .. } => Self::of(state, command),
            CoordinationCommand::Withdraw { lock, holder, asked, .. } => {
                let mut holds =
                    state.lock_state(lock).into_iter().flat_map(|lock_state| &lock_state.leases);
                match holds.find(|lease| lease.was_granted_for(holder, *asked)) {
                    Some(lease) => ends(lock, lease.token, ReleaseReason::Released),
                    None => Self::Nothing,
                }
            }
            CoordinationCommand::Renew { .. } => Self::Nothing,
        }
    }

    /// Returns the events caused by the command at the revision `index`.
    pub(crate) fn changes(self, index: u64, state: &Coordination) -> Vec<EventKind> {
        match self {
            Self::Nothing => Vec::new(),
            Self::Place(lock, gone) => places(index, state, lock, gone),
            Self::Barriers(before) => before
                .into_iter()
                .filter_map(|(barrier, last)| barrier_ended(state, barrier, last))
                .collect(),
            Self::Counter(counter, before) => match (before, value(state, &counter)) {
                (None, Some(_)) => vec![EventKind::CounterCreated { counter }],
                (Some(value), None) => {
                    vec![EventKind::CounterRemoved { counter, value: value.to_string() }]
                }
                (None, None) | (Some(_), Some(_)) => Vec::new(),
            },
            Self::Variable(variable, before) => {
                let now = written(state, &variable);
                if before == now {
                    return Vec::new();
                }
                let (old, old_version) =
                    before.map_or((None, 0), |(old, version)| (Some(old), version));
                let new = now.map(|(new, _)| new);
                vec![EventKind::VariableChanged { variable, old, new, old_version, version: index }]
            }
            Self::Question(question, before) => match (before, answer(state, &question)) {
                (None, Some(answer)) => vec![EventKind::QuestionSettled { question, answer }],
                (Some(answer), None) => vec![EventKind::QuestionReopened { question, answer }],
                (None, None) | (Some(_), Some(_)) => Vec::new(),
            },
        }
    }
}

fn places(
    index: u64,
    state: &Coordination,
    lock: LockKey,
    gone: Option<(LeaseHolder, u64, ReleaseReason)>,
) -> Vec<EventKind> {
    let held = |token| state.lock_state(&lock).and_then(|lock_state| lock_state.lease(token));
    let left = gone.filter(|(_, token, _)| held(*token).is_none());
    // The fencing token is the revision of the grant.
    let taken = held(index).map(|lease| lease.holder.clone());
    let left = left.map(|(holder, token, how)| EventKind::LeaseEnded {
        lock: lock.clone(),
        holder,
        token,
        how,
    });
    let taken = taken.map(|holder| EventKind::LeaseGranted { lock, holder, token: index });
    left.into_iter().chain(taken).collect()
}

fn barrier_ended(state: &Coordination, barrier: Name, before: u64) -> Option<EventKind> {
    let there = state.barrier(&barrier)?;
    let (generation, outcome) = there.ended.back().filter(|(ended, _)| *ended != before)?.clone();
    Some(EventKind::BarrierEnded { barrier, generation, parties: there.parties, outcome })
}

/// Returns the last completed generation of a barrier, or 0.
fn ended(state: &Coordination, barrier: &Name) -> u64 {
    state.barrier(barrier).and_then(|there| there.ended.back()).map_or(0, |(ended, _)| *ended)
}

fn value(state: &Coordination, counter: &Name) -> Option<i64> {
    state.known_counter(counter).map(|counter| counter.value)
}

fn written(state: &Coordination, variable: &Name) -> Option<(Excerpt, u64)> {
    let last = &state.variable(variable)?.last;
    Some((Excerpt::of(&last.value), last.version))
}

fn answer(state: &Coordination, question: &Name) -> Option<Excerpt> {
    state.decision(question).map(|settled| Excerpt::of(&settled.value))
}
