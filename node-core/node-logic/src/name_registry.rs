//! Name registry: decides who owns each name from the claims of nodes, and searches names.
//!
//! A name is a claim of one node. The owner is a pure function of the claims of live nodes
//! (`entry::Claims::owner`): the higher fencing epoch wins, then the earlier claim (the incumbent
//! stays), then the smaller node id. Two sides of a partition that claimed one name therefore
//! converge without a vote once it heals; the losing node gets the winner and the reason, and
//! withdraws. The [`NameBackend`](covey_types::name_claim::NameBackend) of a namespace decides how
//! far claims are replicated.
//!
//! # Invariants
//!
//! - **N1 One winner.** Nodes with the same claims and the same live nodes name the same owner.
//! - **N2 Withdrawn.** A node withdraws its claim when it sees a claim that ranks higher. The claim
//!   of an agent that was handed off stays until the old instance ends.
//! - **N3 Own instance only.** A claim counts only while its node is live in the incarnation that
//!   made it, or, if consensus granted it, while its lease runs. A claim for an agent counts only
//!   while that agent runs.
//! - **N4 Exact index.** A search finds exactly the names that a full scan would find, at any
//!   moment.
//! - **N5 In order.** A watcher gets every change of a name in order, or a gap with the number
//!   missed.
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
