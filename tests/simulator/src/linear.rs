//! Linearizability checker for call histories.
//!
//! A history is linearizable if each call can be assigned a moment between its start and its end
//! such that the calls, executed one at a time in this order, return the same results (Herlihy and
//! Wing, *Linearizability*, 1990). Objects are checked separately: a history is linearizable if the
//! history of each object is (section 3.2 of that paper).
//!
//! A call with an unknown outcome may have taken effect at any later moment, or never.
//!
//! # Not here
//!
//! Clients and clocks: `consensus/tests` for simulated groups, `tests/cluster` for real processes.

mod call;
mod check;
mod counter;
mod history;
mod lock;
#[cfg(test)]
mod tests;
mod variable;

pub use call::Call;
pub use check::{CheckError, Model, check};
pub use counter::{Counter, CounterOp};
pub use history::{CallHandle, History, OpResult, Operation};
pub use lock::{Lock, LockOp, LockRet, LockState, with_ends};
pub use variable::{Variable, VariableOp, VariableRet, VariableState};
