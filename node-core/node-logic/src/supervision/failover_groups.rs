//! Stacks that fail over together (invariants S19 and S20 in `supervision`).
//!
//! The stacks of one home computer are a *failover group*: they rank the standbys alike, and return
//! together. Within a group, a *tie* is a network, a container or a folder that two stacks share.
//! Stacks that are connected by ties need one node, their *site*.
//!
//! The model is the colocation constraint of Pacemaker ("Pacemaker Explained", chapter "Resource
//! Constraints"). It restricts placement only: each stack keeps its own snapshots, and its own rules
//! for who may start it. No state is stored, so every node derives the same site.
//!
//! A stack that joins a container or reads a folder of another stack is a *dependent* of that
//! *provider*. It follows the provider, starts after it, and stops when the provider leaves.

mod index;
mod memory;
mod outlook;
mod partition;
mod providers;
mod return_time;
mod site;

pub use index::FailoverGroups;
pub(crate) use index::Importance;
