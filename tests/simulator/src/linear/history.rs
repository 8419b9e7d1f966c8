//! Call history of locks, counters and variables.

use std::{
    collections::{BTreeMap, BTreeSet},
    hash::{Hash as _, Hasher},
};

use super::{
    Call, Counter, CounterOp, Lock, LockOp, LockRet, Model, Variable, VariableOp, VariableRet,
    check, with_ends,
};

/// Calls by kind and object.
#[derive(Debug, Default)]
pub struct History {
    locks: Calls<LockOp, LockRet>,
    counters: Calls<CounterOp, i64>,
    variables: Calls<VariableOp, VariableRet>,
    answered: usize,
    undone: usize,
}

/// Calls of each object; `None` for a call that had no effect.
type Calls<O, R> = BTreeMap<String, Vec<Option<Call<O, R>>>>;

/// Operation of an object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Operation {
    /// Operation of a lock.
    Lock(LockOp),
    /// Operation of a counter.
    Counter(CounterOp),
    /// Operation of a variable.
    Variable(VariableOp),
}

/// Result of an operation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OpResult {
    /// Result from a lock.
    Lock(LockRet),
    /// Result from a counter.
    Counter(i64),
    /// Result from a variable.
    Variable(VariableRet),
    /// The operation had no effect, and will have none.
    NoEffect,
}

/// Reference to a pending call.
#[derive(Clone, Debug)]
pub struct CallHandle {
    object: String,
    index: usize,
}

impl History {
    /// Records the start of a call.
    pub fn begin(&mut self, at: u64, object: &str, operation: &Operation) -> CallHandle {
        match operation {
            Operation::Lock(op) => begin(&mut self.locks, object, at, op),
            Operation::Counter(op) => begin(&mut self.counters, object, at, op),
            Operation::Variable(op) => begin(&mut self.variables, object, at, op),
        }
    }

    /// Records the result of a call. For a call with an unknown outcome, do not call this: the call
    /// stays pending.
    pub fn end(&mut self, at: u64, handle: &CallHandle, operation: &Operation, result: OpResult) {
        let count = if result == OpResult::NoEffect {
            &mut self.undone
        } else {
            &mut self.answered
        };
        *count += 1;
        match (operation, result) {
            (Operation::Lock(_), OpResult::Lock(ret)) => {
                end(&mut self.locks, handle, Some((at, ret)));
            }
            (Operation::Lock(_), _) => end(&mut self.locks, handle, None),
            (Operation::Counter(_), OpResult::Counter(ret)) => {
                end(&mut self.counters, handle, Some((at, ret)));
            }
            (Operation::Counter(_), _) => end(&mut self.counters, handle, None),
            (Operation::Variable(_), OpResult::Variable(ret)) => {
                end(&mut self.variables, handle, Some((at, ret)));
            }
            (Operation::Variable(_), _) => end(&mut self.variables, handle, None),
        }
    }

    /// Number of calls with a result.
    #[must_use]
    pub fn answered(&self) -> usize {
        self.answered
    }

    /// Number of calls without effect.
    #[must_use]
    pub fn undone(&self) -> usize {
        self.undone
    }

    /// Checks the linearizability of each object.
    ///
    /// If `early` is `true`, a lease may end before its length has passed, as it does when the
    /// clock of the lock service runs faster than the clock of the calls.
    ///
    /// # Errors
    ///
    /// Description of the first history that is not linearizable.
    pub fn check(&self, early: bool) -> Result<(), String> {
        for (object, calls) in &self.counters {
            check_object::<Counter>("counter", object, &effective_calls(calls))?;
        }
        for (object, calls) in &self.variables {
            check_object::<Variable>("variable", object, &effective_calls(calls))?;
        }
        for (object, calls) in &self.locks {
            let calls = effective_calls(calls);
            if !early {
                check_mutual_exclusion(&calls)
                    .map_err(|error| format!("lock {object}: {error}"))?;
            }
            check_object::<Lock>("lock", object, &with_ends(calls, early))?;
        }
        Ok(())
    }

    /// Adds the whole history to a hash.
    pub fn add_to(&self, hasher: &mut impl Hasher) {
        format!("{:?}{:?}{:?}", self.locks, self.counters, self.variables).hash(hasher);
    }
}

fn begin<O: Clone, R>(calls: &mut Calls<O, R>, object: &str, at: u64, op: &O) -> CallHandle {
    let calls = calls.entry(object.to_owned()).or_default();
    calls.push(Some(Call::pending(op.clone(), at)));
    CallHandle { object: object.to_owned(), index: calls.len() - 1 }
}

fn end<O, R>(calls: &mut Calls<O, R>, handle: &CallHandle, answer: Option<(u64, R)>) {
    let calls = calls.get_mut(&handle.object);
    let Some(call) = calls.and_then(|calls| calls.get_mut(handle.index)) else {
        return;
    };
    match (answer, call) {
        (Some(answer), Some(call)) => call.completion = Some(answer),
        (_, call) => *call = None,
    }
}

/// Returns the calls that had, or may have had, an effect.
fn effective_calls<O: Clone, R: Clone>(calls: &[Option<Call<O, R>>]) -> Vec<Call<O, R>> {
    calls.iter().flatten().cloned().collect()
}

fn check_object<M: Model>(
    kind: &str,
    object: &str,
    calls: &[Call<M::Op, M::Ret>],
) -> Result<(), String> {
    check::<M>(calls).map_err(|error| format!("{kind} {object}, {} calls: {error}", calls.len()))
}

/// Checks that no more clients believe to hold a lock than the lock has permits.
///
/// A client believes so from the grant until the end of its lease or its release, on a clock
/// without drift.
fn check_mutual_exclusion(calls: &[Call<LockOp, LockRet>]) -> Result<(), String> {
    let permits = calls.iter().find_map(|call| {
        if let LockOp::Acquire { permits, .. } = call.op {
            Some(permits)
        } else {
            None
        }
    });
    let released_at = |token: u64| {
        let releases = calls.iter().filter(|call| call.op == LockOp::Release { token });
        releases.map(|call| call.started_at).min().unwrap_or(u64::MAX)
    };
    // Start, end and fencing token of the interval in which a client believes to hold the lock.
    let belief = |call: &Call<LockOp, LockRet>| match (&call.op, &call.completion) {
        (
            LockOp::Acquire { lease, .. } | LockOp::Renew { lease, .. },
            Some((from, LockRet::Held(token))),
        ) => {
            let until = call.started_at.saturating_add(*lease).min(released_at(*token));
            // A grant that arrives after the end of its lease is ignored.
            (*from < until).then_some((*from, until, *token))
        }
        _ => None,
    };
    let beliefs: Vec<(u64, u64, u64)> = calls.iter().filter_map(belief).collect();
    for (at, _, _) in &beliefs {
        let active_beliefs = beliefs.iter().filter(|(from, until, _)| from <= at && at < until);
        let tokens: BTreeSet<u64> = active_beliefs.map(|(_, _, token)| *token).collect();
        if tokens.len() > permits.unwrap_or(1) {
            return Err(format!("too many holders at {at}, with tokens {tokens:?}"));
        }
    }
    Ok(())
}
