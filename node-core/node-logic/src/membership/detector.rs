//! Failure detector of a single peer, based on its heartbeats.

use std::{collections::VecDeque, time::Duration};

use covey_types::{limits::HEARTBEAT_INTERVAL, time::Instant};

/// φ accrual estimate: improbability of the current silence, given the gaps between heartbeats.
///
/// Hayashibara et al. (2004), section 4, with Akka's logistic approximation of the normal
/// distribution's tail, which needs no error function.
#[derive(Clone, Debug, Default)]
pub struct PhiEstimator {
    last: Option<Instant>,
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

    /// Excludes the time from `span` ago until `now` from the silence.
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
        let tail = (-y * 0.070_566f64.mul_add(y * y, 1.5976)).exp();
        if y > 0.0 { -(tail / (1.0 + tail)).log10() } else { -(1.0 - 1.0 / (1.0 + tail)).log10() }
    }

    /// Returns `true` if φ of a silence exceeds [`Self::THRESHOLD`].
    ///
    /// A silence within the heartbeat interval is never suspicious. That shortcut saves the
    /// arithmetic, since a node checks every peer ten times a second.
    #[must_use]
    pub fn is_suspicious(&self, silence: Duration) -> bool {
        silence > HEARTBEAT_INTERVAL && self.value(silence) > Self::THRESHOLD
    }

    /// Returns the mean and the standard deviation of the gaps, in seconds.
    fn distribution(&self) -> (f64, f64) {
        let expected = HEARTBEAT_INTERVAL.as_secs_f64();
        let count = u32::try_from(self.gaps.len()).map_or(1.0, f64::from);
        if self.gaps.is_empty() {
            return (expected, Self::MIN_DEVIATION.as_secs_f64());
        }
        let mean = self.gaps.iter().map(Duration::as_secs_f64).sum::<f64>() / count;
        let square = |gap: &Duration| (gap.as_secs_f64() - mean).powi(2);
        let variance = self.gaps.iter().map(square).sum::<f64>() / count;
        (mean.max(expected), variance.sqrt().max(Self::MIN_DEVIATION.as_secs_f64()))
    }
}
