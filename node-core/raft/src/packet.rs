//! Messages between the members of a Raft group: a version byte, then a packet.
//!
//! Besides the three requests of Raft itself (append, vote and install a snapshot), members forward
//! proposals and reads to the leader, and coordinate elections and departures. The module
//! `peer_client` sends requests, and `server` answers them.

use bytes::Bytes;
use covey_cluster_logic::cluster_state::{ApplyResponse, ProposalEntry};
use covey_types::wire;
use openraft::{
    errors,
    raft::{AppendEntriesRequest, SnapshotResponse, VoteRequest, VoteResponse},
};
use serde::{Deserialize, Serialize};

use super::{
    error::ProposeError,
    snapshot::{ChunkError, SnapshotChunk},
    types::{LogId, RaftGroupId, RaftId, Types, Vote},
};

/// Version of the encoding.
const VERSION: u8 = 4;

/// Request, response or one-way message.
#[derive(Debug, Serialize, Deserialize)]
#[expect(clippy::large_enum_variant, reason = "a packet is encoded at once, and never stored")]
pub(super) enum RaftPacket {
    /// Request that expects a response.
    Request {
        /// Number that the response repeats.
        id: u64,
        /// Raft group of the sender; a recipient in another group rejects the request.
        group: RaftGroupId,
        /// Raft id of the recipient; `None` if any id will do.
        to: Option<RaftId>,
        request: RaftRequest,
    },
    /// Response to the request with the same `id`.
    Response { id: u64, response: RaftResponse },
    /// Commit index for a follower that recently acknowledged entries. There is no response, so
    /// that the next entry need not wait for one.
    CommitNotice { group: RaftGroupId, to: RaftId, append: AppendEntriesRequest<Types> },
}

/// Request to another member.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum RaftRequest {
    Append(AppendEntriesRequest<Types>),
    Vote(VoteRequest<Types>),
    Install(SnapshotChunk),
    /// Asks for the Raft id, the end of the log, and whether the Raft group was founded.
    Identify,
    /// Asks the leader to apply a proposal.
    Propose(ProposalEntry),
    /// Asks the leader for the index that a linearizable read must wait for.
    ReadIndex,
    /// Tells the leader that the sender is leaving, and asks to be removed from the voters.
    Leave,
    /// Asks a voter to start an election at once. Sent by a leader that hands over its role.
    TimeoutNow,
    /// Asks whether the recipient has an *overlay*: a local copy of the state, in which it kept
    /// running schedules while there was no majority. Those runs may not be in the log yet.
    HasOverlay,
    /// Asks a voter whether it has lost contact with the leader too, and would vote for the sender.
    PreVote {
        /// Term and index of the sender's last entry.
        last: (u64, u64),
    },
    /// Asks whether so many voters have lost their stores that the recipient's group needs a forced
    /// recovery. Sent by a node with an empty store, which cannot know.
    AwaitsRecovery,
    /// Append for an observer. `is_altered` is `false` if it had nothing to redact.
    RedactedAppend {
        append: AppendEntriesRequest<Types>,
        is_altered: bool,
    },
    /// Chunk of a snapshot for an observer.
    RedactedInstall {
        chunk: SnapshotChunk,
        is_altered: bool,
    },
}

impl RaftRequest {
    /// Returns `true` for an append, and for a chunk of a snapshot.
    pub(super) fn carries_log(&self) -> bool {
        matches!(
            self,
            Self::Append(_)
                | Self::Install(_)
                | Self::RedactedAppend { .. }
                | Self::RedactedInstall { .. }
        )
    }

    /// Returns `true` if the recipient responds without asking other members. Only such a request
    /// is useful for measuring the round-trip time.
    pub(super) fn takes_one_round_trip(&self) -> bool {
        !matches!(self, Self::Propose(_) | Self::ReadIndex | Self::Leave)
    }
}

/// Response to a [`RaftRequest`].
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum RaftResponse {
    Append(Result<AppendResponse, RemoteError>),
    Vote(Result<VoteResponse<Types>, RemoteError>),
    Install(Result<SnapshotResponse<Types>, RemoteError<ChunkError>>),
    /// Response to `RaftRequest::Identify`.
    Identity {
        id: RaftId,
        founded: bool,
        /// Term and index of the last entry.
        last: (u64, u64),
    },
    Proposed(Result<ApplyResponse, ProposeError>),
    ReadIndex(Result<u64, ProposeError>),
    /// The recipient is in another group, or has another Raft id.
    WrongRecipient,
    /// The recipient does not lead.
    NotLeader,
    /// The sender no longer votes, or is the last voter.
    Left,
    /// The recipient started an election.
    ElectionStarted,
    /// Another change of voters is in progress: try again.
    MembershipChangePending,
    HasOverlay(bool),
    PreVote {
        is_granted: bool,
    },
    AwaitsRecovery(bool),
}

/// Response of a follower to an append.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum AppendResponse {
    /// The follower has the log up to the end of the request on its disk.
    Success,
    /// Never sent: a follower takes all entries or none. It holds the place of its number.
    PartialSuccess(Option<LogId>),
    /// The follower lacks the entry that precedes those of the request.
    Conflict,
    /// The follower has seen a later leader or candidate.
    HigherVote(Vote),
}

/// Reason why a member did not execute a request of Raft. openraft's own errors do not travel,
/// because their encoding changes between its versions.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum RemoteError<E = NoRefusal> {
    /// The request is wrong; the member goes on.
    Refused(E),
    /// Raft has stopped on the member.
    Fatal(Fatal),
}

/// Refusal of a request that cannot be refused.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum NoRefusal {}

/// Reason why Raft has stopped on a member. The details are in that member's own log.
#[derive(Debug, Serialize, Deserialize)]
pub(super) enum Fatal {
    StorageError {},
    Panicked,
    Stopped,
}

impl<E> From<errors::Fatal<Types>> for RemoteError<E> {
    fn from(fatal: errors::Fatal<Types>) -> Self {
        Self::Fatal(match fatal {
            errors::Fatal::StorageError(_) => Fatal::StorageError {},
            errors::Fatal::Panicked => Fatal::Panicked,
            errors::Fatal::Stopped => Fatal::Stopped,
        })
    }
}

impl From<errors::RaftError<Types>> for RemoteError {
    fn from(error: errors::RaftError<Types>) -> Self {
        match error {
            errors::RaftError::APIError(never) => match never {},
            errors::RaftError::Fatal(fatal) => fatal.into(),
        }
    }
}

impl RaftPacket {
    pub(super) fn encode(&self) -> Option<Bytes> {
        wire::extend(vec![VERSION], self).ok().map(Bytes::from)
    }

    /// Decodes a message; `None` if the version differs or the bytes are invalid.
    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        let (version, rest) = bytes.split_first()?;
        if *version != VERSION {
            return None;
        }

        wire::from_bytes(rest).ok()
    }
}

#[cfg(test)]
mod tests {
    use covey_simulator::corpus::check;

    use super::*;

    #[test]
    fn every_stored_packet_encoding_is_read() {
        let write = |packet: &RaftPacket| packet.encode().unwrap().to_vec();
        check("packet", |from| RaftPacket::deserialize(from), write, RaftPacket::decode);
    }
}
