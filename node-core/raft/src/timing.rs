//! Adaptive timeouts. They grow with the measured round trips, and with the pauses between a
//! leader's messages, so that a slow network does not cause needless elections.
//!
//! A wrong timeout can only cost time, never correctness. A read waits for a round of heartbeats
//! instead of trusting a timer. A lease expires for its holder first, because the holder counts
//! from its request, while the leader counts from the grant, which comes later.

use std::{collections::BTreeMap, time::Duration};

use covey_types::{NodeId, limits::SILENCE_TIMEOUT};
use parking_lot::Mutex;
use tokio::time::Instant;

use super::types::Vote;

/// Delays that this node has measured, and the timeouts derived from them.
#[derive(Debug)]
pub(super) struct Timing(Mutex<Measurements>);

#[derive(Debug)]
struct Measurements {
    round_trips: BTreeMap<NodeId, Peak>,
    /// Pauses between two messages of one leader.
    pauses: Peak,
    /// Vote and time of each node's last message as a leader. Former leaders are kept, because a
    /// late message from a deposed leader shows how long that leader stalled.
    leaders: BTreeMap<NodeId, (Vote, Instant)>,
    /// Start of the election timeout.
    silent_since: Instant,
}

/// Greatest recent sample, which halves every [`Self::HALF_LIFE`]. A mean would hide the rare
/// stalls that decide whether a leader keeps its role.
///
/// Holds the sample and the time when it was recorded; `None` before the first sample.
#[derive(Clone, Copy, Debug, Default)]
struct Peak(Option<(Duration, Instant)>);

impl Peak {
    const HALF_LIFE: Duration = Duration::from_secs(45);
    /// Upper bound of the estimate. A silence of more than twice this time is left to the failure
    /// detector.
    const MAX: Duration = Duration::from_secs(4);

    /// Returns the peak, decayed by the time since it was recorded.
    fn get(self) -> Duration {
        let Some((sample, recorded_at)) = self.0 else {
            return Duration::ZERO;
        };

        let half_lives = recorded_at.elapsed().div_duration_f64(Self::HALF_LIFE);
        sample.mul_f64(0.5_f64.powf(half_lives))
    }

    fn record(&mut self, sample: Duration) {
        let sample = sample.min(Self::MAX);
        if sample >= self.get() {
            self.0 = Some((sample, Instant::now()));
        }
    }
}

impl Timing {
    /// Pause between two heartbeats on a fast network. openraft waits for the response before it
    /// sends the next.
    pub(super) const USUAL_PAUSE: Duration = Duration::from_millis(225);
    /// Shortest timeout of a request.
    const MIN_REQUEST_TIMEOUT: Duration = Duration::from_millis(150);
    /// Shortest election timeout: four heartbeats.
    pub(super) const MIN_ELECTION_TIMEOUT: Duration = Duration::from_millis(900);
    /// Network delay up to which the constant timeouts of this crate are used unscaled.
    const MAX_FAST_DELAY: Duration = Duration::from_millis(375);

    pub(super) fn new() -> Self {
        Self(Mutex::new(Measurements {
            round_trips: BTreeMap::new(),
            pauses: Peak::default(),
            leaders: BTreeMap::new(),
            silent_since: Instant::now(),
        }))
    }

    /// Returns the time that `node` has for a response: twice its longest recent round trip.
    pub(super) fn request_timeout(&self, node: NodeId) -> Duration {
        let peak = self.0.lock().round_trips.get(&node).copied().unwrap_or_default();
        (2 * peak.get()).max(Self::MIN_REQUEST_TIMEOUT)
    }

    /// Returns how long a leader may stay silent, although its node is up, before this node wants
    /// an election: three times the longest recent pause.
    pub(super) fn election_timeout(&self) -> Duration {
        (3 * self.0.lock().pauses.get()).max(Self::MIN_ELECTION_TIMEOUT)
    }

    /// Returns the longest recent round trip or stall in the group.
    pub(super) fn delay(&self) -> Duration {
        let measurements = self.0.lock();
        let stall = measurements.pauses.get().saturating_sub(Self::USUAL_PAUSE);
        measurements
            .round_trips
            .values()
            .map(|peak| peak.get())
            .fold(stall, Duration::max)
    }

    /// Lengthens a `timeout` that was chosen for a fast network, in proportion to the measured
    /// delay.
    pub(super) fn stretch(&self, timeout: Duration) -> Duration {
        let factor = self.delay().div_duration_f64(Self::MAX_FAST_DELAY);
        if factor > 1.0 { timeout.mul_f64(factor) } else { timeout }
    }

    /// Returns the time since the last message of a leader, the last vote, or the start.
    pub(super) fn silence(&self) -> Duration {
        self.0.lock().silent_since.elapsed()
    }

    pub(super) fn record_round_trip(&self, node: NodeId, round_trip: Duration) {
        self.0.lock().round_trips.entry(node).or_default().record(round_trip);
    }

    /// Records a message of the leader `node`. The pause before the message is capped at the
    /// election timeout, so that a single outage does not delay the next failover by much.
    pub(super) fn record_leader(&self, node: NodeId, vote: Vote) {
        let now = Instant::now();
        let max_pause = self.election_timeout();

        let mut measurements = self.0.lock();
        let previous = measurements.leaders.insert(node, (vote, now));
        let Some((last_vote, last_message_at)) = previous else {
            return;
        };

        // A gap between two terms, or while the node counted as down, is not a leader's pause.
        let pause = now - last_message_at;
        if last_vote == vote && pause < SILENCE_TIMEOUT {
            measurements.pauses.record(pause.min(max_pause));
        }
    }

    /// Restarts the election timeout.
    pub(super) fn reset_silence(&self) {
        self.0.lock().silent_since = Instant::now();
    }

    /// Discounts a time during which this node itself was frozen. That time says nothing about the
    /// leader, whose messages may have arrived and still be waiting to be read.
    pub(super) fn exclude_stall(&self, stall: Duration) {
        let mut measurements = self.0.lock();
        measurements.silent_since = (measurements.silent_since + stall).min(Instant::now());
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    const LEADER: NodeId = NodeId([1; 32]);

    async fn receive_heartbeats(timing: &Timing, pause: Duration, times: u32) {
        for _ in 0..times {
            advance(pause).await;
            timing.record_leader(LEADER, Vote::new_committed(1, 1));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn election_timeout_follows_the_pauses_up_and_down() {
        let timing = Timing::new();
        receive_heartbeats(&timing, Timing::USUAL_PAUSE, 10).await;
        assert_eq!(timing.election_timeout(), Timing::MIN_ELECTION_TIMEOUT);

        receive_heartbeats(&timing, Duration::from_secs(2), 2).await;
        assert_eq!(timing.election_timeout(), Duration::from_secs(6));

        receive_heartbeats(&timing, Timing::USUAL_PAUSE, 600).await;
        assert_eq!(timing.election_timeout(), Timing::MIN_ELECTION_TIMEOUT);
    }

    #[tokio::test(start_paused = true)]
    async fn outage_does_not_affect_the_latency_estimate() {
        let timing = Timing::new();

        receive_heartbeats(&timing, SILENCE_TIMEOUT, 2).await;

        assert_eq!(timing.election_timeout(), Timing::MIN_ELECTION_TIMEOUT);
        assert_eq!(timing.stretch(SILENCE_TIMEOUT), SILENCE_TIMEOUT);
    }
}
