//! Archives of the state that a node left behind when it joined another cluster.
//!
//! Two Raft logs cannot be merged. Before a node joins another cluster, it therefore writes its old
//! cluster state to a JSON file, together with the counters and variables that are replicated
//! without Raft (the CRDTs). The old Raft store is kept beside that file.
//!
//! The user can later *replay* an archive, which copies its contents into the new cluster. Values
//! that exist there already are kept, and differences are listed as conflicts.

mod file;
mod plan;

pub(crate) use file::Archives;
pub use file::{Archive, ArchiveError, ArchiveRow, ArchivedGroup};
pub use plan::{JoinPlan, Listed};
