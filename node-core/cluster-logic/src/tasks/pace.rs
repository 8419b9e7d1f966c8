//! Throughput estimate of an agent.
//!
//! The dispatcher uses this estimate to decide how many tasks may wait at an agent, and an auction
//! uses it to turn a price per second into the price of a task.

use serde::{Deserialize, Serialize};

/// Mean busy time of an agent per completed task.
///
/// We estimate the time for `n` tasks as `n` times this interval. Latency would not work for that:
/// it already includes the wait behind other tasks, and it ignores that an agent may run several
/// tasks in parallel.
///
/// When a task ends, we add the time since it started or since the previous task ended, whichever
/// is shorter. Single samples mean little: if one log entry ends three tasks, the first gets all
/// the time and the other two get none. So we keep totals, and divide busy time by completed tasks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CompletionInterval {
    /// Busy time in microseconds.
    busy_us: u64,
    /// Number of tasks completed in that time.
    done: u32,
    /// Raft clock at which the latest attempt ended, in nanoseconds; 0 if none has ended yet.
    ended: u64,
}

impl CompletionInterval {
    /// Number of completed tasks at which both totals are halved, so that old samples fade. The
    /// mean thus covers at least 16 tasks, and follows a change of speed after about 32.
    const DECAY_SAMPLES: u32 = 32;
    /// Minimum number of completed tasks for a forecast: a single short task says little about the
    /// next.
    const MIN_SAMPLES: u32 = 8;
    /// Idle time after which an agent counts as twice as fast, in nanoseconds. A formerly slow
    /// agent is thus tried again after about a minute without tasks.
    const IDLE_HALF_LIFE: u64 = 60_000_000_000;

    /// Records the completion of a task that started at `since`.
    pub(super) fn record_completion(&mut self, since: u64, clock: u64) {
        let back_off = 0;
        self.add_busy_time(since, clock, back_off);
        self.done += 1;

        if self.done >= Self::DECAY_SAMPLES {
            self.busy_us /= 2;
            self.done /= 2;
        }
    }

    /// Records a failed attempt that started at `since`. The busy time grows by the elapsed time
    /// plus `back_off`, the delay until the next attempt in nanoseconds.
    /// No completion is counted, so an agent that fails often looks slow.
    pub(super) fn record_failure(&mut self, since: u64, clock: u64, back_off: u64) {
        self.add_busy_time(since, clock, back_off);
    }

    /// Returns the mean time per task in microseconds; `None` if no attempt has ended yet. The
    /// estimate shrinks with `idle`, the nanoseconds for which the agent has had no task.
    #[must_use]
    pub fn value(&self, idle: u64) -> Option<u64> {
        if self.ended == 0 {
            return None;
        }

        let mean = u128::from(self.busy_us / u64::from(self.done.max(1)));
        let half_life = u128::from(Self::IDLE_HALF_LIFE);
        let decayed_mean = mean * half_life / (half_life + u128::from(idle));

        Some(u64::try_from(decayed_mean).unwrap_or(u64::MAX).max(1))
    }

    /// Returns the number of tasks that the agent completes within `span_us` microseconds; 0 before
    /// enough tasks were measured.
    #[must_use]
    pub fn tasks_within(&self, span_us: u64) -> u32 {
        if self.done < Self::MIN_SAMPLES {
            return 0;
        }

        let mean = self.busy_us / u64::from(self.done);
        u32::try_from(span_us / mean.max(1)).unwrap_or(u32::MAX)
    }

    /// Adds the busy time of an attempt that ran from `since` to `clock`, plus `back_off`.
    fn add_busy_time(&mut self, since: u64, clock: u64, back_off: u64) {
        // The time up to the previous end has been counted already.
        let busy_since = since.max(self.ended);
        let elapsed = clock.saturating_sub(busy_since).saturating_add(back_off);
        self.busy_us = self.busy_us.saturating_add(elapsed / 1_000);

        // 0 means unmeasured, so an end at clock 0 is stored as 1.
        self.ended = self.ended.max(clock).max(1);
    }
}
