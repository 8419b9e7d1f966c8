//! Indirect probes of silent peers.

use std::time::Duration;

use covey_types::{
    ids::{Incarnation, NodeId},
    limits::SUSPECT_AFTER,
    time::Now,
};

use crate::{
    membership::{
        Membership,
        machine::{PeerChange, send},
    },
    message::{DetectorMessage, Reachability},
    outbox::{Effect, Outbox},
    records::PeerState,
};

impl Membership {
    /// Maximum age of a heartbeat that confirms a peer.
    const CONFIRMATION_TTL: Duration = Duration::from_millis(1_500);
    /// Interval and number of indirect probes of a silent peer. With three probing members and 10 %
    /// message loss, one silence in a thousand is wrongly attributed to the peer (Das et al., 2002,
    /// section 3.1).
    pub(super) const PROBE_INTERVAL: Duration = Duration::from_millis(1_000);
    const PROBES: usize = 3;

    /// Sends indirect probes for `target`; returns `false` if no member can be asked.
    pub(super) fn probe(&self, target: NodeId, incarnation: Incarnation, out: &mut Outbox) -> bool {
        let others = self.random_members(target, out);
        for node in &others {
            send(*node, DetectorMessage::Probe { target, incarnation }, out);
        }
        !others.is_empty()
    }

    /// Returns a few random members that are up, without `target`.
    pub(super) fn random_members(&self, target: NodeId, out: &mut Outbox) -> Vec<NodeId> {
        let mut others: Vec<NodeId> = self.witnesses_for(target).collect();
        let mut picked = Vec::new();
        for _ in 0..Self::PROBES.min(others.len()) {
            let pick = usize::try_from(out.random_below(others.len() as u64)).unwrap_or(0);
            picked.push(others.swap_remove(pick));
        }
        picked
    }

    /// Returns the members that can be asked about `target`.
    pub(super) fn witnesses_for(&self, target: NodeId) -> impl Iterator<Item = NodeId> {
        self.peers
            .iter()
            .filter(move |(node, peer)| {
                **node != target && peer.state == PeerState::Alive && peer.connected
            })
            .map(|(node, _)| *node)
    }

    pub(super) fn on_probe(
        &mut self,
        now: Now,
        from: NodeId,
        target: NodeId,
        asked: Incarnation,
        out: &mut Outbox,
    ) {
        let accuses = self.may_accuse();
        let Some(peer) = self.peers.get_mut(&target) else { return };
        let silence = peer.phi.silence(now.at);
        let heard = peer.connected && peer.heartbeats > 0 && silence < Self::CONFIRMATION_TTL;
        let refused = peer.refused.is_some_and(|at| now.at.since(at) < Self::REFUSAL_TTL);
        let (incarnation, reach) = if heard {
            let silence_ms = u32::try_from(silence.as_millis()).unwrap_or(u32::MAX);
            (peer.stamp.incarnation, Reachability::Heard { silence_ms })
        } else if refused && accuses {
            (asked, Reachability::Refused)
        } else {
            (asked, Reachability::Silent)
        };
        if !peer.connected && peer.dial_at <= now.at {
            peer.dial_at = now.at + Self::REDIAL_INTERVAL;
            out.effect(Effect::Dial { peer: target, addresses: Vec::new() });
        }
        send(from, DetectorMessage::ProbeAnswer { target, incarnation, reach }, out);
    }

    pub(super) fn on_probe_answer(
        &mut self,
        now: Now,
        from: NodeId,
        target: NodeId,
        incarnation: Incarnation,
        reach: Reachability,
        out: &mut Outbox,
    ) {
        let Some(peer) = self.peers.get_mut(&target) else { return };
        if incarnation != peer.stamp.incarnation || !peer.state.is_present() {
            return;
        }
        match reach {
            Reachability::Heard { silence_ms } => {
                let heard = now.at.ago(Duration::from_millis(u64::from(silence_ms)));
                peer.remote_heartbeat = peer.remote_heartbeat.max(Some(heard));
                if peer.state == PeerState::Suspect && peer.silence(now.at) < SUSPECT_AFTER {
                    self.set(now, target, PeerChange::Alive, out);
                }
            }
            Reachability::Refused => {
                peer.witnesses.insert(from, now.at);
                if self.may_accuse() {
                    self.judge_refused(now, target, out);
                }
            }
            Reachability::Silent => {}
        }
    }
}
