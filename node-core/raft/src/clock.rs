//! Raft clock: the shared time against which deadlines in the cluster state are measured.
//!
//! All members must agree on when a deadline in the cluster state has passed, so they cannot use
//! their own clocks. Instead, the leader writes the *Raft clock*, a monotonic time in nanoseconds,
//! into every entry. This clock stands still while the group has no leader.

use std::time::Duration;

use covey_types::DurationExt as _;
use parking_lot::Mutex;
use tokio::time::Instant;

/// Raft clock of the leader.
///
/// The leader takes the clock's value at the start of its term, and advances it by its own
/// monotonic clock. The Raft clock thus never runs backwards or faster than real time, whichever
/// node led before.
#[derive(Debug, Default)]
pub(super) struct LeaderClock(Mutex<Option<LeaderTerm>>);

#[derive(Clone, Copy, Debug)]
struct LeaderTerm {
    term: u64,
    start: Instant,
    /// Value of the Raft clock at `start`, in nanoseconds.
    start_nanos: u64,
}

impl LeaderClock {
    /// Returns the Raft clock while this node leads in `term`. `lower_bound` is the time according
    /// to the applied entries.
    ///
    /// We check the bound on every call, not only when the term starts. A restarted node may become
    /// leader before it has replayed its log, so the first bound can be days too low. Unless the
    /// clock then jumps forward, no deadline would pass for days.
    pub(super) fn now(&self, term: u64, lower_bound: u64) -> u64 {
        let now = Instant::now();
        let mut leader_term = self.0.lock();

        if let Some(current) = *leader_term
            && current.term == term
        {
            let elapsed = now.duration_since(current.start).saturating_nanos();
            let clock = current.start_nanos.saturating_add(elapsed);
            if clock > lower_bound {
                return clock;
            }
        }

        *leader_term = Some(LeaderTerm { term, start: now, start_nanos: lower_bound });
        lower_bound
    }

    /// Makes the next call of [`Self::now`] start again from its lower bound, as in a new term.
    pub(super) fn restart(&self) {
        *self.0.lock() = None;
    }
}

/// Time since an entry last advanced the Raft clock, counted only while the group has a leader.
///
/// A new leader adds this time to the clock in the last entry. Otherwise each change of leader
/// would lose it, and in an idle cluster a deadline might never pass. Time without a leader does
/// not count, because no client could have met a deadline then.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct IdleTime {
    /// Time accumulated up to the last call of [`Self::record_leader`].
    accumulated: Duration,
    /// Time of that call; `None` if the group had no leader then.
    since: Option<Instant>,
}

impl IdleTime {
    /// Starts counting from zero, after an entry has advanced the Raft clock.
    pub(super) fn begin() -> Self {
        Self { accumulated: Duration::ZERO, since: Some(Instant::now()) }
    }

    /// Records whether the group has a leader. If it has, the time until the next call counts.
    pub(super) fn record_leader(&mut self, has_leader: bool) {
        self.accumulated = self.elapsed();
        self.since = if has_leader { Some(Instant::now()) } else { None };
    }

    /// Returns the time in nanoseconds.
    pub(super) fn nanos(self) -> u64 {
        self.elapsed().saturating_nanos()
    }

    /// Returns `true` if a new entry advances the Raft clock by noticeably more than this node has
    /// counted since the previous entry.
    pub(super) fn lags_behind(self, advance_nanos: u64) -> bool {
        /// Exceeds the usual variation in the delay of entries.
        const TOLERANCE: Duration = Duration::from_secs(1);

        Duration::from_nanos(advance_nanos).saturating_sub(self.elapsed()) > TOLERANCE
    }

    fn elapsed(self) -> Duration {
        match self.since {
            Some(since) => self.accumulated.saturating_add(since.elapsed()),
            None => self.accumulated,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn entry_reveals_missed_time() {
        let idle = IdleTime::begin();
        tokio::time::advance(Duration::from_secs(5)).await;

        assert!(!idle.lags_behind(5_100_000_000));
        assert!(idle.lags_behind(100_000_000_000));
    }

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
            idle.record_leader(has_leader);
            tokio::time::advance(Duration::from_secs(seconds)).await;
        }

        assert_eq!(idle.nanos(), 5_000_000_000);
    }
}
