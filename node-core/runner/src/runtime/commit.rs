//! Synchronous replication: a response is released once the writes before it are safe.
//!
//! The node chooses a *policy*, which says whether a flush of the data folder is enough, or whether
//! a *standby* must also have a snapshot of it, a *commit*. Responses that wait at the same time
//! share one *round* of this work (group commit).
//!
//! # Invariants
//!
//! - **S1 Begun later.** A response is released only by a flush, and a round, that began after it
//!   arrived.
//! - **S2 Primary first.** A commit is durable on the primary before the standby sees it, so a
//!   primary that restarts continues from the standby's version or a descendant.
//! - **S3 Known first.** The standby acknowledges a commit after it is durable there, and reported.
//!
//! # Not here
//!
//! The choice of the policy, and takeovers: `covey_node_logic::data_folders`.

mod barrier;
mod message;
mod primary;
mod rounds;
mod standby;
#[cfg(test)]
mod tests;

pub use barrier::CommitError;
pub(crate) use barrier::CommitTable;
pub(crate) use primary::run;
pub(crate) use standby::serve;
