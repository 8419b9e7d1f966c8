//! Archives of the state that a node left behind when it joined another cluster.
//!
//! Two logs cannot be merged. Before a node joins another cluster, it therefore writes the state of
//! its old Raft group, with the counters and variables outside consensus, to a JSON file; the old
//! store stays beside it. An archive can be replayed: existing values of the new cluster win, and
//! differences are listed as conflicts.

mod file;
mod plan;

pub(crate) use file::Archives;
pub use file::{Archive, ArchiveError, ArchiveRow, ArchivedGroup};
pub use plan::{JoinPlan, Listed};
