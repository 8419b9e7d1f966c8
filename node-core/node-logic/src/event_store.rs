//! Replicated event store: every node stores the events of all nodes, in order.
//!
//! A node numbers its events from 1 without gaps, and pushes them to the members; it is the
//! *origin* of these events. A *digest* lists the numbers that a node holds per origin, and missing
//! events are fetched. The latest events are in memory; the disk holds all until retention drops
//! the oldest.
//!
//! # Invariants
//!
//! - **E1 Contiguous.** For each origin, a node holds one range of sequence numbers without gaps.
//!   The exception is events that the origin lost with its disk; its next event lists their
//!   numbers.
//! - **E2 Never again.** A sequence number is assigned once, across restarts. Only a node whose
//!   disk was reset to an older state repeats numbers, until it meets a member.
//! - **E3 Together.** The events of a batch are stored together or not at all, until retention
//!   drops the oldest events of the batch.
//! - **E4 Copied.** An event that is acknowledged as replicated is on two disks. Retention keeps
//!   this node's own events until a second member has a copy, unless there is no other member.
//! - **E5 Acyclic.** The parent of an event is known before the event gets its number.
//! - **E6 Alike.** Every node derives the same events from the Raft log. They have a shared origin,
//!   which is not a node, and the same numbers everywhere, so each is stored only once.
//! - **E7 Counted.** Repeated automatic events are combined into a few, whose counts add up to the
//!   number of occurrences while the node ran. An action of a user or a program always gets its own
//!   event.
//!
//! # Not here
//!
//! The node's database answers queries, and selects the oldest events for retention.

mod aggregator;
mod batch;
mod copies;
mod exchange;
mod log_events;
mod machine;
mod recovery;
mod retention;
#[cfg(test)]
mod tests;

pub use copies::EventLag;
pub use machine::{EventStore, StoreContext};
pub use retention::Retention;
