//! Pace of the periodic snapshots of a folder with large files.
//!
//! Without reflinks, a large file that keeps changing is read while its program is paused. Such
//! snapshots are postponed, so that long pauses take at most a hundredth of the time. Short ones,
//! as for the redo log of a small `MariaDB`, may take a twentieth. A snapshot in which no large file
//! is busy never waits.
//!
//! A fast computer reads even a gibibyte in a short pause, and would do so all day for a few changed
//! bytes. So the size of the busy files sets a minimum interval too.

use std::time::{Duration, Instant};

use covey_blobs::FirstPassOutcome;

/// Time without a change after which a periodic snapshot expects a file to stay unchanged.
const MAX_QUIET_TIME: Duration = Duration::from_secs(2);
/// The same for files that are read so quickly that they fit between two writes.
const MIN_QUIET_TIME: Duration = Duration::from_millis(200);
/// Longest pause that a client hardly notices. It may recur at the default interval of snapshots.
const SHORT_PAUSE: Duration = Duration::from_millis(300);
/// Running time that a program gets for each unit of time in a short pause for large files.
const RUN_TIME_PER_SHORT_PAUSE: u32 = 20;
/// The same for a long pause. In between, the factor grows with the length of the pause.
const RUN_TIME_PER_LONG_PAUSE: u32 = 100;
/// Size of busy files that every snapshot may read again, in MiB. It covers `MariaDB`'s redo log.
const FREE_MIB: u64 = 128;
/// Average rate at which the rest of them is read, in MiB a second.
const MIB_PER_SECOND: u64 = 10;
/// Longest interval that size alone causes, from about a gibibyte. A longer one risks more data than
/// the saved reads are worth.
const MAX_SIZE_INTERVAL: Duration = Duration::from_secs(90);

/// History that decides whether a busy large file postpones a snapshot.
#[derive(Debug, Default)]
pub(super) struct Pace {
    /// Earliest time of the next pause for a large file.
    next_long_pause: Option<Instant>,
    /// Time that the last such pause has spent on reading, if its files were small enough to be
    /// read for every snapshot.
    read_time: Option<Duration>,
    /// Size in bytes of the busy files that the last first pass has left to the pause.
    deferred_bytes: u64,
    /// `true` if the last attempt at a snapshot met a busy large file.
    was_busy: bool,
}

impl Pace {
    /// Returns `true` if a snapshot should rather be postponed than read a large file in a pause.
    ///
    /// A file that is busy for the first time gets the chance to become quiet, because its change
    /// may have been a single one, such as the checkpoint of a database.
    pub(super) fn may_postpone(&self, now: Instant) -> bool {
        !self.was_busy || self.is_recovering(now)
    }

    /// Returns the time without a change after which a large file is read while its program runs.
    /// The read is in vain if a write meets it, so a slow one needs more evidence.
    pub(super) fn quiet_time(&self) -> Duration {
        self.read_time.map_or(MAX_QUIET_TIME, |read_time| {
            read_time.saturating_mul(2).clamp(MIN_QUIET_TIME, MAX_QUIET_TIME)
        })
    }

    /// Returns `true` while the program is owed running time for its last long pause.
    pub(super) fn is_recovering(&self, now: Instant) -> bool {
        self.next_long_pause.is_some_and(|due| now < due)
    }

    /// Records which large files a first pass has found busy.
    pub(super) fn record_first_pass(&mut self, outcome: FirstPassOutcome) {
        (self.was_busy, self.deferred_bytes) = match outcome {
            FirstPassOutcome::Deferred(bytes) => (true, bytes),
            FirstPassOutcome::Postponed => (true, 0),
            FirstPassOutcome::Instant(_)
            | FirstPassOutcome::Stored(_)
            | FirstPassOutcome::Skipped => (false, 0),
        };
    }

    /// Records that a pause has spent `read_time` on large files. Returns the time until the next
    /// such pause.
    pub(super) fn record_long_pause(&mut self, now: Instant, read_time: Duration) -> Duration {
        let factor = (read_time * RUN_TIME_PER_SHORT_PAUSE).as_millis() / SHORT_PAUSE.as_millis();
        let factor = u32::try_from(factor)
            .unwrap_or(u32::MAX)
            .clamp(RUN_TIME_PER_SHORT_PAUSE, RUN_TIME_PER_LONG_PAUSE);

        let excess_mib = (self.deferred_bytes >> 20).saturating_sub(FREE_MIB);
        let size_interval = Duration::from_secs(excess_mib / MIB_PER_SECOND).min(MAX_SIZE_INTERVAL);
        let interval = read_time.saturating_mul(factor).max(size_interval);

        // Files that look quiet between two writes escape the interval, so only those that are known
        // to be small may. The pause for a new or growing file does not tell.
        if self.deferred_bytes > 0 {
            self.read_time = size_interval.is_zero().then_some(read_time);
        }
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
        pace.record_first_pass(FirstPassOutcome::Postponed);
        assert!(!pace.may_postpone(now));

        let interval = pace.record_long_pause(now, Duration::from_secs(2));

        assert_eq!(interval, Duration::from_secs(200));
        assert!(pace.may_postpone(now + Duration::from_secs(199)));
        assert!(!pace.may_postpone(now + interval));
        assert_eq!(pace.quiet_time(), MAX_QUIET_TIME);
    }

    #[test]
    fn short_pause_recurs_at_the_default_interval() {
        let mut pace = Pace::default();
        pace.record_first_pass(FirstPassOutcome::Deferred(96 << 20));

        let interval = pace.record_long_pause(Instant::now(), Duration::from_millis(250));

        assert_eq!(interval, Duration::from_secs(5));
        assert_eq!(pace.quiet_time(), Duration::from_millis(500));
    }

    #[test]
    fn pause_for_a_new_file_does_not_let_it_look_quiet() {
        let mut pace = Pace::default();

        pace.record_long_pause(Instant::now(), Duration::from_millis(250));

        assert_eq!(pace.quiet_time(), MAX_QUIET_TIME);
    }

    #[test]
    fn fast_computer_reads_a_large_database_rarely() {
        for (mib, seconds) in [(328, 20), (1_024, 89), (2_048, 90)] {
            let mut pace = Pace::default();
            pace.record_first_pass(FirstPassOutcome::Deferred(mib << 20));

            let interval = pace.record_long_pause(Instant::now(), Duration::from_millis(250));

            assert_eq!(interval, Duration::from_secs(seconds));
            assert_eq!(pace.quiet_time(), MAX_QUIET_TIME);
        }
    }
}
