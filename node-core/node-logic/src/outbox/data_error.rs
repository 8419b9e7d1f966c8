//! Errors of commands about data.

use covey_types::{agent::SnapshotId, ids::Name};

/// Reason why a command about an agent's data was refused. Nothing has changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DataError {
    /// The agent has no data folder: start it with one.
    #[error("{name} has no data folder")]
    NoFolder { name: Name },
    /// The agent's data is reachable: there is no loss to accept.
    #[error("{name} is not waiting for a computer with its data")]
    NotWaiting { name: Name },
    /// No reachable member has a snapshot of a stack's original folders: start their computer.
    #[error("no reachable computer has a copy of the folders of {name}, so it cannot start")]
    NoCopy { name: Name },
    /// The snapshot cannot be discarded: choose a conflict, or the last snapshot of a removed
    /// agent, on a reachable member.
    #[error(
        "{id} is neither a conflict of {name}, nor the data of a removed agent, nor kept despite a lack of space"
    )]
    NotDiscardable { name: Name, id: SnapshotId },
    /// A replacement of the files has not ended: wait for it.
    #[error("another command is replacing the files of {name}")]
    InProgress { name: Name },
    /// The user may not run commands in the agent: use the computer of its owner.
    #[error("changing the files of {name} needs the right to run commands in it, but {reason}")]
    NoRight { name: Name, reason: String },
    /// No online member is allowed to store the files: start one that is.
    #[error("no computer that may keep the data of {name} is reachable")]
    NoKeeper { name: Name },
    /// The node with the newest data is unreachable: start that computer, or accept the loss.
    #[error("the newest data of {name} may be on {node}, which is not reachable")]
    PrimaryAbsent { name: Name, node: String },
    /// The change would end a wait of synchronous replication: start that computer, or accept the
    /// loss.
    #[error(
        "this change could lose confirmed writes to {name} that only {node} has: first switch \
         {node} on, or give them up with `covey data accept-loss {name}` while {name} is waiting \
         to start"
    )]
    AwaitsWrites { name: Name, node: String },
}
