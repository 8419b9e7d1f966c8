//! Accusations of suspects and their refutation.
//!
//! Das et al. (2002), section 4.2: a suspicion is broadcast, the suspect raises its count to refute
//! it, and the greater of two liveness stamps is the later. In Covey an accusation alone marks no
//! node as down: every node judges from its own heartbeats and those of probed members. The
//! accusation lets the suspect respond, and independent suspicions shorten the timeout (Dadgar et
//! al. (2018), section IV.B).

use std::time::Duration;

use covey_types::{
    ids::NodeId,
    limits::{SILENCE_TIMEOUT, SILENCE_UNCONFIRMED},
    time::Now,
};

use crate::{
    membership::{
        Membership,
        machine::{PeerChange, send},
    },
    message::{DetectorMessage, LivenessStamp},
    outbox::Outbox,
    records::PeerState,
};

/// Confirmations that reduce the timeout of a suspicion to its minimum.
pub const CONFIRMATIONS: usize = 3;

/// Returns the silence after which a peer is down, if `confirmed` of `possible` remote members
/// suspect it too.
///
/// Dadgar et al. (2018), section IV.B: from the maximum to the minimum with the logarithm of the
/// confirmations, as the first carry the most information. Without possible witnesses the suspicion
/// of this node is sufficient.
#[must_use]
pub fn timeout(confirmed: usize, possible: usize) -> Duration {
    let needed = possible.min(CONFIRMATIONS);
    if confirmed >= needed {
        return SILENCE_TIMEOUT;
    }
    let count = |number: usize| u32::try_from(number).map_or(f64::MAX, f64::from);
    let certainty = count(confirmed + 1).ln() / count(needed + 1).ln();
    SILENCE_UNCONFIRMED - (SILENCE_UNCONFIRMED - SILENCE_TIMEOUT).mul_f64(certainty)
}

impl Membership {
    /// Sends an accusation: the first to the suspect and all members, later ones to the suspect and
    /// a few.
    pub(super) fn accuse(&self, target: NodeId, first: bool, out: &mut Outbox) {
        let Some(peer) = self.peers.get(&target) else { return };
        let accusation = DetectorMessage::Accusation { target, stamp: peer.stamp };
        if peer.connected {
            send(target, accusation, out);
        }
        let others = if first { self.audience(target) } else { self.random_members(target, out) };
        for node in others {
            send(node, accusation, out);
        }
    }

    pub(super) fn on_accusation(
        &mut self,
        from: NodeId,
        target: NodeId,
        stamp: LivenessStamp,
        out: &mut Outbox,
    ) {
        if target == self.me {
            self.refute(from, stamp, out);
            return;
        }
        let Some(peer) = self.peers.get_mut(&target) else { return };
        if !peer.state.is_present() || stamp.incarnation != peer.stamp.incarnation {
            return;
        }
        if stamp < peer.stamp {
            let stamp = peer.stamp;
            send(from, DetectorMessage::Refutation { target, stamp }, out);
        } else {
            peer.accusers.insert(from);
        }
    }

    /// Refutes an accusation of this node: raises the count, unless raised already.
    fn refute(&mut self, from: NodeId, stamp: LivenessStamp, out: &mut Outbox) {
        if stamp.incarnation != self.stamp.incarnation || self.leaving || self.is_asleep() {
            return;
        }
        let target = self.me;
        if stamp < self.stamp {
            send(from, DetectorMessage::Refutation { target, stamp: self.stamp }, out);
            return;
        }
        self.stamp.refuted = stamp.refuted.saturating_add(1);
        let refutation = DetectorMessage::Refutation { target, stamp: self.stamp };
        for node in self.connected() {
            send(node, refutation, out);
        }
    }

    pub(super) fn on_refutation(
        &mut self,
        now: Now,
        target: NodeId,
        stamp: LivenessStamp,
        out: &mut Outbox,
    ) {
        let Some(peer) = self.peers.get_mut(&target) else { return };
        // An incarnation known only to remote members counts after its first heartbeat here.
        let same_incarnation = stamp.incarnation == peer.stamp.incarnation;
        if !same_incarnation || stamp <= peer.stamp || !peer.state.is_present() {
            return;
        }
        peer.stamp = stamp;
        peer.remote_heartbeat = Some(now.at);
        let accusers = std::mem::take(&mut peer.accusers);
        peer.clear();
        if peer.state == PeerState::Suspect {
            self.set(now, target, PeerChange::Alive, out);
        }
        for node in accusers {
            send(node, DetectorMessage::Refutation { target, stamp }, out);
        }
    }
}
