//! Schedule of sync sessions between nodes.
//!
//! In a sync session two nodes compare their data and exchange what is missing; `anti_entropy`
//! sends the messages, and asks this module when and with whom. A node has one session at a time,
//! so that a node that joins a cluster of a thousand gets the data once, not from every peer that
//! connects.

use std::{
    collections::{BTreeSet, VecDeque},
    time::Duration,
};

use covey_types::{
    DurationExt as _,
    ids::NodeId,
    limits::SILENCE_TIMEOUT,
    time::{Instant, Now},
};

use crate::outbox::Outbox;

/// Active, scheduled and completed sync sessions.
#[derive(Debug)]
pub(super) struct SyncSessions {
    me: NodeId,
    current: Option<SyncSession>,
    /// Number of sessions offered by this node.
    offer_count: u64,
    /// Peers scheduled for a session.
    queue: Vec<NodeId>,
    /// Earliest time of the next offer, set after a busy peer or in a long queue.
    pause_until: Instant,
    /// Peers left in the current round. A round visits every peer once, in random order.
    round: Vec<NodeId>,
    /// Peers without differences in the last session.
    equal: BTreeSet<NodeId>,
    /// Latest offers of this node, newest first.
    offers: VecDeque<SentOffer>,
    /// Round trips of the last two offers that were answered.
    round_trips: [Duration; 2],
}

/// Offer of a session, remembered to measure its round trip.
#[derive(Debug)]
struct SentOffer {
    /// Session number.
    number: u64,
    sent_at: Instant,
}

/// Active sync session.
#[derive(Clone, Copy, Debug)]
struct SyncSession {
    peer: NodeId,
    /// Session number, assigned by the offering node.
    number: u64,
    /// `true` if this node offered the session.
    is_offerer: bool,
    step: SyncStep,
    /// Time of the last message of the peer.
    last_message: Instant,
}

/// Progress of a session, named after the last message that this node has handled.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum SyncStep {
    /// The offer was sent, or accepted.
    Offer,
    /// The offering node has received the outline of the peer.
    Differ,
    /// The accepting node has received the digest of the peer.
    Compare,
}

/// State of a session that a peer refers to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SyncState {
    /// The session is active.
    Current,
    /// This node has no session with the peer, who waits for it in vain.
    Abandoned,
    /// A later session with this peer has replaced the session.
    Replaced,
}

impl SyncSessions {
    /// Timeout of a silent peer during a session on a fast network; a lost message delays repair
    /// by at most this time.
    const TIMEOUT: Duration = Duration::from_millis(1_000);
    /// Maximum pause after a busy peer: a few round trips on a LAN. The pause is random, so that
    /// three nodes that offer to each other in a circle do not repeat the conflict.
    const MAX_BUSY_PAUSE: Duration = Duration::from_millis(20);

    /// Number of offers that are remembered, so that even a late answer yields a round-trip time.
    const MEASURED_OFFERS: usize = 8;
    /// Queue length above which sessions are spaced out. The first session transfers everything,
    /// and further ones are of little use while all nodes are still starting.
    const LONG_QUEUE_LEN: usize = 16;
    /// Pause between sessions with a long queue.
    const LONG_QUEUE_PAUSE: Duration = Duration::from_millis(10);

    pub(super) fn new(me: NodeId) -> Self {
        Self {
            me,
            current: None,
            offer_count: 0,
            queue: Vec::new(),
            pause_until: Instant(0),
            round: Vec::new(),
            equal: BTreeSet::new(),
            offers: VecDeque::new(),
            round_trips: [Duration::ZERO; 2],
        }
    }

    /// Returns the timeout for a silent peer. Uses the shorter of the last two round trips, because
    /// a single late response is no evidence of a slow network.
    fn timeout(&self) -> Duration {
        let [previous, latest] = self.round_trips;
        (3 * previous.min(latest)).clamp(Self::TIMEOUT, SILENCE_TIMEOUT)
    }

    /// Measures the round trip of the offer `number`, even if its session is over; `None` stands
    /// for the latest offer.
    pub(super) fn on_answer(&mut self, now: Now, number: Option<u64>) {
        let number = number.unwrap_or(self.offer_count);
        let Some(offer) = self.offers.iter().find(|offer| offer.number == number) else {
            return;
        };

        let [_, latest] = self.round_trips;
        self.round_trips = [latest, now.at.since(offer.sent_at)];
    }

    /// Whether the last session with `peer` found no differences.
    pub(super) fn is_equal(&self, peer: NodeId) -> bool {
        self.equal.contains(&peer)
    }

    pub(super) fn set_equal(&mut self, peer: NodeId, is_equal: bool) {
        if is_equal {
            self.equal.insert(peer);
        } else {
            self.equal.remove(&peer);
        }
    }

    /// Schedules a session with `peer`.
    pub(super) fn schedule(&mut self, peer: NodeId) {
        if !self.queue.contains(&peer) {
            self.queue.push(peer);
        }
    }

    /// Schedules a session with the next peer of a shuffled round.
    pub(super) fn run_round(&mut self, peers: &[NodeId], out: &mut Outbox) {
        self.equal.retain(|peer| peers.contains(peer));
        self.round.retain(|peer| peers.contains(peer));

        if self.round.is_empty() {
            self.round = peers.to_vec();
            // Fisher–Yates shuffle: all orders are equally likely.
            for last in (1..self.round.len()).rev() {
                let swap = usize::try_from(out.random_below(last as u64 + 1)).unwrap_or(0);
                self.round.swap(last, swap);
            }
        }

        if let Some(peer) = self.round.pop() {
            self.schedule(peer);
        }
    }

    /// Starts the next scheduled session; returns the peer and the session number.
    pub(super) fn start_next(&mut self, now: Now, out: &mut Outbox) -> Option<(NodeId, u64)> {
        if self.is_busy(now) || now.at < self.pause_until || self.queue.is_empty() {
            return None;
        }

        let pick = out.random_below(u64::try_from(self.queue.len()).unwrap_or(u64::MAX));
        let peer = self.queue.swap_remove(usize::try_from(pick).unwrap_or(0));

        self.offer_count += 1;
        self.offers.truncate(Self::MEASURED_OFFERS - 1);
        self.offers
            .push_front(SentOffer { number: self.offer_count, sent_at: now.at });
        self.current = Some(SyncSession {
            peer,
            number: self.offer_count,
            is_offerer: true,
            step: SyncStep::Offer,
            last_message: now.at,
        });

        Some((peer, self.offer_count))
    }

    /// Returns the time at which [`Self::start_next`] can start a session.
    pub(super) fn next_timeout(&self) -> Option<Instant> {
        if self.queue.is_empty() {
            return None;
        }

        match self.current {
            Some(session) => Some(self.pause_until.max(session.last_message + self.timeout())),
            None => Some(self.pause_until),
        }
    }

    /// Returns `true` if a session is active.
    pub(super) fn is_busy(&self, now: Now) -> bool {
        self.current
            .is_some_and(|session| now.at < session.last_message + self.timeout())
    }

    /// Returns `true` if this node and `peer` have offered each other a session at the same time,
    /// and this node's offer wins. The lower node id wins.
    pub(super) fn has_precedence(&self, now: Now, peer: NodeId) -> bool {
        self.me < peer && self.is_busy(now) && self.is_with(peer)
    }

    /// Accepts an offer of `peer`, unless a session with another peer is active.
    pub(super) fn accept(&mut self, now: Now, peer: NodeId, number: u64) -> bool {
        if self.is_busy(now) && !self.is_with(peer) {
            return false;
        }

        self.current = Some(SyncSession {
            peer,
            number,
            is_offerer: false,
            step: SyncStep::Offer,
            last_message: now.at,
        });
        true
    }

    /// Records that session `number` with `peer` has reached `step`. The session becomes active
    /// again if the one that has replaced it is with the same peer, and is at an earlier step.
    ///
    /// If a round trip takes longer than the timeout, each node makes a new offer before the answer
    /// to its last one arrives. Without this rule, both could discard every answer as outdated.
    pub(super) fn advance(&mut self, peer: NodeId, number: u64, step: SyncStep) {
        let Some(session) = self.current.as_mut().filter(|session| session.peer == peer) else {
            return;
        };

        // If both nodes got an answer, only the session of the lower id continues, as with crossed
        // offers. Otherwise the data would be sent twice.
        let has_precedence = session.step == SyncStep::Differ && self.me < peer;
        if session.step < step && !has_precedence {
            let is_offerer = step == SyncStep::Differ;
            *session = SyncSession { number, is_offerer, step, ..*session };
        }
    }

    /// Returns the state of session `number` with `peer`.
    pub(super) fn state(&self, peer: NodeId, number: u64) -> SyncState {
        match self.current {
            Some(session) if session.peer == peer && session.number == number => SyncState::Current,
            Some(session) if session.peer == peer => SyncState::Replaced,
            _ => SyncState::Abandoned,
        }
    }

    fn is_with(&self, peer: NodeId) -> bool {
        self.current.is_some_and(|session| session.peer == peer)
    }

    /// Extends the timeout of the session with `peer`.
    pub(super) fn extend_timeout(&mut self, now: Now, peer: NodeId) {
        if let Some(session) = &mut self.current
            && session.peer == peer
        {
            session.last_message = now.at;
        }
    }

    /// Ends the session with `peer`.
    pub(super) fn end(&mut self, peer: NodeId) {
        if self.is_with(peer) {
            self.current = None;
        }
    }

    /// Ends the session that this node offered to `peer`, because there are no differences. If the
    /// active session is one that `peer` has offered meanwhile, it continues.
    pub(super) fn finish_equal(&mut self, peer: NodeId) {
        self.current
            .take_if(|session| session.peer == peer && session.is_offerer);
    }

    /// Ends a session that found differences.
    pub(super) fn finish_different(&mut self, now: Now, peer: NodeId) {
        self.end(peer);
        if self.queue.len() > Self::LONG_QUEUE_LEN {
            self.pause_until = now.at + Self::LONG_QUEUE_PAUSE;
        }
    }

    /// Ends the session with a busy `peer`, which will offer one later.
    pub(super) fn on_busy(&mut self, now: Now, peer: NodeId, out: &mut Outbox) {
        self.end(peer);

        // On a slow network, the pause grows by as much as the timeout has grown.
        let max_pause = Self::MAX_BUSY_PAUSE + self.timeout().saturating_sub(Self::TIMEOUT);
        let pause = Duration::from_micros(out.random_below(max_pause.saturating_micros()));
        self.pause_until = now.at + pause;
    }

    /// Forgets a disconnected peer.
    pub(super) fn forget(&mut self, peer: NodeId) {
        self.end(peer);
        self.queue.retain(|queued_peer| *queued_peer != peer);
        self.equal.remove(&peer);
    }
}
