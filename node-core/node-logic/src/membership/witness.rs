//! Witness of this node: evidence that the node itself was in its network.
//!
//! A silent member may have failed, or this node may have lost its own network. To tell the two
//! apart, the node regularly probes a *witness*: its router or, if the router never answers, the
//! state of its link. `loss` consults the results before a takeover.
//!
//! The idea is Pacemaker's ping resource: a node that reaches neither a member nor its router is
//! more likely cut off than the last survivor.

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
    Idle,
    /// A takeover may depend on the result.
    Urgent,
}

/// Results of the probes of this node's uplink.
#[derive(Clone, Debug)]
pub(super) struct WitnessLog {
    kind: Witness,
    /// Router that serves as the witness.
    router: Option<Router>,
    /// End of the latest *interruption*: a period in which this node cannot vouch for its network,
    /// because it was off, asleep or cut off, or had a different witness.
    interrupted_until: Instant,
    /// Start of the latest successful probe.
    confirmed_at: Instant,
    /// Start of the first failed probe after the latest successful one.
    failing_since: Option<Instant>,
    /// Start of the latest probe that failed.
    failed_at: Instant,
    /// Start of the latest probe.
    sent_at: Option<Instant>,
    /// `true` while the result of the latest probe is outstanding.
    is_pending: bool,
}

impl WitnessLog {
    /// How long probes must keep failing to count as an interruption. Switching Wi-Fi access points
    /// takes less than this, while declaring a member down takes at least 7 s.
    ///
    /// Also serves as the interval of probes at the rate `Idle`.
    const MIN_GAP: Duration = Duration::from_secs(5);
    /// Interval of probes while a takeover may depend on them.
    const URGENT_INTERVAL: Duration = Duration::from_secs(1);
    /// Interval of probes of a node without other members, whose witness is only displayed.
    const ALONE_INTERVAL: Duration = Duration::from_secs(30);

    pub(super) fn new(now: Instant) -> Self {
        Self {
            kind: Witness::default(),
            router: None,
            interrupted_until: now,
            confirmed_at: now,
            failing_since: None,
            failed_at: now,
            sent_at: None,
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
            ProbeRate::Idle if self.failing_since.is_none() => Self::MIN_GAP,
            ProbeRate::Idle | ProbeRate::Urgent => Self::URGENT_INTERVAL,
        };
        let is_too_early = self.sent_at.is_some_and(|sent_at| now.since(sent_at) < interval);
        if self.is_pending || is_too_early {
            return false;
        }

        self.sent_at = Some(now);
        self.is_pending = true;
        true
    }

    /// Records the result of the pending probe.
    pub(super) fn on_probed(&mut self, now: Instant, uplink: Uplink) {
        self.is_pending = false;
        let sent_at = self.sent_at.unwrap_or(now);

        let (kind, mut router) = match uplink {
            Uplink::Replied(router) => (Witness::Router, Some(router)),
            // Silence counts as a failure only from a router that has answered before.
            Uplink::Silent(router) if !self.is_witness(router) => (Witness::Link, None),
            Uplink::Link => (Witness::Link, None),
            Uplink::DirectCable | Uplink::OwnHost => (Witness::None, None),
            Uplink::Silent(_) | Uplink::Down => {
                self.failing_since.get_or_insert(sent_at);
                self.failed_at = sent_at;
                return;
            }
        };

        // A new witness says nothing about the time before this probe.
        let is_same = kind == self.kind && router.is_none_or(|router| self.is_witness(router));
        if !is_same {
            self.interrupt(sent_at);
        } else if self.lost_since(now).is_some() {
            // The interruption ends at the last failed probe, not at this one, because members may
            // have been heard in between.
            self.interrupt(self.failed_at);
        }

        // A result without the router's MAC address does not erase the known address.
        if is_same
            && let Some(router) = &mut router
            && let Some(known) = self.router
        {
            router.mac = router.mac.or(known.mac);
        }

        self.router = router;
        self.kind = kind;
        self.confirmed_at = sent_at;
        self.failing_since = None;
    }

    /// Whether `router` matches the current witness, as far as their addresses are known.
    fn is_witness(&self, router: Router) -> bool {
        self.router.is_some_and(|witness| witness.may_be(router))
    }

    /// Records that this node has observed nothing until `end`.
    pub(super) fn interrupt(&mut self, end: Instant) {
        self.interrupted_until = self.interrupted_until.max(end);
    }

    /// Returns the end of the latest interruption.
    pub(super) fn interrupted_until(&self) -> Instant {
        self.interrupted_until
    }

    /// Returns the time since which all probes have failed; `None` if the latest probe succeeded,
    /// or the failures have lasted less than `MIN_GAP`.
    pub(super) fn lost_since(&self, now: Instant) -> Option<Instant> {
        self.failing_since.filter(|since| now.since(*since) >= Self::MIN_GAP)
    }

    /// Returns `true` if this node has been awake and in its network from before `start` until
    /// `now`.
    pub(super) fn is_unbroken(&self, start: Instant, now: Instant) -> bool {
        self.interrupted_until < start && self.lost_since(now).is_none()
    }

    /// Returns `true` if a witness has confirmed a probe that began at `time` or later.
    pub(super) fn has_confirmed(&self, time: Instant) -> bool {
        self.kind != Witness::None && self.confirmed_at >= time
    }
}
