//! Sums over the last minute in which something was measured.
//!
//! Old values are dropped only when a new one is added. The sums therefore need no timer, and a
//! person who looks long after the last call still sees how slow it was.

use std::{mem, time::Duration};

use tokio::time::Instant;

/// Sums of two consecutive periods, which together cover 30 to 60 seconds of steady activity.
#[derive(Debug, Default)]
pub struct RecentSums<T> {
    /// Start of the current period; `None` before the first value.
    started_at: Option<Instant>,
    current: T,
    previous: T,
}

impl<T: Default> RecentSums<T> {
    /// Short enough that a repaired agent soon stops looking slow.
    const PERIOD: Duration = Duration::from_secs(30);

    /// Returns the sums to which a value measured at `now` is added.
    pub fn at(&mut self, now: Instant) -> &mut T {
        let age = now - *self.started_at.get_or_insert(now);
        if age >= Self::PERIOD {
            let ended = mem::take(&mut self.current);
            self.previous = if age < 2 * Self::PERIOD { ended } else { T::default() };
            self.started_at = Some(now);
        }

        &mut self.current
    }

    /// Returns the sums of both periods.
    pub fn periods(&self) -> [&T; 2] {
        [&self.previous, &self.current]
    }
}
