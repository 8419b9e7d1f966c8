//! A node's data on disk: its profile, the values that members share, events, and known addresses.
//!
//! The *store* is one SQLite database in write-ahead mode. An *append* is a request to write some
//! records. A single task holds the writing connection, commits queued appends together, and
//! acknowledges them once the commit is synced. Readers use separate connections and never wait for
//! the writer.
//!
//! # Invariants
//!
//! - **S1 Whole.** Either all records of an append are on disk, or none.
//! - **S2 Ordered.** A later append replaces the values of an earlier one, and is never on disk
//!   without it.
//! - **S3 Honest.** An append is acknowledged after the sync of its commit. After a failure, every
//!   later append fails too. Once the disk has accepted all failed appends in order, they are all
//!   acknowledged.
//! - **S4 Careful.** A damaged database, or one of another format, is refused and left unchanged.
//! - **S5 Contiguous.** The events of each node are on disk without gaps, from the first to the
//!   last; removal starts with the oldest.
//! - **S6 Never again.** A node numbers its events and its starts (*incarnations*). Each number is
//!   recorded in the *recovery file* beside the database before any member learns of it. Even a
//!   node that has lost its database therefore never uses a number twice.
//! - **S7 Reversible.** Until a migration is committed, the next start undoes it, also in the version
//!   that wrote the database before.
//!
//! # Not here
//!
//! The node's event loop (the *driver*) holds the lock that keeps two nodes out of one folder, and
//! reacts to a damaged database.

mod checksum;
mod columns;
mod error;
mod event_tail;
mod events;
#[cfg(any(test, feature = "fuzz"))]
pub mod fuzz;
mod integrity;
mod load;
mod open;
mod outdated;
mod quarantine;
mod query;
mod recovery_file;
mod rehearsal;
mod retention;
mod rows;
mod schema;
mod sql;
mod statistics;
#[cfg(test)]
mod tests;
mod upgrade;
mod writer;

pub use columns::StoredAddresses;
pub use error::{Damage, EventReadError, StoreError, StoreFault};
pub use event_tail::{EventGap, FollowPage, FollowPosition, FollowPositionError};
pub use open::{Edge, Store};
pub use outdated::outdated_format;
pub use quarantine::{
    QuarantineDatabaseError, QuarantinedDatabase, quarantine_database, quarantine_later_stores,
};
pub use query::{CursorError, EventCursor, EventOrder, StoreEventPage, StoreEventQuery};
pub use rehearsal::{Rehearsal, rehearse_open};
pub use schema::FORMAT;
pub use statistics::{EventCheck, EventOrigin, StoreEventStatistics};
pub use upgrade::{commit_upgrade, undo_upgrade};
pub use writer::StoreEvent;
