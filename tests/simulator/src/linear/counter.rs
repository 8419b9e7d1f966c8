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

    fn step(state: &i64, _: usize, op: &CounterOp, ret: Option<&i64>) -> Vec<i64> {
        let next_state = match op {
            CounterOp::Add(delta) => state.wrapping_add(*delta),
            CounterOp::Read => *state,
        };
        let matches_result = ret.map_or(next_state != *state, |value| *value == next_state);
        matches_result.then_some(next_state).into_iter().collect()
    }

    fn are_equivalent(a: &CounterOp, b: &CounterOp) -> bool {
        a == b
    }
}
