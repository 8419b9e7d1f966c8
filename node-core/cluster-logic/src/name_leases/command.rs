//! Commands that claim, change and release names, and their results.
//!
//! A node proposes these commands to the Raft log for names that must have a single holder in the
//! cluster. Each granted name has a *fencing token*, which later commands must quote, so that a
//! delayed command cannot affect a newer grant. The *cluster revision* is the number of applied log
//! entries.

use covey_types::{
    ids::{Name, NodeId},
    metadata::Metadata,
    time::Wall,
};
use serde::{Deserialize, Serialize};

/// Command of a node for names that it holds or claims.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NameLeaseCommand {
    /// Claims names, each of which is granted or refused on its own. A name that the node already
    /// holds for the same agent keeps its token and receives the new metadata.
    Claim {
        /// Fencing token of the node's lease.
        lease: u64,
        /// Names to claim; at most [`NameLeaseCommand::MAX_NAMES`].
        names: Vec<NameClaim>,
    },
    /// Releases the names held under these tokens; other names stay unchanged.
    Release {
        /// Names with their fencing tokens; at most [`NameLeaseCommand::MAX_NAMES`].
        names: Vec<(Name, u64)>,
    },
    /// Replaces the metadata of a name.
    SetMetadata {
        name: Name,
        /// Fencing token of the name.
        token: u64,
        /// If set, the change succeeds only while the metadata is at this revision.
        expected: Option<u64>,
        /// Minimum for the new revision, used if the metadata changes.
        revision: u64,
        metadata: Metadata,
    },
}

/// Claim of one name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NameClaim {
    pub name: Name,
    /// Agent on the node that uses the name; `None`: the node itself.
    pub holder: Option<Name>,
    /// Token of an earlier grant of the name that the node has given up. If the release of that
    /// grant is not committed yet, this claim ends the grant first.
    pub replaces_token: Option<u64>,
    /// Time of the claim by the node's hybrid clock: wall time, and a counter that breaks ties.
    pub since: (Wall, u32),
    /// Minimum revision of the metadata.
    pub revision: u64,
    pub metadata: Metadata,
}

/// Result of a command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NameLeaseResponse {
    /// The names are held, except for the refused ones.
    Claimed {
        /// Cluster revision of the last change to a holder or metadata. A node sees the result of
        /// the command once it has applied this revision.
        index: u64,
        /// Refused names, by position in the command, with the error.
        refused: Vec<(u32, NameLeaseError)>,
    },
    /// The names are released.
    Released {
        /// Cluster revision of the last change to a holder or metadata.
        index: u64,
    },
    /// The metadata is set.
    MetadataSet {
        /// Cluster revision of the last change to a holder or metadata.
        index: u64,
        /// Current revision of the metadata.
        revision: u64,
    },
}

/// Error of a command or of a single name. Every node computes the same error, and the state is
/// unchanged.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum NameLeaseError {
    /// Another node holds the name: wait until it is released, or choose another name.
    #[error("the name is held by {by:?}")]
    Taken { by: NodeId },
    /// The node already holds the name for a different agent.
    #[error("the name is held for {}", holder.as_ref().map_or("the node itself", Name::as_str))]
    HeldFor {
        /// Agent that uses the name; `None`: the node itself.
        holder: Option<Name>,
    },
    /// The lease of the node has expired, with all its names: acquire a new lease and claim again.
    #[error("the lease of the node has expired")]
    Lapsed,
    /// The name is no longer held under this token.
    #[error("the fencing token {token} of {name} is no longer valid")]
    Fenced { name: Name, token: u64 },
    /// The revision has changed: read the metadata again and retry.
    #[error("the metadata is at revision {revision}")]
    Conflict {
        /// Current revision.
        revision: u64,
    },
    /// The maximum number of names is reached: release names first.
    #[error("{capacity} names are held already")]
    Full {
        /// Maximum number of names.
        capacity: usize,
    },
    /// The size limit for metadata is reached: shorten metadata or release names.
    #[error("the metadata of all names takes {capacity} bytes at most")]
    OutOfSpace {
        /// Maximum size of all metadata in bytes.
        capacity: usize,
    },
    /// The command contains too many names.
    #[error("{count} names at once are more than {max}")]
    TooMany {
        count: usize,
        /// Maximum number of names in a command.
        max: usize,
    },
}

/// Result of a command; an error means that nothing changed.
pub type NameLeaseResult = Result<NameLeaseResponse, NameLeaseError>;

impl NameLeaseCommand {
    /// Maximum number of names in a command. A response that refuses all of them takes about 5 KiB,
    /// and is stored for a while.
    pub const MAX_NAMES: usize = 128;
    /// Size in bytes at which a node stops adding names to a command. Even if the last name has the
    /// largest possible metadata, the command still fits into one log entry.
    pub const MAX_BYTES: usize = 64 * 1024;

    /// Returns the number of names in the command.
    pub(super) fn count(&self) -> usize {
        match self {
            Self::Claim { names, .. } => names.len(),
            Self::Release { names } => names.len(),
            Self::SetMetadata { .. } => 1,
        }
    }
}

impl NameClaim {
    /// Returns the approximate size in bytes.
    #[must_use]
    pub fn size(&self) -> usize {
        let holder = self.holder.as_ref().map_or(0, |holder| holder.as_str().len());
        // Revision, time and lengths take 32 bytes.
        self.name.as_str().len() + holder + covey_types::metadata::size_of(&self.metadata) + 32
    }
}

impl NameLeaseResponse {
    /// Returns the cluster revision that a node must have applied to see the result.
    #[must_use]
    pub fn index(&self) -> u64 {
        match self {
            Self::Claimed { index, .. }
            | Self::Released { index }
            | Self::MetadataSet { index, .. } => *index,
        }
    }
}
