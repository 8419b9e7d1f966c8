//! CRDT counters and variables: writable on every side of a partition, and merged afterwards.
//!
//! Each node writes separate entries, as shared values of the [`gossip`](crate::gossip), and reads
//! the entries of all nodes. A counter is a PN-counter: the sum of its entries. A variable is a
//! multi-value register: a write supersedes the writes that its vector clock covers, and a named
//! [`MergeStrategy`](covey_cluster_logic::coordination::MergeStrategy) resolves concurrent writes
//! (Shapiro, Preguiça, Baquero, Zawirski, INRIA research report 7506, 2011, sections 3.1 and 3.2).
//! Local variables are also kept here, since they require no consensus either.
//!
//! # Invariants
//!
//! - **C1 One writer.** Each entry has a single [`WriterId`](crate::records::WriterId). A node that
//!   lost its disk, or left the cluster and rejoined, is a new writer and never continues a lost
//!   entry.
//! - **C2 Disk first.** An entry is published only after it is on the disk of its writer, so no
//!   writer takes back an entry that other nodes have seen.
//! - **C3 Counted once.** The value of a counter is the sum of all acknowledged changes, without
//!   duplicates; changes by nodes that were removed from the cluster still count.
//! - **C4 No write is lost.** A write is dropped only if a causally later write exists.
//! - **C5 Alike.** Nodes with the same entries read the same values.
//! - **C6 Bounded.** The number of names and the size of values are limited; a request beyond a
//!   limit returns an error.
//!
//! Checked by `crdt/tests` and `tests/simulation/crdt.rs`.
//!
//! # Not here
//!
//! Entries are replicated by [`gossip`](crate::gossip). Primitives that require a majority are in
//! `covey_cluster_logic::coordination`.

mod command;
mod index;
mod local;
mod machine;
mod read;
#[cfg(test)]
mod tests;
mod variable;
mod view;

pub use command::{CrdtCommand, CrdtScope, VariableCommand};
pub use machine::CrdtState;
pub use variable::MergedValue;
