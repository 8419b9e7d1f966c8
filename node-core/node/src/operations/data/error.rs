//! Errors of operations on data.

use std::io;

use covey_blobs::ContentError;
use covey_types::{Name, agent::SpecError};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{base::requests::AskError, blob_transfer::ContentFetchError};

/// Reason why a command about data failed. The data of the agent is unchanged, unless the outcome
/// is unconfirmed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS, thiserror::Error)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum SnapshotError {
    /// The text is not a valid selector of a snapshot.
    #[error("{text:?} is neither `newest`, the id of a snapshot, a time nor an age")]
    Selector { text: String },
    /// No reachable member has a matching snapshot.
    #[error("no reachable computer has such a snapshot of {name}")]
    NoSnapshot { name: Name },
    /// A rollback needs the last snapshot taken under this version of the agent, and no reachable
    /// member has it. Restore another snapshot instead.
    #[error(
        "no reachable snapshot of {name} is marked as before the update from version {version}"
    )]
    NoWayBack { name: Name, version: u32 },
    /// No reachable member has a leftover with this id.
    #[error("no reachable computer has the leftover files {id}")]
    NoLeftover { id: String },
    /// The member with a leftover cannot store or delete it.
    #[error("the leftover files in {folder} are not available: {reason}")]
    Leftover { folder: String, reason: String },
    /// The abbreviated id matches more than one snapshot.
    #[error("several snapshots of {name} begin with {digits}")]
    AmbiguousId { name: Name, digits: String },
    /// The snapshot has nothing at the path.
    #[error("this snapshot has no {path:?}{}", latest_hint(latest.as_deref()))]
    NoFile {
        path: String,
        /// Latest snapshot with the path.
        latest: Option<String>,
    },
    /// The path is valid only together with the other files of a database.
    #[error(
        "the path {path} is part of the database in {}, which would be damaged by restoring only a \
         part",
        if folder.is_empty() { "the data folder" } else { folder.as_str() }
    )]
    PartOfDatabase {
        path: String,
        /// Folder of the database; empty for the data folder itself.
        folder: String,
    },
    /// No agent of this name has a data folder.
    #[error("there is no agent {name} with a data folder")]
    NoDataFolder { name: Name },
    /// Only a conflict, or the last snapshot of a removed agent, can be discarded by hand.
    #[error("the snapshot {id} is neither a conflict nor the last of a removed agent")]
    NotDiscardable { id: String },
    /// The stack's original folders have no edits that it lacks, or it has no such folders.
    #[error("there are no edited files to send to {name}")]
    NoEdits { name: Name },
    /// The edited files cannot be combined with the current data: choose one side.
    #[error("the edited files cannot be sent to {name}, because {reason}")]
    EditsClash { name: Name, reason: String },
    /// There is no loss to accept, because the agent is not waiting for an absent computer's data.
    #[error("the agent {name} is not waiting for a lost computer")]
    NotWaiting { name: Name },
    /// This node is already replacing the data.
    #[error("another command is working on the data of {name}")]
    InProgress { name: Name },
    /// The replacement failed, and the agent keeps its current files.
    #[error("the files of {name} were not replaced: {reason}")]
    NotReplaced { name: Name, reason: String },
    /// The replacement was requested, but its outcome is unknown. It may still take effect.
    #[error("the new files of {name} are not confirmed: {reason}")]
    Unconfirmed { name: Name, reason: String },
    /// The folder of this computer is not suitable.
    #[error("the folder {folder} cannot be used: {reason}")]
    Folder { folder: String, reason: String },
}

/// Returns the clause that points to the latest snapshot with a missing path, if there is one.
fn latest_hint(latest: Option<&str>) -> String {
    match latest {
        Some(id) => format!("; the latest that has it is {id}"),
        None => String::new(),
    }
}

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
