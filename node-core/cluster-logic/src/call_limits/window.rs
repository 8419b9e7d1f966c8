//! Sliding-window counter of call results.

use std::time::Duration;

use covey_types::{DurationExt as _, time::Instant};

/// Successful and failed calls in a window that slides in [`SLOTS`] steps.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct CallWindow {
    slots: [WindowSlot; SLOTS],
    /// Length of a slot in microseconds.
    step: u64,
}

/// Number of slots in a window: each step expires a tenth of the window.
const SLOTS: usize = 10;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct WindowSlot {
    /// Number of the step since time zero.
    number: u64,
    passed: u32,
    failed: u32,
}

impl CallWindow {
    /// Counts a call that ended at `now`.
    pub(super) fn add(&mut self, now: Instant, window: Duration, failed: bool) {
        let number = self.advance(now, window);
        let index = usize::try_from(number).unwrap_or(usize::MAX) % SLOTS;
        let Some(slot) = self.slots.get_mut(index) else { return };
        if slot.number != number {
            *slot = WindowSlot { number, ..WindowSlot::default() };
        }
        let count = if failed { &mut slot.failed } else { &mut slot.passed };
        *count = count.saturating_add(1);
    }

    /// Returns the successful and failed calls in the window that ends at `now`.
    pub(super) fn count(&self, now: Instant) -> (u32, u32) {
        let number = now.0.checked_div(self.step).unwrap_or(0);
        let is_in_window = |slot: &&WindowSlot| number.saturating_sub(slot.number) < SLOTS as u64;
        self.slots.iter().filter(is_in_window).fold((0, 0), |(passed, failed), slot| {
            (passed.saturating_add(slot.passed), failed.saturating_add(slot.failed))
        })
    }

    /// Returns the number of the step that contains `now`. A changed window length clears the
    /// counter.
    fn advance(&mut self, now: Instant, window: Duration) -> u64 {
        let step = window.saturating_micros() / SLOTS as u64;
        let step = step.max(1);
        if step != self.step {
            *self = Self { step, ..Self::default() };
        }
        now.0 / step
    }
}
