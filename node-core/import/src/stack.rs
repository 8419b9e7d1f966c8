//! Compose text of a stack: the files, variables and options from which its plan was made.
//!
//! The cluster stores the text, so that any computer can show it, edit it and plan it again.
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
