//! Multi-step operations on a running node: [`apply`], [`data`] and `retire`.
//!
//! An operation keeps its progress in the memory of the node that runs it.
//!
//! # Not here
//!
//! [`control`](crate::control) parses the requests, checks the caller's rights, and turns errors
//! into advice for the user.

pub mod apply;
pub mod data;
pub(crate) mod mounts;
pub(crate) mod retire;
