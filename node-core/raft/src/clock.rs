//! Raft clock, as advanced by the leader, and the time between two entries.

use std::time::Duration;

use covey_types::DurationExt as _;
use parking_lot::Mutex;
use tokio::time::Instant;

/// Continues the Raft clock from its value at the start of the term, by the monotonic clock of this
/// node: never backwards, and never faster than time, whichever node led before.
#[derive(Debug, Default)]
pub(super) struct LeaderClock(Mutex<Option<LeaderTerm>>);

#[derive(Clone, Copy, Debug)]
struct LeaderTerm {
    term: u64,
    start: Instant,
    /// Value of the Raft clock at that moment, in nanoseconds.
    from: u64,
}

impl LeaderClock {
    /// Returns the Raft clock while this node leads in `term`; `reached` is a lower bound from the
    /// applied entries.
    ///
    /// A restarted node may lead before it has applied its log: the first bound can be days behind
    /// the last entry, and all deadlines would wait until the clock has caught up.
    pub(super) fn now(&self, term: u64, reached: u64) -> u64 {
        let now = Instant::now();
        let mut led = self.0.lock();
        let clock = match *led {
            Some(LeaderTerm { term: of, start, from }) if of == term => {
                from.saturating_add(nanos(now.duration_since(start)))
            }
            Some(_) | None => 0,
        };
        if clock > reached {
            return clock;
        }
        *led = Some(LeaderTerm { term, start: now, from: reached });
        reached
    }

    /// Continues from the earlier entries at the next call of [`Self::now`], as for a new term.
    pub(super) fn restart(&self) {
        *self.0.lock() = None;
    }
}

/// Time under a leader since an entry advanced the Raft clock.
///
/// Deadlines thus pass even if leaders change more often than entries are written. Time without a
/// leader does not count, because no client could meet a deadline then.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct IdleTime {
    /// Time until the last call of [`Self::note`].
    counted: Duration,
    /// Time of that call; `None` if the group had no leader then.
    since: Option<Instant>,
}

impl IdleTime {
    /// Begins after an entry.
    pub(super) fn begin() -> Self {
        Self { counted: Duration::ZERO, since: Some(Instant::now()) }
    }

    /// Records whether the group has a leader. If it has, the time until the next call counts.
    pub(super) fn note(&mut self, has_leader: bool) {
        *self = Self { counted: self.time(), since: has_leader.then(Instant::now) };
    }

    /// Returns the time in nanoseconds.
    pub(super) fn nanos(self) -> u64 {
        nanos(self.time())
    }

    fn time(self) -> Duration {
        self.counted.saturating_add(self.since.map_or(Duration::ZERO, |since| since.elapsed()))
    }
}

fn nanos(time: Duration) -> u64 {
    time.saturating_nanos()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn clock_resumes_from_the_replicated_time_and_advances() {
        let clock = LeaderClock::default();

        let first = clock.now(1, 5_000);
        tokio::time::advance(Duration::from_micros(2)).await;
        let second = clock.now(1, 5_000);
        tokio::time::advance(Duration::from_secs(9)).await;
        let later = clock.now(3, 7_500);

        clock.restart();
        let restarted = clock.now(3, 8_000);

        assert_eq!([first, second, later, restarted], [5_000, 7_000, 7_500, 8_000]);
    }

    #[tokio::test(start_paused = true)]
    async fn clock_catches_up_with_entries_applied_after_the_first_call() {
        let clock = LeaderClock::default();

        let first = clock.now(1, 0);
        let applied = clock.now(1, 60_000);
        tokio::time::advance(Duration::from_micros(2)).await;
        let later = clock.now(1, 60_000);

        assert_eq!([first, applied, later], [0, 60_000, 62_000]);
    }

    #[tokio::test(start_paused = true)]
    async fn time_without_a_leader_does_not_count() {
        let mut idle = IdleTime::begin();

        for (has_leader, seconds) in [(true, 2), (false, 3_600), (true, 3)] {
            idle.note(has_leader);
            tokio::time::advance(Duration::from_secs(seconds)).await;
        }

        assert_eq!(idle.nanos(), 5_000_000_000);
    }
}
