//! History, restore and export of the data folders of agents.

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

pub use self::error::BackupError;
pub(crate) use self::{error::DataOperationError, running::DataOperations};
