//! Implements openraft's network traits on the fabric (the network of the cluster's members).
//!
//! openraft creates a link for each member that it talks to. The link sends appends, votes and
//! snapshots as requests through `RaftCalls`, and converts the responses and errors back.

use std::{io, sync::Arc, time::Duration};

use openraft::{
    error::{InstallSnapshotError, NetworkError, RPCError, RaftError, RemoteError, Unreachable},
    network::{Backoff, RPCOption, RaftNetwork, RaftNetworkFactory},
    raft::{
        AppendEntriesRequest, AppendEntriesResponse, InstallSnapshotRequest,
        InstallSnapshotResponse, VoteRequest, VoteResponse,
    },
};
use tokio::time::{Instant, timeout};

use super::{
    disk::LogDisk,
    packet::{RaftRequest, RaftResponse},
    peer_client::{RaftCallError, RaftCalls},
    replication::ReplicationStream,
    types::{RaftId, RaftNode, Types},
};

/// How long openraft waits before it retries an unreachable member. Shorter than a heartbeat.
const BACKOFF: Duration = Duration::from_millis(100);

/// A member that acknowledged an append within this time gets a new commit index as a one-way
/// message, without a response.
///
/// We report such a message to openraft as acknowledged, although it may never arrive. The leader's
/// last real contact can therefore be up to this much older than openraft believes.
/// `RaftGroup::lacks_acks` shortens its timeout by this time to make up for that.
pub(super) const RECENT_ACK_WINDOW: Duration = Duration::from_millis(100);

/// Creates links to members.
#[derive(Clone, Debug)]
pub(super) struct RaftLinks {
    pub(super) calls: Arc<RaftCalls>,
    pub(super) disk: LogDisk,
}

/// Link to one member.
#[derive(Debug)]
pub(super) struct RaftPeer {
    calls: Arc<RaftCalls>,
    disk: LogDisk,
    /// Raft id of the member.
    target: RaftId,
    /// Node on which the member runs.
    peer: RaftNode,
    /// Time of the last append request that the member acknowledged.
    last_ack: Option<Instant>,
    /// Tracks which commit index the member knows, and sends the one-way messages.
    stream: ReplicationStream,
}

type RpcError<E> = RPCError<RaftId, RaftNode, E>;

impl RaftNetworkFactory<Types> for RaftLinks {
    type Network = RaftPeer;

    async fn new_client(&mut self, target: RaftId, peer: &RaftNode) -> RaftPeer {
        let calls = Arc::clone(&self.calls);
        let disk = self.disk.clone();
        let stream = ReplicationStream::new(Arc::clone(&calls), *peer, target);
        RaftPeer { calls, disk, target, peer: *peer, last_ack: None, stream }
    }
}

impl RaftPeer {
    async fn request<E: std::error::Error>(
        &self,
        request: RaftRequest,
        option: &RPCOption,
    ) -> Result<RaftResponse, RpcError<E>> {
        self.calls
            .request(self.peer.node(), Some(self.target), request, option.hard_ttl())
            .await
            .map_err(rpc_error)
    }

    /// Waits until the entry at `index` is on this node's disk. Gives up after the same timeout as
    /// a request to the member.
    async fn wait_until_durable(&self, index: u64) -> io::Result<()> {
        let limit = self.calls.timing().request_timeout(self.peer.node());
        match timeout(limit, self.disk.wait_until_durable(index)).await {
            Ok(result) => result,
            Err(_) => Err(io::ErrorKind::TimedOut.into()),
        }
    }

    #[expect(clippy::result_large_err, reason = "the error type is defined by openraft")]
    fn append_result(
        &self,
        response: RaftResponse,
    ) -> Result<AppendEntriesResponse<RaftId>, RpcError<RaftError<RaftId>>> {
        let RaftResponse::Append(result) = response else {
            return Err(unexpected_response());
        };
        self.wrap_remote_error(result)
    }

    #[expect(clippy::result_large_err, reason = "the error type is defined by openraft")]
    fn wrap_remote_error<T, E: std::error::Error>(
        &self,
        result: Result<T, E>,
    ) -> Result<T, RpcError<E>> {
        result.map_err(|error| {
            RPCError::RemoteError(RemoteError::new_with_node(self.target, self.peer, error))
        })
    }
}

/// Converts a failed call for openraft, which backs off only from an unreachable member.
fn rpc_error<E: std::error::Error>(error: RaftCallError) -> RpcError<E> {
    match error {
        RaftCallError::NotConnected | RaftCallError::Elsewhere => {
            RPCError::Unreachable(Unreachable::new(&error))
        }
        RaftCallError::TimedOut => RPCError::Network(NetworkError::new(&error)),
    }
}

/// Error for a response that does not match its request.
fn unexpected_response<E: std::error::Error>() -> RpcError<E> {
    let error = io::Error::other("the response does not match the request");
    RPCError::Network(NetworkError::new(&error))
}

impl RaftNetwork<Types> for RaftPeer {
    async fn append_entries(
        &mut self,
        rpc: AppendEntriesRequest<Types>,
        option: RPCOption,
    ) -> Result<AppendEntriesResponse<RaftId>, RpcError<RaftError<RaftId>>> {
        if let Some(commit) = rpc.leader_commit {
            // Followers may have an entry on disk before this leader does. The commit index is
            // announced only after the entry is durable here too.
            self.wait_until_durable(commit.index)
                .await
                .map_err(|error| RPCError::Network(NetworkError::new(&error)))?;
        }

        let commit = rpc.leader_commit;
        let acked_recently = self
            .last_ack
            .is_some_and(|acked_at| acked_at.elapsed() < RECENT_ACK_WINDOW);
        if !rpc.entries.is_empty() {
            self.stream.on_entries();
        } else if acked_recently && self.stream.is_newer_commit(commit) {
            // Only the commit index is new, so a one-way message saves the round trip.
            self.stream.send_commit(rpc);
            return Ok(AppendEntriesResponse::Success);
        }

        let sent_at = Instant::now();
        let response = self.request(RaftRequest::Append(rpc), &option).await?;
        if matches!(response, RaftResponse::Append(Ok(AppendEntriesResponse::Success))) {
            self.last_ack = Some(sent_at);
            self.stream.on_acknowledged(commit);
        }

        self.append_result(response)
    }

    async fn install_snapshot(
        &mut self,
        rpc: InstallSnapshotRequest<Types>,
        option: RPCOption,
    ) -> Result<InstallSnapshotResponse<RaftId>, RpcError<RaftError<RaftId, InstallSnapshotError>>>
    {
        let response = self.request(RaftRequest::Install(rpc), &option).await?;
        let RaftResponse::Install(result) = response else {
            return Err(unexpected_response());
        };
        self.wrap_remote_error(result)
    }

    async fn vote(
        &mut self,
        rpc: VoteRequest<RaftId>,
        option: RPCOption,
    ) -> Result<VoteResponse<RaftId>, RpcError<RaftError<RaftId>>> {
        let response = self.request(RaftRequest::Vote(rpc), &option).await?;
        let RaftResponse::Vote(result) = response else {
            return Err(unexpected_response());
        };
        self.wrap_remote_error(result)
    }

    fn backoff(&self) -> Backoff {
        Backoff::new(std::iter::repeat(BACKOFF))
    }
}
