//! Faults of the Raft group's store, for users.

use std::path::PathBuf;

use covey_os::volume::VolumeRefusal;

use super::error::ConsensusError;

/// Fault of the Raft group's store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RaftStoreFault {
    /// The damaged store was quarantined; the other members refill an empty one.
    Refilling {
        /// Path of the quarantined store.
        quarantine_path: PathBuf,
    },
    /// The store is damaged, and no other member can refill an empty one. The quarantine needs a
    /// user's confirmation, since the Raft group loses the content.
    Damaged { path: PathBuf, reason: String },
    /// The store is unusable, for now or with this version of Covey.
    Unusable { path: PathBuf, reason: String },
    /// The store accepts no writes until the disk does.
    Stopped { path: PathBuf, refusal: VolumeRefusal },
}

/// Error of a quarantine. Nothing changed.
#[derive(Debug, thiserror::Error)]
pub enum QuarantineError {
    /// Only the node of an admin may quarantine the store.
    #[error("the role of this node does not allow it")]
    Forbidden,
    /// The store is not damaged.
    #[error("the Raft store is not damaged")]
    NotDamaged,
    /// The new generation could not be written.
    #[error(transparent)]
    Store(#[from] ConsensusError),
}
