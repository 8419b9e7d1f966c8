//! Range of the events that a node holds of one *origin*, the node that numbered them.

use serde::{Deserialize, Serialize};

/// Sequence numbers of the held events of an origin, without gaps.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SeqRange {
    /// Oldest held event; `last + 1` if no event is held.
    pub first: u64,
    /// Latest event ever held; 0 if none.
    pub last: u64,
}

impl Default for SeqRange {
    fn default() -> Self {
        Self { first: 1, last: 0 }
    }
}

impl SeqRange {
    /// Returns the range of all events up to `last`.
    #[must_use]
    pub fn up_to(last: u64) -> Self {
        Self { first: 1, last }
    }

    /// Returns the number of the next event.
    #[must_use]
    pub fn next(&self) -> u64 {
        self.last.saturating_add(1)
    }

    /// Returns the number of held events.
    #[must_use]
    pub fn count(&self) -> u64 {
        self.next().saturating_sub(self.first)
    }
}
