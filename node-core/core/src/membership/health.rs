//! Health of the local timers, and the patience with peers derived from it.

use std::time::Duration;

use covey_types::time::Instant;

/// Local health multiplier of Lifeguard: a node with late timers gives its peers more time, since
/// it may receive their heartbeats late as well.
///
/// After Dadgar, Phillips, Currey, *Lifeguard: Local Health Awareness for More Accurate Failure
/// Detection*, DSN-W 2018, section IV.A.
///
/// A late timer adds a point, a second without late timers removes a point. Every point adds a
/// quarter to all thresholds; with the paper's maximum of eight, a struggling node needs three
/// times as long to accuse, and no longer.
#[derive(Clone, Copy, Debug)]
pub struct Health {
    points: u32,
    good_since: Instant,
}

impl Health {
    const MAX: u32 = 8;
    const POINTS_PER_WHOLE: u32 = 4;
    /// Delay that marks a local timer as late: the runtime's timers are accurate to some
    /// milliseconds.
    const LATE_TIMER_THRESHOLD: Duration = Duration::from_millis(100);
    /// Time without late timers that removes a point.
    const RECOVERY: Duration = Duration::from_millis(1_000);

    /// Creates the state of a healthy node.
    #[must_use]
    pub fn new(now: Instant) -> Self {
        Self { points: 0, good_since: now }
    }

    /// Records a timer that fired at `now`, `late` after its due time.
    pub fn ticked(&mut self, now: Instant, late: Duration) {
        if late > Self::LATE_TIMER_THRESHOLD {
            self.points = (self.points + 1).min(Self::MAX);
            self.good_since = now;
        } else if now.since(self.good_since) >= Self::RECOVERY {
            self.points = self.points.saturating_sub(1);
            self.good_since = now;
        }
    }

    /// Returns `threshold`, stretched by the points of this node.
    #[must_use]
    pub fn stretch(self, threshold: Duration) -> Duration {
        threshold * (Self::POINTS_PER_WHOLE + self.points) / Self::POINTS_PER_WHOLE
    }

    /// Returns `silence` as a healthy node would weigh it.
    #[must_use]
    pub fn shrink(self, silence: Duration) -> Duration {
        silence * Self::POINTS_PER_WHOLE / (Self::POINTS_PER_WHOLE + self.points)
    }
}
