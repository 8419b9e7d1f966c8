//! Replicated state of cluster-wide rate limits.
//!
//! The limiter of each node draws batches of tokens from these buckets through the Raft log. Resets
//! pass through the log too. They are numbered and kept for a while, so that every node can apply
//! them to its own limiter.

use std::{
    collections::{BTreeMap, VecDeque},
    time::Duration,
};

use covey_types::ids::Name;
use serde::{Deserialize, Serialize};

use crate::call_limits::{Bucket, Quota};

/// Token buckets of all cluster-wide rates.
///
/// The buckets refill by the *Raft clock*, the time that the leader writes into each log entry
/// ([`Quotas::clock`]). A new leader continues where the previous leader's clock left off, and the
/// clock never runs faster than real time. A change of leader therefore creates no extra tokens.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Quotas {
    /// Latest Raft clock, in nanoseconds.
    clock: u64,
    /// Buckets by their [`rate_key`]. A missing bucket is full.
    buckets: BTreeMap<String, Bucket>,
    /// Number of the last reset.
    reset: u64,
    /// Recent resets, oldest first.
    resets: VecDeque<RateReset>,
}

/// Reset of a node rate or cluster rate on all nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RateReset {
    /// Operation, as written in the rule.
    pub operation: String,
    /// Caller; `None` for all callers.
    pub actor: Option<Name>,
}

/// State of a cluster rate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct QuotaState {
    /// Number of available tokens.
    pub remaining: u32,
    /// Time until the bucket is full.
    pub full_in: Duration,
}

/// Request for tokens of a cluster rate.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct QuotaRequest {
    /// Bucket to draw from; see [`rate_key`].
    pub key: String,
    /// Rate limit.
    pub quota: Quota,
    /// Maximum number of tokens.
    pub want: u32,
    /// Raft clock in nanoseconds, set by the leader.
    pub clock: u64,
}

/// Granted tokens.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TokenGrant {
    pub count: u32,
    /// Time until the next token.
    pub next: Duration,
}

/// Error of a token request or reset.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum QuotaError {
    /// Too many rates are in use: wait until one is idle.
    #[error("the limit of {capacity} tracked rates is reached")]
    Full {
        /// Maximum number.
        capacity: usize,
    },
    /// The key of the rate is too long.
    #[error("the name of a rate has {capacity} bytes at most")]
    Long {
        /// Maximum length in bytes.
        capacity: usize,
    },
}

impl Quotas {
    /// Maximum number of buckets, one per rate and caller. The limit bounds their size to two
    /// megabytes.
    pub const CAPACITY: usize = 10_000;
    /// Maximum length of a key in bytes, enough for an operation and the name of a caller.
    pub const MAX_KEY_BYTES: usize = 320;
    /// Number of recent resets kept for nodes that lag behind.
    pub const MAX_RESETS: usize = 100;

    /// Grants as many of the requested tokens as are available, which may be none.
    ///
    /// # Errors
    ///
    /// See [`QuotaError`].
    pub fn grant(&mut self, request: &QuotaRequest) -> Result<TokenGrant, QuotaError> {
        let QuotaRequest { key, quota, want, clock } = request;
        if key.len() > Self::MAX_KEY_BYTES {
            return Err(QuotaError::Long { capacity: Self::MAX_KEY_BYTES });
        }

        self.clock = self.clock.max(*clock);
        let now = self.clock;

        // A full bucket equals a missing one, so it can be dropped to make room.
        if self.buckets.len() >= Self::CAPACITY && !self.buckets.contains_key(key) {
            self.buckets.retain(|_, bucket| !bucket.is_full(now));
            if self.buckets.len() >= Self::CAPACITY {
                return Err(QuotaError::Full { capacity: Self::CAPACITY });
            }
        }

        let bucket = self.buckets.entry(key.clone()).or_default();
        let count = bucket.take(now, quota, *want);
        Ok(TokenGrant { count, next: bucket.next(now, quota) })
    }

    /// Returns the latest Raft clock, in nanoseconds.
    #[must_use]
    pub fn clock(&self) -> u64 {
        self.clock
    }

    /// Returns the state of a rate at `clock`.
    #[must_use]
    pub fn state(&self, key: &str, quota: &Quota, clock: u64) -> QuotaState {
        let bucket = self.buckets.get(key).copied().unwrap_or_default();
        QuotaState { remaining: bucket.available(clock, quota), full_in: bucket.full_in(clock) }
    }

    /// Resets a rate, and returns the number of the reset.
    ///
    /// # Errors
    ///
    /// [`QuotaError::Long`].
    pub fn reset(&mut self, reset: RateReset) -> Result<u64, QuotaError> {
        if reset.operation.len() > Self::MAX_KEY_BYTES {
            return Err(QuotaError::Long { capacity: Self::MAX_KEY_BYTES });
        }

        // Removing a bucket refills it, because a missing bucket counts as full.
        match &reset.actor {
            Some(_) => {
                self.buckets.remove(&reset.key());
            }
            None => {
                let prefix = format!("{} ", reset.operation);
                self.buckets.retain(|key, _| !key.starts_with(&prefix));
            }
        }

        self.reset += 1;
        if self.resets.len() == Self::MAX_RESETS {
            self.resets.pop_front();
        }
        self.resets.push_back(reset);

        Ok(self.reset)
    }

    /// Returns the number of the last reset.
    #[must_use]
    pub fn last_reset(&self) -> u64 {
        self.reset
    }

    /// Returns the recent resets after number `last_seen`.
    pub fn resets_after(&self, last_seen: u64) -> impl Iterator<Item = &RateReset> {
        // Resets are numbered from one, and the oldest may have been dropped from the list.
        let dropped = self.reset.saturating_sub(self.resets.len() as u64);
        let skipped = usize::try_from(last_seen.saturating_sub(dropped)).unwrap_or(usize::MAX);
        self.resets.iter().skip(skipped)
    }
}

/// Returns the key of the bucket that `actor` uses for `operation`. With `None`, it is the bucket
/// that all callers share.
#[must_use]
pub fn rate_key(operation: &str, actor: Option<&Name>) -> String {
    format!("{operation} {}", actor.map_or("*", Name::as_str))
}

impl RateReset {
    fn key(&self) -> String {
        rate_key(&self.operation, self.actor.as_ref())
    }
}
