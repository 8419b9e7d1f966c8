//! Failure detector of one node, with peers that the test scripts.

use std::time::Duration;

use covey_types::{
    hlc::Clock,
    ids::{Incarnation, NodeId},
    limits::{DETECT_INTERVAL, HEARTBEAT_INTERVAL},
    time::{Instant, Now, Wall},
};

use crate::{
    membership::{Membership, Peer},
    message::{DetectorMessage, LivenessVersion, LogVersion, Message},
    outbox::{Effect, InternalEvent, Outbox},
    records::PeerState,
};

/// Detector under test, with its incoming and outgoing messages.
pub(super) struct Watcher {
    pub(super) node: Membership,
    pub(super) out: Outbox,
    pub(super) now: Now,
    seq: u64,
}

pub(super) const ME: NodeId = NodeId([0; 32]);

pub(super) fn peer(number: u8) -> NodeId {
    NodeId([number; 32])
}

/// Returns a liveness version of the first incarnation.
pub(super) fn liveness_version(refuted: u32) -> LivenessVersion {
    LivenessVersion { incarnation: Incarnation(5), refuted }
}

impl Watcher {
    /// Returns a node that is connected to `peers` peers, which are not alive yet.
    pub(super) fn connected(peers: u8) -> Self {
        let now = Now { at: Instant(1_000_000), wall: Wall(1_000_000) };
        let mut watcher = Self {
            node: Membership::new(now, ME, Incarnation(5)),
            out: Outbox::new(Clock::new(ME, now.wall), [0; 32]),
            now,
            seq: 0,
        };
        for number in 1..=peers {
            let new_peer = Peer::new(now.at, now.at, now.wall);
            watcher.node.peers.insert(peer(number), new_peer);
            watcher.node.on_connected(now, peer(number), &mut watcher.out);
        }
        watcher
    }

    /// Returns a node with `peers` live peers.
    pub(super) fn with_live_peers(peers: u8) -> Self {
        let mut watcher = Self::connected(peers);
        let all_peers: Vec<u8> = (1..=peers).collect();
        watcher.receive_heartbeats_for(Duration::from_secs(5), &all_peers);
        watcher.take_messages();
        watcher
    }

    pub(super) fn receive(&mut self, from: u8, message: DetectorMessage) {
        self.node.on_detect(self.now, peer(from), message, &mut self.out);
    }

    pub(super) fn heartbeat(&mut self, from: u8, version: LivenessVersion) {
        self.seq += 1;
        let (seq, log) = (self.seq, LogVersion::CURRENT);
        self.receive(from, DetectorMessage::Heartbeat { version, seq, resuming: false, log });
    }

    /// Advances the clock with punctual timers. Only the peers in `alive` send heartbeats.
    pub(super) fn receive_heartbeats_for(&mut self, span: Duration, alive: &[u8]) {
        self.receive_late_heartbeats(span, alive, Duration::ZERO);
    }

    /// Advances the clock with timers that each fire `timer_delay` late. Only the peers in `alive`
    /// send heartbeats.
    pub(super) fn receive_late_heartbeats(
        &mut self,
        span: Duration,
        alive: &[u8],
        timer_delay: Duration,
    ) {
        let end = self.now.at + span;
        let mut last_heartbeat = self.now.at;
        while self.now.at < end {
            self.advance_clock(DETECT_INTERVAL + timer_delay);
            if self.now.at.since(last_heartbeat) >= HEARTBEAT_INTERVAL {
                last_heartbeat = self.now.at;
                for from in alive {
                    let version = self.node.peers[&peer(*from)].version.max(liveness_version(0));
                    self.heartbeat(*from, version);
                }
            }
            self.node.begin_step(self.now, &mut self.out);
            self.node.on_timeout(self.now, &mut self.out);
        }
    }

    pub(super) fn advance_clock(&mut self, span: Duration) {
        self.now.at = self.now.at + span;
        self.now.wall = Wall(self.now.wall.0 + u64::try_from(span.as_millis()).unwrap());
    }

    pub(super) fn state(&self, number: u8) -> PeerState {
        self.node.state(peer(number))
    }

    /// Returns the messages sent since the last call.
    pub(super) fn take_messages(&mut self) -> Vec<(NodeId, DetectorMessage)> {
        let effects = std::iter::from_fn(|| self.out.poll_effect());
        effects
            .filter_map(|effect| {
                if let Effect::Send { to, message: Message::Detector(message) } = effect {
                    Some((to, message))
                } else {
                    None
                }
            })
            .collect()
    }

    /// Returns the number of requested dial attempts since the last call.
    pub(super) fn take_dial_count(&mut self) -> usize {
        let effects = std::iter::from_fn(|| self.out.poll_effect());
        effects.filter(|effect| matches!(effect, Effect::Dial { .. })).count()
    }

    /// Returns the events since the last call.
    pub(super) fn take_events(&mut self) -> Vec<InternalEvent> {
        std::iter::from_fn(|| self.out.poll_internal_event()).collect()
    }
}
