//! Errors of the commands about the data of an agent, with their effects and remedies.

use covey_types::Name;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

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
    /// No agent of this name has a data folder or a state.
    #[error("there is no agent {name} with a data folder or a state")]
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
    /// The agent has saved no state, or the snapshot has the files of a data folder.
    #[error("no saved state of {name} was found")]
    NoState { name: Name },
    /// The files of a state are valid only together.
    #[error("the state of {name} can only be restored as a whole")]
    PartOfState { name: Name },
    /// The file or folder of this computer has no state that an agent could start from.
    #[error("{path} is not a valid state: {reason}")]
    InvalidState { path: String, reason: String },
    /// This node cannot bring back the removed agent with its data.
    #[error("the removal of {name} can't be undone: {reason}")]
    NoUndo { name: Name, reason: String },
}

impl SnapshotError {
    /// Returns the sentence that tells the user what state the failure has left behind.
    pub(super) fn effect(&self) -> &'static str {
        match self {
            Self::Unconfirmed { .. } => "The outcome is unknown.",
            // We can't promise that nothing changed: if another program interferes, the stack's
            // folders may be left partly written.
            Self::NotReplaced { .. } => "No file was lost.",
            _ => "Nothing was changed.",
        }
    }

    /// Returns the sentence that tells the user what to do next.
    pub(super) fn remedy(&self) -> &'static str {
        match self {
            Self::Selector { .. } => "Use a form such as 3f2a91c0, 2h or 2026-01-31T12:00.",
            Self::NoSnapshot { .. } | Self::AmbiguousId { .. } => {
                "Choose a snapshot on the agent's Data tab, or from `covey data ls NAME`."
            }
            Self::NoWayBack { .. } => {
                "Roll back without data, and restore a snapshot or a conflict of your choice."
            }
            Self::NoLeftover { .. } => "Choose an id from `covey data leftovers ls`.",
            Self::Leftover { .. } => "Try again, or open that folder on its computer.",
            Self::NoFile { .. } => {
                "Choose another snapshot, or a path within the data folder. For a bind mount of a \
                 stack, give the absolute path."
            }
            Self::PartOfDatabase { .. } => {
                "Restore that whole folder, or download the file instead."
            }
            Self::NoDataFolder { .. } => {
                "Choose an agent that keeps its data. If it has replicas, choose one, such as \
                 notes.1."
            }
            Self::NotDiscardable { .. } => {
                "No action is needed: Covey deletes old snapshots automatically."
            }
            Self::EditsClash { .. } => {
                "Restore the conflict, or restore single files of it and discard the rest."
            }
            Self::NotWaiting { .. } | Self::NoEdits { .. } => {
                "Check the agent's page, or run `covey status`."
            }
            Self::InProgress { .. } => "Wait until that command has finished, and try again.",
            Self::NotReplaced { .. } => "Fix that, and try again.",
            Self::Unconfirmed { .. } => {
                "Check the status and the snapshots of the agent before you try again."
            }
            Self::Folder { .. } => "Check the folder, or choose another.",
            Self::NoState { .. } => {
                "Only an agent with `--keep-state` has a state. `covey data ls NAME` lists its \
                 snapshots."
            }
            Self::PartOfState { .. } => "Restore the snapshot without a path.",
            Self::InvalidState { .. } => {
                "Use a JSON file such as `covey agent state NAME` prints, or a folder with such a \
                 file named state.json."
            }
            Self::NoUndo { .. } => {
                "Start the agent again, or apply its compose file. `covey data ls NAME` lists the \
                 snapshots that you can then restore."
            }
        }
    }
}

/// Returns the clause that points to the latest snapshot with a missing path, if there is one.
fn latest_hint(latest: Option<&str>) -> String {
    match latest {
        Some(id) => format!("; the latest that has it is {id}"),
        None => String::new(),
    }
}
