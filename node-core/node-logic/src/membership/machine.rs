//! Table of peers, and its updates.
//!
//! The node passes messages of the failure detector and timeouts to `Membership`, which dispatches
//! them to the sibling modules. Every verdict ends in `set_state`. Most other services only ask
//! whether a member is *present*, which means alive or suspect. The *roster* says who is a member.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use covey_types::{
    event::{DownCause, EventKind},
    ids::{Incarnation, NodeId},
    limits::{DETECT_INTERVAL, HEARTBEAT_INTERVAL, TIMER_SLACK},
    time::{Instant, Now},
};

use crate::{
    membership::{
        Health, Roster, peer::Peer, sleep::SleepState, views::PublishedViews, witness::WitnessLog,
    },
    message::{DetectorMessage, LivenessVersion, LogVersion, Message},
    outbox::{Effect, InternalEvent, Liveness, Outbox},
    records::PeerState,
};

/// Liveness of the members, as judged by this node.
#[derive(Debug)]
pub struct Membership {
    pub(super) me: NodeId,
    /// Liveness version of this node, which its heartbeats carry.
    pub(super) version: LivenessVersion,
    /// Log versions of this node, which its heartbeats carry.
    pub(crate) log: LogVersion,
    pub(super) peers: BTreeMap<NodeId, Peer>,
    /// Sequence number of the latest heartbeat of this node.
    pub(super) seq: u64,
    /// Due time of the next heartbeat.
    pub(super) heartbeat_at: Instant,
    /// Due time of the next check of all peers.
    pub(super) check_at: Instant,
    /// Time before which the detector does not rest.
    pub(super) alert_until: Instant,
    pub(super) health: Health,
    pub(super) sleep_state: SleepState,
    /// Time at which the node last handled an input; used to detect a sleep.
    pub(super) last_step: Now,
    pub(super) published: PublishedViews,
    /// Whether this node has announced its graceful leave.
    pub(super) leaving: bool,
    /// Evidence that this node itself has been in its network.
    pub(super) witness: WitnessLog,
    /// Start of this node, or its latest resume.
    pub(super) awake_since: Instant,
}

/// Change of a peer's state.
#[derive(Clone, Copy, Debug)]
pub(super) enum PeerChange {
    Alive,
    Suspect,
    Sleeping,
    Gone(DownCause),
}

impl Membership {
    /// Head start in dialing for the node with the smaller id, so that two nodes open only one
    /// connection between them.
    const DIAL_HEAD_START: Duration = Duration::from_millis(1_000);

    /// Creates an empty table.
    #[must_use]
    pub fn new(now: Now, me: NodeId, incarnation: Incarnation) -> Self {
        Self {
            me,
            version: LivenessVersion { incarnation, refuted: 0 },
            log: LogVersion::CURRENT,
            peers: BTreeMap::new(),
            seq: 0,
            heartbeat_at: now.at + HEARTBEAT_INTERVAL,
            check_at: now.at + DETECT_INTERVAL,
            alert_until: now.at,
            health: Health::new(now.at),
            sleep_state: SleepState::Awake,
            last_step: now,
            published: PublishedViews::default(),
            leaving: false,
            witness: WitnessLog::new(now.at),
            awake_since: now.at,
        }
    }

    /// Returns the state of a member.
    #[must_use]
    pub fn state(&self, node: NodeId) -> PeerState {
        if node != self.me {
            return self.peers.get(&node).map_or(PeerState::Unseen, |peer| peer.state);
        }

        if self.leaving {
            PeerState::Left
        } else if self.is_asleep() {
            PeerState::Sleeping
        } else {
            PeerState::Alive
        }
    }

    /// Returns `true` if no other member is present, and at least two are down. A fault in this
    /// node's own network is then more likely than the failure of every member.
    #[must_use]
    pub fn is_isolated(&self, members: impl Iterator<Item = NodeId>) -> bool {
        let mut down_count = 0;
        for member in members.filter(|member| *member != self.me) {
            match self.state(member) {
                PeerState::Alive | PeerState::Suspect => return false,
                PeerState::Down => down_count += 1,
                PeerState::Unseen | PeerState::Left | PeerState::Sleeping => {}
            }
        }

        down_count > 1
    }

    /// Returns the local knowledge about `node`; `None` for this node and for non-members.
    #[must_use]
    pub fn peer(&self, node: NodeId) -> Option<&Peer> {
        self.peers.get(&node)
    }

    /// Returns `true` if `node` is this node, or is alive or suspect. Only the node records of
    /// present members are used.
    #[must_use]
    pub fn is_present(&self, node: NodeId) -> bool {
        node == self.me || self.state(node).is_present()
    }

    /// Returns `true` if `node` has not been heard from yet, but still has time to connect.
    #[must_use]
    pub fn is_awaited(&self, now: Now, node: NodeId) -> bool {
        self.peers
            .get(&node)
            .is_some_and(|peer| peer.state == PeerState::Unseen && now.at < peer.awaited_until)
    }

    /// Returns the state of `node` for display. A member without a heartbeat since the start of
    /// this node is reported as down once its time to connect has passed.
    #[must_use]
    pub fn reported(&self, now: Now, node: NodeId) -> PeerState {
        let state = self.state(node);
        let is_overdue = state == PeerState::Unseen && !self.is_awaited(now, node);
        if is_overdue { PeerState::Down } else { state }
    }

    /// Returns `true` if every other member is in `responders` or known to be gone.
    #[must_use]
    pub fn covers_all_members(&self, responders: &BTreeSet<NodeId>) -> bool {
        self.peers
            .iter()
            .all(|(node, peer)| responders.contains(node) || peer.state.is_gone())
    }

    /// Returns the connected peers.
    #[must_use]
    pub fn connected(&self) -> Vec<NodeId> {
        self.peers
            .iter()
            .filter(|(_, peer)| peer.connected)
            .map(|(node, _)| *node)
            .collect()
    }

    /// Applies the roster: dials new members and drops former members.
    pub fn on_roster(&mut self, now: Now, roster: &Roster, out: &mut Outbox) {
        self.stay_alert(now.at);

        let members = roster.members();
        for node in &members {
            if *node != self.me && !self.peers.contains_key(node) {
                let peer = Peer::new(now.at, now.at + self.dial_delay(*node), now.wall);
                self.peers.insert(*node, peer);
            }
        }

        let former_members: Vec<NodeId> = self
            .peers
            .keys()
            .filter(|node| !members.contains(node))
            .copied()
            .collect();
        for node in former_members {
            self.peers.remove(&node);
            out.effect(Effect::Disconnect { peer: node });
            out.internal_event(InternalEvent::LivenessChanged(node, Liveness::Absent));
        }
    }

    /// Returns the time that this node waits before it dials `node`.
    pub(super) fn dial_delay(&self, node: NodeId) -> Duration {
        if self.me < node {
            Duration::ZERO
        } else {
            Self::DIAL_HEAD_START
        }
    }

    /// Handles a message of the failure detector.
    pub fn on_detect(
        &mut self,
        now: Now,
        from: NodeId,
        message: DetectorMessage,
        out: &mut Outbox,
    ) {
        match message {
            DetectorMessage::Heartbeat { version, seq, resuming, log } => {
                if let Some(peer) = self.peers.get_mut(&from)
                    && version >= peer.version
                {
                    peer.log = Some(log);
                }
                self.on_heartbeat(now, from, version, seq, resuming, out);
            }
            DetectorMessage::Echo { seq } => {
                if let Some(peer) = self.peers.get_mut(&from) {
                    peer.on_echo(now.at, seq);
                }
            }
            DetectorMessage::Probe { target, incarnation } => {
                self.on_probe(now, from, target, incarnation, out);
            }
            DetectorMessage::ProbeAnswer { target, incarnation, reach } => {
                self.on_probe_answer(now, from, target, incarnation, reach, out);
            }
            DetectorMessage::Accusation { target, version } => {
                self.on_accusation(from, target, version, out);
            }
            DetectorMessage::Refutation { target, version } => {
                self.on_refutation(now, target, version, out);
            }
            DetectorMessage::Sleep { incarnation, seq } => {
                self.on_sleep(now, from, incarnation, seq, out);
            }
            DetectorMessage::Goodbye { incarnation } => {
                self.on_graceful_leave(now, from, incarnation, out);
            }
        }
    }

    /// Sends heartbeats and checks every peer.
    pub fn on_timeout(&mut self, now: Now, out: &mut Outbox) {
        if self.heartbeat_at <= now.at {
            self.heartbeat_at = now.at + HEARTBEAT_INTERVAL;
            self.seq += 1;

            // A node that is leaving or asleep sends no heartbeats, because its peers would mark it
            // as alive again.
            if !self.leaving && !self.is_asleep() {
                for node in self.connected() {
                    self.send_heartbeat(now, node, out);
                }
            }
        }

        if self.check_at <= now.at {
            self.health.on_timer(now.at, now.at.since(self.check_at));
            self.check_at = now.at + DETECT_INTERVAL;
            self.advance_sleep_state(now, out);

            let nodes: Vec<NodeId> = self.peers.keys().copied().collect();
            for node in nodes {
                self.check(now, node, out);
            }

            self.watch_uplink(now, out);
            self.publish_views(now, out);

            // A resume has asked for another check at once.
            if now.at < self.check_at {
                self.check_at = self.next_check(now.at);
            }
        }
    }

    /// Returns the due time of [`Self::on_timeout`].
    #[must_use]
    pub fn next_timeout(&self) -> Instant {
        self.check_at.min(self.heartbeat_at + TIMER_SLACK)
    }

    /// Returns the connected and present peers, without `except`.
    pub(super) fn present_peers_except(&self, except: NodeId) -> Vec<NodeId> {
        self.peers
            .iter()
            .filter(|(node, peer)| **node != except && peer.connected && peer.state.is_present())
            .map(|(node, _)| *node)
            .collect()
    }

    /// Sends a message to the connected peers that are present or have recently connected, without
    /// `except`.
    pub(super) fn broadcast(&self, except: NodeId, message: DetectorMessage, out: &mut Outbox) {
        for (node, peer) in &self.peers {
            let is_recipient = peer.state.is_present() || peer.state == PeerState::Unseen;
            if *node != except && peer.connected && is_recipient {
                send(*node, message, out);
            }
        }
    }

    /// Changes the state of a peer, and emits the events for that change.
    pub(super) fn set_state(
        &mut self,
        now: Now,
        node: NodeId,
        change: PeerChange,
        out: &mut Outbox,
    ) {
        self.record_presence(now, node, change);
        self.stay_alert(now.at);

        let Some(peer) = self.peers.get_mut(&node) else { return };
        let state = match change {
            PeerChange::Alive => PeerState::Alive,
            PeerChange::Suspect => PeerState::Suspect,
            PeerChange::Sleeping => PeerState::Sleeping,
            PeerChange::Gone(DownCause::Left) => PeerState::Left,
            PeerChange::Gone(DownCause::Refused | DownCause::Silent) => PeerState::Down,
        };

        let old_state = std::mem::replace(&mut peer.state, state);
        if old_state == state {
            return;
        }

        peer.since = now.wall;
        if state.is_gone() {
            peer.on_gone(now.at);
        }

        match change {
            // A suspect was never reported as down, so its recovery is not reported either.
            PeerChange::Alive if old_state == PeerState::Suspect => {}
            PeerChange::Alive => out.event(EventKind::MemberUp { node }),
            PeerChange::Suspect => out.event(EventKind::MemberSuspected { node }),
            PeerChange::Sleeping => out.event(EventKind::MemberSleeping { node }),
            PeerChange::Gone(DownCause::Left) => out.event(EventKind::MemberLeft { node }),
            PeerChange::Gone(cause @ (DownCause::Refused | DownCause::Silent)) => {
                out.event(EventKind::MemberDown { node, cause });
            }
        }

        if old_state.is_present() != state.is_present() {
            let liveness = if state.is_present() {
                Liveness::Present
            } else {
                Liveness::Absent
            };
            out.internal_event(InternalEvent::LivenessChanged(node, liveness));
        }
    }
}

pub(super) fn send(to: NodeId, message: DetectorMessage, out: &mut Outbox) {
    out.effect(Effect::Send { to, message: Message::Detector(message) });
}
