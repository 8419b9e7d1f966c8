//! Monotonic time for measurements, and wall-clock time for display and timestamps.
//!
//! These types are plain numbers, and cannot read a clock. The state machines receive the time as
//! an argument, which lets tests and the simulator choose it. All arithmetic saturates.

use std::{
    ops::{Add, Sub},
    time::Duration,
};

use serde::{Deserialize, Serialize};

/// Conversions of a [`Duration`] to `u64` that saturate at [`u64::MAX`].
pub trait DurationExt {
    /// Returns the whole milliseconds.
    fn saturating_millis(self) -> u64;
    /// Returns the whole microseconds.
    fn saturating_micros(self) -> u64;
    /// Returns the nanoseconds; saturates after 584 years.
    fn saturating_nanos(self) -> u64;
}

impl DurationExt for Duration {
    fn saturating_millis(self) -> u64 {
        self.as_millis().try_into().unwrap_or(u64::MAX)
    }

    fn saturating_micros(self) -> u64 {
        self.as_micros().try_into().unwrap_or(u64::MAX)
    }

    fn saturating_nanos(self) -> u64 {
        self.as_nanos().try_into().unwrap_or(u64::MAX)
    }
}

/// Monotonic time in microseconds since the start of the node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Instant(pub u64);

impl Instant {
    /// Returns the time since `earlier`; zero if `earlier` is later.
    #[must_use]
    pub fn since(self, earlier: Self) -> Duration {
        Duration::from_micros(self.0.saturating_sub(earlier.0))
    }

    /// Returns the time `span` earlier; saturates at zero.
    #[must_use]
    pub fn ago(self, span: Duration) -> Self {
        Self(self.0.saturating_sub(span.saturating_micros()))
    }
}

impl Add<Duration> for Instant {
    type Output = Self;

    fn add(self, span: Duration) -> Self {
        Self(self.0.saturating_add(span.saturating_micros()))
    }
}

impl Sub for Instant {
    type Output = Duration;

    fn sub(self, earlier: Self) -> Duration {
        self.since(earlier)
    }
}

/// Wall-clock time in milliseconds since the Unix epoch; may jump.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub struct Wall(pub u64);

impl Wall {
    /// Greatest difference of two clocks that counts as agreement.
    pub const TOLERANCE: Duration = Duration::from_mins(1);
    /// Start of 2020. A computer without a clock battery boots with an earlier time.
    const EARLIEST: Self = Self(1_577_836_800_000);

    /// Returns the time since `earlier`; zero if `earlier` is later.
    #[must_use]
    pub fn since(self, earlier: Self) -> Duration {
        Duration::from_millis(self.0.saturating_sub(earlier.0))
    }

    /// Returns `false` for the time of a clock that was not set since its computer started.
    #[must_use]
    pub fn is_set(self) -> bool {
        self >= Self::EARLIEST
    }

    /// Returns `true` if `other` is more than [`Self::TOLERANCE`] ahead of this time. Always
    /// `false` for the time of a clock that is not set.
    #[must_use]
    pub fn is_far_behind(self, other: Self) -> bool {
        self.is_set() && other.since(self) > Self::TOLERANCE
    }
}

impl Add<Duration> for Wall {
    type Output = Self;

    fn add(self, span: Duration) -> Self {
        Self(self.0.saturating_add(span.saturating_millis()))
    }
}

/// Time at which an input is handled, on both clocks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Now {
    /// Monotonic time.
    pub at: Instant,
    pub wall: Wall,
}
