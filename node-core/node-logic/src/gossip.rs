//! Replicated state: the data that every node holds in full, kept in sync by gossip and
//! anti-entropy.
//!
//! There are two kinds of data:
//!
//! - **Node records** are written by one node: its summary, its agents, and its names, each in a
//!   [`shard`] ([`RecordKind`](crate::records::RecordKind)). A node starts with empty shards in
//!   each of its runs, called an *incarnation*. A shard numbers its changes, so that a receiver can
//!   detect gaps. Records are used only while their node is online.
//! - **Shared values** ([`shared`]) outlive any node: certificates, revocations, specifications,
//!   intents. The write with the greatest hybrid-clock stamp wins; merging is commutative,
//!   associative and idempotent, so writes may arrive in any order. Each write carries the
//!   [`signature`] of its writer.
//!
//! Gossip pushes a change at once. Anti-entropy finds lost messages by comparing digests, about
//! once a second, with the next peer of a shuffled round (Demers et al., *Epidemic Algorithms for
//! Replicated Database Maintenance*, 1987: rumour mongering backed up by anti-entropy).
//!
//! # Invariants
//!
//! - **R1 Contiguous.** A copy of a shard holds exactly the changes 1 to its version.
//! - **R2 Monotonic.** The version of a copy never decreases within an incarnation, and an
//!   incarnation never gives way to an older one.
//! - **R3 Convergence.** Once faults end, all live nodes hold equal copies.
//!
//! `tests/simulation` checks all three.
//!
//! # Not here
//!
//! The values are interpreted by `membership`, `name_registry` and `supervision`. The `node` module
//! checks the signer and its role before a merge, and withholds the private parts of specifications.

mod anti_entropy;
mod apply;
mod domain;
mod fallbacks;
mod hash;
mod machine;
mod node_copy;
mod push;
mod push_timer;
pub mod shard;
pub mod shared;
pub mod signature;
mod sync_session;
#[cfg(test)]
mod tests;

pub(crate) use hash::{mix, words};
pub use machine::GossipState;
