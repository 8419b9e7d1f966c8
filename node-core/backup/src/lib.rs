//! Backups of the cluster to a restic repository, and restores from one.
//!
//! One admin at a time does the work: `service` waits until a backup is due or requested, and `run`
//! carries it out. The configuration and the results are shared values, whose rules are in
//! `covey_node_logic::node::backup`.

// The future of a backup nests those of its queries and of its storage, and must be proven `Send`.
#![recursion_limit = "256"]

mod access;
mod activity;
mod commands;
mod contents;
mod error;
mod first_password;
mod folder_checks;
#[cfg(any(test, feature = "fuzz"))]
pub mod fuzz;
mod layout;
mod manifest;
mod own_backup;
mod remote;
mod requests;
mod restore;
mod run;
mod schedule;
mod service;
mod setup;
mod source;
mod spare_files;
#[cfg(test)]
mod tests;

use covey_node::{
    NodeHandle,
    base::Base,
    control::{Extension, ExtensionState},
};

use self::{
    access::{open_own, own_access, own_storage},
    error::BackupError,
    own_backup::blocking,
    setup::resume,
};
pub use self::{commands::*, manifest::FORMAT};

/// The backup, as an extension of the node.
pub const EXTENSION: Extension = Extension { commands: COMMANDS, start, routes: None };

fn start(base: &Base, node: &NodeHandle) -> ExtensionState {
    node.set_restore_pending(restore::journal::is_pending(node.data_dir()));
    service::start(base, node);

    Box::new(restore::Restores::default())
}
