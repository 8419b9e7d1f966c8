//! Early signs that a member has failed, for steps that are harmless if the member returns.
//!
//! Declaring a member down takes several seconds, in which it still counts as *present*. Some steps
//! need not wait that long, such as letting a spare instance of a service answer. They use the
//! weaker verdicts of this module.

use covey_types::{ids::NodeId, limits::OVERDUE_AFTER, time::Now};

use crate::{
    membership::{Membership, Peer},
    records::PeerState,
};

impl Membership {
    /// Iterates over the present members whose heartbeats at this node are overdue.
    pub(crate) fn overdue(&self, now: Now) -> impl Iterator<Item = NodeId> {
        self.peers
            .iter()
            .filter(move |(_, peer)| self.is_overdue(now, peer))
            .map(|(node, _)| *node)
    }

    /// Iterates over the members that have been declared down, and are thus no longer overdue.
    pub(crate) fn down_members(&self) -> impl Iterator<Item = NodeId> {
        self.peers
            .iter()
            .filter(|(_, peer)| peer.state == PeerState::Down)
            .map(|(node, _)| *node)
    }

    /// Iterates over the members that are down, asleep or have left.
    pub(crate) fn gone_members(&self) -> impl Iterator<Item = NodeId> {
        self.peers
            .iter()
            .filter(|(_, peer)| peer.state.is_gone())
            .map(|(node, _)| *node)
    }

    /// Returns `true` if `node` is suspect, and this node has evidence that it is not cut off
    /// itself: its router or link (the *witness*) works, and it still hears half of the members.
    pub(crate) fn is_presumed_lost(&self, now: Now, node: NodeId) -> bool {
        let Some(peer) = self.peers.get(&node) else {
            return false;
        };
        if peer.state != PeerState::Suspect || !self.may_accuse() {
            return false;
        }

        // If this node was cut off, that happened before the first missed heartbeat. A later
        // answer of the witness, its router or link, therefore rules it out.
        let silent_since = now.at.ago(peer.silence(now.at));
        let is_witnessed = self.witness.is_unbroken(peer.heard_at, now.at)
            && self.witness.has_confirmed(silent_since + OVERDUE_AFTER);

        // The counts include this node.
        let present_count = 1 + self.peers.values().filter(|peer| peer.state.is_present()).count();
        let heard_count = present_count - self.overdue(now).count();

        is_witnessed && heard_count * 2 >= self.count_up_before(silent_since)
    }

    fn is_overdue(&self, now: Now, peer: &Peer) -> bool {
        self.may_accuse()
            && peer.state.is_present()
            && peer.phi.silence(now.at) > self.health.stretch(OVERDUE_AFTER)
    }
}
