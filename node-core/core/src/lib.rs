//! Sans-I/O core of a Covey node: no async, no I/O, no clock, no source of randomness.
//!
//! [`Node`] is a Covey instance. The shell passes every [`Input`] with the current time, drains the
//! resulting [`Effect`]s and calls again at [`Node::poll_timeout`]. State depends on inputs alone,
//! so a whole cluster runs in one thread on simulated time, and a seed replays any run exactly.

pub mod crdt;
pub mod data;
pub mod event_store;
pub mod gossip;
pub mod membership;
pub mod message;
pub mod migration;
pub mod monitor;
pub mod node;
pub mod outbox;
pub mod pairing;
pub mod problems;
pub mod records;
pub mod registry;
pub mod routes;
pub mod secrets;
pub mod supervision;

pub use node::{Command, Input, Node, Restore};
pub use outbox::{CommandError, CommandOutcome, Effect};
