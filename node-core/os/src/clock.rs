//! Clocks of the machine.
//!
//! The state machines of a node never read a clock. The code that drives them reads the time here,
//! and passes it in with each input. Monotonic time comes from Tokio, so that it stays in step with
//! the runtime's timers.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use covey_types::{DurationExt as _, Instant, Now, Wall};

/// Clock of a node: microseconds since its start, and the wall clock.
#[derive(Clone, Copy, Debug)]
pub struct Clock {
    start: tokio::time::Instant,
}

impl Clock {
    /// Starts a clock at zero.
    #[must_use]
    pub fn start() -> Self {
        Self { start: tokio::time::Instant::now() }
    }

    /// Returns the current time on both clocks.
    #[must_use]
    pub fn now(&self) -> Now {
        Now { at: self.at(tokio::time::Instant::now()), wall: wall() }
    }

    /// Converts a time of the runtime's timers to this clock.
    #[must_use]
    pub fn at(&self, instant: tokio::time::Instant) -> Instant {
        Instant::default() + instant.saturating_duration_since(self.start)
    }

    /// Converts `at` to a time of the runtime's timers.
    #[must_use]
    pub fn deadline(&self, at: Instant) -> tokio::time::Instant {
        self.start + Duration::from_micros(at.0)
    }
}

/// Returns the wall clock; times before 1970 are returned as 1970.
#[must_use]
pub fn wall() -> Wall {
    Wall(wall_micros() / 1_000)
}

/// Returns the wall clock in microseconds since the Unix epoch, as needed for the spans of traces.
#[must_use]
pub fn wall_micros() -> u64 {
    let since_epoch = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    since_epoch.saturating_micros()
}

/// Returns the time since boot, including sleep; identical in all processes of the machine.
#[cfg(unix)]
#[must_use]
pub fn uptime() -> Duration {
    use rustix::time::{ClockId, clock_gettime};

    #[cfg(target_os = "linux")]
    const CLOCK: ClockId = ClockId::Boottime;
    // On macOS, the monotonic clock continues while the machine sleeps.
    #[cfg(not(target_os = "linux"))]
    const CLOCK: ClockId = ClockId::Monotonic;

    Duration::try_from(clock_gettime(CLOCK)).unwrap_or_default()
}

/// Returns the time since boot, including sleep; identical in all processes of the machine.
#[cfg(windows)]
#[must_use]
pub fn uptime() -> Duration {
    Duration::from_millis(winsafe::GetTickCount64())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn clock_counts_microseconds_from_its_start() {
        let clock = Clock::start();

        tokio::time::advance(Duration::from_millis(3)).await;

        assert_eq!(clock.now().at, Instant(3_000));
        assert_eq!(
            clock.deadline(Instant(5_000)),
            tokio::time::Instant::now() + Duration::from_millis(2)
        );
    }
}
