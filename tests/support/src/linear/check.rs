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

    /// Returns the possible states after the call with this number, executed in `state` with the
    /// result `ret`; empty if this result is impossible. For an unknown result, only changed states
    /// are returned: the checker itself considers that the call had no effect.
    fn step(
        state: &Self::State,
        call: (usize, &Self::Op),
        ret: Option<&Self::Ret>,
    ) -> Vec<Self::State>;

    /// Returns `true` if two calls with unknown outcome have the same effect. The checker then
    /// tries only the earlier one; each additional call would double the number of orders.
    fn are_equivalent(_: &Self::Op, _: &Self::Op) -> bool {
        false
    }
}

/// Reason for a failed check.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unexplained {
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

/// Step limit of one search: some seconds. A history of five hundred calls takes some thousand
/// steps.
const MAX_STEPS: usize = 3_000_000;

/// Searches an order of `calls` in which `M` returns the same results.
///
/// # Errors
///
/// See [`Unexplained`].
pub fn check<M: Model>(calls: &[Call<M::Op, M::Ret>]) -> Result<(), Unexplained> {
    let answered = calls.iter().filter(|call| call.ended.is_some()).count();
    let mut seen = HashSet::new();
    let mut paths = vec![Path::<M>::start(calls.len())];
    let mut longest = (0, String::new());
    let mut tried = 0;
    while let Some(path) = paths.pop() {
        if path.answered == answered {
            return Ok(());
        }
        let next = path.candidates(calls);
        if path.answered > longest.0 || longest.1.is_empty() {
            longest = (path.answered, describe(&path, calls, &next));
        }
        // Pushed in reverse: the call that ended first is tried first.
        for place in next.into_iter().rev() {
            let Some(call) = calls.get(place) else { continue };
            for state in M::step(&path.state, (place, &call.op), call.answer()) {
                tried += 1;
                let longer = path.with(place, call.ended.is_some(), state);
                if seen.insert((longer.done.clone(), longer.state.clone())) {
                    paths.push(longer);
                }
            }
        }
        if tried > MAX_STEPS {
            return Err(Unexplained::TooHard { tried });
        }
    }
    let (explained, next) = longest;
    Err(Unexplained::NoOrder { explained, calls: answered, next })
}

/// Order of a subset of the calls.
struct Path<M: Model> {
    /// Bit set of the calls in this order.
    done: Vec<u64>,
    answered: usize,
    state: M::State,
}

impl<M: Model> Path<M> {
    fn start(calls: usize) -> Self {
        Self { done: vec![0; calls.div_ceil(64)], answered: 0, state: M::State::default() }
    }

    fn has(&self, place: usize) -> bool {
        self.done.get(place / 64).is_some_and(|word| word >> (place % 64) & 1 == 1)
    }

    fn with(&self, place: usize, answered: bool, state: M::State) -> Self {
        let mut done = self.done.clone();
        if let Some(word) = done.get_mut(place / 64) {
            *word |= 1 << (place % 64);
        }
        Self { done, answered: self.answered + usize::from(answered), state }
    }

    /// Candidates for the next call: calls that began before any remaining call ended. Sorted by
    /// end; calls without an end come last.
    fn candidates(&self, calls: &[Call<M::Op, M::Ret>]) -> Vec<usize> {
        let left = || calls.iter().enumerate().filter(|(place, _)| !self.has(*place));
        let first_end = left().filter_map(|(_, call)| call.end()).min().unwrap_or(u64::MAX);
        let open = |call: &Call<M::Op, M::Ret>| call.ended.is_none();
        let has_elder = |(place, call): (usize, &Call<M::Op, M::Ret>)| {
            open(call)
                && left().any(|(other, elder)| {
                    open(elder)
                        && (elder.begun, other) < (call.begun, place)
                        && M::are_equivalent(&elder.op, &call.op)
                })
        };
        let next: BTreeSet<(u64, usize)> = left()
            .filter(|(place, call)| call.begun <= first_end && !has_elder((*place, call)))
            .map(|(place, call)| (call.end().unwrap_or(u64::MAX), place))
            .collect();
        next.into_iter().map(|(_, place)| place).collect()
    }
}

fn describe<M: Model>(path: &Path<M>, calls: &[Call<M::Op, M::Ret>], next: &[usize]) -> String {
    let calls: Vec<_> = next.iter().filter_map(|place| calls.get(*place)).collect();
    format!("{calls:?} in {:?}", path.state)
}
