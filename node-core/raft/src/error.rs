//! Errors of proposals, and of opening a Raft group.
//!
//! Each `ProposeError` states whether the proposal may still take effect. A `ConsensusError` is
//! either damage, which calls for a *quarantine* (the store is renamed, and the other members
//! refill an empty one), or a fault that may pass.

use std::{io, path::PathBuf};

use covey_cluster_logic::{cluster_state::ApplyError, coordination::CoordinationError};
use covey_types::wire;
use serde::{Deserialize, Serialize};

/// Error of a proposal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum ProposeError {
    /// The cluster state rejected the proposal; nothing changed.
    #[error(transparent)]
    Refused(#[from] ApplyError),
    /// Too few voters are reachable; nothing changed. Bring one back, or wait.
    #[error("no quorum: {have} of {need} required voters are reachable")]
    NoQuorum {
        /// Reachable voters, including this node.
        have: u32,
        /// Voters that a majority requires.
        need: u32,
    },
    /// The Raft group accepts no proposals yet: there is no leader, or this node was not admitted.
    /// Nothing changed; try again.
    #[error("the Raft group has no leader yet")]
    NoLeader,
    /// This node's role does not allow the proposal, or it was made in another node's name; nothing
    /// changed.
    #[error("the role of this node does not allow it")]
    Forbidden,
    /// The deadline passed, or the leader stopped, after the proposal was forwarded: it may still
    /// be applied. Retry with the same idempotency key.
    #[error("the outcome is unknown: the deadline passed, or the leader stopped")]
    Unknown,
    /// The store accepts no more writes; nothing changed as far as this node knows. Check the disk,
    /// then restart the node.
    #[error("the Raft group has stopped: {reason}")]
    Stopped { reason: String },
    /// The proposal exceeds the size limit of a log entry; nothing changed. Store large data
    /// elsewhere, and propose a reference.
    #[error("the change has {size} bytes, and the limit is {max}")]
    TooLarge {
        /// Encoded size in bytes.
        size: usize,
        /// Maximum size in bytes.
        max: usize,
    },
}

impl From<CoordinationError> for ProposeError {
    fn from(error: CoordinationError) -> Self {
        Self::Refused(error.into())
    }
}

/// Error of opening a Raft group. The store is unchanged.
#[derive(Debug, thiserror::Error)]
pub enum ConsensusError {
    /// The store at `path` cannot be read, written or locked; `source` has the cause.
    #[error("the Raft store {} cannot be used", path.display())]
    Disk { path: PathBuf, source: io::Error },
    /// This version cannot read the store's format. Start the version of Covey that wrote the
    /// store. Or quarantine the store and restart, and the Raft group refills an empty one.
    #[error(
        "the Raft store {} has format {found}, and this version of Covey reads only format \
         {known}: start the Covey that wrote it",
        path.display()
    )]
    Format { path: PathBuf, found: u32, known: u32 },
    /// A stored value cannot be decoded. Quarantine the store and restart, and the Raft group
    /// refills an empty store.
    #[error("the Raft store {} has unreadable data: {what}", path.display())]
    Damaged {
        path: PathBuf,
        /// Name of the unreadable value, such as "the vote".
        what: &'static str,
        source: wire::FormatError,
    },
    /// Entries are missing in the middle of the log. See `Damaged` for the remedy.
    #[error("the log in the Raft store {} has a gap", path.display())]
    Gap { path: PathBuf },
    /// The log file is unreadable before its last commit, so acknowledged writes are lost.
    /// See `Damaged` for the remedy.
    #[error("commits in the Raft store {} cannot be read", path.display())]
    Torn { path: PathBuf },
    /// The store is empty, although its header file exists. See `Damaged` for the remedy.
    #[error("the Raft store {} lost its data", path.display())]
    Emptied { path: PathBuf },
    /// The store has fewer commits than its header file states. See `Damaged` for the remedy.
    #[error("the Raft store {} lost the end of the committed log", path.display())]
    CutOff { path: PathBuf },
    /// The operating system provides no thread.
    #[error("no thread could be started for the Raft store")]
    Thread(#[source] io::Error),
    /// No random number is available.
    #[error(transparent)]
    Entropy(#[from] covey_os::entropy::EntropyError),
    /// openraft failed to start, or a recovery could not write the store of the new Raft group.
    #[error("the Raft group does not start: {0}")]
    Raft(String),
}

impl ConsensusError {
    /// Returns `true` if the store is damaged. Any other error may be temporary.
    #[must_use]
    pub fn is_damage(&self) -> bool {
        match self {
            Self::Damaged { .. }
            | Self::Gap { .. }
            | Self::Torn { .. }
            | Self::Emptied { .. }
            | Self::CutOff { .. } => true,
            Self::Disk { .. }
            | Self::Format { .. }
            | Self::Thread(_)
            | Self::Entropy(_)
            | Self::Raft(_) => false,
        }
    }
}
