//! Replicated counters.

use serde::{Deserialize, Serialize};

/// Value and version of a counter.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counter {
    pub value: i64,
    /// Revision of the last change.
    pub version: u64,
}
