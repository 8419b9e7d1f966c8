//! Pace of the periodic snapshots of a folder with large files.
//!
//! Without reflinks, a large file that keeps changing is read while its program is paused. Such
//! snapshots are postponed, so that these pauses take at most a hundredth of the time. A snapshot
//! in which no large file is busy, as when only the log of a database has changed, never waits.

use std::time::{Duration, Instant};

/// Time without a change after which a periodic snapshot expects a file to stay unchanged.
pub(super) const QUIET_TIME: Duration = Duration::from_secs(2);
/// Running time that a program gets for each unit of time that it was paused for large files.
const RUN_TIME_PER_PAUSE: u32 = 100;

/// History that decides whether a busy large file postpones a snapshot.
#[derive(Debug, Default)]
pub(super) struct Pace {
    /// Earliest time of the next pause for a large file.
    next_long_pause: Option<Instant>,
    /// `true` if the last attempt at a snapshot met a busy large file.
    pub(super) was_busy: bool,
}

impl Pace {
    /// Returns `true` if a snapshot should rather be postponed than read a large file in a pause.
    ///
    /// A file that is busy for the first time gets the chance to become quiet, because its change
    /// may have been a single one, such as the checkpoint of a database.
    pub(super) fn may_postpone(&self, now: Instant) -> bool {
        !self.was_busy || self.is_recovering(now)
    }

    /// Returns `true` while the program is owed running time for its last long pause.
    pub(super) fn is_recovering(&self, now: Instant) -> bool {
        self.next_long_pause.is_some_and(|due| now < due)
    }

    /// Records that a pause has spent `read_time` on large files. Returns the time until the next
    /// such pause.
    pub(super) fn record_long_pause(&mut self, now: Instant, read_time: Duration) -> Duration {
        let interval = read_time.saturating_mul(RUN_TIME_PER_PAUSE);
        self.next_long_pause = now.checked_add(interval);
        interval
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn busy_file_pauses_its_program_for_a_hundredth_of_the_time() {
        let now = Instant::now();
        let mut pace = Pace::default();
        assert!(pace.may_postpone(now));
        pace.was_busy = true;
        assert!(!pace.may_postpone(now));

        let interval = pace.record_long_pause(now, Duration::from_millis(700));

        assert_eq!(interval, Duration::from_secs(70));
        assert!(pace.may_postpone(now + Duration::from_secs(69)));
        assert!(!pace.may_postpone(now + interval));
    }
}
