//! Implements openraft's network traits on the fabric (the network of the cluster's members).
//!
//! openraft creates a link for each member that it talks to. The link sends appends, votes and
//! snapshots as requests through `RaftCalls`, and converts the responses and errors back.

use std::{io, sync::Arc, time::Duration};

use futures::{
    Stream, StreamExt as _,
    future::{BoxFuture, ready},
    stream::{self, BoxStream},
};
use openraft::{
    errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable},
    network::{Backoff, RPCOption, RaftNetworkFactory, v2::RaftNetworkV2},
    raft::{
        AppendEntriesRequest, AppendError, AppendResult, SnapshotResponse, VoteRequest,
        VoteResponse,
    },
};
use tokio::time::{Instant, sleep, timeout};

use super::{
    disk::LogDisk,
    packet::{AppendResponse, RaftRequest, RaftResponse, RemoteError},
    peer_client::{RaftCallError, RaftCalls},
    redaction::{RedactionRule, redact_append, redact_snapshot},
    replication::ReplicationStream,
    snapshot::chunk_at,
    types::{RaftId, RaftNode, Snapshot, Types, Vote},
};

/// How long openraft waits before it retries an unreachable member. Shorter than a heartbeat.
const BACKOFF: Duration = Duration::from_millis(100);

/// A member that acknowledged an append within this time gets a new commit index as a one-way
/// message, without a response.
pub(super) const RECENT_ACK_WINDOW: Duration = Duration::from_millis(100);

/// Number of times that a chunk is sent without a response, before its snapshot starts over.
const CHUNK_ATTEMPTS: u32 = 5;

/// Creates links to members.
#[derive(Clone, Debug)]
pub(super) struct RaftLinks {
    pub(super) calls: Arc<RaftCalls>,
    pub(super) disk: LogDisk,
    /// `None` sends the whole log to all members.
    pub(super) redaction: Option<RedactionRule>,
}

/// Link to one member.
#[derive(Debug)]
pub(super) struct RaftPeer {
    calls: Arc<RaftCalls>,
    disk: LogDisk,
    redaction: Option<RedactionRule>,
    /// Raft id of the member.
    target: RaftId,
    /// Node on which the member runs.
    peer: RaftNode,
    /// Time of the last append request of the current stream that the member acknowledged.
    last_ack: Option<Instant>,
    /// Tracks which commit index the member knows, and sends the one-way messages.
    stream: ReplicationStream,
}

type RpcError = RPCError<Types>;
type AppendOutcome = Result<AppendResult<Types>, RpcError>;

impl RaftNetworkFactory<Types> for RaftLinks {
    type Network = RaftPeer;

    async fn new_client(&mut self, target: RaftId, peer: &RaftNode) -> RaftPeer {
        let calls = Arc::clone(&self.calls);
        let disk = self.disk.clone();
        let stream = ReplicationStream::new(Arc::clone(&calls), *peer, target);
        let redaction = self.redaction.clone();
        RaftPeer { calls, disk, redaction, target, peer: *peer, last_ack: None, stream }
    }
}

impl RaftPeer {
    /// Returns `true` if the member gets the redacted log, and from then on keeps it from voting.
    fn needs_redaction(&self) -> bool {
        let rule = self.redaction.as_ref();
        let applies = rule.is_some_and(|rule| rule.applies_to(self.target, self.peer.node()));
        if applies {
            self.calls.redacted.lock().insert(self.target);
        }
        applies
    }

    async fn request(
        &self,
        request: RaftRequest,
        limit: Duration,
    ) -> Result<RaftResponse, RpcError> {
        self.calls
            .request(self.peer.node(), Some(self.target), request, limit)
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

    /// Sends an append of a stream. Returns `None` if it went as a one-way message.
    ///
    /// openraft must not be told that such a message was acknowledged: it takes every
    /// acknowledgement as proof of its leadership, and answers linearizable reads with it.
    pub(super) async fn send_append(
        &mut self,
        rpc: AppendEntriesRequest<Types>,
    ) -> Option<AppendOutcome> {
        if let Err(error) = self.wait_for_commit(&rpc).await {
            return Some(Err(error));
        }

        let acked_recently = self
            .last_ack
            .is_some_and(|acked_at| acked_at.elapsed() < RECENT_ACK_WINDOW);
        if !rpc.entries.is_empty() {
            self.stream.on_entries();
        } else if acked_recently && self.stream.is_newer_commit(rpc.leader_commit) {
            // Only the commit index is new, so a one-way message saves the round trip.
            self.stream.send_commit(rpc);
            return None;
        }

        Some(self.request_append(rpc).await)
    }

    /// Followers may have an entry on disk before this leader does. The commit index is announced
    /// only after the entry is durable here too.
    async fn wait_for_commit(&self, rpc: &AppendEntriesRequest<Types>) -> Result<(), RpcError> {
        let Some(commit) = rpc.leader_commit else { return Ok(()) };
        self.wait_until_durable(commit.index)
            .await
            .map_err(|error| RPCError::Network(NetworkError::new(&error)))
    }

    /// Sends an append, and waits for the response as long as the measured round trips require.
    async fn request_append(&mut self, rpc: AppendEntriesRequest<Types>) -> AppendOutcome {
        let (previous, last, commit) = (rpc.prev_log_id, rpc.last_log_id(), rpc.leader_commit);
        let sent_at = Instant::now();
        let is_redacted = self.needs_redaction();
        let request = if is_redacted {
            redact_append(rpc)
        } else {
            RaftRequest::Append(rpc)
        };
        let response = self.request(request, Duration::ZERO).await?;

        match (response, previous) {
            (RaftResponse::Append(Ok(AppendResponse::Success)), _) => {
                if !is_redacted {
                    self.calls.redacted.lock().remove(&self.target);
                }
                self.last_ack = Some(sent_at);
                self.stream.on_acknowledged(commit);
                Ok(Ok(last))
            }
            (RaftResponse::Append(Ok(AppendResponse::Conflict)), Some(log_id)) => {
                Ok(Err(AppendError::Conflict { log_id, hint: None }))
            }
            (RaftResponse::Append(Ok(AppendResponse::HigherVote(vote))), _) => {
                Ok(Err(AppendError::HigherVote(vote)))
            }
            (RaftResponse::Append(Err(_)), _) => Err(member_stopped()),
            _ => Err(unexpected_response()),
        }
    }

    /// Sends a snapshot chunk by chunk, each with the timeout `limit`.
    async fn send_snapshot(
        &self,
        vote: Vote,
        mut snapshot: Snapshot,
        limit: Duration,
    ) -> Result<SnapshotResponse<Types>, RpcError> {
        let is_altered = self
            .needs_redaction()
            .then(|| redact_snapshot(&mut snapshot))
            .transpose()
            .map_err(|error| RPCError::Network(NetworkError::new(&error)))?;

        let mut offset = 0;
        let mut failures = 0;
        loop {
            let (chunk, next_offset) = chunk_at(vote, &snapshot, offset);
            let is_last = chunk.done;
            let request = match is_altered {
                Some(is_altered) => RaftRequest::RedactedInstall { chunk, is_altered },
                None => RaftRequest::Install(chunk),
            };

            match self.request(request, limit).await {
                Ok(RaftResponse::Install(Ok(response))) if is_last || response.vote > vote => {
                    return Ok(response);
                }
                Ok(RaftResponse::Install(Ok(_))) => (offset, failures) = (next_offset, 0),
                Ok(RaftResponse::Install(Err(RemoteError::Fatal(_)))) => {
                    return Err(member_stopped());
                }
                // After an error, openraft starts the snapshot over.
                Ok(_) => return Err(unexpected_response()),
                Err(error) => {
                    failures += 1;
                    if failures == CHUNK_ATTEMPTS {
                        return Err(error);
                    }
                    sleep(BACKOFF).await;
                }
            }
        }
    }
}

/// Converts a failed call for openraft, which backs off at once only from an unreachable member.
fn rpc_error(error: RaftCallError) -> RpcError {
    match error {
        RaftCallError::NotConnected | RaftCallError::Elsewhere => {
            RPCError::Unreachable(Unreachable::new(&error))
        }
        RaftCallError::TimedOut => RPCError::Network(NetworkError::new(&error)),
    }
}

/// Error for a member on which Raft has stopped.
fn member_stopped() -> RpcError {
    RPCError::Unreachable(Unreachable::from_string("Raft has stopped on the member"))
}

/// Error for a response that does not match its request.
fn unexpected_response() -> RpcError {
    RPCError::Network(NetworkError::from_string("the response does not match the request"))
}

impl RaftNetworkV2<Types> for RaftPeer {
    type SnapshotData = Vec<u8>;

    async fn append_entries(
        &mut self,
        rpc: AppendEntriesRequest<Types>,
        _: RPCOption,
    ) -> AppendOutcome {
        self.wait_for_commit(&rpc).await?;
        self.request_append(rpc).await
    }

    /// Sends the appends one after the other, until one fails.
    fn stream_append<'s, S>(
        &'s mut self,
        appends: S,
        _: RPCOption,
    ) -> BoxFuture<'s, Result<BoxStream<'s, AppendOutcome>, RpcError>>
    where
        S: Stream<Item = AppendEntriesRequest<Types>> + Send + Unpin + 'static,
    {
        // A heartbeat or a probe is a stream of one append, which needs its response.
        self.last_ack = None;

        let outcomes = stream::unfold(Some((self, appends)), |state| async move {
            let (link, mut appends) = state?;
            loop {
                if let Some(outcome) = link.send_append(appends.next().await?).await {
                    let next = matches!(outcome, Ok(Ok(_))).then_some((link, appends));
                    return Some((outcome, next));
                }
            }
        });
        Box::pin(ready(Ok(outcomes.boxed())))
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: Snapshot,
        cancel: impl Future<Output = ReplicationClosed> + Send + 'static,
        option: RPCOption,
    ) -> Result<SnapshotResponse<Types>, StreamingError<Types>> {
        tokio::select! {
            biased;
            closed = cancel => Err(closed.into()),
            response = self.send_snapshot(vote, snapshot, option.hard_ttl()) => Ok(response?),
        }
    }

    async fn vote(
        &mut self,
        rpc: VoteRequest<Types>,
        option: RPCOption,
    ) -> Result<VoteResponse<Types>, RpcError> {
        match self.request(RaftRequest::Vote(rpc), option.hard_ttl()).await? {
            RaftResponse::Vote(response) => response.map_err(|_stopped| member_stopped()),
            _ => Err(unexpected_response()),
        }
    }

    fn backoff(&self) -> Option<Backoff> {
        Some(Backoff::new(std::iter::repeat(BACKOFF)))
    }
}
