//! Exclusive ownership of names by nodes, as a replicated state machine.
//!
//! Nodes that applied the same log entries hold the same [`NameLeases`]. A node has one lease for
//! all its names, of the kind [`LockKind::Names`](covey_types::lease::LockKind::Names), like a
//! session in `ZooKeeper` (Hunt, Konar, Junqueira, Reed, 2010, section 2.2): a single renewal
//! covers all names, and expiry releases them. The *cluster revision* is the number of applied log
//! entries.
//!
//! # Invariants
//!
//! - **X1 One holder.** A name is held by one node, under one lease.
//! - **X2 Tied to the lease.** A name is held only while the lease under which it was claimed is
//!   active. A node that restarts does not inherit the names that it held before.
//! - **X3 Fenced.** Each name is granted with a fencing token greater than every earlier token: the
//!   cluster revision of the grant. Changes and releases under an expired token are rejected.
//! - **X4 Bounded.** The number of names and the size of their metadata are limited; a request
//!   beyond a limit returns an error.
//!
//! Checked by `name_leases/tests.rs`.
//!
//! # Out of scope
//!
//! The node decides for how long it may use a name, in
//! [`cluster_state::LeaseUpdate`](crate::cluster_state::LeaseUpdate) and `name_registry/grants.rs`.
//! The Raft leader times the leases, and proposes their expiry.

mod command;
mod table;
#[cfg(test)]
mod tests;
mod view;

pub use command::{
    NameClaim, NameLeaseCommand, NameLeaseError, NameLeaseResponse, NameLeaseResult,
};
pub use table::{NameLease, NameLeases};
pub use view::NameLeaseView;
