//! Entries and value of a PN-counter.
//!
//! Each writer sums its increments and its decrements in an entry of its own, so concurrent changes
//! never conflict. The value of the counter is the sum over all entries.

use serde::{Deserialize, Serialize};

/// Changes of a counter by a single writer; all fields only grow.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CounterEntry {
    /// Sum of all increments.
    pub added: u64,
    /// Sum of all decrements.
    pub taken: u64,
    /// Number of increments and decrements.
    pub changes: u64,
}

/// Changes of a counter by all writers, as far as known.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CounterTotal {
    /// Current value. Each side of a partition checks the bounds separately, so the merged value
    /// may exceed them.
    pub value: i128,
    /// Number of increments and decrements.
    pub changes: u64,
}

impl CounterEntry {
    /// Returns the entry after adding `delta`, or `None` on overflow.
    #[must_use]
    pub fn change(mut self, delta: i64) -> Option<Self> {
        let amount = delta.unsigned_abs();
        if delta < 0 {
            self.taken = self.taken.checked_add(amount)?;
        } else {
            self.added = self.added.checked_add(amount)?;
        }

        self.changes = self.changes.checked_add(1)?;
        Some(self)
    }

    /// Returns the sum of all changes.
    #[must_use]
    pub fn value(self) -> i128 {
        i128::from(self.added) - i128::from(self.taken)
    }
}

impl FromIterator<CounterEntry> for CounterTotal {
    fn from_iter<T: IntoIterator<Item = CounterEntry>>(entries: T) -> Self {
        let mut total = Self::default();
        for entry in entries {
            total.value += entry.value();
            total.changes = total.changes.saturating_add(entry.changes);
        }
        total
    }
}
