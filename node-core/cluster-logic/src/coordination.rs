//! Coordination primitives as a replicated state machine: locks, elections, semaphores, barriers,
//! counters, variables and write-once decisions.
//!
//! [`Coordination::apply`] is deterministic, without clock or randomness: nodes that applied the
//! same log entries hold the same [`Coordination`]. A *revision* is the number of log entries
//! applied to the cluster state.
//!
//! # Invariants
//!
//! - **L1 Bounded holders.** A lock or an election has at most one holder, and a semaphore at most
//!   as many as permits. Each lease has a fencing token greater than every earlier one: the
//!   revision of the grant.
//! - **L2 In turn.** Leases are granted in the order of the requests; only a waiter that leaves the
//!   queue loses its place.
//! - **L3 All or none.** A round of a barrier either opens once all parties have arrived, or
//!   is broken for all.
//! - **L4 Settled once.** A decision keeps the first value proposed for it until it is reopened.
//! - **L5 Bounded.** All state that grows has a limit; a request beyond the limit returns an error.
//!
//! Checked by `coordination/tests.rs`.
//!
//! # Not here
//!
//! Time: the Raft leader measures leases, and proposes a log entry when a lease has expired.

mod barrier;
mod changes;
mod command;
mod counter;
mod error;
mod lease_table;
mod lock_state;
mod machine;
mod rule;
mod strategy;
#[cfg(test)]
mod tests;
mod variable;
mod variables;
mod view;

pub use barrier::Barrier;
pub(crate) use changes::PreviousState;
pub use command::{CoordinationCommand, CoordinationResponse, CoordinationResult};
pub use counter::Counter;
pub use error::CoordinationError;
pub use lease_table::ActiveLease;
pub use lock_state::{Lease, LockState, Waiter};
pub use machine::Coordination;
pub use rule::{ValueRule, VariableTerms};
pub use strategy::MergeStrategy;
pub use variable::{Variable, VariableWrite};
pub use view::{
    BarrierView, ConflictView, CounterView, DecisionView, LeaseView, LockView, VariableRow,
    VariableView, WrittenView,
};
