//! Replicated counters.

use serde::{Deserialize, Serialize};

/// Value and version of a counter.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counter {
    pub value: i64,
    /// Revision of the last change, that is, the number of its log entry.
    pub version: u64,
}
