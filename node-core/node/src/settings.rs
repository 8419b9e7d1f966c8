//! Settings of a running node, kept in sync with the replicated settings of the cluster.
//!
//! [`NodeSettings`] answers reads and accepts changes. A task follows the Raft group, resolves the
//! layers and applies the result to the components of the node without a restart. The last known
//! cluster settings, and changes that wait for a majority, are stored in a file of the data folder,
//! so both survive a restart in a partition.
//!
//! # Invariants
//!
//! - **T6 In order.** Pending changes are applied in request order, each once, or reported as
//!   dropped.
//! - **T7 Told once.** A committed change is recorded as an event once, on the node where it was
//!   made. After a crash the event may be recorded twice.
//!
//! Checked by `settings/tests.rs` and `tests/cluster/settings.rs`.

mod apply;
pub(crate) mod file;
mod machine;
mod pending;
#[cfg(test)]
mod tests;
mod view;

pub(crate) use apply::start;
pub(crate) use file::SettingsFile;
pub use machine::{LocalSettingsError, NodeSettings};
pub use pending::PendingChange;
pub use view::{PendingView, SettingsView};
