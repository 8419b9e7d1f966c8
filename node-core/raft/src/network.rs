//! Network of openraft, on top of the fabric.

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
    calls::{RaftCallError, RaftCalls},
    disk::LogDisk,
    packet::{RaftRequest, RaftResponse},
    replication::ReplicationStream,
    types::{RaftId, RaftNode, Types},
};

/// Pause of openraft before it retries an unreachable member: less than a heartbeat.
const BACKOFF: Duration = Duration::from_millis(100);

/// A member that acknowledged entries within this time receives the commit index without a
/// response. A leader may thus overrate its last contact by this time, which
/// [`Group::ACK_TIMEOUT`](super::RaftGroup) allows for.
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
    target: RaftId,
    peer: RaftNode,
    /// Time of the last append request that the member acknowledged.
    last_ack: Option<Instant>,
    stream: ReplicationStream,
}

type RpcError<E> = RPCError<RaftId, RaftNode, E>;

impl RaftNetworkFactory<Types> for RaftLinks {
    type Network = RaftPeer;

    async fn new_client(&mut self, target: RaftId, peer: &RaftNode) -> RaftPeer {
        let calls = Arc::clone(&self.calls);
        let disk = self.disk.clone();
        let telling = ReplicationStream::new(Arc::clone(&calls), *peer, target);
        RaftPeer { calls, disk, target, peer: *peer, last_ack: None, stream: telling }
    }
}

impl RaftPeer {
    async fn request<E: std::error::Error>(
        &self,
        question: RaftRequest,
        option: &RPCOption,
    ) -> Result<RaftResponse, RpcError<E>> {
        self.calls
            .request(self.peer.node(), Some(self.target), question, option.hard_ttl())
            .await
            .map_err(rpc_error)
    }

    #[expect(clippy::result_large_err, reason = "the error is openraft's")]
    fn appended(
        &self,
        answer: RaftResponse,
    ) -> Result<AppendEntriesResponse<RaftId>, RpcError<RaftError<RaftId>>> {
        let RaftResponse::Append(result) = answer else { return Err(unexpected_response()) };
        self.remote(result)
    }

    #[expect(clippy::result_large_err, reason = "the error is openraft's")]
    fn remote<T, E: std::error::Error>(&self, result: Result<T, E>) -> Result<T, RpcError<E>> {
        result.map_err(|error| {
            RPCError::RemoteError(RemoteError::new_with_node(self.target, self.peer, error))
        })
    }
}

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
    let error = io::Error::other("the answer is to another question");
    RPCError::Network(NetworkError::new(&error))
}

impl RaftNetwork<Types> for RaftPeer {
    async fn append_entries(
        &mut self,
        rpc: AppendEntriesRequest<Types>,
        option: RPCOption,
    ) -> Result<AppendEntriesResponse<RaftId>, RpcError<RaftError<RaftId>>> {
        if let Some(commit) = rpc.leader_commit {
            // Other disks may have the entry first. It is committed once this disk has it, too.
            let limit = self.calls.timing().request_timeout(self.peer.node());
            let lasts = timeout(limit, self.disk.wait_until_durable(commit.index)).await;
            let lasts = lasts.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()));
            lasts.map_err(|error| RPCError::Network(NetworkError::new(&error)))?;
        }
        let commit = rpc.leader_commit;
        let heard = self.last_ack.is_some_and(|heard| heard.elapsed() < RECENT_ACK_WINDOW);
        if !rpc.entries.is_empty() {
            self.stream.entry_follows();
        } else if heard && self.stream.is_newer_commit(commit) {
            self.stream.send_commit(rpc);
            return Ok(AppendEntriesResponse::Success);
        }
        let asked = Instant::now();
        let answer = self.request(RaftRequest::Append(rpc), &option).await?;
        if matches!(answer, RaftResponse::Append(Ok(AppendEntriesResponse::Success))) {
            self.last_ack = Some(asked);
            self.stream.answered(commit);
        }
        self.appended(answer)
    }

    async fn install_snapshot(
        &mut self,
        rpc: InstallSnapshotRequest<Types>,
        option: RPCOption,
    ) -> Result<InstallSnapshotResponse<RaftId>, RpcError<RaftError<RaftId, InstallSnapshotError>>>
    {
        let answer = self.request(RaftRequest::Install(rpc), &option).await?;
        let RaftResponse::Install(result) = answer else { return Err(unexpected_response()) };
        self.remote(result)
    }

    async fn vote(
        &mut self,
        rpc: VoteRequest<RaftId>,
        option: RPCOption,
    ) -> Result<VoteResponse<RaftId>, RpcError<RaftError<RaftId>>> {
        let answer = self.request(RaftRequest::Vote(rpc), &option).await?;
        let RaftResponse::Vote(result) = answer else { return Err(unexpected_response()) };
        self.remote(result)
    }

    fn backoff(&self) -> Backoff {
        Backoff::new(std::iter::repeat(BACKOFF))
    }
}
