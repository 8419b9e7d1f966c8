//! Heartbeats, their echoes, and graceful leaves.

use covey_types::{
    event::DownCause,
    ids::{Incarnation, NodeId},
    time::Now,
};

use crate::{
    membership::{
        Membership,
        machine::{PeerChange, send},
    },
    message::{DetectorMessage, LivenessStamp},
    outbox::{InternalEvent, Outbox},
    records::PeerState,
};

impl Membership {
    /// Heartbeats per requested echo.
    const ECHO_EVERY: u64 = 2;

    pub(super) fn send_heartbeat(&mut self, now: Now, node: NodeId, out: &mut Outbox) {
        let sign = self.sign;
        let seq = self.seq;
        let waking = self.is_resuming(self.me);
        if let Some(peer) = self.peers.get_mut(&node)
            && seq.is_multiple_of(Self::ECHO_EVERY)
        {
            peer.on_echo_requested(now.at, seq);
        }
        send(node, DetectorMessage::Heartbeat { sign, seq, waking }, out);
    }

    pub(super) fn on_heartbeat(
        &mut self,
        now: Now,
        from: NodeId,
        sign: LivenessStamp,
        seq: u64,
        waking: bool,
        out: &mut Outbox,
    ) {
        let Some(peer) = self.peers.get_mut(&from) else { return };
        let life = sign.incarnation;
        // Heartbeats after a graceful leave are late messages of an incarnation that ended.
        if sign < peer.sign || peer.left == Some(life) {
            return;
        }
        if peer.sleep_start.is_some_and(|(slept, last)| slept == life && seq <= last) {
            return;
        }
        peer.sleep_start = None;
        if life > peer.sign.incarnation {
            peer.begin_incarnation(sign);
        }
        peer.sign = sign;
        peer.is_resuming = waking;
        peer.phi.record_heartbeat(now.at);
        peer.heard_at = now.at;
        peer.heartbeats = peer.heartbeats.saturating_add(1);
        peer.clear();
        if peer.heartbeats == 1 && !peer.state.is_present() {
            out.internal_event(InternalEvent::IncarnationSeen(from, life));
        }
        if seq.is_multiple_of(Self::ECHO_EVERY) {
            send(from, DetectorMessage::Echo { seq }, out);
        }
        if peer.heartbeats >= 2 && peer.state != PeerState::Alive {
            self.set(now, from, PeerChange::Alive, out);
        }
    }

    pub(super) fn on_graceful_leave(
        &mut self,
        now: Now,
        from: NodeId,
        life: Incarnation,
        out: &mut Outbox,
    ) {
        if let Some(peer) = self.peers.get_mut(&from)
            && peer.sign.incarnation <= life
        {
            peer.sign = peer.sign.max(LivenessStamp { incarnation: life, refuted: 0 });
            peer.left = Some(life);
            self.set(now, from, PeerChange::Gone(DownCause::Left), out);
        }
    }

    /// Announces a graceful leave to every connected member.
    pub fn leave(&mut self, out: &mut Outbox) {
        self.leaving = true;
        for node in self.connected() {
            send(node, DetectorMessage::Goodbye { incarnation: self.sign.incarnation }, out);
        }
    }
}
