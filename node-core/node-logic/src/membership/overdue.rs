//! Early evidence about present members, for steps that are harmless if the member returns.

use covey_types::{ids::NodeId, limits::OVERDUE_AFTER, time::Now};

use crate::{
    membership::{Membership, Peer},
    records::PeerState,
};

impl Membership {
    /// Iterates over the present members whose heartbeats at this node are overdue.
    pub(crate) fn overdue(&self, now: Now) -> impl Iterator<Item = NodeId> {
        let peers = self.peers.iter().filter(move |(_, peer)| self.is_overdue(now, peer));
        peers.map(|(node, _)| *node)
    }

    /// Returns `true` if `node` is suspect, and this node has evidence that it is not cut off
    /// itself: its witness, and half of the members, as for a loss that is seen (M6).
    pub(crate) fn is_presumed_lost(&self, now: Now, node: NodeId) -> bool {
        let suspect = self.peers.get(&node).filter(|peer| peer.state == PeerState::Suspect);
        let Some(peer) = suspect else { return false };
        let present = 1 + self.peers.values().filter(|peer| peer.state.is_present()).count();
        let heard = present - self.overdue(now).count();
        let silent_since = now.at.ago(peer.silence(now.at));
        // A cut of this node precedes the first missed heartbeat, so a later probe rules it out.
        let cut_before = silent_since + OVERDUE_AFTER;
        self.may_accuse()
            && self.witness.is_unbroken(peer.heard_at, now.at)
            && self.witness.has_confirmed(cut_before)
            && heard * 2 >= self.count_up_before(silent_since)
    }

    fn is_overdue(&self, now: Now, peer: &Peer) -> bool {
        self.may_accuse()
            && peer.state.is_present()
            && peer.phi.silence(now.at) > self.health.stretch(OVERDUE_AFTER)
    }
}
