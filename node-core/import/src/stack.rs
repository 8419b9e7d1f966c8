//! Compose text of a stack: all that its plan was read from, so that any computer can read it again.
//!
//! # Not here
//!
//! The storage of the text as secrets: `covey_node`.

mod diff;
mod env_file;
mod sources;
#[cfg(test)]
mod tests;

pub use diff::{DiffLine, DiffLineKind, FileDiff};
pub use sources::{StackFile, StackSources, StackVariable};
