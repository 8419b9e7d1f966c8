//! Authorisation of Raft messages by the role of their sender.
//!
//! Raft trusts every member, but an *observer* is a member whose role allows it only to read.
//! Messages are therefore checked here before they reach openraft, so that an observer can neither
//! change the log nor depose a leader (invariant G9 in the crate docs).

use covey_types::NodeId;
use openraft::async_runtime::WatchReceiver as _;

use super::RaftGroup;
use crate::{
    packet::{AppendResponse, RaftRequest, RaftResponse},
    types::{RaftId, Vote},
};

impl RaftGroup {
    /// Returns `false` if `request` does not fit this store. It then gets no response.
    pub(crate) fn fits_store(&self, request: &RaftRequest) -> bool {
        let (vote, is_altered) = match request {
            RaftRequest::RedactedAppend { append, is_altered } => (append.vote, *is_altered),
            RaftRequest::RedactedInstall { chunk, is_altered } => (chunk.vote, *is_altered),
            _ if !self.redaction.is_set() => return true,
            RaftRequest::Append(_) | RaftRequest::Install(_) => {
                self.redaction.request_replacement();
                return false;
            }
            RaftRequest::Vote(_) | RaftRequest::PreVote { .. } | RaftRequest::TimeoutNow => {
                return false;
            }
            _ => return true,
        };

        // openraft stores nothing from a deposed leader, and tells it the later vote.
        let is_deposed = vote < self.raft.metrics().borrow_watched().vote;
        if !is_altered || is_deposed || self.redaction.is_set() {
            return true;
        }

        // The leader may not know yet that this node has another role.
        if self.membership.borrow().may_vote(self.me) {
            return false;
        }
        self.redaction
            .set()
            .inspect_err(|error| tracing::warn!(%error, "cannot mark the Raft store as redacted"))
            .is_ok()
    }

    /// Returns `true` if `sender` may send the request. `to` is the Raft id that the sender
    /// believes this node to have; `None` if it names none.
    pub(crate) fn accepts_request(
        &self,
        sender: NodeId,
        to: Option<RaftId>,
        request: &RaftRequest,
    ) -> bool {
        match request {
            RaftRequest::Append(append) | RaftRequest::RedactedAppend { append, .. } => {
                self.may_lead(sender, Some(append.vote))
            }
            RaftRequest::Install(chunk) | RaftRequest::RedactedInstall { chunk, .. } => {
                self.may_lead(sender, Some(chunk.vote))
            }
            RaftRequest::Vote(rpc) => self.may_lead(sender, Some(rpc.vote)),
            RaftRequest::PreVote { .. } | RaftRequest::TimeoutNow => self.may_lead(sender, None),
            // Only possible leaders may ask for our Raft id. An observer that learned the id of a
            // new member could report it to the leader as its own.
            RaftRequest::Identify if to.is_none() => self.may_lead(sender, None),
            // A proposal needs a role that depends on its content: see `Self::authorise`.
            RaftRequest::Propose(_)
            | RaftRequest::Identify
            | RaftRequest::ReadIndex
            | RaftRequest::Leave
            | RaftRequest::AwaitsRecovery
            | RaftRequest::HasOverlay => self.membership.borrow().members.contains_key(&sender),
        }
    }

    /// Returns `false` if a response must be dropped. A leader steps down when a response reports a
    /// higher vote, so we accept such a response only from a member that may lead.
    pub(crate) fn accepts_response(&self, sender: NodeId, response: &RaftResponse) -> bool {
        let reports_later_vote = match response {
            RaftResponse::Install(Ok(response)) => {
                response.vote > self.raft.metrics().borrow_watched().vote
            }
            RaftResponse::Append(Ok(AppendResponse::HigherVote(_))) => true,
            _ => false,
        };

        !reports_later_vote || self.may_lead(sender, None)
    }

    /// Returns `true` if `sender` may act as a leader or a candidate. `vote` is the Raft vote in
    /// its message; `None` for messages without one.
    ///
    /// We check the sender's role, not whether it is a voter, because we may not have received the
    /// entry that made it one. There is one exception: if a voter is demoted to observer and the
    /// others have no majority without it, it is accepted until it has handed over its vote.
    pub(crate) fn may_lead(&self, sender: NodeId, vote: Option<Vote>) -> bool {
        let stored = self.raft.metrics().borrow_watched().membership_config.clone();
        let members = stored.membership();

        // No member may act in the name of another member.
        if let Some(vote) = vote
            && let Some(candidate) = members.get_node(&vote.leader_id.node_id)
            && candidate.node() != sender
        {
            return false;
        }

        let membership = self.membership.borrow();
        if !membership.members.contains_key(&sender) {
            return false;
        }
        if membership.may_vote(sender) {
            return true;
        }

        // The sender is an observer, and counts only if a set of voters still depends on it.
        for voters in members.get_joint_config() {
            let nodes: Vec<NodeId> = voters
                .iter()
                .filter_map(|id| members.get_node(id))
                .map(|peer| peer.node())
                .collect();
            let entitled_count = nodes.iter().filter(|node| membership.may_vote(**node)).count();
            let others_have_majority = 2 * entitled_count > voters.len();
            if nodes.contains(&sender) && !others_have_majority {
                return true;
            }
        }

        false
    }
}
