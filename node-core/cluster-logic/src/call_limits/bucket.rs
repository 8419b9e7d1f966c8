//! Token bucket, on which both node rates and cluster rates are built.
//!
//! Each call takes one token. Tokens are refilled at a steady rate, up to the *burst*. The bucket
//! does not store its [`Quota`], which the caller passes to each operation.

use std::time::Duration;

use covey_types::DurationExt as _;
use serde::{Deserialize, Serialize};

/// Rate limit with a burst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Quota {
    /// Number of tokens per period.
    pub count: u32,
    /// Length of the period.
    pub per: Duration,
    /// Maximum number of tokens at once.
    pub burst: u32,
}

/// Token bucket. Instead of a token count it stores the time at which it will be full again, so it
/// refills without being updated. This is GCRA, the virtual scheduling algorithm of ITU-T I.371.
///
/// Times are in nanoseconds. Any clock will do, as long as all calls use the same one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Bucket {
    full_at: u64,
}

impl Quota {
    /// Returns the time per token in nanoseconds, rounded up to never exceed the rate.
    #[must_use]
    pub fn interval(&self) -> u64 {
        let per = self.per.saturating_nanos();
        per.div_ceil(u64::from(self.count.max(1))).max(1)
    }

    /// Returns the number of tokens refilled within `span`; at least one.
    #[must_use]
    pub fn refilled_within(&self, span: Duration) -> u32 {
        let span = span.saturating_nanos();
        u32::try_from(span / self.interval()).unwrap_or(u32::MAX).max(1)
    }

    /// Returns an equal share for each of `parties`, with a burst of at least one.
    #[must_use]
    pub fn share(&self, parties: u32) -> Self {
        let parties = parties.max(1);
        // The period is stretched, because dividing a small count would round it down to zero.
        Self {
            count: self.count,
            per: self.per.saturating_mul(parties),
            burst: (self.burst / parties).max(1),
        }
    }
}

impl Bucket {
    /// Takes up to `want` tokens, and returns the number taken.
    pub fn take(&mut self, now: u64, quota: &Quota, want: u32) -> u32 {
        let count = want.min(self.available(now, quota));
        if count > 0 {
            // Taking tokens postpones the time at which the bucket is full again.
            let cost = quota.interval().saturating_mul(count.into());
            self.full_at = self.full_at.max(now).saturating_add(cost);
        }

        count
    }

    /// Returns unused tokens to the bucket.
    pub fn return_tokens(&mut self, quota: &Quota, count: u32) {
        let refund = quota.interval().saturating_mul(count.into());
        self.full_at = self.full_at.saturating_sub(refund);
    }

    /// Returns the number of available tokens.
    #[must_use]
    pub fn available(&self, now: u64, quota: &Quota) -> u32 {
        // An empty bucket would be full after `burst_nanos`. Each interval by which this bucket is
        // full earlier than that stands for one token.
        let burst_nanos = quota.interval().saturating_mul(quota.burst.into());
        let available_nanos = now.saturating_add(burst_nanos).saturating_sub(self.full_at.max(now));

        let tokens = u32::try_from(available_nanos / quota.interval()).unwrap_or(u32::MAX);
        tokens.min(quota.burst)
    }

    /// Returns the time until the next token; zero if one is available.
    #[must_use]
    pub fn next(&self, now: u64, quota: &Quota) -> Duration {
        // One token is available while `full_at` is at most `burst - 1` intervals ahead.
        let tolerance = quota.interval().saturating_mul(u64::from(quota.burst.max(1)) - 1);
        Duration::from_nanos(self.full_at.saturating_sub(now.saturating_add(tolerance)))
    }

    /// Returns the time until the bucket is full.
    #[must_use]
    pub fn full_in(&self, now: u64) -> Duration {
        Duration::from_nanos(self.full_at.saturating_sub(now))
    }

    /// Returns `true` if the bucket is full, and need not be stored.
    #[must_use]
    pub fn is_full(&self, now: u64) -> bool {
        self.full_at <= now
    }
}
