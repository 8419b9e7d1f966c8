//! Cluster state: a replicated state machine for all services that need consensus.
//!
//! [`ClusterState::apply`] applies committed log entries in order, and passes each to the service
//! concerned. Nodes that applied the same entries hold the same [`ClusterState`]. The Raft group
//! orders the entries; this module knows nothing about that group.
//!
//! # Invariants
//!
//! - **A1 Once.** A proposal is applied once, regardless of repetitions. A request granted under an
//!   idempotency key is not applied again for ten minutes, nor while its task is open or its
//!   question to people is retained. A repetition gets the same response; for a lease, this holds
//!   only while the lease is valid. A different request or caller under the same key is rejected.
//! - **A2 Alike.** The effect of an entry follows from the previous entries alone, without clock or
//!   randomness. Any time that a rule needs is carried by the entry itself.
//! - **A3 Told once.** A published change has the same number on all nodes, in the order of the
//!   log; changes beyond the rate limit are counted, and their number is published.
//! - **A6 Authorised.** Each entry names the node that proposed it, its *actor*. An honest leader
//!   appends an entry only if that node really sent it, and has a role that permits it.
//!
//! The invariants A4 and A5 are stated in the `overlay` module.
//!
//! Checked by `cluster_state/tests.rs`.

mod authority;
mod change_log;
mod entry;
mod generation;
mod job_signatures;
mod keys;
mod lease_update;
mod machine;
mod overlay;
mod proposals;
mod redaction;
mod schedule_runs;
mod task_payments;
#[cfg(test)]
mod tests;
mod trust;
mod workflow_tasks;

pub use change_log::ChangeLog;
pub use entry::{ApplyError, ApplyResponse, ApplyResult, Proposal, ProposalEntry, StatePart};
pub use job_signatures::SigningContext;
pub use keys::KeyError;
pub use lease_update::{LeaseUpdate, NameCommandError, RENEWAL_TIMEOUT, Voters};
pub use machine::ClusterState;
pub use overlay::Overlay;
pub use proposals::ProposalId;
pub use trust::Assertion;
