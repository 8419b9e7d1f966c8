//! Search for a sequential order that explains a history.
//!
//! Wing and Gong, *Testing and Verifying Concurrent Objects* (1993), with the memoisation of Lowe,
//! *Testing for Linearizability* (2016), section 4.

use std::{
    collections::{BTreeSet, HashSet},
    fmt::Debug,
    hash::Hash,
};

use super::Call;

/// Sequential specification of an object.
pub trait Model {
    /// State between two calls; the default is the initial state.
    type State: Clone + Debug + Default + Eq + Hash;
    /// Operation of the object.
    type Op: Debug;
    /// Result of an operation.
    type Ret: Debug;

    /// Returns the possible states after `op` is executed in `state` with the result `ret`; empty
    /// if this result is impossible. `index` is the position of the call in the history.
    ///
    /// For an unknown result, only changed states are returned, because the checker itself tries
    /// the case that the call had no effect.
    fn step(
        state: &Self::State,
        index: usize,
        op: &Self::Op,
        ret: Option<&Self::Ret>,
    ) -> Vec<Self::State>;

    /// Returns `true` if two calls with unknown outcome have the same effect.
    ///
    /// The checker then tries them only in the order of their starts, because each such call would
    /// otherwise double the number of orders.
    fn are_equivalent(_: &Self::Op, _: &Self::Op) -> bool {
        false
    }
}

/// Reason for a failed check.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CheckError {
    /// The history is not linearizable.
    #[error("no order explains it; at most {explained} of {calls} calls, then one of: {next}")]
    NoOrder {
        /// Calls in the longest valid order.
        explained: usize,
        /// Calls with a known result.
        calls: usize,
        /// Candidates for the next call; none is valid.
        next: String,
    },
    /// The search exceeded its limit.
    #[error("no order was found in {tried} steps")]
    TooHard {
        /// Number of steps.
        tried: usize,
    },
}

/// Step limit of one search, which is reached after a few seconds. A history of five hundred calls
/// takes a few thousand steps.
const MAX_STEPS: usize = 3_000_000;

/// Searches an order of `calls` in which `M` returns the same results.
///
/// # Errors
///
/// See [`CheckError`].
pub fn check<M: Model>(calls: &[Call<M::Op, M::Ret>]) -> Result<(), CheckError> {
    let answered = calls.iter().filter(|call| call.completion.is_some()).count();
    let mut explored = HashSet::new();
    let mut paths = vec![Path::<M>::start(calls.len())];
    let mut longest_order = (0, String::new());
    let mut tried = 0;
    while let Some(path) = paths.pop() {
        if path.answered == answered {
            return Ok(());
        }
        let next = path.candidates(calls);
        if path.answered > longest_order.0 || longest_order.1.is_empty() {
            longest_order = (path.answered, describe(&path, calls, &next));
        }
        // Pushed in reverse: the call that ended first is tried first.
        for index in next.into_iter().rev() {
            let Some(call) = calls.get(index) else { continue };
            for state in M::step(&path.state, index, &call.op, call.result()) {
                tried += 1;
                let next_path = path.extended_by(index, call.completion.is_some(), state);
                if explored.insert((next_path.done.clone(), next_path.state.clone())) {
                    paths.push(next_path);
                }
            }
        }
        if tried > MAX_STEPS {
            return Err(CheckError::TooHard { tried });
        }
    }
    let (explained, next) = longest_order;
    Err(CheckError::NoOrder { explained, calls: answered, next })
}

/// Order of a subset of the calls.
struct Path<M: Model> {
    /// Bit set of the calls in this order.
    done: Vec<u64>,
    /// Number of calls in this order that have a result.
    answered: usize,
    state: M::State,
}

impl<M: Model> Path<M> {
    fn start(calls: usize) -> Self {
        Self { done: vec![0; calls.div_ceil(64)], answered: 0, state: M::State::default() }
    }

    fn contains(&self, index: usize) -> bool {
        self.done
            .get(index / 64)
            .is_some_and(|word| word >> (index % 64) & 1 == 1)
    }

    fn extended_by(&self, index: usize, has_result: bool, state: M::State) -> Self {
        let mut done = self.done.clone();
        if let Some(word) = done.get_mut(index / 64) {
            *word |= 1 << (index % 64);
        }
        Self { done, answered: self.answered + usize::from(has_result), state }
    }

    /// Candidates for the next call: calls that began before any remaining call ended. Sorted by
    /// end; calls without an end come last.
    fn candidates(&self, calls: &[Call<M::Op, M::Ret>]) -> Vec<usize> {
        let remaining = || calls.iter().enumerate().filter(|(index, _)| !self.contains(*index));
        let first_end = remaining()
            .filter_map(|(_, call)| call.end())
            .min()
            .unwrap_or(u64::MAX);
        let is_pending = |call: &Call<M::Op, M::Ret>| call.completion.is_none();
        // Of several equivalent calls with unknown outcome, only the earliest is a candidate.
        let has_earlier_equivalent = |(index, call): (usize, &Call<M::Op, M::Ret>)| {
            is_pending(call)
                && remaining().any(|(other_index, other_call)| {
                    is_pending(other_call)
                        && (other_call.started_at, other_index) < (call.started_at, index)
                        && M::are_equivalent(&other_call.op, &call.op)
                })
        };
        let next: BTreeSet<(u64, usize)> = remaining()
            .filter(|(index, call)| {
                call.started_at <= first_end && !has_earlier_equivalent((*index, call))
            })
            .map(|(index, call)| (call.end().unwrap_or(u64::MAX), index))
            .collect();
        next.into_iter().map(|(_, index)| index).collect()
    }
}

fn describe<M: Model>(path: &Path<M>, calls: &[Call<M::Op, M::Ret>], next: &[usize]) -> String {
    let calls: Vec<_> = next.iter().filter_map(|index| calls.get(*index)).collect();
    format!("{calls:?} in {:?}", path.state)
}
