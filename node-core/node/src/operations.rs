//! Multi-step operations on a running node: [`data`] and `retire`. The other modules are steps that
//! the commands of the node share with those of extensions.
//!
//! An operation keeps its progress in the memory of the node that runs it.
//!
//! # Not here
//!
//! [`control`](crate::control) parses the requests, checks the caller's rights, and turns errors
//! into advice for the user.

pub mod contents;
pub mod data;
pub mod mounts;
pub(crate) mod retire;
pub mod stack_text;
