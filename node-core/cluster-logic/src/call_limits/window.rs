//! Sliding-window counter of call results.
//!
//! A circuit breaker uses it to compute the recent failure rate in constant memory. Time is divided
//! into numbered steps, and a ring of slots holds the counts of the latest steps.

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

        // The slot may still hold the counts of a step that has left the window.
        if slot.number != number {
            *slot = WindowSlot { number, ..WindowSlot::default() };
        }

        let count = if failed { &mut slot.failed } else { &mut slot.passed };
        *count = count.saturating_add(1);
    }

    /// Returns the successful and failed calls in the window that ends at `now`.
    pub(super) fn count(&self, now: Instant) -> (u32, u32) {
        // The step is zero until the first call is counted.
        let current_number = now.0.checked_div(self.step).unwrap_or(0);

        let mut passed = 0_u32;
        let mut failed = 0_u32;
        for slot in &self.slots {
            let age = current_number.saturating_sub(slot.number);
            if age < SLOTS as u64 {
                passed = passed.saturating_add(slot.passed);
                failed = failed.saturating_add(slot.failed);
            }
        }

        (passed, failed)
    }

    /// Returns the number of the step that contains `now`. A changed window length clears the
    /// counter.
    fn advance(&mut self, now: Instant, window: Duration) -> u64 {
        let step = (window.saturating_micros() / SLOTS as u64).max(1);
        if step != self.step {
            *self = Self { step, ..Self::default() };
        }

        now.0 / step
    }
}
