//! Failure detector of a single peer, based on its heartbeats.
//!
//! The detector learns how regularly the peer's heartbeats arrive, and rates the current silence
//! against that. A suspicious silence does not mark the peer as down: it only makes `judge` ask
//! other members about the peer.

use std::{collections::VecDeque, time::Duration};

use covey_types::{limits::HEARTBEAT_INTERVAL, time::Instant};

/// φ accrual estimate: improbability of the current silence, given the gaps between heartbeats.
///
/// Hayashibara et al. (2004), section 4, with Akka's logistic approximation of the normal
/// distribution's tail, which needs no error function.
#[derive(Clone, Debug, Default)]
pub struct PhiEstimator {
    /// Arrival of the latest heartbeat.
    last: Option<Instant>,
    /// Times between recent heartbeats, oldest first.
    gaps: VecDeque<Duration>,
}

impl PhiEstimator {
    /// Number of gaps that are remembered: half a minute of heartbeats.
    const WINDOW: usize = 60;
    /// Minimum deviation: with less, a scheduling hiccup of a busy machine would look like a
    /// failure.
    const MIN_DEVIATION: Duration = Duration::from_millis(200);
    /// Value of φ above which a peer is suspicious: one false alarm in 10^8 gaps, if they are
    /// distributed as assumed.
    pub const THRESHOLD: f64 = 8.0;

    /// Records a heartbeat.
    pub fn record_heartbeat(&mut self, now: Instant) {
        if let Some(last) = self.last {
            self.gaps.push_back(now.since(last));
            if self.gaps.len() > Self::WINDOW {
                self.gaps.pop_front();
            }
        }

        self.last = Some(now);
    }

    /// Stops the last `span` from counting as silence, because this node was not listening then.
    pub fn exclude(&mut self, now: Instant, span: Duration) {
        self.last = self.last.map(|last| (last + span).min(now));
    }

    /// Resets the estimate after a restart of the peer.
    pub fn reset(&mut self) {
        *self = Self::default();
    }

    /// Returns the current silence.
    #[must_use]
    pub fn silence(&self, now: Instant) -> Duration {
        self.last.map_or(Duration::ZERO, |last| now.since(last))
    }

    /// Returns φ of a silence: minus the decimal logarithm of the probability that a heartbeat
    /// still comes.
    #[must_use]
    pub fn value(&self, silence: Duration) -> f64 {
        let (mean, deviation) = self.distribution();
        let y = (silence.as_secs_f64() - mean) / deviation;

        // The approximation yields the odds of a gap that is `y` deviations above the mean or more.
        let odds = (-y * 0.070_566f64.mul_add(y * y, 1.5976)).exp();
        // Both forms are equal, but the first stays precise for tiny odds, and the second stays
        // finite for huge odds.
        let probability = if y > 0.0 {
            odds / (1.0 + odds)
        } else {
            1.0 - 1.0 / (1.0 + odds)
        };

        -probability.log10()
    }

    /// Returns `true` if φ of a silence exceeds [`Self::THRESHOLD`].
    ///
    /// A silence within the heartbeat interval is never suspicious. That shortcut saves the
    /// arithmetic, since a node checks every peer up to ten times a second.
    #[must_use]
    pub fn is_suspicious(&self, silence: Duration) -> bool {
        silence > HEARTBEAT_INTERVAL && self.value(silence) > Self::THRESHOLD
    }

    /// Returns the mean and the standard deviation of the gaps, in seconds.
    fn distribution(&self) -> (f64, f64) {
        let expected = HEARTBEAT_INTERVAL.as_secs_f64();
        let min_deviation = Self::MIN_DEVIATION.as_secs_f64();
        if self.gaps.is_empty() {
            return (expected, min_deviation);
        }

        let count = u32::try_from(self.gaps.len()).map_or(1.0, f64::from);
        let mean = self.gaps.iter().map(Duration::as_secs_f64).sum::<f64>() / count;
        let variance = self
            .gaps
            .iter()
            .map(|gap| (gap.as_secs_f64() - mean).powi(2))
            .sum::<f64>()
            / count;

        (mean.max(expected), variance.sqrt().max(min_deviation))
    }
}
