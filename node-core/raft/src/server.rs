//! Responses to the requests of other members.
//!
//! Every Raft message that reaches this node enters through `RaftGroup::on_message`. It checks that
//! the message is meant for this member and that the sender's role allows it: for example, an
//! observer must not change the log or depose a leader (invariant G9 in the crate docs). Each
//! request then runs in its own task, so that a slow request does not hold up the next message.

use std::sync::Arc;

use covey_cluster_logic::cluster_state::{ApplyResponse, ProposalEntry};
use covey_types::NodeId;
use openraft::{
    async_runtime::WatchReceiver as _,
    raft::{AppendEntriesRequest, AppendError, SnapshotResponse},
};

use super::{
    error::ProposeError,
    group::RaftGroup,
    packet::{AppendResponse, Fatal, RaftPacket, RaftRequest, RaftResponse, RemoteError},
    snapshot::{ChunkError, SnapshotChunk},
    types::{Types, Vote},
};

impl RaftGroup {
    /// Handles a message from another member.
    pub fn on_message(self: &Arc<Self>, from: NodeId, message: &[u8]) {
        match RaftPacket::decode(message) {
            Some(RaftPacket::Response { id, response }) => {
                if self.accepts_response(from, &response) {
                    self.calls.on_response(from, id, response);
                }
            }
            Some(RaftPacket::Request { id, group: group_id, to, request }) => {
                let is_for_this_member =
                    group_id == self.group_id() && to.is_none_or(|to| to == self.id);
                if !is_for_this_member {
                    self.calls.send_response(from, id, RaftResponse::WrongRecipient);
                    return;
                }

                if !self.accepts_request(from, to, &request) {
                    tracing::debug!(peer = ?from, "Raft request refused");
                    // Our view of the sender's role may be out of date, so we answer `NotLeader`,
                    // which makes the sender try again. Appends and snapshots get no response,
                    // because a leader would resend them in a tight loop.
                    if !request.carries_log() {
                        self.calls.send_response(from, id, RaftResponse::NotLeader);
                    }
                    return;
                }

                if !self.fits_store(&request) {
                    return;
                }

                let group = Arc::clone(self);
                self.calls.tasks.spawn(async move {
                    let response = group.handle_request(from, request).await;
                    group.calls.send_response(from, id, response);
                });
            }
            Some(RaftPacket::CommitNotice { group: group_id, to, append }) => {
                let is_for_this_member = group_id == self.group_id() && to == self.id;
                if is_for_this_member && self.may_lead(from, Some(append.vote)) {
                    self.on_commit_notice(from, append);
                }
            }
            None => tracing::debug!(peer = ?from, "a Raft message cannot be read"),
        }
    }

    /// Hands the commit index of a leader's one-way message to openraft.
    fn on_commit_notice(&self, from: NodeId, append: AppendEntriesRequest<Types>) {
        self.on_leader_message(from, append.vote);

        let raft = self.raft.clone();
        self.calls.tasks.spawn(async move {
            // A one-way message has no response. If the sender was deposed, the response to its
            // next request tells it the later term.
            let _ = raft.append_entries(append).await;
        });
    }

    /// Executes a request that has passed the checks of `on_message`.
    async fn handle_request(&self, from: NodeId, request: RaftRequest) -> RaftResponse {
        match request {
            RaftRequest::Append(rpc) | RaftRequest::RedactedAppend { append: rpc, .. } => {
                self.on_leader_message(from, rpc.vote);
                RaftResponse::Append(self.append(rpc).await)
            }
            RaftRequest::Vote(rpc) => {
                let response = self.vote(rpc).await;
                if response.as_ref().is_ok_and(|response| response.vote_granted) {
                    // Give the candidate a full election timeout before competing with it.
                    self.calls.timing().reset_silence();
                }

                RaftResponse::Vote(response)
            }
            RaftRequest::PreVote { last } => {
                RaftResponse::PreVote { is_granted: self.grants_pre_vote(last) }
            }
            RaftRequest::Install(rpc) | RaftRequest::RedactedInstall { chunk: rpc, .. } => {
                self.on_leader_message(from, rpc.vote);
                RaftResponse::Install(self.receive_chunk(rpc).await)
            }

            RaftRequest::Identify => {
                // If openraft cannot tell, say yes. A wrong "no" could make the sender found a
                // second Raft group for the same cluster.
                let founded = self.raft.is_initialized().await.unwrap_or(true);
                RaftResponse::Identity { id: self.id, founded, last: self.log.last() }
            }
            RaftRequest::Propose(entry) => match self.propose_for(from, entry).await {
                Err(ProposeError::NoLeader) => RaftResponse::NotLeader,
                result => RaftResponse::Proposed(result),
            },
            RaftRequest::HasOverlay => RaftResponse::HasOverlay(self.has_overlay()),
            RaftRequest::AwaitsRecovery => RaftResponse::AwaitsRecovery(self.has_lost_stores()),
            RaftRequest::ReadIndex => {
                RaftResponse::ReadIndex(self.read_index(self.ack_timeout()).await)
            }

            RaftRequest::Leave => self.remove_leaving_voter(from).await,
            RaftRequest::TimeoutNow => {
                if self.start_election().await {
                    RaftResponse::ElectionStarted
                } else {
                    RaftResponse::NotLeader
                }
            }
        }
    }

    /// Records a message from a current or former leader. In openraft, a `Vote` identifies a leader
    /// and its term. A message from an outdated leader does not restart the election timeout.
    fn on_leader_message(&self, from: NodeId, vote: Vote) {
        let timing = self.calls.timing();
        timing.record_leader(from, vote);
        if vote >= self.raft.metrics().borrow_watched().vote {
            timing.reset_silence();
        }
    }

    /// Appends the entries of a leader.
    async fn append(
        &self,
        rpc: AppendEntriesRequest<Types>,
    ) -> Result<AppendResponse, RemoteError> {
        let response = match self.raft.append_entries(rpc).await? {
            Ok(_) => AppendResponse::Success,
            Err(AppendError::Conflict { .. }) => AppendResponse::Conflict,
            Err(AppendError::HigherVote(vote)) => AppendResponse::HigherVote(vote),
        };
        self.once_durable(response).await
    }

    /// Takes a chunk of a leader's snapshot, and installs the snapshot with its last chunk.
    async fn receive_chunk(
        &self,
        chunk: SnapshotChunk,
    ) -> Result<SnapshotResponse<Types>, RemoteError<ChunkError>> {
        let leader = chunk.vote;
        let vote = self.raft.with_raft_state(|state| *state.vote_ref()).await?;
        // A deposed leader must not disturb the transfer of its successor.
        if leader < vote {
            return Ok(SnapshotResponse::new(vote));
        }

        let received = self.incoming_snapshot.lock().receive(chunk);
        let Some(snapshot) = received.map_err(RemoteError::Refused)? else {
            return Ok(SnapshotResponse::new(vote));
        };
        let response = self.raft.install_full_snapshot(leader, snapshot).await?;
        self.once_durable(response).await
    }

    /// Holds back a response to the leader until the log is synced to this disk. That includes the
    /// response to a snapshot, which openraft skips if the log in memory has its entries.
    async fn once_durable<T, E>(&self, response: T) -> Result<T, RemoteError<E>> {
        match self.disk.wait_for_appends().await {
            Ok(()) => Ok(response),
            Err(_) => Err(RemoteError::Fatal(Fatal::StorageError {})),
        }
    }

    /// Checks and submits a proposal that the member `from` forwarded for its user.
    pub(super) async fn propose_for(
        &self,
        from: NodeId,
        entry: ProposalEntry,
    ) -> Result<ApplyResponse, ProposeError> {
        self.authorise(from, &entry)?;
        self.check_reporter(&entry).await?;

        let metrics = self.metrics();
        self.check_quorum(&metrics)?;
        self.append_as_leader(entry, self.ack_timeout() * 2).await
    }
}
