//! Responses to the requests of other members.

use std::sync::Arc;

use covey_state::cluster_state::{ApplyResponse, ProposalEntry};
use covey_types::NodeId;
use openraft::{
    ErrorSubject,
    error::{Fatal, RaftError},
    raft::{AppendEntriesRequest, AppendEntriesResponse},
};

use super::{
    error::ProposeError,
    group::{RaftGroup, required_role},
    log::failed,
    packet::{RaftPacket, RaftRequest, RaftResponse},
    types::{RaftId, Types, Vote},
};

type AppendedEntry = AppendEntriesResponse<RaftId>;

impl RaftGroup {
    /// Handles a message from another member.
    pub fn on_message(self: &Arc<Self>, from: NodeId, message: &[u8]) {
        match RaftPacket::decode(message) {
            Some(RaftPacket::Answer { id, answer }) => self.calls.answered(id, answer),
            Some(RaftPacket::Ask { id, of, to, question }) => {
                let here = of == self.of() && to.is_none_or(|to| to == self.id);
                if !here {
                    self.calls.answer(from, id, RaftResponse::Elsewhere);
                    return;
                }
                let group = Arc::clone(self);
                self.calls.tasks.spawn(async move {
                    let answer = group.answer(from, question).await;
                    group.calls.answer(from, id, answer);
                });
            }
            Some(RaftPacket::Tell { of, to, append }) => {
                if of == self.of() && to == self.id {
                    self.hear_leader(from, append.vote);
                    let raft = self.raft.clone();
                    self.calls.tasks.spawn(async move {
                        // A former leader learns of a later term from its next request.
                        drop(raft.append_entries(append).await);
                    });
                }
            }
            None => tracing::debug!(peer = ?from, "a message of the group cannot be read"),
        }
    }

    async fn answer(&self, from: NodeId, question: RaftRequest) -> RaftResponse {
        match question {
            RaftRequest::Append(rpc) => {
                self.hear_leader(from, rpc.vote);
                RaftResponse::Append(self.append(rpc).await)
            }
            RaftRequest::Vote(rpc) => {
                let response = self.raft.vote(rpc).await;
                if response.as_ref().is_ok_and(|response| response.vote_granted) {
                    self.calls.timing().end_silence();
                }
                RaftResponse::Vote(response)
            }
            RaftRequest::PreVote { last } => {
                RaftResponse::PreVote { is_granted: self.grants_pre_vote(last) }
            }
            RaftRequest::Install(rpc) => {
                self.hear_leader(from, rpc.vote);
                RaftResponse::Install(self.raft.install_snapshot(rpc).await)
            }
            RaftRequest::Who => {
                let founded = self.raft.is_initialized().await.unwrap_or(true);
                RaftResponse::Who { id: self.id, founded, last: self.log.last() }
            }
            RaftRequest::Propose(entry) => match self.propose_for(from, entry).await {
                Err(ProposeError::NoLeader) => RaftResponse::NotLeader,
                result => RaftResponse::Proposed(result),
            },
            RaftRequest::HasOverlay => RaftResponse::HasOverlay(self.has_overlay()),
            RaftRequest::Index => RaftResponse::Index(self.read_index(self.ack_timeout()).await),
            RaftRequest::Leave => self.remove_leaving_voter(from).await,
            RaftRequest::Stand if self.stand().await => RaftResponse::Stands,
            RaftRequest::Stand => RaftResponse::NotLeader,
        }
    }

    /// Records a message of a node that leads under `vote`, or did so.
    fn hear_leader(&self, from: NodeId, vote: Vote) {
        let timing = self.calls.timing();
        timing.record_leader(from, vote);
        if vote >= self.raft.metrics().borrow().vote {
            timing.end_silence();
        }
    }

    /// Appends entries, and returns once they are synced to this disk.
    async fn append(
        &self,
        rpc: AppendEntriesRequest<Types>,
    ) -> Result<AppendedEntry, RaftError<RaftId>> {
        let appended = self.raft.append_entries(rpc).await?;
        let lasts = self.disk.wait_for_appends().await;
        lasts.map_err(|error| Fatal::from(failed(ErrorSubject::Logs, &error)))?;
        Ok(appended)
    }

    /// Checks and submits a proposal that the member `from` forwarded for its user.
    pub(super) async fn propose_for(
        &self,
        from: NodeId,
        entry: ProposalEntry,
    ) -> Result<ApplyResponse, ProposeError> {
        let role = self.membership.borrow().members.get(&from).copied();
        let may =
            role >= Some(required_role(&entry.proposal)) && entry.proposal.is_allowed_for(from);
        if entry.actor != from || !may {
            return Err(ProposeError::Forbidden);
        }
        self.check_reporter(&entry).await?;
        let metrics = self.raft.metrics().borrow().clone();
        self.check_quorum(&metrics)?;
        self.append_as_leader(entry, self.ack_timeout() * 2).await
    }
}
