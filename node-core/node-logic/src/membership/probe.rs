//! Indirect probes of silent peers.
//!
//! Missing heartbeats may only mean that one path through the network is broken. Before it suspects
//! a peer, a node therefore asks a few other members, the *witnesses*, when they last heard that
//! peer. A heartbeat that a witness reports ends the silence too.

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
    /// This node answers a probe with `Heard` only if the target's last heartbeat is this recent.
    const CONFIRMATION_TTL: Duration = Duration::from_millis(1_500);
    /// Interval between the rounds of indirect probes of a silent peer.
    pub(super) const PROBE_INTERVAL: Duration = Duration::from_millis(1_000);
    /// Number of members that are asked in each round of indirect probes.
    ///
    /// With three probing members and 10 % message loss, one silence in a thousand is wrongly
    /// attributed to the peer (Das et al., 2002, section 3.1).
    const PROBE_FANOUT: usize = 3;

    /// Sends indirect probes for `target`; returns `false` if no member can be asked.
    pub(super) fn probe(&self, target: NodeId, incarnation: Incarnation, out: &mut Outbox) -> bool {
        let members = self.random_members(target, out);
        for node in &members {
            send(*node, DetectorMessage::Probe { target, incarnation }, out);
        }
        !members.is_empty()
    }

    /// Returns a few random members that are up, without `target`.
    pub(super) fn random_members(&self, target: NodeId, out: &mut Outbox) -> Vec<NodeId> {
        let mut candidates: Vec<NodeId> = self.witnesses_for(target).collect();
        let mut members = Vec::new();

        for _ in 0..Self::PROBE_FANOUT.min(candidates.len()) {
            let index = usize::try_from(out.random_below(candidates.len() as u64)).unwrap_or(0);
            members.push(candidates.swap_remove(index));
        }

        members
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

    /// Answers an indirect probe with the reachability of `target` from this node, and dials
    /// `target` if it is not connected.
    pub(super) fn on_probe(
        &mut self,
        now: Now,
        from: NodeId,
        target: NodeId,
        probed_incarnation: Incarnation,
        out: &mut Outbox,
    ) {
        let may_accuse = self.may_accuse();
        let Some(peer) = self.peers.get_mut(&target) else {
            return;
        };

        let silence = peer.phi.silence(now.at);
        let is_heard = peer.connected && peer.heartbeats > 0 && silence < Self::CONFIRMATION_TTL;
        let is_refusing = peer.refused.is_some_and(|at| now.at.since(at) < Self::REFUSAL_TTL);
        let (incarnation, reach) = if is_heard {
            let silence_ms = u32::try_from(silence.as_millis()).unwrap_or(u32::MAX);
            (peer.version.incarnation, Reachability::Heard { silence_ms })
        } else if is_refusing && may_accuse {
            (probed_incarnation, Reachability::Refused)
        } else {
            (probed_incarnation, Reachability::Silent)
        };

        if !peer.connected && peer.dial_at <= now.at {
            peer.dial_at = now.at + Self::REDIAL_INTERVAL;
            out.effect(Effect::Dial { peer: target, addresses: Vec::new() });
        }

        send(from, DetectorMessage::ProbeAnswer { target, incarnation, reach }, out);
    }

    /// Handles the response of a member to an indirect probe for `target`.
    pub(super) fn on_probe_answer(
        &mut self,
        now: Now,
        from: NodeId,
        target: NodeId,
        incarnation: Incarnation,
        reach: Reachability,
        out: &mut Outbox,
    ) {
        let Some(peer) = self.peers.get_mut(&target) else {
            return;
        };

        // Evidence about another run of the peer says nothing about this run.
        if incarnation != peer.version.incarnation || !peer.state.is_present() {
            return;
        }

        match reach {
            Reachability::Heard { silence_ms } => {
                let heard_at = now.at.ago(Duration::from_millis(u64::from(silence_ms)));
                peer.remote_heartbeat = peer.remote_heartbeat.max(Some(heard_at));

                if peer.state == PeerState::Suspect && peer.silence(now.at) < SUSPECT_AFTER {
                    self.set_state(now, target, PeerChange::Alive, out);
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
