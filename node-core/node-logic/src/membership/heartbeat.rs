//! Heartbeats, their echoes, and graceful leaves.
//!
//! Every node sends heartbeats to its connected peers. They carry a liveness *version*, which
//! begins with the sender's *incarnation* (the number of its current run), so that delayed messages
//! can be recognized. Some heartbeats are echoed, which measures the round trip.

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
    message::{DetectorMessage, LivenessVersion},
    outbox::{InternalEvent, Outbox},
    records::PeerState,
};

impl Membership {
    /// Number of heartbeats after which a peer echoes one.
    const HEARTBEATS_PER_ECHO: u64 = 2;

    /// Sends the current heartbeat to `node`, and notes the time if an echo is expected.
    pub(super) fn send_heartbeat(&mut self, now: Now, node: NodeId, out: &mut Outbox) {
        let version = self.version;
        let seq = self.seq;
        let resuming = self.is_resuming(self.me);

        if let Some(peer) = self.peers.get_mut(&node)
            && seq.is_multiple_of(Self::HEARTBEATS_PER_ECHO)
        {
            peer.on_echo_requested(now.at, seq);
        }

        send(node, DetectorMessage::Heartbeat { version, seq, resuming, log: self.log }, out);
    }

    /// Handles a heartbeat, which clears all suspicion of its sender.
    pub(super) fn on_heartbeat(
        &mut self,
        now: Now,
        from: NodeId,
        version: LivenessVersion,
        seq: u64,
        resuming: bool,
        out: &mut Outbox,
    ) {
        let Some(peer) = self.peers.get_mut(&from) else { return };
        let incarnation = version.incarnation;

        // Heartbeats after a graceful leave are late messages of an incarnation that ended.
        if version < peer.version || peer.left == Some(incarnation) {
            return;
        }

        // Heartbeats that the peer sent before it announced its sleep are late messages too.
        if let Some((sleep_incarnation, last_seq)) = peer.sleep_start
            && sleep_incarnation == incarnation
            && seq <= last_seq
        {
            return;
        }

        peer.sleep_start = None;
        if incarnation > peer.version.incarnation {
            peer.begin_incarnation(version);
        }

        peer.version = version;
        peer.is_resuming = resuming;
        peer.phi.record_heartbeat(now.at);
        peer.heard_at = now.at;
        peer.heartbeats = peer.heartbeats.saturating_add(1);
        peer.clear_suspicion();

        // The peer is about to count as online again. Other services learn its incarnation first,
        // so that they do not use records from its previous run.
        if peer.heartbeats == 1 && !peer.state.is_present() {
            out.internal_event(InternalEvent::IncarnationSeen(from, incarnation));
        }
        if seq.is_multiple_of(Self::HEARTBEATS_PER_ECHO) {
            send(from, DetectorMessage::Echo { seq }, out);
        }

        // A single heartbeat may be a late message, so it takes two to make a peer alive.
        if peer.heartbeats >= 2 && peer.state != PeerState::Alive {
            self.set_state(now, from, PeerChange::Alive, out);
        }
    }

    /// Handles the goodbye of a peer, unless the peer is known to have restarted since.
    pub(super) fn on_graceful_leave(
        &mut self,
        now: Now,
        from: NodeId,
        incarnation: Incarnation,
        out: &mut Outbox,
    ) {
        if let Some(peer) = self.peers.get_mut(&from)
            && peer.version.incarnation <= incarnation
        {
            peer.version = peer.version.max(LivenessVersion { incarnation, refuted: 0 });
            peer.left = Some(incarnation);
            self.set_state(now, from, PeerChange::Gone(DownCause::Left), out);
        }
    }

    /// Announces a graceful leave to every connected member.
    pub fn leave(&mut self, out: &mut Outbox) {
        self.leaving = true;
        for node in self.connected() {
            send(node, DetectorMessage::Goodbye { incarnation: self.version.incarnation }, out);
        }
    }
}
