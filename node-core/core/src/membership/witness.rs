//! Witness of this node: evidence that the node itself was in its network.
//!
//! After the ping resource of Pacemaker: a node that reaches neither a member nor its router is more
//! likely cut off than the last survivor.

use std::time::Duration;

use covey_types::{
    time::Instant,
    uplink::{Router, Uplink, Witness},
};

/// Urgency of the next probe.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ProbeRate {
    /// The node has no other member.
    Alone,
    /// No member has fallen silent recently.
    Resting,
    /// A takeover may depend on the result.
    Urgent,
}

/// Results of the probes of this node's uplink.
#[derive(Clone, Debug)]
pub(super) struct WitnessLog {
    kind: Witness,
    /// Router that serves as the witness.
    router: Option<Router>,
    /// End of the latest time in which this node was off, asleep, cut off, or had another witness.
    interrupted: Instant,
    /// Start of the latest successful probe.
    confirmed: Instant,
    /// Start of the first probe that failed since.
    failing_since: Option<Instant>,
    /// Start of the latest probe that failed.
    failed: Instant,
    /// Start of the latest probe.
    sent: Option<Instant>,
    is_pending: bool,
}

impl WitnessLog {
    /// Shortest gap that interrupts the witness. A wireless card changes its access point faster,
    /// and no member counts as down before 7 s.
    const GAP: Duration = Duration::from_secs(5);
    /// Interval of probes while a takeover may depend on them.
    const URGENT_INTERVAL: Duration = Duration::from_secs(1);
    /// Interval of probes of a node without other members, whose witness is only displayed.
    const ALONE_INTERVAL: Duration = Duration::from_secs(30);

    pub(super) fn new(now: Instant) -> Self {
        Self {
            kind: Witness::default(),
            router: None,
            interrupted: now,
            confirmed: now,
            failing_since: None,
            failed: now,
            sent: None,
            is_pending: false,
        }
    }

    pub(super) fn kind(&self) -> Witness {
        self.kind
    }

    /// Returns `true` if a probe is due, and records its start.
    pub(super) fn begin_probe(&mut self, now: Instant, rate: ProbeRate) -> bool {
        let interval = match rate {
            ProbeRate::Alone => Self::ALONE_INTERVAL,
            ProbeRate::Resting if self.failing_since.is_none() => Self::GAP,
            ProbeRate::Resting | ProbeRate::Urgent => Self::URGENT_INTERVAL,
        };
        let is_due = !self.is_pending && self.sent.is_none_or(|sent| now.since(sent) >= interval);
        if is_due {
            self.sent = Some(now);
            self.is_pending = true;
        }
        is_due
    }

    /// Records the result of the pending probe.
    pub(super) fn on_probed(&mut self, now: Instant, uplink: Uplink) {
        self.is_pending = false;
        let sent = self.sent.unwrap_or(now);
        let is_known = |router| self.router.is_some_and(|known| known.may_be(router));
        let (kind, router) = match uplink {
            Uplink::Replied(router) => (Witness::Router, Some(router)),
            Uplink::Silent(router) if !is_known(router) => (Witness::Link, None),
            Uplink::Link => (Witness::Link, None),
            Uplink::DirectCable | Uplink::OwnHost => (Witness::None, None),
            Uplink::Silent(_) | Uplink::Down => {
                self.failing_since.get_or_insert(sent);
                self.failed = sent;
                return;
            }
        };
        let is_same = kind == self.kind && router.is_none_or(is_known);
        if !is_same {
            self.interrupt(sent);
        } else if self.lost_since(now).is_some() {
            // Members may be heard before the first probe succeeds.
            self.interrupt(self.failed);
        }
        let known = self.router.filter(|_| is_same).and_then(|known| known.mac);
        self.router = router.map(|router| Router { mac: router.mac.or(known), ..router });
        self.kind = kind;
        self.confirmed = sent;
        self.failing_since = None;
    }

    /// Records that this node has observed nothing until `end`.
    pub(super) fn interrupt(&mut self, end: Instant) {
        self.interrupted = self.interrupted.max(end);
    }

    /// Returns the end of the latest interruption.
    pub(super) fn interrupted(&self) -> Instant {
        self.interrupted
    }

    /// Returns the start of a gap that lasts until `now`; `None` for a gap too short to count.
    pub(super) fn lost_since(&self, now: Instant) -> Option<Instant> {
        self.failing_since.filter(|since| now.since(*since) >= Self::GAP)
    }

    /// Returns `true` if this node has been awake and in its network from before `start` until `now`.
    pub(super) fn is_unbroken(&self, start: Instant, now: Instant) -> bool {
        self.interrupted < start && self.lost_since(now).is_none()
    }

    /// Returns `true` if a witness has confirmed a probe that began at `time` or later.
    pub(super) fn has_confirmed(&self, time: Instant) -> bool {
        self.kind != Witness::None && self.confirmed >= time
    }
}
