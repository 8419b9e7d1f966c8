//! Requests between members about the data folders of agents: their snapshots, the commits of
//! synchronous replication, and the files that agents have left behind. [`offers`] withdraws the
//! unused permissions for folders of this computer.
//!
//! The rules are in `covey_node_logic::data_folders`, and [`covey_runner`] handles the files.

pub(crate) mod commits;
pub(crate) mod leftovers;
pub(crate) mod mounts;
pub mod offers;
pub(crate) mod snapshot_catalogs;
pub(crate) mod snapshots;
