//! Faults of the Raft group's store, as they are reported to users.
//!
//! A damaged store is not repaired but *quarantined*: it is set aside, and the node starts over
//! with an empty store. Normally the other members then refill that store by replication.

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
    /// The store is damaged, and there is no other member to refill an empty one. A quarantine
    /// would lose the cluster state for good, so a user has to confirm it.
    Damaged { path: PathBuf, reason: String },
    /// The store is unusable, for now or with this version of Covey.
    Unusable { path: PathBuf, reason: String },
    /// The disk refuses writes, for example because it is full. The store resumes once it recovers.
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
    /// The store of the new, empty Raft group could not be written.
    #[error(transparent)]
    Store(#[from] ConsensusError),
}
