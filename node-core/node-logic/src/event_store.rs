//! Replicated event store: every node stores the events of all nodes, in order.
//!
//! A node numbers its events from 1 without gaps, and pushes them to the members; it is the
//! *origin* of these events. A *digest* lists the numbers that a node holds per origin, and missing
//! events are fetched. The latest events are in memory; the disk holds all until retention drops
//! the oldest.
//!
//! # Invariants
//!
//! - **E1 Contiguous.** Per origin, a node holds exactly the events within its range of sequence
//!   numbers, except those that the origin lost with its disk; the next event of the origin lists
//!   the lost numbers.
//! - **E2 Never again.** A sequence number is assigned once, across restarts. Only a disk that
//!   went back in time repeats numbers, until it meets a member.
//! - **E3 Together.** The events of a batch are stored together or not at all, until retention
//!   drops the oldest events of the batch.
//! - **E4 Copied.** An event acknowledged as replicated is on two disks; retention drops no event
//!   of this node without a copy on a second member, unless this node is the only member.
//! - **E5 Acyclic.** The parent of an event is known before the event gets its number.
//! - **E6 Alike.** Events that follow from the cluster state have one origin, which is no node, and
//!   the same numbers on all nodes; an event is stored once, regardless of the sender.
//! - **E7 Counted.** Repeated automatic events are recorded as few events, whose counts add up to
//!   the number of occurrences while the node ran. An action of a user or a program is always an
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
