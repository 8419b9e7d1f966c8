//! Retention of events: when the oldest are dropped, and up to which date.
//!
//! A wall clock that jumps ahead would make every event look expired. Ages are therefore measured
//! against a *trusted time*, which follows the wall clock only at a bounded rate. The deletion
//! itself is left to the node's database.

use std::time::Duration;

use covey_types::{
    DurationExt as _,
    ids::NodeId,
    time::{Instant, Now, Wall},
};

use crate::outbox::Expiry;

/// Retention limits of events.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Retention {
    /// Maximum age of an event.
    pub age: Duration,
    /// Maximum size of all events on disk, in bytes; beyond it, the oldest are dropped.
    pub bytes: u64,
}

impl Default for Retention {
    /// Returns an age of a month, which covers a holiday, and a size of about three million events,
    /// which fits on a phone.
    fn default() -> Self {
        Self { age: Duration::from_hours(30 * 24), bytes: 1 << 30 }
    }
}

/// Decides when the database next deletes old events (a *run*), and keeps the trusted time.
#[derive(Clone, Copy, Debug)]
pub(super) struct Schedule {
    pub(super) retention: Retention,
    /// Time of the next run.
    due: Instant,
    /// `true` while the disk drops events.
    is_running: bool,
    /// Trusted time at the last run, from which the trusted time advances.
    trusted: Now,
}

impl Schedule {
    /// Interval between runs. The database also triggers a run when it has grown considerably.
    const INTERVAL: Duration = Duration::from_secs(60);

    /// Factor by which the trusted time may outrun the monotonic clock. It is enough to catch up on
    /// the hours in which a computer sleeps or is off.
    const CATCH_UP_FACTOR: u32 = 4;
    /// A longer gap between two consecutive events suggests that the clock has jumped. The new
    /// dates are trusted only after events have kept using them for this long.
    const MAX_TRUSTED_GAP: Duration = Duration::from_hours(24);

    /// Starts with the `dates` of the latest events on disk. The trusted time starts at the latest
    /// date, or at the last date before a recent jump of the clock.
    pub(super) fn new(now: Now, retention: Retention, dates: impl Iterator<Item = Wall>) -> Self {
        let mut dates: Vec<Wall> = dates.filter(|date| date.is_set()).collect();
        dates.sort_unstable();
        let latest = dates.last().copied().unwrap_or(now.wall);

        let mut wall = latest;
        for (&before, &after) in dates.iter().zip(dates.iter().skip(1)) {
            let is_jump = after.since(before) > Self::MAX_TRUSTED_GAP;
            let is_recent = latest.since(after) < Self::MAX_TRUSTED_GAP;
            if is_jump && is_recent {
                wall = before;
                break;
            }
        }

        Self {
            retention,
            due: now.at + Self::INTERVAL,
            is_running: false,
            trusted: Now { wall, ..now },
        }
    }

    /// Returns a time that follows the wall clock forwards, at a bounded rate.
    pub(super) fn trusted_time(&self, now: Now) -> Wall {
        let upper_bound = self.trusted.wall + now.at.since(self.trusted.at) * Self::CATCH_UP_FACTOR;
        now.wall.clamp(self.trusted.wall, upper_bound)
    }

    /// Schedules the next check at once.
    pub(super) fn schedule_now(&mut self, now: Now) {
        self.due = now.at;
    }

    /// Records the end of a run; `has_more` schedules the next run at once.
    pub(super) fn on_run_finished(&mut self, now: Now, has_more: bool) {
        self.is_running = false;
        self.due = if has_more { now.at } else { now.at + Self::INTERVAL };
    }

    /// Returns the limits for a run of the retention, if one is due. Events of the node `me` are
    /// dropped only up to the number `last`.
    pub(super) fn take_due(&mut self, now: Now, me: NodeId, last: u64) -> Option<Expiry> {
        if self.is_running || now.at < self.due {
            return None;
        }

        self.is_running = true;
        self.trusted = Now { wall: self.trusted_time(now), ..now };

        // An event has to be old by both the trusted time and the wall clock.
        let reference = self.trusted.wall.min(now.wall);
        let before = Wall(reference.0.saturating_sub(self.retention.age.saturating_millis()));
        Some(Expiry { before, bytes: self.retention.bytes, own: (me, last) })
    }

    /// Returns the time of the next run; `None` while a run is under way.
    pub(super) fn next_timeout(&self) -> Option<Instant> {
        if self.is_running { None } else { Some(self.due) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TODAY: Wall = Wall(1_750_000_000_000);
    const YEAR: Duration = Duration::from_hours(365 * 24);
    const MINUTE: Duration = Duration::from_mins(1);

    /// Returns the date before which a node drops events a minute after its start, at `wall`.
    fn horizon(dates: &[Wall], wall: Wall) -> Wall {
        let start = Now { at: Instant(0), wall };
        let retention = Retention { age: Duration::ZERO, bytes: 0 };
        let mut schedule = Schedule::new(start, retention, dates.iter().copied());
        let now = Now { at: start.at + MINUTE, wall: wall + MINUTE };
        schedule.take_due(now, NodeId([1; 32]), 0).unwrap().before
    }

    #[test]
    fn correct_clock_is_trusted() {
        assert_eq!(horizon(&[Wall(5), TODAY], TODAY + MINUTE), TODAY + 2 * MINUTE);
    }

    #[test]
    fn clock_a_year_ahead_ages_no_event_also_after_a_restart() {
        assert_eq!(horizon(&[TODAY], TODAY + YEAR), TODAY + 4 * MINUTE);
        assert_eq!(horizon(&[TODAY, TODAY + YEAR], TODAY + YEAR), TODAY + 4 * MINUTE);
    }
}
