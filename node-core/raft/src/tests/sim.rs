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
//! Two things do not depend on the seed, and have no effect: the ids of requests and proposals, and
//! the wall clock. `linearizability.rs` runs some seeds twice, and compares the runs.
//!
//! # Differences from the product
//!
//! [`detector`] decides which members are up, instead of heartbeats. The channels of [`watch`]
//! replace those of Tokio inside openraft.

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
mod watch;
mod world;

pub(super) use planted::Planted;
pub(crate) use watch::OrderedWatch;
pub(super) use world::World;
