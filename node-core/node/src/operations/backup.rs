//! Backups of the cluster to a restic repository, and restores from one.
//!
//! One admin at a time does the work: `service` waits until a backup is due or requested, and `run`
//! carries it out. The configuration and the results are shared values, whose rules are in
//! [`covey_node_logic::backup`].

mod access;
mod activity;
pub(crate) mod browse;
pub(crate) mod contents;
mod error;
pub(crate) mod first_password;
mod folder_checks;
mod layout;
pub(crate) mod manifest;
pub(crate) mod remote;
pub(crate) mod requests;
pub(crate) mod restore;
mod run;
mod schedule;
pub(crate) mod service;
pub(crate) mod setup;
mod source;
mod spare_files;

pub(crate) use self::{
    access::{blocking, open_own, own_access, own_storage},
    error::BackupError,
    service::start,
    setup::resume,
};
