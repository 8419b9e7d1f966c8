//! Settings of a running node, kept in sync with the replicated settings of the cluster.
//!
//! [`NodeSettings`] answers reads and accepts changes. A task follows the Raft group, combines the
//! cluster's settings with the defaults and local overrides, and applies the result to the running
//! node. A change that waits for a majority is *pending*. Pending changes and the last known
//! cluster settings are cached in a file, so both survive a restart during a network partition.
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
