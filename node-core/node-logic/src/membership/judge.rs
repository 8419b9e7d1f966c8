//! State transitions of a silent peer: doubtful, suspect, down.
//!
//! A peer is *doubtful* when its heartbeats are overdue. This node then *probes* it indirectly, by
//! asking other members whether they still hear it. If none does, the peer becomes *suspect* and is
//! *accused* before all members. It is *down* after a timeout that shrinks with each accuser.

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
        let is_present = self.state(node).is_present();
        if is_present && self.may_accuse() {
            self.judge(now, node, out);
        }
        self.redial(now, node, out);
    }

    /// Probes or accuses a peer, or declares it down, depending on how long it has been silent.
    fn judge(&mut self, now: Now, node: NodeId, out: &mut Outbox) {
        // If this node's own timers run late, `health` gives the peer more time.
        let health = self.health;
        let Some(peer) = self.peers.get_mut(&node) else { return };

        let direct_silence = peer.phi.silence(now.at);
        let is_doubtful = direct_silence > health.stretch(SUSPECT_AFTER)
            || peer.phi.is_suspicious(health.shrink(direct_silence));
        if !is_doubtful {
            peer.doubtful_since = None;
            return;
        }

        let doubtful_since = *peer.doubtful_since.get_or_insert(now.at);
        // Unlike the direct silence, this one also ends when another member hears the peer.
        let silence = peer.silence(now.at);
        let state = peer.state;
        let accuser_count = peer.accusers.len();
        let incarnation = peer.version.incarnation;

        let is_probe_due = peer.probe_at <= now.at;
        if is_probe_due {
            peer.probe_at = now.at + Self::PROBE_INTERVAL;
        }

        // These members could confirm the suspicion. The more of them do, the shorter the timeout.
        let witness_count = self.witnesses_for(node).count();
        if silence >= health.stretch(suspicion::timeout(accuser_count, witness_count)) {
            self.set_state(now, node, PeerChange::Gone(DownCause::Silent), out);
            return;
        }

        if is_probe_due {
            self.probe(node, incarnation, out);
        }

        // The other members get time to answer the probe before the peer is accused.
        let is_probing_done =
            witness_count == 0 || now.at.since(doubtful_since) >= Self::PROBE_TIMEOUT;
        if state == PeerState::Alive && is_probing_done && silence > health.stretch(SUSPECT_AFTER) {
            self.set_state(now, node, PeerChange::Suspect, out);
            let is_first = true;
            self.accuse(node, is_first, out);
        } else if state == PeerState::Suspect && is_probe_due {
            let is_first = false;
            self.accuse(node, is_first, out);
        }
    }
}
