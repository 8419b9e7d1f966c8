//! Timer that batches local changes, so that a burst of writes causes few gossip messages.

use covey_types::{
    limits::{PUSH_DELAY, PUSH_INTERVAL},
    time::Instant,
};

/// Push timer: a single change is pushed after [`PUSH_DELAY`]; further changes are batched, with at
/// least [`PUSH_INTERVAL`] between pushes.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct PushTimer {
    /// Time of the next push; `None` while nothing has changed.
    due: Option<Instant>,
    /// End of the pause after the last push.
    earliest: Instant,
}

impl PushTimer {
    /// Schedules a push for a new change.
    pub(super) fn on_change(&mut self, now: Instant) {
        self.due.get_or_insert(self.earliest.max(now + PUSH_DELAY));
    }

    /// Returns the time of the next push.
    pub(super) fn due(&self) -> Option<Instant> {
        self.due
    }

    /// Returns `true` if a push is due, and starts the next interval.
    pub(super) fn take_due(&mut self, now: Instant) -> bool {
        if self.due.is_none_or(|due| now < due) {
            return false;
        }

        self.due = None;
        self.earliest = now + PUSH_INTERVAL;
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn single_change_waits_only_for_the_delay() {
        let mut timer = PushTimer::default();
        for at in [0, 1_000_000] {
            timer.on_change(Instant(at));
            assert_eq!(timer.due(), Some(Instant(at) + PUSH_DELAY));
            assert!(!timer.take_due(Instant(at)));
            assert!(timer.take_due(Instant(at) + PUSH_DELAY));
        }
    }

    #[test]
    fn continuous_changes_are_pushed_once_per_interval() {
        let mut timer = PushTimer::default();
        let end = Instant::default() + PUSH_INTERVAL * 100;
        let pushes = (0..end.0).step_by(100).filter(|at| {
            timer.on_change(Instant(*at));
            timer.take_due(Instant(*at))
        });
        assert_eq!(pushes.count(), 100);
    }
}
