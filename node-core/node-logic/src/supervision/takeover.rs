//! Takeover of agents from members that are offline (invariant S10 in `supervision`).
//!
//! A member that this node cannot reach may still run its agents: perhaps this node has lost its
//! own network, or has just started. Unless this node saw the member fail, it gives the member time
//! to return before it starts those agents a second time.
//!
//! `Loss::Unseen` means that we did not see a member fail. `PeerState::Unseen` means that we have
//! not heard from it at all since our own start.

use std::time::Duration;

use covey_types::{agent::AgentPhase, ids::NodeId, time::Wall};

use crate::{
    membership::{Loss, Membership},
    records::{NodeRecord, NodeRecordKey, PeerState},
    supervision::{DecisionInputs, DesiredState, HoldReason, desired::intent_stamp, summary_of},
};

/// Time that a stationary computer waits for a laptop after its own start. After a power cut, other
/// stationary computers need time to boot, but a laptop has kept running on its battery. If it does
/// not answer promptly, it is asleep or away.
const PORTABLE_RETURN_TIME: Duration = Duration::from_secs(10);

impl DecisionInputs<'_> {
    /// Returns what we know about how a member went offline; `None` while it is online.
    #[must_use]
    pub fn loss(&self, node: NodeId) -> Option<Loss> {
        self.view.membership.loss(self.view.now, node)
    }

    /// Returns the offline member with the latest known instance of an agent; `None` if a user has
    /// restarted or moved the agent since.
    #[must_use]
    pub fn absent_host(&self, desired: &DesiredState<'_>) -> Option<NodeId> {
        let (node, status) = self
            .reporters
            .all(&desired.name, self.view.gossip)
            .filter(|(_, status)| status.phase != AgentPhase::Arriving)
            .max_by_key(|(node, status)| (status.epoch, *node))?;

        let is_current = status.serial >= desired.intent.serial;
        if is_current && !self.view.membership.is_present(node) {
            Some(node)
        } else {
            None
        }
    }

    /// Returns the reason to wait for an offline member that may still run an agent. This is called
    /// for agents that have no data and no online host.
    pub(super) fn wait_after_unseen_loss(&self, desired: &DesiredState<'_>) -> Option<HoldReason> {
        match self.absent_host(desired) {
            Some(node) if self.loss(node) == Some(Loss::Unseen) => self.return_wait(node),
            Some(_) => None,
            None => self.wait_for_unseen_member(desired),
        }
    }

    /// Returns the reason to wait for a member that this node has not heard from since its start,
    /// and whose agents it therefore does not know.
    #[must_use]
    pub fn wait_for_unseen_member(&self, desired: &DesiredState<'_>) -> Option<HoldReason> {
        let membership = self.view.membership;
        let wait = self
            .candidates
            .iter()
            .map(|candidate| candidate.node)
            .filter(|node| membership.state(*node) == PeerState::Unseen && !self.has_left(*node))
            .find_map(|node| self.return_wait(node))?;

        // There is no need to wait if the agent can only run on one node, if a user has just asked
        // for it, or if another member can tell us where it ran.
        if desired.spec.is_pinned() || self.is_recent_request(desired) || self.has_older_member() {
            return None;
        }

        Some(wait)
    }

    /// Returns the reason to wait for the return of an offline member; `None` once its time has
    /// passed.
    pub(super) fn return_wait(&self, node: NodeId) -> Option<HoldReason> {
        let now = self.view.now;
        let membership = self.view.membership;

        // A computer that refuses connections is reachable, and its node does not run.
        if membership.is_refusing(now, node) {
            return None;
        }

        // The wait only counts time in which our own network works.
        let Some(since) = membership.reachable_since(now, node) else {
            return Some(HoldReason::NoRouter(node));
        };

        let is_unseen_laptop = membership.state(node) == PeerState::Unseen
            && self.view.is_portable(node)
            && !self.view.is_portable(self.me);
        let wait = if is_unseen_laptop {
            PORTABLE_RETURN_TIME
        } else {
            Membership::RETURN_TIME
        };
        let left = (since + wait).since(now.at);
        if left.is_zero() {
            None
        } else {
            Some(HoldReason::MayReturn { node, left })
        }
    }

    /// Returns `true` if a user asked for the agent after the start of this node.
    fn is_recent_request(&self, desired: &DesiredState<'_>) -> bool {
        // The request may name one replica, or the agent as a whole.
        let requested_at = [&desired.name, &desired.spec.name]
            .into_iter()
            .filter_map(|name| intent_stamp(self.view.gossip, name))
            .map(|stamp| stamp.wall)
            .max();

        requested_at >= self.start_time_of(self.me)
    }

    /// Returns `true` if an online member has run for longer than `Membership::RETURN_TIME`. Such a
    /// member knows the agents of the offline members.
    fn has_older_member(&self) -> bool {
        let now = self.view.now.wall;
        self.present_peers()
            .filter_map(|node| self.start_time_of(node))
            .any(|started| now.since(started) >= Membership::RETURN_TIME)
    }

    /// Returns `true` if an online member reports that `node` has left or sleeps.
    fn has_left(&self, node: NodeId) -> bool {
        self.present_peers().any(|peer| {
            let record = self.view.gossip.record_of(peer, &NodeRecordKey::Views);
            let Some(NodeRecord::Views(views)) = record else {
                return false;
            };
            matches!(views.get(&node), Some(PeerState::Left | PeerState::Sleeping))
        })
    }

    fn present_peers(&self) -> impl Iterator<Item = NodeId> {
        self.candidates
            .iter()
            .map(|candidate| candidate.node)
            .filter(|node| *node != self.me && self.view.membership.is_present(*node))
    }

    fn start_time_of(&self, node: NodeId) -> Option<Wall> {
        summary_of(self.view.gossip, node).map(|summary| summary.started)
    }
}
