//! The *sources* of a stack: the compose files, variables and options from which it was planned.
//! Messages and other modules also call them the stack's *text*.
//!
//! The cluster stores the sources, so that any computer can show them, edit them and plan again.
//!
//! # Not here
//!
//! Storing the sources as secrets: `covey_node`.

mod diff;
mod env_file;
mod relocation;
mod sources;
#[cfg(test)]
mod tests;

pub use diff::{DiffLine, DiffLineKind, FileDiff};
pub use sources::{StackFile, StackSources, StackVariable};
