//! Event loop of the node: feeds inputs to a [`covey_node_logic::Node`] and executes its effects.
//!
//! One task owns the node. Inputs arrive through bounded queues and are handled one at a time;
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
//! Decisions of the node: `covey_node_logic`. Agent messages: [`rpc`](crate::rpc).

pub(crate) mod adapters;
mod check;
mod default_name;
mod effects;
mod event_loop;
mod folder;
pub(crate) mod identity;
mod inputs;
mod lease_tasks;
mod lock;
mod log;
mod name_lease_clock;
mod names;
mod parts;
mod problems;
mod quarantine;
mod reserve_file;
mod restore;
mod route_requests;
mod supervise;
mod takeovers;
#[cfg(test)]
mod tests;
mod uplink;
mod views;

pub use check::{FolderCheckError, check_folder};
pub(crate) use event_loop::Driver;
pub use folder::StartError;
pub(crate) use folder::{DATABASE, open_folder};
pub use identity::IdentityError;
pub(crate) use inputs::DriverInputs;
pub use inputs::InputSource;
pub use lock::{Holder, Lock, LockFailure};
pub(crate) use name_lease_clock::NameLeaseClock;
pub(crate) use parts::NodeParts;
pub use parts::ProblemSource;
pub use quarantine::{StoreQuarantineError, quarantine_database, quarantine_later_stores};
pub(crate) use restore::{profile_commands, restore_node};
pub use supervise::StopCause;
pub(crate) use views::ViewPublisher;
