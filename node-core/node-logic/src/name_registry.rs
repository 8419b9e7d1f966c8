//! Name registry: decides who owns each name from the claims of nodes, and searches names.
//!
//! A node that wants a name publishes a *claim* on it. Every node computes the owner from the
//! claims of the nodes that are online (`entry::Claims::owner`): the higher fencing epoch wins,
//! then the earlier claim, then the smaller node id.
//!
//! If both sides of a partition claim the same name, they therefore agree without a vote once it
//! heals. The losing node learns who won and why, and withdraws its claim. The
//! [`NameBackend`](covey_types::name_claim::NameBackend) of a namespace decides how far claims are
//! replicated.
//!
//! # Invariants
//!
//! - **N1 One winner.** Nodes with the same claims and the same live nodes name the same owner.
//! - **N2 Withdrawn.** A node withdraws its claim when it sees a claim that ranks higher. The claim
//!   of an agent that was handed off stays until the old instance ends.
//! - **N3 Own instance only.** A claim counts only until its node goes offline or restarts. If
//!   consensus granted it, it counts until its lease ends instead. A claim for an agent counts only
//!   while that agent runs.
//! - **N4 Exact index.** A search finds exactly the names that a full scan would find, at any
//!   moment.
//! - **N5 In order.** A watcher gets every change of a name in order, or is told how many changes
//!   it has missed.
//!
//! `name_registry/tests` and `tests/simulation/registry.rs` check all five.
//!
//! # Not here
//!
//! Replication of claims: `gossip`. Grants by consensus: `covey_cluster_logic::name_leases`. Agents
//! behind names: `supervision`.

mod backend;
mod changes;
mod claims;
mod command;
mod entry;
mod grants;
mod group;
mod index;
mod lease_requests;
mod machine;
mod namespace;
mod ownership;
mod paused;
mod query;
#[cfg(test)]
mod tests;
mod view;
mod waiting;

pub use changes::{MAX_CHANGES_PAGE, RecentChanges};
pub use command::NameCommand;
pub use group::Groups;
pub use index::NameIndex;
pub use machine::Registry;
pub use query::{NameQuery, NameTerm};
pub use view::{
    ChangeKind, ChangeView, ClaimView, MemberView, NameCount, NamePage, NameState, NameView,
    NamespaceView, NodeNames,
};
