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
    /// Tree with the new files.
    pub content: ContentId,
    /// Nodes that together have the tree.
    pub sources: Vec<NodeId>,
    /// Paths to replace, as the content store encodes them; empty for all files.
    pub paths: Vec<Vec<u8>>,
    pub cause: SnapshotCause,
    /// Side of a conflict that the replacement decides: the new snapshot descends from it too.
    pub resolves: Option<Version>,
    /// Position to which a rollback returns: see [`DataStart::fork`]. The replacement then comes
    /// with an update, whose new instance waits for the files.
    #[serde(default)]
    pub fork: Option<u64>,
}

/// Stage of a [`Replacement`] on the node that executes it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ReplacementStage {
    /// The new files are on the disk, so the remaining steps need no other node.
    Prepared { id: u64, content: ContentId },
    /// The new files are a snapshot.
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
        if let Self::Prepared { content, .. } = self { Some(content) } else { None }
    }
}

/// Step of a host in a [`Replacement`]. Each step is one write of the catalog.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReplacementStep {
    /// Fetches and keeps the new files, while the agent runs.
    Prepare,
    /// Records the new files as a child of this state of the stopped agent.
    Apply(Box<DataStart>),
}
