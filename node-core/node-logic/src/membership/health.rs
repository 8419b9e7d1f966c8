//! Health of the local timers, which scales the timeouts for peers.

use std::time::Duration;

use covey_types::time::Instant;

/// Local health multiplier of Lifeguard: a node with late timers gives its peers more time, since
/// it may receive their heartbeats late as well.
///
/// After Dadgar, Phillips, Currey, *Lifeguard: Local Health Awareness for More Accurate Failure
/// Detection*, DSN-W 2018, section IV.A.
///
/// A late timer adds a point, and a second without late timers removes a point. Every point adds a
/// quarter to all thresholds. With the paper's maximum of eight points, an overloaded node takes at
/// most three times as long to accuse a peer.
#[derive(Clone, Copy, Debug)]
pub struct Health {
    /// Penalty for late timers; zero on a healthy node.
    points: u32,
    /// Start of the current recovery interval.
    good_since: Instant,
}

impl Health {
    const MAX_POINTS: u32 = 8;
    /// Number of points that double the thresholds.
    const POINTS_TO_DOUBLE: u32 = 4;
    /// Delay that marks a local timer as late: the runtime's timers are accurate to some
    /// milliseconds.
    const LATE_TIMER_THRESHOLD: Duration = Duration::from_millis(100);
    /// Time without late timers that removes a point.
    const RECOVERY_INTERVAL: Duration = Duration::from_millis(1_000);

    /// Creates the state of a healthy node.
    #[must_use]
    pub fn new(now: Instant) -> Self {
        Self { points: 0, good_since: now }
    }

    /// Records a timer that fired at `now`, `delay` after its due time.
    pub fn on_timer(&mut self, now: Instant, delay: Duration) {
        if delay > Self::LATE_TIMER_THRESHOLD {
            self.points = (self.points + 1).min(Self::MAX_POINTS);
            self.good_since = now;
        } else if now.since(self.good_since) >= Self::RECOVERY_INTERVAL {
            self.points = self.points.saturating_sub(1);
            self.good_since = now;
        }
    }

    /// Returns `true` if no timer has been late recently.
    pub(super) fn is_punctual(self) -> bool {
        self.points == 0
    }

    /// Returns `threshold`, stretched by the points of this node.
    #[must_use]
    pub fn stretch(self, threshold: Duration) -> Duration {
        threshold * (Self::POINTS_TO_DOUBLE + self.points) / Self::POINTS_TO_DOUBLE
    }

    /// Returns `silence`, scaled down by the factor by which `stretch` scales a threshold up.
    #[must_use]
    pub fn shrink(self, silence: Duration) -> Duration {
        silence * Self::POINTS_TO_DOUBLE / (Self::POINTS_TO_DOUBLE + self.points)
    }
}
