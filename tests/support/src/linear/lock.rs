//! Sequential specification of a lock, election or semaphore with leases and fencing tokens.
//! Waiting in the queue counts as a long call.

use std::collections::BTreeSet;

use super::{Call, Model};

/// Free lock or semaphore.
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
    /// Renews or releases the lock with the token of another holder.
    Meddle {
        /// Fencing token.
        token: u64,
    },
    /// Expires the lease that a call began.
    End {
        /// Number of that call.
        of: usize,
    },
    /// Reads the state.
    Look,
}

/// Result of a lock operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LockRet {
    /// Held under this fencing token.
    Held(u64),
    /// Held by another client.
    Taken {
        /// Holder; any, if there are several.
        by: u64,
    },
    /// The token has expired.
    Fenced,
    /// The token belongs to another holder.
    NotHolder,
    /// Released.
    Freed,
    /// Holder and fencing token; any, if there are several.
    Was(Option<(u64, u64)>),
}

/// State of a lock.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct LockState {
    holds: BTreeSet<Hold>,
    /// Greatest known token; later tokens are greater.
    floor: u64,
    /// Reason of the last step, if that was a call without a result.
    obligation: Option<Obligation>,
}

/// Only valid continuation after a call without a result.
///
/// Such a call takes effect immediately before the result that needs it. Any earlier place yields the
/// same results, and trying all of them takes time that doubles with each call.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Obligation {
    /// A lease ended: the next result needs its end.
    Room,
    /// A client acquired the lock: the next result shows it as the holder.
    Observation,
    /// A holder acquired its own lock again: its lease ends.
    End,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Hold {
    holder: u64,
    /// Fencing token; `None` if the result of the acquisition is unknown.
    token: Option<u64>,
    /// Lower bound of an unknown token.
    above: u64,
    /// Number of the call that began the lease.
    by: usize,
    /// `true` if a result depends on this lease.
    is_seen: bool,
}

impl Hold {
    fn may_be(&self, token: u64) -> bool {
        self.token.map_or(token > self.above, |known| known == token)
    }
}

/// Adds to the calls one [`LockOp::End`] for each lease that may have begun.
///
/// While a request waits, its node may be cut off: a lease that begins and ends meanwhile remains
/// unnoticed, and the answer belongs to a later one.
///
/// A lease ends after its length at the earliest, or at any time if `early`. A lease from an
/// acquisition with unknown outcome may also be released at any time.
#[must_use]
pub fn with_ends(mut calls: Vec<Call<LockOp, LockRet>>, early: bool) -> Vec<Call<LockOp, LockRet>> {
    let unnoticed = |call: &Call<LockOp, LockRet>| {
        let LockOp::Acquire { holder, lease, .. } = &call.op else { return None };
        let end = call.end().filter(|end| end - call.begun > *lease)?;
        // Only a result that shows the client as the holder needs an explanation.
        let is_seen = calls.iter().any(|other| {
            let overlaps = other.begun < end && other.end().is_some_and(|seen| seen > call.begun);
            overlaps
                && match other.answer() {
                    Some(LockRet::Taken { by }) => by == holder,
                    Some(LockRet::Was(Some((by, token)))) => {
                        by == holder && call.answer() != Some(&LockRet::Held(*token))
                    }
                    _ => false,
                }
        });
        is_seen.then(|| Call::begun(call.op.clone(), call.begun))
    };
    let unnoticed: Vec<_> = calls.iter().filter_map(unnoticed).collect();
    calls.extend(unnoticed);
    let end = |(of, call): (usize, &Call<LockOp, LockRet>)| match call.op {
        LockOp::Acquire { lease, .. } | LockOp::Renew { lease, .. } => {
            let given_up = call.ended.is_none() && matches!(call.op, LockOp::Acquire { .. });
            let lease = if early || given_up { 0 } else { lease };
            Some(Call::begun(LockOp::End { of }, call.begun.saturating_add(lease)))
        }
        LockOp::Release { .. } | LockOp::Meddle { .. } | LockOp::End { .. } | LockOp::Look => None,
    };
    let ends: Vec<_> = calls.iter().enumerate().filter_map(end).collect();
    calls.extend(ends);
    calls
}

impl LockState {
    /// Replaces `hold` by `next`, or removes it.
    fn with(&self, hold: &Hold, next: Option<Hold>) -> Self {
        let mut after = self.clone();
        after.holds.remove(hold);
        after.floor = after.floor.max(next.and_then(|next| next.token).unwrap_or(0));
        after.holds.extend(next);
        after
    }

    fn acquire(
        &self,
        by: usize,
        holder: u64,
        permits: usize,
        ret: Option<&LockRet>,
    ) -> Option<Self> {
        let own = self.holds.iter().find(|hold| hold.holder == holder);
        let has_room = self.holds.len() < permits;
        let token = match ret {
            Some(LockRet::Held(token)) => Some(*token),
            Some(LockRet::Taken { by }) => {
                let held = self.holds.iter().any(|hold| hold.holder == *by);
                let holds = self.holds.iter().map(|hold| Hold { is_seen: true, ..*hold });
                return (own.is_none() && !has_room && held)
                    .then(|| Self { holds: holds.collect(), ..self.clone() });
            }
            Some(_) => return None,
            None => None,
        };
        let is_seen = ret.is_some();
        if let Some(own) = own {
            let good = token.is_none_or(|token| own.may_be(token));
            let is_seen = is_seen || own.is_seen;
            let renewed = Hold { token: token.or(own.token), by, is_seen, ..*own };
            return good.then(|| self.with(own, Some(renewed)));
        }
        let hold = Hold { holder, token, above: self.floor, by, is_seen };
        let good = has_room && token.is_none_or(|token| token > self.floor);
        good.then(|| self.with(&hold, Some(hold)))
    }

    /// Presents a token. For a valid token, `then` returns the new lease, if any, and the result.
    fn show(
        &self,
        token: u64,
        ret: Option<&LockRet>,
        then: impl Fn(Hold) -> (Option<Hold>, LockRet),
    ) -> Vec<Self> {
        if ret == Some(&LockRet::Fenced) {
            let good = self.holds.iter().any(|hold| hold.token == Some(token));
            return if good { Vec::new() } else { vec![self.clone()] };
        }
        let known = self.holds.iter().any(|hold| hold.token == Some(token));
        let may_be = |hold: &&Hold| {
            if known { hold.token == Some(token) } else { hold.may_be(token) }
        };
        let after = |hold: &Hold| {
            let known = Hold { token: Some(token), is_seen: true, ..*hold };
            let (next, answer) = then(known);
            let learned = self.with(hold, Some(known));
            ret.is_none_or(|ret| *ret == answer).then(|| learned.with(&known, next))
        };
        self.holds.iter().filter(may_be).filter_map(after).collect()
    }
}

impl LockState {
    /// Returns the condition on the next result, after a call without a result.
    fn owed_after(&self, op: &LockOp) -> Option<Obligation> {
        let LockOp::Acquire { holder, permits, .. } = op else { return Some(Obligation::Room) };
        if self.holds.iter().any(|own| own.holder == *holder) {
            return Some(Obligation::End);
        }
        // Between the acquisitions of a semaphore, the order of the tokens matters.
        (*permits == 1).then_some(Obligation::Observation)
    }

    /// Returns `true` if `op` is a valid continuation, and leads to `after`.
    fn pays(&self, op: &LockOp, ret: Option<&LockRet>, after: &Self) -> bool {
        let is_end = matches!(op, LockOp::End { .. });
        match (self.obligation, ret) {
            (None, _) => true,
            (Some(Obligation::End), _) => is_end,
            (Some(Obligation::Room), None) => true,
            (Some(Obligation::Room), Some(ret)) => {
                matches!(ret, LockRet::Fenced | LockRet::Was(None))
                    || after.holds.len() > self.holds.len()
            }
            (Some(Obligation::Observation), None) => false,
            (Some(Obligation::Observation), Some(ret)) => {
                let is_acquire = matches!(op, LockOp::Acquire { .. });
                matches!(ret, LockRet::Taken { .. }) || (*ret != LockRet::Fenced && !is_acquire)
            }
        }
    }

    /// Returns the states after a call, whatever came before it.
    fn after(&self, call: usize, op: &LockOp, ret: Option<&LockRet>) -> Vec<Self> {
        let state = self;
        match op {
            LockOp::Acquire { holder, permits, .. } => {
                state.acquire(call, *holder, *permits, ret).into_iter().collect()
            }
            LockOp::Renew { token, .. } => state
                .show(*token, ret, |hold| (Some(Hold { by: call, ..hold }), LockRet::Held(*token))),
            LockOp::Release { token } => state.show(*token, ret, |_| (None, LockRet::Freed)),
            LockOp::Meddle { token } => {
                state.show(*token, ret, |hold| (Some(hold), LockRet::NotHolder))
            }
            LockOp::End { of } => {
                let is_owed = state.obligation == Some(Obligation::End);
                let ended =
                    state.holds.iter().find(|hold| hold.by == *of && (hold.is_seen || is_owed));
                ended.map(|hold| state.with(hold, None)).into_iter().collect()
            }
            LockOp::Look => match ret {
                Some(LockRet::Was(None)) if state.holds.is_empty() => vec![state.clone()],
                Some(LockRet::Was(Some((holder, token)))) => {
                    let seen = LockRet::Was(Some((*holder, *token)));
                    state.show(*token, ret, |hold| {
                        let same = hold.holder == *holder;
                        (Some(hold), if same { seen } else { LockRet::Was(None) })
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

    fn step(
        state: &LockState,
        (call, op): (usize, &LockOp),
        ret: Option<&LockRet>,
    ) -> Vec<LockState> {
        // A renewal only delays the end of a lease, which is never required.
        let has_no_effect =
            matches!(op, LockOp::Renew { .. } | LockOp::Meddle { .. } | LockOp::Look);
        if ret.is_none() && has_no_effect {
            return Vec::new();
        }
        let obligation = if ret.is_some() { None } else { state.owed_after(op) };
        let after = state.after(call, op, ret).into_iter();
        let valid = after.filter(|after| state.pays(op, ret, after));
        valid.map(|after| LockState { obligation, ..after }).collect()
    }

    fn are_equivalent(one: &LockOp, other: &LockOp) -> bool {
        match (one, other) {
            (
                LockOp::Acquire { holder, permits, .. },
                LockOp::Acquire { holder: other, permits: others, .. },
            ) => (holder, permits) == (other, others),
            _ => false,
        }
    }
}
