//! Sequential specification of a counter.

use super::Model;

/// Counter with the initial value zero.
#[derive(Debug)]
pub struct Counter;

/// Operation of a counter; the result is the value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CounterOp {
    /// Adds a number.
    Add(i64),
    /// Reads the value.
    Read,
}

impl Model for Counter {
    type State = i64;
    type Op = CounterOp;
    type Ret = i64;

    fn step(state: &i64, (_, op): (usize, &CounterOp), ret: Option<&i64>) -> Vec<i64> {
        let after = match op {
            CounterOp::Add(by) => state.wrapping_add(*by),
            CounterOp::Read => *state,
        };
        let matches_result = ret.map_or(after != *state, |value| *value == after);
        matches_result.then_some(after).into_iter().collect()
    }

    fn are_equivalent(one: &CounterOp, other: &CounterOp) -> bool {
        one == other
    }
}
