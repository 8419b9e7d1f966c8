//! Versions of the Raft log, by which two nodes decide whether they may share one.
//!
//! A node that lacks a kind of entry, or a field of one, would apply the log differently from the
//! others. `docs/internals/wire-format.md` says when a release raises each number.

use serde::{Deserialize, Serialize};

/// Log versions that a node states in its hellos and heartbeats.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogVersion {
    /// Newest version of the entries that the node may send, including those that it passes on.
    pub writes: u16,
    /// Newest version that the node applies correctly.
    pub applies: u16,
}

impl LogVersion {
    /// Versions of this build.
    pub const CURRENT: Self = Self::FIRST;
    /// Versions of a node that states none.
    pub const FIRST: Self = Self { writes: 1, applies: 1 };

    /// Returns `true` if `other` may send entries that this node cannot apply.
    #[must_use]
    pub const fn is_behind(self, other: Self) -> bool {
        self.applies < other.writes
    }

    /// Returns `true` if each of the two nodes applies all entries of the other.
    #[must_use]
    pub const fn matches(self, other: Self) -> bool {
        !self.is_behind(other) && !other.is_behind(self)
    }
}

impl Default for LogVersion {
    fn default() -> Self {
        Self::FIRST
    }
}
