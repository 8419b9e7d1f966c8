//! Deterministic simulator: a whole cluster in one thread, on simulated time, network and disk,
//! derived from a seed.
//!
//! A [`World`] holds machines. A machine has a disk, a clock and, while it runs, a process: a
//! [`covey_node_logic::Node`] with an agent host. Tests inject [`fault`]s under a [`workload`], then end
//! all faults and check every [`invariant`].
//!
//! The world also asserts safety properties at every step: a command is answered once and only
//! after its write is durable, events have no gaps, a machine runs one instance of an agent at a
//! time, and timers advance.
//!
//! [`linear`] checks call histories for linearizability, from simulated Raft groups and from real
//! processes. [`saved`] checks that an agent has kept each change that it answered, exactly once.
//!
//! # Not here
//!
//! Real sockets and files: `tests/cluster`.

pub mod corpus;
pub mod disk;
pub mod fuzz;
pub mod host;
pub mod invariant;
pub mod linear;
pub mod machine;
mod mesh;
pub mod network;
pub mod oracle;
pub mod planted;
pub mod process;
pub mod rng;
pub mod saved;
pub mod trace;
pub mod traffic;
mod violation;
pub mod world;

pub use world::{Setup, World, fault, workload};
