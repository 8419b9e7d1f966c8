//! Entries of CRDT variables, and variables local to one node.
//!
//! Each writer of a CRDT variable has an entry of its own. A reader compares the vector clocks of
//! the entries, and resolves concurrent writes with the variable's merge strategy.

use covey_cluster_logic::coordination::{MergeStrategy, ValueRule, VariableTerms};
use covey_types::time::Wall;
use serde::{Deserialize, Serialize};

use crate::records::{VectorClock, WriterId};

/// Entry of one writer for a variable; a later entry replaces the earlier entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum VariableEntry {
    /// Last write of the writer.
    Write(CrdtWrite),
    /// Tombstone of a superseded write. It keeps the write from reappearing, and preserves the
    /// write count so that the writer does not start again from zero.
    Withdrawn {
        /// Number of writes by the writer.
        count: u64,
    },
}

impl VariableEntry {
    /// Returns the number of writes by `writer`.
    #[must_use]
    pub fn count(&self, writer: &WriterId) -> u64 {
        match self {
            Self::Write(write) => write.clock.count(writer),
            Self::Withdrawn { count } => *count,
        }
    }

    /// Returns the size of the value in bytes.
    #[must_use]
    pub fn bytes(&self) -> usize {
        match self {
            Self::Write(write) => write.value.as_ref().map_or(0, String::len),
            Self::Withdrawn { .. } => 0,
        }
    }
}

/// Write of a variable.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CrdtWrite {
    /// Written value; `None`: the variable was removed.
    pub value: Option<String>,
    /// Vector clock of the write, including the write itself.
    pub clock: VectorClock,
    /// Time of the write, by the hybrid clock of the writer.
    pub at: (Wall, u32),
    pub merge: MergeTerms,
}

/// Rules of a CRDT variable: valid values, permitted writers and merge strategy.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MergeTerms {
    /// Value rule and permitted writers.
    pub terms: VariableTerms,
    /// Resolution of concurrent writes.
    pub strategy: MergeStrategy,
}

impl MergeTerms {
    /// Returns `true` if the terms can be satisfied.
    #[must_use]
    pub fn is_valid(&self) -> bool {
        let is_mergeable = match self.strategy {
            // The union of two valid values must be valid too, which only these rules guarantee.
            MergeStrategy::Union => matches!(self.terms.rule, ValueRule::Text | ValueRule::Json),
            MergeStrategy::LastWriteWins
            | MergeStrategy::Max
            | MergeStrategy::Min
            | MergeStrategy::KeepAll => true,
            MergeStrategy::Consensus => false,
        };

        is_mergeable && self.terms.are_valid()
    }
}

/// Variable local to a single node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LocalVariable {
    pub value: String,
    /// Version, which grows with every write. It is taken from the wall clock, because a counter
    /// would start over when the variable is removed and created again, and could then repeat a
    /// version that a client still holds.
    pub version: u64,
    /// Value rule and permitted writers.
    pub terms: VariableTerms,
}
