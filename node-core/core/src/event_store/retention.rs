//! Retention of events.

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
    /// A month, to cover a holiday; and about three million events, which fit on a phone.
    fn default() -> Self {
        Self { age: Duration::from_hours(30 * 24), bytes: 1 << 30 }
    }
}

/// Schedule of the retention.
#[derive(Clone, Copy, Debug)]
pub(super) struct Schedule {
    pub(super) retention: Retention,
    due: Instant,
    /// `true` while the disk drops events.
    busy: bool,
    /// Time by which ages were last judged.
    trusted: Now,
}

impl Schedule {
    /// Interval between checks, in addition to the reports of growth.
    const INTERVAL: Duration = Duration::from_secs(60);

    /// Factor by which the trusted time may outrun the monotonic clock. It is enough to catch up on
    /// the hours in which a computer sleeps or is off.
    const CATCH_UP_FACTOR: u32 = 4;
    /// Gap between two events after which dates are trusted only once they span as long.
    const MAX_TRUSTED_GAP: Duration = Duration::from_hours(24);

    /// Starts with the `dates` of the latest events on disk.
    pub(super) fn new(now: Now, retention: Retention, dates: impl Iterator<Item = Wall>) -> Self {
        let mut dates: Vec<Wall> = dates.filter(|date| date.is_set()).collect();
        dates.sort_unstable();
        let latest = dates.last().copied().unwrap_or(now.wall);
        let before_leap = dates.iter().zip(dates.iter().skip(1)).find(|(before, after)| {
            after.since(**before) > Self::MAX_TRUSTED_GAP
                && latest.since(**after) < Self::MAX_TRUSTED_GAP
        });
        let wall = before_leap.map_or(latest, |(before, _)| *before);
        Self { retention, due: now.at + Self::INTERVAL, busy: false, trusted: Now { wall, ..now } }
    }

    /// Returns a time that follows the wall clock forwards, at a bounded rate.
    pub(super) fn trusted_time(&self, now: Now) -> Wall {
        let most = self.trusted.wall + now.at.since(self.trusted.at) * Self::CATCH_UP_FACTOR;
        now.wall.clamp(self.trusted.wall, most)
    }

    /// Schedules the next check at once.
    pub(super) fn schedule_now(&mut self, now: Now) {
        self.due = now.at;
    }

    /// Records the end of a run; `more` schedules the next run at once.
    pub(super) fn done(&mut self, now: Now, more: bool) {
        self.busy = false;
        self.due = if more { now.at } else { now.at + Self::INTERVAL };
    }

    /// Returns the conditions if a run is due; `own` limits the dropped events of this node.
    pub(super) fn take_due(&mut self, now: Now, me: NodeId, last: u64) -> Option<Expiry> {
        if self.busy || now.at < self.due {
            return None;
        }
        self.busy = true;
        let age = self.retention.age.saturating_millis();
        self.trusted = Now { wall: self.trusted_time(now), ..now };
        let before = Wall(self.trusted.wall.min(now.wall).0.saturating_sub(age));
        Some(Expiry { before, bytes: self.retention.bytes, own: (me, last) })
    }

    pub(super) fn next_timeout(&self) -> Option<Instant> {
        (!self.busy).then_some(self.due)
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
    fn right_clock_is_trusted() {
        assert_eq!(horizon(&[Wall(5), TODAY], TODAY + MINUTE), TODAY + 2 * MINUTE);
    }

    #[test]
    fn clock_a_year_ahead_ages_no_event_also_after_a_restart() {
        assert_eq!(horizon(&[TODAY], TODAY + YEAR), TODAY + 4 * MINUTE);
        assert_eq!(horizon(&[TODAY, TODAY + YEAR], TODAY + YEAR), TODAY + 4 * MINUTE);
    }
}
