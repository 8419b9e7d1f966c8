//! Replacement of an agent's files by a person: a restore, or a put.
//!
//! A restore takes the new files from an earlier snapshot, and a put takes them from the user. One
//! node executes the replacement in two steps: it fetches the files while the agent still runs, and
//! records them as a new snapshot once the agent has stopped.

use serde::{Deserialize, Serialize};

use crate::{
    ContentId,
    agent::{DataStart, SnapshotCause, Version},
    ids::NodeId,
};

/// Files that replace those of an agent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Replacement {
    /// Random number that identifies the replacement.
    pub id: u64,
    /// Id of the new files in the content store, which calls a set of files a *tree*.
    pub content: ContentId,
    /// Nodes that together have the tree.
    pub sources: Vec<NodeId>,
    /// Paths to replace, each as raw bytes in the content store's encoding; empty for all files.
    pub paths: Vec<Vec<u8>>,
    pub cause: SnapshotCause,
    /// Conflicting version that this replacement resolves. The new snapshot descends from that
    /// version too, which ends the conflict.
    pub resolves: Option<Version>,
    /// For a rollback, the position in the history to return to; see [`DataStart::fork`]. A
    /// rollback also updates the agent, and the new instance waits until the files are replaced.
    #[serde(default)]
    pub fork: Option<u64>,
    /// `true` if a person has agreed to lose the changes that are in no snapshot, because snapshots
    /// fail. Only for a replacement of all files.
    #[serde(default)]
    pub discards_unsaved: bool,
}

/// Stage of a [`Replacement`] on the node that executes it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ReplacementStage {
    /// The new files are on the disk, so the remaining steps need no other node.
    Prepared { id: u64, content: ContentId },
    /// The new files have been recorded as a snapshot.
    Applied { id: u64 },
}

impl ReplacementStage {
    /// Returns [`Replacement::id`].
    #[must_use]
    pub fn id(self) -> u64 {
        match self {
            Self::Prepared { id, .. } | Self::Applied { id } => id,
        }
    }

    /// Returns the tree that the node keeps for the replacement; `None` once that is applied.
    #[must_use]
    pub fn prepared_tree(self) -> Option<ContentId> {
        if let Self::Prepared { content, .. } = self {
            Some(content)
        } else {
            None
        }
    }
}

/// Step of a [`Replacement`] that the runner is asked to take. Each step is saved by a single write
/// of the agent's snapshot catalog.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReplacementStep {
    /// Fetches and keeps the new files, while the agent runs.
    Prepare,
    /// Once the agent has stopped, records the new files as a snapshot on top of the given data.
    Apply(Box<DataStart>),
}
