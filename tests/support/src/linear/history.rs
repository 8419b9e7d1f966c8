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
    Undone,
}

/// Reference to a pending call.
#[derive(Clone, Debug)]
pub struct CallHandle {
    object: String,
    place: usize,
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

    /// Records the result of a call. A call with an unknown outcome stays pending.
    pub fn end(&mut self, at: u64, place: &CallHandle, operation: &Operation, said: OpResult) {
        let count = if said == OpResult::Undone { &mut self.undone } else { &mut self.answered };
        *count += 1;
        match (operation, said) {
            (Operation::Lock(_), OpResult::Lock(ret)) => {
                end(&mut self.locks, place, Some((at, ret)));
            }
            (Operation::Lock(_), _) => end(&mut self.locks, place, None),
            (Operation::Counter(_), OpResult::Counter(ret)) => {
                end(&mut self.counters, place, Some((at, ret)));
            }
            (Operation::Counter(_), _) => end(&mut self.counters, place, None),
            (Operation::Variable(_), OpResult::Variable(ret)) => {
                end(&mut self.variables, place, Some((at, ret)));
            }
            (Operation::Variable(_), _) => end(&mut self.variables, place, None),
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

    /// Checks the linearizability of each object. `early` allows leases to end early, for a clock
    /// that runs faster than the clock of the calls.
    ///
    /// # Errors
    ///
    /// Description of the first history that is not linearizable.
    pub fn check(&self, early: bool) -> Result<(), String> {
        for (object, calls) in &self.counters {
            explain::<Counter>("counter", object, &done(calls))?;
        }
        for (object, calls) in &self.variables {
            explain::<Variable>("variable", object, &done(calls))?;
        }
        for (object, calls) in &self.locks {
            let calls = done(calls);
            if !early {
                exclusive(&calls).map_err(|why| format!("lock {object}: {why}"))?;
            }
            explain::<Lock>("lock", object, &with_ends(calls, early))?;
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
    calls.push(Some(Call::begun(op.clone(), at)));
    CallHandle { object: object.to_owned(), place: calls.len() - 1 }
}

fn end<O, R>(calls: &mut Calls<O, R>, place: &CallHandle, answer: Option<(u64, R)>) {
    let calls = calls.get_mut(&place.object);
    let Some(call) = calls.and_then(|calls| calls.get_mut(place.place)) else { return };
    match (answer, call) {
        (Some(answer), Some(call)) => call.ended = Some(answer),
        (_, call) => *call = None,
    }
}

fn done<O: Clone, R: Clone>(calls: &[Option<Call<O, R>>]) -> Vec<Call<O, R>> {
    calls.iter().flatten().cloned().collect()
}

fn explain<M: Model>(
    kind: &str,
    object: &str,
    calls: &[Call<M::Op, M::Ret>],
) -> Result<(), String> {
    check::<M>(calls).map_err(|why| format!("{kind} {object}, {} calls: {why}", calls.len()))
}

/// Checks that a lock never has more holders than permits, in the view of its clients: from the
/// grant to the end of the lease or the release, on a clock without drift.
fn exclusive(calls: &[Call<LockOp, LockRet>]) -> Result<(), String> {
    let permits = calls.iter().find_map(|call| {
        if let LockOp::Acquire { permits, .. } = call.op { Some(permits) } else { None }
    });
    let given_up = |token: u64| {
        let releases = calls.iter().filter(|call| call.op == LockOp::Release { token });
        releases.map(|call| call.begun).min().unwrap_or(u64::MAX)
    };
    let belief = |call: &Call<LockOp, LockRet>| match (&call.op, &call.ended) {
        (
            LockOp::Acquire { lease, .. } | LockOp::Renew { lease, .. },
            Some((from, LockRet::Held(token))),
        ) => {
            let until = call.begun.saturating_add(*lease).min(given_up(*token));
            // A grant that arrives after the end of its lease is ignored.
            (*from < until).then_some((*from, until, *token))
        }
        _ => None,
    };
    let beliefs: Vec<(u64, u64, u64)> = calls.iter().filter_map(belief).collect();
    for (at, _, _) in &beliefs {
        let holds = beliefs.iter().filter(|(from, until, _)| from <= at && at < until);
        let tokens: BTreeSet<u64> = holds.map(|(_, _, token)| *token).collect();
        if tokens.len() > permits.unwrap_or(1) {
            return Err(format!("too many hold it at {at}, under {tokens:?}"));
        }
    }
    Ok(())
}
