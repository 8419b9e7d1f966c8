//! History and restore of the data folders of agents.
//!
//! The cluster takes snapshots of each data folder by itself. This module has what a person does
//! with them through `covey data` or the panel: list and compare them, and download or restore
//! their files. The state of an agent is stored in the same way, as the files of a folder.

pub(crate) mod edits;
mod error;
pub mod files;
pub mod history;
pub mod paths;
pub(crate) mod protection;
pub mod refresh;
pub mod replace;
mod running;
mod selector;
pub mod state;
pub mod view;

pub use self::{error::DataOperationError, running::DataOperations};
pub use covey_api::SnapshotError;
