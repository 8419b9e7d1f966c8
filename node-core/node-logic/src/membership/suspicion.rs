//! Accusations of suspects and their refutation.
//!
//! As in Das et al. (2002), section 4.2, a suspicion is broadcast, and the suspect refutes it by
//! raising the count in its liveness version. Of two versions, the greater is the later. In Covey
//! an accusation alone marks no node as down: every node judges by the heartbeats that it receives
//! itself or that probed members report. An accusation only lets the suspect respond, and
//! independent accusations shorten the timeout (Dadgar et al. (2018), section IV.B).

use std::time::Duration;

use covey_types::{
    ids::NodeId,
    limits::{SILENCE_TIMEOUT, UNCONFIRMED_SILENCE_TIMEOUT},
    time::Now,
};

use crate::{
    membership::{
        Membership,
        machine::{PeerChange, send},
    },
    message::{DetectorMessage, LivenessVersion},
    outbox::Outbox,
    records::PeerState,
};

/// Number of confirmations that reduce the timeout of a suspicion to its minimum.
pub const CONFIRMATIONS: usize = 3;

/// Returns the silence after which a peer is down. `witnesses` other members could suspect the peer
/// too, and `confirmations` of them do.
///
/// As in Dadgar et al. (2018), section IV.B, the timeout falls from its maximum to its minimum with
/// the logarithm of the confirmations, because the first ones carry the most information. Without
/// witnesses, the suspicion of this node is sufficient.
#[must_use]
pub fn timeout(confirmations: usize, witnesses: usize) -> Duration {
    let required = witnesses.min(CONFIRMATIONS);
    if confirmations >= required {
        return SILENCE_TIMEOUT;
    }

    let certainty = ln(confirmations + 1) / ln(required + 1);
    let max_reduction = UNCONFIRMED_SILENCE_TIMEOUT - SILENCE_TIMEOUT;
    UNCONFIRMED_SILENCE_TIMEOUT - max_reduction.mul_f64(certainty)
}

/// Returns the natural logarithm of a count.
fn ln(count: usize) -> f64 {
    u32::try_from(count).map_or(f64::MAX, f64::from).ln()
}

impl Membership {
    /// Sends an accusation to the suspect. The first accusation also goes to all members, and later
    /// ones to a few random members.
    pub(super) fn accuse(&self, target: NodeId, is_first: bool, out: &mut Outbox) {
        let Some(peer) = self.peers.get(&target) else { return };
        let accusation = DetectorMessage::Accusation { target, version: peer.version };
        if peer.connected {
            send(target, accusation, out);
        }

        let recipients = if is_first {
            self.present_peers_except(target)
        } else {
            self.random_members(target, out)
        };
        for node in recipients {
            send(node, accusation, out);
        }
    }

    /// Handles an accusation: refutes it if it concerns this node or is outdated, and otherwise
    /// counts the sender as an accuser.
    pub(super) fn on_accusation(
        &mut self,
        from: NodeId,
        target: NodeId,
        version: LivenessVersion,
        out: &mut Outbox,
    ) {
        if target == self.me {
            self.refute(from, version, out);
            return;
        }

        let Some(peer) = self.peers.get_mut(&target) else {
            return;
        };
        if !peer.state.is_present() || version.incarnation != peer.version.incarnation {
            return;
        }

        if version < peer.version {
            // The suspect has refuted this already, but the accuser has missed the refutation.
            send(from, DetectorMessage::Refutation { target, version: peer.version }, out);
        } else {
            peer.accusers.insert(from);
        }
    }

    /// Refutes an accusation of this node by raising the count in its version. If the count was
    /// raised already, only the accuser gets a response.
    fn refute(&mut self, from: NodeId, version: LivenessVersion, out: &mut Outbox) {
        if version.incarnation != self.version.incarnation || self.leaving || self.is_asleep() {
            return;
        }

        let target = self.me;
        if version < self.version {
            send(from, DetectorMessage::Refutation { target, version: self.version }, out);
            return;
        }

        self.version.refuted = version.refuted.saturating_add(1);
        let refutation = DetectorMessage::Refutation { target, version: self.version };
        for node in self.connected() {
            send(node, refutation, out);
        }
    }

    /// Handles a refutation: clears the suspicion, and forwards the refutation to the accusers.
    pub(super) fn on_refutation(
        &mut self,
        now: Now,
        target: NodeId,
        version: LivenessVersion,
        out: &mut Outbox,
    ) {
        let Some(peer) = self.peers.get_mut(&target) else {
            return;
        };

        // A refutation from another run (incarnation) of the peer is ignored. A new run counts only
        // after its first heartbeat has arrived here.
        let same_incarnation = version.incarnation == peer.version.incarnation;
        if !same_incarnation || version <= peer.version || !peer.state.is_present() {
            return;
        }

        peer.version = version;
        peer.remote_heartbeat = Some(now.at);
        let accusers = std::mem::take(&mut peer.accusers);
        peer.clear_suspicion();

        if peer.state == PeerState::Suspect {
            self.set_state(now, target, PeerChange::Alive, out);
        }

        // The accusers may be unable to hear the suspect directly.
        for node in accusers {
            send(node, DetectorMessage::Refutation { target, version }, out);
        }
    }
}
