//! State transitions of a silent peer: doubtful, suspect, down.

use std::time::Duration;

use covey_types::{event::DownCause, ids::NodeId, limits::SUSPECT_AFTER, time::Now};

use crate::{
    membership::{Membership, machine::PeerChange, suspicion},
    outbox::Outbox,
    records::PeerState,
};

impl Membership {
    /// Time for responses to indirect probes before a silent peer becomes suspect.
    const PROBE_TIMEOUT: Duration = Duration::from_millis(500);

    /// Checks a peer: judges its silence and redials.
    pub(super) fn check(&mut self, now: Now, node: NodeId, out: &mut Outbox) {
        let present = self.state(node).is_present();
        if present && self.may_accuse() {
            self.judge(now, node, out);
        }
        self.redial(now, node, out);
    }

    fn judge(&mut self, now: Now, node: NodeId, out: &mut Outbox) {
        let health = self.health;
        let Some(peer) = self.peers.get_mut(&node) else { return };
        let direct = peer.phi.silence(now.at);
        let doubtful =
            direct > health.stretch(SUSPECT_AFTER) || peer.phi.is_suspicious(health.shrink(direct));
        if !doubtful {
            peer.doubtful_since = None;
            return;
        }
        let doubted = *peer.doubtful_since.get_or_insert(now.at);
        let silence = peer.silence(now.at);
        let state = peer.state;
        let confirmed = peer.accusers.len();
        let incarnation = peer.stamp.incarnation;
        let asks = peer.probe_at <= now.at;
        if asks {
            peer.probe_at = now.at + Self::PROBE_INTERVAL;
        }
        let possible = self.witnesses_for(node).count();
        if silence >= health.stretch(suspicion::timeout(confirmed, possible)) {
            self.set(now, node, PeerChange::Gone(DownCause::Silent), out);
            return;
        }
        if asks {
            self.probe(node, incarnation, out);
        }
        let answered = possible == 0 || now.at.since(doubted) >= Self::PROBE_TIMEOUT;
        if state == PeerState::Alive && answered && silence > health.stretch(SUSPECT_AFTER) {
            self.set(now, node, PeerChange::Suspect, out);
            self.accuse(node, true, out);
        } else if state == PeerState::Suspect && asks {
            self.accuse(node, false, out);
        }
    }
}
