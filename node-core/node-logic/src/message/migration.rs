//! Messages of agent migration.
//!
//! In a *hand-off*, the source sends `Offer`, and the target answers with `Accept` and later
//! `Ready`. The description of the last snapshot then travels in chunks, and the target ends with
//! `Done`. The same chunks answer a `Fetch`. *Old* members and their *checkpoints* are explained in
//! `migration::conversion`.

use covey_types::{
    agent::AgentState,
    event::MoveCause,
    ids::{Epoch, Name},
};
use serde::{Deserialize, Serialize};

use crate::records::{RecordVersion, SnapshotVersion};

/// Identifies a transfer of its sender; random, so that ids stay unique across restarts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct TransferId(pub u64);

/// Message of agent migration. A lost connection loses messages, so each side repeats the important
/// ones until it gets a response.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MigrationMessage {
    /// Offers a running agent to the receiver.
    Offer {
        id: TransferId,
        name: Name,
        /// Epoch of the instance at the source.
        epoch: Epoch,
        /// Restart counter of the agent's desired state when that instance started.
        serial: u64,
        /// Reason for the move; `None` if the sender runs an older version that does not send it.
        #[serde(default)]
        cause: Option<MoveCause>,
    },
    /// Accepts an offer: the second instance is starting.
    Accept { id: TransferId },
    /// The second instance is ready for the state.
    Ready { id: TransferId },
    /// Chunk of a state.
    Chunk {
        id: TransferId,
        /// Offset of the chunk.
        at: u32,
        /// Length of the state.
        total: u32,
        bytes: AgentState,
    },
    /// Acknowledges the received bytes.
    Ack {
        id: TransferId,
        /// Number of received bytes, from offset 0.
        bytes: u32,
    },
    /// Requests all bytes after `after` again, because they were lost.
    Resend {
        id: TransferId,
        /// Number of received bytes, from offset 0.
        after: u32,
    },
    /// The second instance runs: the hand-off is complete.
    Done {
        id: TransferId,
        /// Version of the target's agent records that contains this agent.
        version: RecordVersion,
    },
    /// Ends the transfer as failed.
    ///
    /// In a hand-off, the sender does not run the agent and will not start it. After `Fetch`, the
    /// sender has no such checkpoint.
    Failed { id: TransferId, reason: String },
    /// Requests the status of a transfer.
    Ask { id: TransferId },
    /// Withdraws an offer before the whole state was sent.
    Cancel { id: TransferId },
    /// Request of an old member to store a checkpoint; answered by `NoRoom`.
    StoreSnapshot { id: TransferId, name: Name, version: SnapshotVersion },
    /// Requests the checkpoint of an agent.
    Fetch { id: TransferId, name: Name },
    /// Offer of an old member with the state of a duplicate instance; ignored.
    Merge {
        id: TransferId,
        name: Name,
        /// Epoch of the instance that lost.
        epoch: Epoch,
    },
    /// Makes an old member send the checkpoints of an agent elsewhere.
    NoRoom { name: Name },
}
