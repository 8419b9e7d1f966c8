//! Latency estimate of an agent.
//!
//! The strategies `power_of_two` and `performance` compare agents by this estimate. It is part of
//! the replicated state, so it uses only integer arithmetic and the Raft clock.

use serde::{Deserialize, Serialize};

/// Exponentially weighted moving average (EWMA) of latencies that jumps to any higher value at
/// once.
///
/// Follows the peak EWMA of Finagle's balancer (Twitter, `PeakEwma.scala`): a single slow response
/// makes the agent unattractive at once, and the penalty decays with time. After a time `t`, the
/// old value has the weight `τ / (τ + t)`. Finagle uses `exp(-t / τ)`, but that needs floating
/// point, which could give different results on different machines.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PeakEwma {
    /// Average in microseconds.
    us: u64,
    /// Raft clock of the last observation, in nanoseconds.
    at: u64,
}

impl PeakEwma {
    /// Half-life of the old value, in nanoseconds: 10 s, as in Finagle.
    const TAU: u64 = 10_000_000_000;

    /// Starts with the latency `latency_us`, observed at `at` nanoseconds of the Raft clock.
    #[must_use]
    pub fn new(at: u64, latency_us: u64) -> Self {
        Self { us: latency_us.max(1), at }
    }

    /// Adds an observed latency.
    pub fn observe(&mut self, at: u64, latency_us: u64) {
        let latency_us = latency_us.max(1);
        if latency_us >= self.us {
            self.us = latency_us;
        } else {
            // Weighted mean: the old value has the weight τ / (τ + t), the new one t / (τ + t).
            let elapsed = u128::from(at.saturating_sub(self.at));
            let weighted_old = self.value(at);
            let weighted_new = u128::from(latency_us) * elapsed / (u128::from(Self::TAU) + elapsed);
            let mean = weighted_old.saturating_add(u64::try_from(weighted_new).unwrap_or(u64::MAX));

            // Both terms were rounded down, so their sum may end up below the new latency, which a
            // true mean never could.
            self.us = mean.max(latency_us);
        }

        self.at = self.at.max(at);
    }

    /// Returns the estimate at `at`, in microseconds. Without observations the estimate decays
    /// towards zero, so a formerly slow agent is tried again.
    #[must_use]
    pub fn value(&self, at: u64) -> u64 {
        let elapsed = u128::from(at.saturating_sub(self.at));
        let tau = u128::from(Self::TAU);
        let decayed_us = u128::from(self.us) * tau / (tau + elapsed);

        u64::try_from(decayed_us).unwrap_or(u64::MAX).max(1)
    }
}
