//! Connections as hints: a closed connection triggers probes, and two refusals mark a node as down.
//!
//! Heartbeats take seconds to reveal a failure, but the machine of a crashed node refuses
//! connections at once. So when the connection to a *present* peer (alive or suspect) closes, this
//! node dials again and asks the other members what they see. A member that is refused too is a
//! *witness* of the refusal. This module also keeps dialing absent peers, with a backoff.

use std::time::Duration;

use covey_types::{event::DownCause, ids::NodeId, limits::DETECT_INTERVAL, time::Now};

use crate::{
    membership::{Membership, Peer, machine::PeerChange},
    message::{DetectorMessage, Reachability},
    outbox::{DialFailure, Effect, Outbox},
    records::PeerState,
};

impl Membership {
    /// How long a refused connection counts as evidence.
    pub(super) const REFUSAL_TTL: Duration = Duration::from_millis(5_000);
    /// Interval of dial attempts to a suspect. TCP may wait seconds before it retransmits on a cut
    /// connection, while a new connection succeeds as soon as the cable is back.
    pub(super) const REDIAL_INTERVAL: Duration = Duration::from_millis(300);

    /// Dials a member that was discovered, unless a connection exists.
    pub fn on_discovered(&mut self, now: Now, node: NodeId) {
        let dial_delay = self.dial_delay(node);
        if let Some(peer) = self.peers.get_mut(&node)
            && !peer.connected
        {
            peer.dial_at = peer.dial_at.min(now.at + dial_delay);
            peer.backoff = Peer::FIRST_BACKOFF;
        }
    }

    /// Handles a new connection.
    pub fn on_connected(&mut self, now: Now, node: NodeId, out: &mut Outbox) {
        let Some(peer) = self.peers.get_mut(&node) else { return };
        peer.connected = true;
        peer.refused = None;
        peer.witnesses.clear();
        peer.backoff = Peer::FIRST_BACKOFF;

        // The detector starts at the connection, so that a member that never sends a heartbeat
        // becomes suspect too.
        if peer.heartbeats == 0 {
            peer.phi.reset();
            peer.phi.record_heartbeat(now.at);
        }

        if self.is_asleep() {
            return;
        }

        self.seq += 1;
        self.send_heartbeat(now, node, out);

        // Two heartbeats make a peer alive; the second need not wait for a full interval.
        self.heartbeat_at = self.heartbeat_at.min(now.at + DETECT_INTERVAL);
        self.stay_alert(now.at);
    }

    /// Sends a heartbeat at once over a newer connection: the older connection may be dead, and the
    /// path may be intact only for a moment.
    pub fn on_reconnected(&mut self, now: Now, node: NodeId, out: &mut Outbox) {
        let is_muted = self.leaving || self.is_asleep();
        if !is_muted && self.peers.get(&node).is_some_and(|peer| peer.connected) {
            self.seq += 1;
            self.send_heartbeat(now, node, out);
        }
    }

    /// Handles the loss of the last connection to a peer, and checks at once whether it has
    /// crashed.
    pub fn on_disconnected(&mut self, now: Now, node: NodeId, out: &mut Outbox) {
        let Some(peer) = self.peers.get_mut(&node) else { return };
        peer.connected = false;
        peer.pending_echo = None;

        if !peer.state.is_present() {
            peer.dial_at = now.at + peer.backoff;
            return;
        }

        // If the peer has crashed, the dial attempts of this node and of the others are refused.
        peer.dial_at = now.at + Self::REDIAL_INTERVAL;
        peer.redials = 1;
        out.effect(Effect::Dial { peer: node, addresses: Vec::new() });

        let incarnation = peer.version.incarnation;
        self.broadcast(node, DetectorMessage::Probe { target: node, incarnation }, out);
    }

    /// Handles a failed dial attempt.
    pub fn on_dial_failed(
        &mut self,
        now: Now,
        node: NodeId,
        failure: DialFailure,
        out: &mut Outbox,
    ) {
        let may_accuse = self.may_accuse();
        let Some(peer) = self.peers.get_mut(&node) else { return };
        if peer.connected {
            return;
        }

        // The system closes the sockets of a killed process one after the other. Its listener may
        // therefore accept the first dial attempt, and refuse the second.
        let may_retry = std::mem::take(&mut peer.redials) > 0;
        if may_retry && failure == DialFailure::Unreachable {
            out.effect(Effect::Dial { peer: node, addresses: Vec::new() });
            return;
        }

        let wait = next_dial_wait(peer);
        peer.dial_at = peer.dial_at.max(now.at + wait);

        // Only a refusal is evidence that the peer's process is gone.
        if failure != DialFailure::Refused {
            return;
        }

        peer.refused = Some(now.at);
        if peer.state.is_present() && may_accuse {
            let report = DetectorMessage::ProbeAnswer {
                target: node,
                incarnation: peer.version.incarnation,
                reach: Reachability::Refused,
            };
            self.broadcast(node, report, out);
            self.judge_refused(now, node, out);
            self.ask_for_witness(node, out);
        }
    }

    /// Asks the members whether `node` refuses their connections too.
    ///
    /// Members normally report that unasked. But one that declared `node` down before it saw this
    /// node come online has never sent its report here.
    fn ask_for_witness(&self, node: NodeId, out: &mut Outbox) {
        let Some(peer) = self.peers.get(&node) else { return };
        if !peer.state.is_present() {
            return;
        }

        let incarnation = peer.version.incarnation;
        self.broadcast(node, DetectorMessage::Probe { target: node, incarnation }, out);
    }

    /// Marks `node` as down if it has refused both this node and a second member. If no other
    /// member is alive, the first refusal is enough (invariant M2 in `membership`).
    pub(super) fn judge_refused(&mut self, now: Now, node: NodeId, out: &mut Outbox) {
        let Some(peer) = self.peers.get(&node) else { return };
        if !self.is_refusing(now, node) {
            return;
        }

        let has_other_members = self
            .peers
            .iter()
            .any(|(other_node, peer)| *other_node != node && peer.state == PeerState::Alive);
        let is_witnessed = peer
            .witnesses
            .values()
            .any(|at| now.at.since(*at) < Self::REFUSAL_TTL);

        if is_witnessed || !has_other_members {
            self.set_state(now, node, PeerChange::Gone(DownCause::Refused), out);
        }
    }

    /// Dials a peer that is disconnected or silent, if the next attempt is due.
    pub(super) fn redial(&mut self, now: Now, node: NodeId, out: &mut Outbox) {
        if self.leaving || self.is_asleep() {
            return;
        }

        let resumed_at = self.resumed_at();
        let Some(peer) = self.peers.get_mut(&node) else { return };

        // A silent peer is dialled even if it still has a connection, and even when it is down,
        // because after 30 seconds of silence TCP waits another 30 seconds before it retransmits. A
        // peer without a heartbeat since this machine resumed is dialled too, because its
        // connection may have ended during the sleep.
        let is_silent_since_resume = resumed_at
            .is_some_and(|resumed_at| now.at.since(resumed_at) <= peer.phi.silence(now.at));
        let is_silent = peer.doubtful_since.is_some() || peer.state == PeerState::Down;
        let is_healthy = peer.connected && !is_silent && !is_silent_since_resume;
        if is_healthy || peer.dial_at > now.at {
            return;
        }

        peer.dial_at = now.at + next_dial_wait(peer);
        out.effect(Effect::Dial { peer: node, addresses: Vec::new() });
    }
}

/// Returns the wait before the next dial attempt to `peer`, and doubles its backoff.
fn next_dial_wait(peer: &mut Peer) -> Duration {
    let wait = if peer.state.is_present() {
        Membership::REDIAL_INTERVAL
    } else {
        peer.backoff
    };
    peer.backoff = (peer.backoff * 2).min(Peer::MAX_BACKOFF);
    wait
}
