//! Sequential specification of a lock, election or semaphore with leases and fencing tokens.
//! Waiting in the queue counts as a long call.

use std::collections::BTreeSet;

use super::{Call, Model};

/// Model of a lock or semaphore that is free at first.
#[derive(Debug)]
pub struct Lock;

/// Operation of a lock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LockOp {
    /// Acquires the lock.
    Acquire {
        /// Client.
        holder: u64,
        /// Length of the lease, in the unit of the clock.
        lease: u64,
        /// Maximum number of holders, equal in all calls.
        permits: usize,
    },
    /// Renews a lease.
    Renew {
        /// Fencing token.
        token: u64,
        /// Length of the lease.
        lease: u64,
    },
    /// Releases the lock.
    Release {
        /// Fencing token.
        token: u64,
    },
    /// Tries to renew or release the lock with the token of another holder.
    UseForeignToken {
        /// Fencing token.
        token: u64,
    },
    /// Expires a lease. No client sends this operation; `with_ends` adds it to a history.
    End {
        /// Index of the call that began the lease.
        of: usize,
    },
    /// Reads the state.
    Read,
}

/// Result of a lock operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LockRet {
    /// Held under this fencing token.
    Held(u64),
    /// Held by another client.
    Taken {
        /// Current holder, or any one of several holders.
        by: u64,
    },
    /// The token has expired.
    Fenced,
    /// The token belongs to another holder.
    NotHolder,
    /// Released.
    Freed,
    /// Result of a read: holder and fencing token, of any one of several holders; `None` if the
    /// lock is free.
    Read(Option<(u64, u64)>),
}

/// State of a lock.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct LockState {
    holds: BTreeSet<Hold>,
    /// Greatest known token; later tokens are greater.
    max_token: u64,
    /// Constraint on the next step, if the last step was a call without a result.
    obligation: Option<Obligation>,
}

/// Constraint on the step that follows a call without a result.
///
/// The search lets such a call take effect only immediately before the result that depends on it.
/// Any earlier position yields the same results, and trying all positions takes time that doubles
/// with each call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Obligation {
    /// A lease ended or was released. The next result must depend on the free permit.
    FreePermit,
    /// A client acquired the lock. The next result must show that client as the holder.
    Observation,
    /// A holder acquired its own lock again. The next step must end a lease.
    End,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Hold {
    holder: u64,
    /// Fencing token; `None` if the result of the acquisition is unknown.
    token: Option<u64>,
    /// Lower bound of an unknown token.
    token_floor: u64,
    /// Index of the call that began or last renewed the lease.
    by: usize,
    /// `true` if a result depends on this lease.
    is_seen: bool,
}

impl Hold {
    fn may_have_token(&self, token: u64) -> bool {
        self.token
            .map_or(token > self.token_floor, |own_token| own_token == token)
    }
}

/// Returns the calls with one [`LockOp::End`] added for each lease that may have begun.
///
/// While a request waits, its node may be cut off. A lease can then begin and end without the
/// client noticing, and the response belongs to a later lease. Such a request is added a second
/// time, with an unknown outcome.
///
/// A lease ends after its length at the earliest, or at any time if `early`. A lease from an
/// acquisition with unknown outcome may also be released at any time.
#[must_use]
pub fn with_ends(mut calls: Vec<Call<LockOp, LockRet>>, early: bool) -> Vec<Call<LockOp, LockRet>> {
    let unnoticed_grant = |call: &Call<LockOp, LockRet>| {
        let LockOp::Acquire { holder, lease, .. } = &call.op else {
            return None;
        };
        let end = call.end().filter(|end| end - call.started_at > *lease)?;
        // The unnoticed lease matters only if the result of another call shows the client as the
        // holder.
        let is_seen = calls.iter().any(|other| {
            let overlaps = other.started_at < end
                && other.end().is_some_and(|other_end| other_end > call.started_at);
            overlaps
                && match other.result() {
                    Some(LockRet::Taken { by }) => by == holder,
                    Some(LockRet::Read(Some((by, token)))) => {
                        by == holder && call.result() != Some(&LockRet::Held(*token))
                    }
                    _ => false,
                }
        });
        is_seen.then(|| Call::pending(call.op.clone(), call.started_at))
    };
    let unnoticed_grants: Vec<_> = calls.iter().filter_map(unnoticed_grant).collect();
    calls.extend(unnoticed_grants);
    let expiry_of = |(of, call): (usize, &Call<LockOp, LockRet>)| match call.op {
        LockOp::Acquire { lease, .. } | LockOp::Renew { lease, .. } => {
            let is_abandoned =
                call.completion.is_none() && matches!(call.op, LockOp::Acquire { .. });
            let lease = if early || is_abandoned { 0 } else { lease };
            Some(Call::pending(LockOp::End { of }, call.started_at.saturating_add(lease)))
        }
        LockOp::Release { .. }
        | LockOp::UseForeignToken { .. }
        | LockOp::End { .. }
        | LockOp::Read => None,
    };
    let ends: Vec<_> = calls.iter().enumerate().filter_map(expiry_of).collect();
    calls.extend(ends);
    calls
}

impl LockState {
    /// Returns the state with `hold` replaced by `next`, or without `hold` if `next` is `None`.
    fn with_hold(&self, hold: &Hold, next: Option<Hold>) -> Self {
        let mut state = self.clone();
        state.holds.remove(hold);
        state.max_token = state.max_token.max(next.and_then(|next| next.token).unwrap_or(0));
        state.holds.extend(next);
        state
    }

    /// Returns the state after the acquisition with index `by` has yielded `ret`; `None` if this
    /// result is impossible.
    fn acquire(
        &self,
        by: usize,
        holder: u64,
        permits: usize,
        ret: Option<&LockRet>,
    ) -> Option<Self> {
        let own_hold = self.holds.iter().find(|hold| hold.holder == holder);
        let has_room = self.holds.len() < permits;
        let token = match ret {
            Some(LockRet::Held(token)) => Some(*token),
            Some(LockRet::Taken { by }) => {
                let is_named_holder = self.holds.iter().any(|hold| hold.holder == *by);
                let holds = self.holds.iter().map(|hold| Hold { is_seen: true, ..*hold });
                return (own_hold.is_none() && !has_room && is_named_holder)
                    .then(|| Self { holds: holds.collect(), ..self.clone() });
            }
            Some(_) => return None,
            None => None,
        };
        let is_seen = ret.is_some();
        if let Some(own_hold) = own_hold {
            let is_valid = token.is_none_or(|token| own_hold.may_have_token(token));
            let is_seen = is_seen || own_hold.is_seen;
            let renewed = Hold { token: token.or(own_hold.token), by, is_seen, ..*own_hold };
            return is_valid.then(|| self.with_hold(own_hold, Some(renewed)));
        }
        let hold = Hold { holder, token, token_floor: self.max_token, by, is_seen };
        let is_valid = has_room && token.is_none_or(|token| token > self.max_token);
        is_valid.then(|| self.with_hold(&hold, Some(hold)))
    }

    /// Returns the possible states after a call that presents `token`. For a valid token, `apply`
    /// returns the lease that remains, if any, and the result that the call must have.
    fn present_token(
        &self,
        token: u64,
        ret: Option<&LockRet>,
        apply: impl Fn(Hold) -> (Option<Hold>, LockRet),
    ) -> Vec<Self> {
        if ret == Some(&LockRet::Fenced) {
            let is_valid = self.holds.iter().any(|hold| hold.token == Some(token));
            return if is_valid { Vec::new() } else { vec![self.clone()] };
        }
        let is_token_known = self.holds.iter().any(|hold| hold.token == Some(token));
        let may_have_token = |hold: &&Hold| {
            if is_token_known {
                hold.token == Some(token)
            } else {
                hold.may_have_token(token)
            }
        };
        let state_after = |hold: &Hold| {
            let observed_hold = Hold { token: Some(token), is_seen: true, ..*hold };
            let (next, expected_ret) = apply(observed_hold);
            let observed_state = self.with_hold(hold, Some(observed_hold));
            ret.is_none_or(|ret| *ret == expected_ret)
                .then(|| observed_state.with_hold(&observed_hold, next))
        };
        self.holds
            .iter()
            .filter(may_have_token)
            .filter_map(state_after)
            .collect()
    }
}

impl LockState {
    /// Returns the constraint on the next step after `op` has been executed without a result.
    fn obligation_after(&self, op: &LockOp) -> Option<Obligation> {
        let LockOp::Acquire { holder, permits, .. } = op else {
            return Some(Obligation::FreePermit);
        };
        if self.holds.iter().any(|hold| hold.holder == *holder) {
            return Some(Obligation::End);
        }
        // An acquisition of a semaphore is not constrained, because its position determines the
        // order of the tokens.
        (*permits == 1).then_some(Obligation::Observation)
    }

    /// Returns `true` if the step from this state to `after`, by `op` with the result `ret`,
    /// satisfies the pending obligation.
    fn meets_obligation(&self, op: &LockOp, ret: Option<&LockRet>, after: &Self) -> bool {
        let is_end = matches!(op, LockOp::End { .. });
        match (self.obligation, ret) {
            (None, _) => true,
            (Some(Obligation::End), _) => is_end,
            (Some(Obligation::FreePermit), None) => true,
            (Some(Obligation::FreePermit), Some(ret)) => {
                matches!(ret, LockRet::Fenced | LockRet::Read(None))
                    || after.holds.len() > self.holds.len()
            }
            (Some(Obligation::Observation), None) => false,
            (Some(Obligation::Observation), Some(ret)) => {
                let is_acquire = matches!(op, LockOp::Acquire { .. });
                matches!(ret, LockRet::Taken { .. }) || (*ret != LockRet::Fenced && !is_acquire)
            }
        }
    }

    /// Returns the possible states after the call with index `call`, without checking the
    /// obligation.
    fn next_states(&self, call: usize, op: &LockOp, ret: Option<&LockRet>) -> Vec<Self> {
        let state = self;
        match op {
            LockOp::Acquire { holder, permits, .. } => {
                state.acquire(call, *holder, *permits, ret).into_iter().collect()
            }
            LockOp::Renew { token, .. } => state.present_token(*token, ret, |hold| {
                (Some(Hold { by: call, ..hold }), LockRet::Held(*token))
            }),
            LockOp::Release { token } => {
                state.present_token(*token, ret, |_| (None, LockRet::Freed))
            }
            LockOp::UseForeignToken { token } => {
                state.present_token(*token, ret, |hold| (Some(hold), LockRet::NotHolder))
            }
            LockOp::End { of } => {
                let must_end = state.obligation == Some(Obligation::End);
                let expired_hold = state
                    .holds
                    .iter()
                    .find(|hold| hold.by == *of && (hold.is_seen || must_end));
                expired_hold
                    .map(|hold| state.with_hold(hold, None))
                    .into_iter()
                    .collect()
            }
            LockOp::Read => match ret {
                Some(LockRet::Read(None)) if state.holds.is_empty() => vec![state.clone()],
                Some(LockRet::Read(Some((holder, token)))) => {
                    let read_result = LockRet::Read(Some((*holder, *token)));
                    state.present_token(*token, ret, |hold| {
                        let is_same_holder = hold.holder == *holder;
                        (
                            Some(hold),
                            if is_same_holder {
                                read_result
                            } else {
                                LockRet::Read(None)
                            },
                        )
                    })
                }
                _ => Vec::new(),
            },
        }
    }
}

impl Model for Lock {
    type State = LockState;
    type Op = LockOp;
    type Ret = LockRet;

    fn step(state: &LockState, call: usize, op: &LockOp, ret: Option<&LockRet>) -> Vec<LockState> {
        // These calls can be ignored if their result is unknown. A renewal only delays the end of a
        // lease, and the model never forces a lease to end.
        let has_no_effect =
            matches!(op, LockOp::Renew { .. } | LockOp::UseForeignToken { .. } | LockOp::Read);
        if ret.is_none() && has_no_effect {
            return Vec::new();
        }
        let obligation = if ret.is_some() {
            None
        } else {
            state.obligation_after(op)
        };
        let after = state.next_states(call, op, ret).into_iter();
        let valid_states = after.filter(|after| state.meets_obligation(op, ret, after));
        valid_states.map(|after| LockState { obligation, ..after }).collect()
    }

    fn are_equivalent(a: &LockOp, b: &LockOp) -> bool {
        match (a, b) {
            (
                LockOp::Acquire { holder, permits, .. },
                LockOp::Acquire { holder: other_holder, permits: other_permits, .. },
            ) => (holder, permits) == (other_holder, other_permits),
            _ => false,
        }
    }
}
