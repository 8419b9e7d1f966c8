//! Classes for the mounts of a stack, as a function of facts about its computer.
//!
//! A choice of a person comes first, then the stored class, and then the default for the facts.
//!
//! # Not here
//!
//! Gathering the facts: `covey_node`.

mod classifier;
mod facts;
mod standby;
#[cfg(test)]
mod tests;

pub use facts::{ComputerFacts, MountFacts, MountKind, OtherMount};
