//! Errors of operations on data.

use std::io;

use covey_api::SnapshotError;
use covey_blobs::ContentError;
use covey_types::{Name, agent::SpecError};

use crate::{base::requests::AskError, blob_transfer::ContentFetchError};

/// Reason why an operation on data failed. The former files of the agent are in its history, or
/// still in its folder.
#[derive(Debug, thiserror::Error)]
pub enum DataOperationError {
    #[error(transparent)]
    Refused(#[from] SnapshotError),
    /// The name of a new agent is taken: choose another.
    #[error("an agent named {name} already exists")]
    AgentExists { name: Name },
    #[error(transparent)]
    Spec(#[from] SpecError),
    /// The files were not recorded as a snapshot: check the disk, and try again.
    #[error(transparent)]
    Record(io::Error),
    #[error(transparent)]
    Content(#[from] ContentError),
    #[error(transparent)]
    Fetch(#[from] ContentFetchError),
    #[error(transparent)]
    Ask(#[from] AskError),
}
