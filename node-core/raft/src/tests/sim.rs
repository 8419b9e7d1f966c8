//! Deterministic simulation: whole Raft groups in one thread, with simulated time, network and
//! disk, all determined by one seed.
//!
//! Each machine has a separate runtime, whose time the [`World`] advances. A power cut drops the
//! runtime with all its tasks, and a freeze stops running it. All code between network and disk is
//! the product's, including openraft.
//!
//! [`rules`] asserts the safety properties at every step. The clients'
//! [`History`](covey_simulator::linear::History) is checked for linearizability at the end.
//!
//! # What a seed decides
//!
//! Three things do not depend on the seed: the ids of requests and proposals, the wall clock, and
//! the order in which openraft polls two ready futures while it waits for an unreachable member.
//! The first two have no effect. `linearizability.rs` runs some seeds twice, and compares the runs.
//!
//! # Difference from the product
//!
//! [`detector`] decides which members are up, instead of heartbeats.

mod client;
mod clock;
mod detector;
mod disk;
mod fault;
mod holders;
mod machine;
mod network;
mod planted;
mod rules;
mod world;

pub(super) use planted::Planted;
pub(super) use world::World;
