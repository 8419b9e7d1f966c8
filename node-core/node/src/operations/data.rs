//! History and restore of the data folders of agents.
//!
//! The cluster takes snapshots of each data folder by itself. This module has what a person does
//! with them through `covey data` or the panel: list and compare them, and download or restore
//! their files.

pub(crate) mod edits;
mod error;
pub(crate) mod files;
pub(crate) mod history;
pub(crate) mod paths;
pub(crate) mod protection;
pub(crate) mod refresh;
pub(crate) mod replace;
mod running;
mod selector;
pub(crate) mod view;

pub use self::error::SnapshotError;
pub(crate) use self::{error::DataOperationError, running::DataOperations};
