//! Error of commands about data, with its effect and its remedy.

use covey_types::Name;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::control::{ApiError, ErrorCode};

/// Reason why a command about data failed. The data of the agent is unchanged.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS, thiserror::Error)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum BackupError {
    /// The text is not a valid selector of a snapshot.
    #[error("{text:?} is neither `newest`, the id of a snapshot, a time nor an age")]
    Selector { text: String },
    /// No reachable member has a matching snapshot.
    #[error("no reachable computer has such a snapshot of {name}")]
    NoSnapshot { name: Name },
    /// Several ids begin with the digits.
    #[error("several snapshots of {name} begin with {digits}")]
    AmbiguousId { name: Name, digits: String },
    /// The snapshot has nothing at the path.
    #[error("this snapshot has no {path:?}{}", latest.as_ref().map_or_else(String::new, |id| format!("; the latest that has it is {id}")))]
    NoFile {
        path: String,
        /// Latest snapshot with the path.
        latest: Option<String>,
    },
    /// No agent of this name has a data folder.
    #[error("there is no agent {name} with a data folder")]
    NoDataFolder { name: Name },
    /// The snapshot is the newest, or part of a history.
    #[error("the snapshot {id} is neither a conflict nor the last of a removed agent")]
    NotDiscardable { id: String },
    /// The agent does not wait for a person.
    #[error("the agent {name} does not wait for a lost computer")]
    NotWaiting { name: Name },
    /// This node is already replacing or exporting the data.
    #[error("another command works on the data of {name}")]
    InProgress { name: Name },
    /// The present files cannot be kept in the history, so they are not replaced.
    #[error("the present files of {name} are in no snapshot: {reason}")]
    Unsaved { name: Name, reason: String },
    /// The newest snapshot was exported, but the agent may have later changes.
    #[error("it may lack the latest changes of {name}: {reason}")]
    StaleExport { name: Name, reason: String },
    /// The folder of this computer is not suitable.
    #[error("the folder {folder} cannot be used: {reason}")]
    Folder { folder: String, reason: String },
    /// The files of an export are not those that were exported.
    #[error("the files in {folder} are damaged, or were changed after the export")]
    ChangedExport { folder: String },
}

impl BackupError {
    /// Returns the sentence on the effect of the error.
    pub(in crate::control) fn effect(&self) -> &'static str {
        if matches!(self, Self::StaleExport { .. }) {
            "The newest snapshot was exported."
        } else {
            "Nothing was changed."
        }
    }

    /// Returns the sentence on the remedy.
    pub(in crate::control) fn remedy(&self) -> &'static str {
        match self {
            Self::Selector { .. } => "Use a form such as 3f2a91c0, 2h or 2026-01-31T12:00.",
            Self::NoSnapshot { .. } | Self::AmbiguousId { .. } => {
                "Take an id from the list of its snapshots."
            }
            Self::NoFile { .. } => "Choose another snapshot, or a path within the data folder.",
            Self::NoDataFolder { .. } => {
                "Start an agent that keeps its files; of several copies name one, as in notes.1."
            }
            Self::NotDiscardable { .. } => {
                "No action is needed: the history is thinned out in time."
            }
            Self::NotWaiting { .. } => "Look at the state of the agent again.",
            Self::InProgress { .. } => "Wait until that command has ended.",
            Self::Unsaved { .. } | Self::StaleExport { .. } => {
                "Resolve the problem that the status shows for the agent, and try again."
            }
            Self::Folder { .. } => "Check the folder, or choose another.",
            Self::ChangedExport { .. } => {
                "Use the export before it, or start the agent from these files as they are."
            }
        }
    }
}

impl From<BackupError> for ApiError {
    fn from(reason: BackupError) -> Self {
        ErrorCode::DataRejected { reason: Box::new(reason) }.into()
    }
}
