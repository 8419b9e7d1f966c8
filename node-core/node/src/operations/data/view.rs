//! Snapshots and their files, as people see them.
//!
//! These types are the responses of the commands about data, which the panel and the command line
//! display. Long lists are cut off, and come with their `total` length.

pub use covey_node_logic::procedures::restore::SnapshotStanding;
use covey_types::{Name, NodeId, Wall, agent::UnprotectedLocation};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Snapshots of the data folder of an agent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct DataHistory {
    pub name: Name,
    /// `true` if an agent of this name exists, and has a data folder or a state.
    pub has_agent: bool,
    /// `true` if the data is a state. For a removed agent, only its full history tells.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[ts(as = "Option<bool>", optional)]
    pub holds_state: bool,
    /// Snapshots: first the newest, then the others by descending time.
    pub snapshots: Vec<SnapshotView>,
    /// Live members that did not reply: their snapshots may be missing.
    pub silent: Vec<NodeId>,
    /// Set while the agent waits for an absent computer or for a person's decision.
    pub wait: Option<DataWaitView>,
    /// Danger to the data, as a sentence.
    pub risk: Option<String>,
    /// `true` while the current files cannot be saved, so that a restore has to discard changes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    #[ts(as = "Option<bool>", optional)]
    pub snapshots_fail: bool,
}

/// Snapshot of a data folder: all files as of one instant.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct SnapshotView {
    /// Id in hexadecimal digits.
    pub id: String,
    pub standing: SnapshotStanding,
    pub taken: Wall,
    /// For a conflict, the time at which it diverged from the newest snapshot, if that is known.
    pub since: Option<Wall>,
    /// Size of all files, in bytes.
    pub size: u64,
    /// Number of files and links.
    pub files: u64,
    /// Reason for the snapshot, as a phrase; empty for a change while the program ran.
    pub cause: String,
    /// Node that took the snapshot.
    pub node: NodeId,
    /// Nodes that have the snapshot.
    pub nodes: Vec<NodeId>,
}

impl SnapshotView {
    /// Returns the first digits of the id, as lists show them.
    #[must_use]
    pub fn short_id(&self) -> &str {
        self.id.get(..8).unwrap_or(&self.id)
    }
}

/// State of an agent that does not start, because only an absent node may have its newest data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct DataWaitView {
    /// Node for which the agent waits.
    pub primary: NodeId,
    /// Snapshot from which the agent can start without that node; `None` for an empty folder.
    pub offer: Option<SnapshotOffer>,
    /// `true` if the agent cannot start without that node, not even with an empty folder.
    #[serde(default)]
    pub needs_primary: bool,
}

/// Snapshot from which a waiting agent can start.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct SnapshotOffer {
    /// Node on which the agent would start.
    pub node: NodeId,
    pub taken: Wall,
    /// Changes that such a start loses, as the words that follow the agent's name.
    pub forecast: String,
}

/// Files of one folder of a snapshot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct FileListing {
    /// First entries, in the order of their names.
    pub entries: Vec<ListedFile>,
    /// Number of all entries.
    pub total: u64,
}

/// File, folder or link in a snapshot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ListedFile {
    /// Name, with `\xNN` for each byte that is not UTF-8.
    pub name: String,
    pub kind: ListedKind,
    /// Size in bytes; for a folder, of all files below.
    pub size: u64,
    pub modified: Option<Wall>,
}

/// Kind of a [`ListedFile`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum ListedKind {
    Folder,
    File,
    Link,
}

/// Differences between two snapshots.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct FileChanges {
    /// First changes, in the order of their paths.
    pub changes: Vec<PathChange>,
    /// Number of all changes.
    pub total: u64,
}

/// Difference between two snapshots at one path.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct PathChange {
    /// Path, with `\xNN` for each byte that is not UTF-8.
    pub path: String,
    pub kind: PathChangeKind,
}

/// Kind of a [`PathChange`], from the first snapshot to the second.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum PathChangeKind {
    Added,
    Removed,
    Changed,
}

/// Files that were edited in the original folders of a stack, and that the stack does not use yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct EditedFiles {
    /// First paths, as on the computer with the folders.
    pub paths: Vec<String>,
    /// Number of all paths.
    pub total: u64,
    pub step: EditsStep,
}

/// Action that is needed for a stack to use its [`EditedFiles`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum EditsStep {
    /// The stack runs on the original folders, so a restart makes it read the edits.
    Restart,
    /// The stack has moved to another computer, and the edits can be merged into its data.
    Send,
    /// A person has to choose one side, for this reason.
    Choose { reason: String },
}

/// Files of a snapshot that were written to a folder.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct WrittenSnapshot {
    pub snapshot: SnapshotView,
    /// Absolute path of the folder.
    pub folder: String,
    /// Files that are damaged, or on no reachable node.
    pub left_out: LeftOutPaths,
    /// Folders and volumes of the agent that the snapshot does not include; empty if only a single
    /// path was requested.
    pub unprotected: Vec<UnprotectedLocation>,
}

/// Paths that a download lacks.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct LeftOutPaths {
    /// First paths. A range of paths whose names are lost counts as one path.
    pub paths: Vec<String>,
    /// Number of all paths.
    pub total: u64,
}
