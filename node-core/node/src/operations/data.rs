//! History, restore and export of the data folders of agents.
//!
//! The cluster takes snapshots of each data folder by itself. This module has what a person does
//! with them through `covey data` or the panel: list and compare them, download or restore their
//! files, and export an agent to a plain folder from which another cluster can import it.

pub(crate) mod edits;
mod error;
pub(crate) mod export;
pub(crate) mod files;
pub(crate) mod history;
pub(crate) mod paths;
pub(crate) mod protection;
pub(crate) mod refresh;
pub(crate) mod replace;
mod running;
mod selector;
mod stack_gaps;
mod target;
pub(crate) mod view;

pub use self::error::SnapshotError;
pub(crate) use self::{error::DataOperationError, running::DataOperations};
