//! Operations of several steps on a running node: [`backup`], [`apply`] and [`retire`].
//!
//! An operation keeps its progress in the memory of the node that runs it.
//!
//! # Not here
//!
//! Requests, rights of callers, and the advice for errors: [`control`](crate::control).

pub(crate) mod apply;
pub(crate) mod backup;
pub(crate) mod mounts;
pub(crate) mod retire;
