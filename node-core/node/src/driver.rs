//! The event loop of the node: feeds inputs to a [`covey_core::Node`] and executes its effects.
//!
//! [`start`] opens the data folder, starts the store, the host and the networks, and spawns the
//! task that owns the node. Inputs arrive through bounded queues and are handled one at a time;
//! after each, the loop executes the node's effects in order. A supervising task stops the agents
//! and the networks, however the loop ends.
//!
//! # Invariants
//!
//! - **D1 One writer.** The process that uses a data folder holds its lock.
//! - **D2 One key.** An identity is created once; a damaged one is an error and is never replaced.
//! - **D3 In order.** Effects are executed in the order in which the node emitted them; none is
//!   skipped.
//! - **D4 Nothing left.** However the loop ends, its agents are stopped and its sockets closed
//!   before [`NodeHandle::stopped`](crate::NodeHandle::stopped) reports the end.
//!
//! # Not here
//!
//! Decisions of the node: `covey_core`. Agent messages: [`rpc`](crate::rpc).

mod adapters;
mod default_name;
mod effects;
mod event_loop;
mod identity;
mod inputs;
mod lease_tasks;
mod lock;
mod name_lease_clock;
mod names;
mod problems;
mod quarantine;
mod route_requests;
mod start;
mod supervise;
#[cfg(test)]
mod tests;
mod uplink;
mod views;

pub(crate) use adapters::NodeParts;
pub use identity::IdentityError;
pub use inputs::InputSource;
pub use lock::Holder;
pub(crate) use name_lease_clock::NameLeaseClock;
pub use quarantine::{StoreQuarantineError, discard_identity, quarantine_database};
pub use start::{StartError, start};
pub use supervise::StopCause;
