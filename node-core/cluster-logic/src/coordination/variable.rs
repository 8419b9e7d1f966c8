//! Versioned variables with rules and history.
//!
//! The version of a write is the *revision*, or number, of its log entry. A variable keeps its last
//! few writes, so that a reader can catch up from the version that it knows.

use std::collections::VecDeque;

use covey_types::ids::NodeId;
use serde::{Deserialize, Serialize};

use crate::coordination::VariableTerms;

/// State of one variable.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Variable {
    /// Latest write, which holds the current value.
    pub last: VariableWrite,
    /// Previous values, newest last; at most [`Self::HISTORY`].
    pub before: VecDeque<VariableWrite>,
    /// Value rule and permitted writers.
    pub terms: VariableTerms,
    /// Revision of the creation.
    pub created_revision: u64,
    /// Version of the last write dropped from the history, or 0.
    pub compacted_version: u64,
}

/// Write to a variable.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VariableWrite {
    pub value: String,
    /// Revision of the write: monotonic, even if the variable was removed meanwhile.
    pub version: u64,
    /// Node whose user wrote the value.
    pub by: NodeId,
}

impl Variable {
    /// Maximum size of a value in bytes; larger data belongs in a file.
    pub const MAX_LEN: usize = 64 * 1024;
    /// Number of previous writes kept.
    pub const HISTORY: usize = 10;

    pub(super) fn new(last: VariableWrite, terms: VariableTerms) -> Self {
        let created_revision = last.version;
        Self { last, before: VecDeque::new(), terms, created_revision, compacted_version: 0 }
    }

    /// Makes `write` the current value, and moves the former value into the history.
    pub(super) fn write(&mut self, write: VariableWrite) {
        if self.before.len() == Self::HISTORY
            && let Some(oldest) = self.before.pop_front()
        {
            self.compacted_version = oldest.version;
        }

        let previous = std::mem::replace(&mut self.last, write);
        self.before.push_back(previous);
    }

    /// Returns the writes after `version`, oldest first, and whether that list is complete. It is
    /// incomplete if some writes have left the history, or if the variable was removed and
    /// recreated.
    #[must_use]
    pub fn writes_since(&self, version: u64) -> (Vec<&VariableWrite>, bool) {
        let newer_writes = self.all_writes().filter(|write| write.version > version).collect();

        let missed_writes = version < self.compacted_version;
        // Version 0 means that the caller has seen no write, so it cannot have missed a removal.
        let missed_removal = version != 0 && version < self.created_revision;
        let is_complete = !missed_writes && !missed_removal;

        (newer_writes, is_complete)
    }

    /// Returns the size of the current and previous values in bytes.
    #[must_use]
    pub fn bytes(&self) -> usize {
        self.all_writes().map(|write| write.value.len()).sum()
    }

    /// Returns the history and the current value, oldest first.
    fn all_writes(&self) -> impl Iterator<Item = &VariableWrite> {
        self.before.iter().chain([&self.last])
    }
}
