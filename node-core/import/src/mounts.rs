//! Classifies a stack's mounts, based on facts about the computer that has their files.
//!
//! The *class* of a mount says what happens to its files when the stack moves: data follows the
//! stack in snapshots, a network share is reachable from elsewhere, and other files keep the stack
//! on its computer. The user's choice comes first, then the class that the cluster has stored, and
//! then the default that the facts suggest.
//!
//! # Not here
//!
//! Gathering the facts: `covey_node`.

mod classifier;
mod facts;
mod standby;
#[cfg(test)]
mod tests;

pub use facts::{ComputerFacts, MountFacts, MountKind, OtherMount, OwnMount};
