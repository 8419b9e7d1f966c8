//! Authorisation of Raft messages by the role of their sender (G9).

use std::collections::BTreeSet;

use covey_types::NodeId;
use openraft::raft::AppendEntriesResponse;

use super::RaftGroup;
use crate::{
    packet::{RaftRequest, RaftResponse},
    types::{RaftId, Vote},
};

impl RaftGroup {
    /// Returns `true` if `sender` may send the request. `to` is the Raft id that the sender expects
    /// of this node.
    pub(crate) fn accepts_request(
        &self,
        sender: NodeId,
        to: Option<RaftId>,
        request: &RaftRequest,
    ) -> bool {
        match request {
            RaftRequest::Append(rpc) => self.may_lead(sender, Some(rpc.vote)),
            RaftRequest::Install(rpc) => self.may_lead(sender, Some(rpc.vote)),
            RaftRequest::Vote(rpc) => self.may_lead(sender, Some(rpc.vote)),
            RaftRequest::PreVote { .. } | RaftRequest::TimeoutNow => self.may_lead(sender, None),
            // A member that learns the id of a new store could report that id as its own.
            RaftRequest::Identify if to.is_none() => self.may_lead(sender, None),
            // A proposal needs a role that depends on its content: see `Self::authorise`.
            RaftRequest::Propose(_)
            | RaftRequest::Identify
            | RaftRequest::ReadIndex
            | RaftRequest::Leave
            | RaftRequest::HasOverlay => self.membership.borrow().members.contains_key(&sender),
        }
    }

    /// Returns `false` for a response by which a member that may not lead would depose this leader.
    pub(crate) fn accepts_response(&self, sender: NodeId, response: &RaftResponse) -> bool {
        let reports_later_vote = if let RaftResponse::Install(Ok(response)) = response {
            response.vote > self.raft.metrics().borrow().vote
        } else {
            matches!(response, RaftResponse::Append(Ok(AppendEntriesResponse::HigherVote(_))))
        };
        !reports_later_vote || self.may_lead(sender, None)
    }

    /// Returns `true` if `sender` may act as a leader or a candidate, with `vote` if given.
    ///
    /// The sender need not be a voter, since this node may lack the entry that made it one. A voter
    /// that became an observer is accepted only until it has passed on a vote without which the
    /// other voters have no majority.
    pub(crate) fn may_lead(&self, sender: NodeId, vote: Option<Vote>) -> bool {
        let stored = self.raft.metrics().borrow().membership_config.clone();
        let members = stored.membership();
        let node_of = |id: &RaftId| members.get_node(id).map(|peer| peer.node());
        let candidate = vote.and_then(|vote| node_of(&vote.leader_id().voted_for()?));
        let membership = self.membership.borrow();
        if candidate.is_some_and(|node| node != sender) || !membership.members.contains_key(&sender)
        {
            return false;
        }
        let needs_sender = |voters: &BTreeSet<RaftId>| {
            let nodes = || voters.iter().filter_map(node_of);
            nodes().any(|node| node == sender)
                && 2 * nodes().filter(|node| membership.may_vote(*node)).count() <= voters.len()
        };
        membership.may_vote(sender) || members.get_joint_config().iter().any(needs_sender)
    }
}
