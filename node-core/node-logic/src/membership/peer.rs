//! State of a single peer.
//!
//! `Membership` keeps a `Peer` for every other member: the evidence for and against its liveness,
//! the schedule of dial attempts, and recent round trips. Most evidence applies to one
//! *incarnation*, a single run of the peer, and is discarded when the peer restarts.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    time::Duration,
};

use covey_types::{
    ids::{Incarnation, NodeId},
    limits::{HEARTBEAT_INTERVAL, SETTLE_TIMEOUT},
    time::{Instant, Wall},
};

use crate::{
    membership::{PhiEstimator, loss::Absence},
    message::{LivenessVersion, LogVersion},
    records::PeerState,
};

/// Local knowledge about a member.
#[derive(Clone, Debug)]
pub struct Peer {
    pub state: PeerState,
    /// Time of the latest change of `state`.
    pub since: Wall,
    /// Latest known liveness version.
    pub version: LivenessVersion,
    /// End of the time that a new member has to connect.
    pub awaited_until: Instant,
    /// Incarnation that left gracefully.
    pub left: Option<Incarnation>,
    /// Incarnation and sequence number of the last heartbeat before an announced sleep.
    pub sleep_start: Option<(Incarnation, u64)>,
    /// `true` while the peer synchronizes after a resume from sleep.
    pub is_resuming: bool,
    /// Log versions in the latest heartbeat; `None` before the first.
    pub log: Option<LogVersion>,
    /// `true` while a connection exists.
    pub connected: bool,
    /// Number of heartbeats received in this incarnation.
    pub heartbeats: u32,
    /// Phi accrual estimator, fed with the gaps between heartbeats.
    pub phi: PhiEstimator,
    /// Time of the latest refused connection, while disconnected.
    pub refused: Option<Instant>,
    /// Members that observed a refusal too, with the time.
    pub witnesses: BTreeMap<NodeId, Instant>,
    /// Time of the latest heartbeat of the peer that another member has reported.
    pub remote_heartbeat: Option<Instant>,
    /// Time at which the silence of the peer became unusually long; indirect probes start then.
    pub doubtful_since: Option<Instant>,
    /// Members that also suspect the peer since its latest liveness version.
    pub accusers: BTreeSet<NodeId>,
    /// Earliest time of the next dial attempt.
    pub dial_at: Instant,
    /// Number of immediate retries left for a failed dial attempt; set to 1 when a connection
    /// closes.
    pub redials: u32,
    /// Delay after the next failed dial attempt.
    pub backoff: Duration,
    /// Time of the next indirect probe.
    pub probe_at: Instant,
    /// Sequence number and send time of the heartbeat whose echo is pending.
    pub pending_echo: Option<(u64, Instant)>,
    /// Arrival of the latest heartbeat.
    pub(super) heard_at: Instant,
    /// Time at which the peer last came online.
    pub(super) present_since: Instant,
    /// How the peer went offline; `None` if it is online, or has never been seen.
    pub(super) absence: Option<Absence>,
    /// Latest round trips; `None` for a late echo.
    round_trips: VecDeque<Option<Duration>>,
}

impl Peer {
    /// First and maximum delay between dial attempts. Dials are cheap on a LAN, and a healed
    /// network should be noticed within seconds.
    pub const BACKOFF: (Duration, Duration) = (Self::FIRST_BACKOFF, Self::MAX_BACKOFF);
    /// Delay at which the backoff starts.
    pub(super) const FIRST_BACKOFF: Duration = Duration::from_millis(250);
    /// Delay at which the backoff stops doubling.
    pub(super) const MAX_BACKOFF: Duration = Duration::from_millis(2_000);
    /// Number of remembered round trips; at one per second they cover a minute.
    const MAX_ROUND_TRIPS: usize = 60;

    /// Creates an unseen peer, discovered at `discovered_at` and first dialled at `dial_at`.
    #[must_use]
    pub fn new(discovered_at: Instant, dial_at: Instant, since: Wall) -> Self {
        Self {
            state: PeerState::Unseen,
            since,
            version: LivenessVersion::default(),
            awaited_until: discovered_at + SETTLE_TIMEOUT,
            left: None,
            sleep_start: None,
            is_resuming: false,
            log: None,
            connected: false,
            heartbeats: 0,
            phi: PhiEstimator::default(),
            refused: None,
            witnesses: BTreeMap::new(),
            remote_heartbeat: None,
            doubtful_since: None,
            accusers: BTreeSet::new(),
            dial_at,
            redials: 0,
            backoff: Self::FIRST_BACKOFF,
            probe_at: dial_at,
            pending_echo: None,
            heard_at: Instant::default(),
            present_since: discovered_at,
            absence: None,
            round_trips: VecDeque::new(),
        }
    }

    /// Returns the time since this node, or any member that it has asked, last heard the peer.
    #[must_use]
    pub fn silence(&self, now: Instant) -> Duration {
        let direct = self.phi.silence(now);
        match self.remote_heartbeat {
            Some(heard_at) => direct.min(now.since(heard_at)),
            None => direct,
        }
    }

    /// Stops the last `span` from counting as silence, because this node was not listening then.
    pub fn exclude(&mut self, now: Instant, span: Duration) {
        self.phi.exclude(now, span);
        self.remote_heartbeat = self.remote_heartbeat.map(|at| (at + span).min(now));
    }

    /// Clears all suspicion after a heartbeat.
    pub fn clear_suspicion(&mut self) {
        self.refused = None;
        self.witnesses.clear();
        self.accusers.clear();
        self.doubtful_since = None;
    }

    /// Discards the evidence about a peer that is now gone, and restarts the dial backoff.
    pub(super) fn on_gone(&mut self, now: Instant) {
        self.heartbeats = 0;
        self.remote_heartbeat = None;
        self.is_resuming = false;

        // `refused` stays set, because other members may still probe for it.
        self.witnesses.clear();
        self.accusers.clear();
        self.doubtful_since = None;

        self.dial_at = now + Self::FIRST_BACKOFF;
        self.backoff = Self::FIRST_BACKOFF;
    }

    /// Starts a new incarnation: the state of the previous incarnation is void.
    pub fn begin_incarnation(&mut self, version: LivenessVersion) {
        self.version = version;
        self.heartbeats = 0;
        self.phi.reset();
        self.remote_heartbeat = None;
        self.clear_suspicion();
    }

    /// Records a heartbeat that requests an echo. The previous echo is late if still pending after
    /// [`HEARTBEAT_INTERVAL`].
    pub fn on_echo_requested(&mut self, now: Instant, seq: u64) {
        if let Some((_, sent_at)) = self.pending_echo
            && now.since(sent_at) >= HEARTBEAT_INTERVAL
        {
            self.add_round_trip(None);
        }

        self.pending_echo = Some((seq, now));
    }

    /// Records an echo.
    pub fn on_echo(&mut self, now: Instant, seq: u64) {
        if let Some((pending_seq, sent_at)) = self.pending_echo
            && pending_seq == seq
        {
            self.pending_echo = None;
            self.add_round_trip(Some(now.since(sent_at)));
        }
    }

    fn add_round_trip(&mut self, round_trip: Option<Duration>) {
        self.round_trips.push_back(round_trip);
        if self.round_trips.len() > Self::MAX_ROUND_TRIPS {
            self.round_trips.pop_front();
        }
    }

    /// Returns a percentile below 100 of the latest round trips; `None` before the first.
    #[must_use]
    pub fn round_trip(&self, percentile: usize) -> Option<Duration> {
        let mut sorted: Vec<Duration> = self.round_trips.iter().flatten().copied().collect();
        sorted.sort_unstable();
        sorted.get(sorted.len() * percentile / 100).copied()
    }

    /// Returns the share of late echoes, in percent.
    #[must_use]
    pub fn late_percent(&self) -> u32 {
        let late_count = self
            .round_trips
            .iter()
            .filter(|round_trip| round_trip.is_none())
            .count();
        u32::try_from(late_count * 100 / self.round_trips.len().max(1)).unwrap_or(100)
    }
}
