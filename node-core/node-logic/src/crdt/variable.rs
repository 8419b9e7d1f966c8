//! Writes of a CRDT variable, and their merge.
//!
//! Each writer has one entry, which holds its latest write and a vector clock of the writes that it
//! had seen. A write is *superseded* once another writer has seen it and then written. The
//! writes that remain are concurrent, and the variable's strategy merges their values. A writer
//! *withdraws* its superseded write by replacing it with a tombstone.

use std::collections::BTreeMap;

use covey_cluster_logic::coordination::MergeStrategy;

use crate::records::{CrdtWrite, MergeTerms, SharedValue, VariableEntry, VectorClock, WriterId};

/// Merged state of a variable.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MergedValue {
    /// Current value; `None` while concurrent writes conflict.
    pub value: Option<String>,
    /// Writes that are not superseded, newest last; several if concurrent.
    pub writes: Vec<(WriterId, CrdtWrite)>,
    /// Write permissions, value rule and merge strategy, taken from the latest of these writes.
    pub merge: MergeTerms,
}

/// Entries of all writers for one variable.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct VariableEntries {
    pub(super) by_writer: BTreeMap<WriterId, VariableEntry>,
}

impl VariableEntries {
    /// Returns the number of known writes, which grows with every received write.
    pub(super) fn version(&self) -> u64 {
        self.by_writer
            .iter()
            .map(|(writer, entry)| entry.count(writer))
            .fold(0, u64::saturating_add)
    }

    /// Returns the number of times that `writer` has written the variable.
    pub(super) fn write_count(&self, writer: WriterId) -> u64 {
        self.by_writer.get(&writer).map_or(0, |entry| entry.count(&writer))
    }

    /// Iterates over the writes that have not been withdrawn.
    fn writes(&self) -> impl Iterator<Item = (WriterId, &CrdtWrite)> {
        self.by_writer.iter().filter_map(|(writer, entry)| match entry {
            VariableEntry::Write(write) => Some((*writer, write)),
            VariableEntry::Withdrawn { .. } => None,
        })
    }

    /// Returns the writes that no other known write supersedes, newest last.
    fn current_writes(&self) -> Vec<(WriterId, &CrdtWrite)> {
        let mut current: Vec<_> = self
            .writes()
            .filter(|(writer, _)| !self.is_superseded(*writer))
            .collect();

        // The writer breaks ties, so that all nodes arrive at the same order and the same value.
        current.sort_by_key(|(writer, write)| (write.at, *writer));
        current
    }

    /// Returns `true` if another write supersedes the write of `writer`.
    pub(super) fn is_superseded(&self, writer: WriterId) -> bool {
        let has_write = matches!(self.by_writer.get(&writer), Some(VariableEntry::Write(_)));
        if !has_write {
            return false;
        }

        // A clock that has reached this count shows that its writer had seen the write.
        let count = self.write_count(writer);
        self.writes()
            .any(|(other, write)| other != writer && write.clock.count(&writer) >= count)
    }

    /// Merges all writes; `None` if the variable does not exist.
    pub(super) fn read(&self) -> Option<MergedValue> {
        let current = self.current_writes();
        let (_, latest) = current.last()?;
        let is_latest_a_removal = latest.value.is_none();

        // A removal is a write without a value. If only removals are left, the variable is gone.
        let mut writes = Vec::new();
        let mut values: Vec<&str> = Vec::new();
        for (writer, write) in current {
            if let Some(value) = write.value.as_deref() {
                values.push(value);
                writes.push((writer, write.clone()));
            }
        }
        let (_, latest_with_value) = writes.last()?;
        let merge = latest_with_value.merge.clone();

        // A removal wins over concurrent writes only under `LastWriteWins`, and only if it is the
        // latest.
        if merge.strategy == MergeStrategy::LastWriteWins && is_latest_a_removal {
            return None;
        }

        let value = merge.strategy.merge(&values);
        Some(MergedValue { value, writes, merge })
    }

    /// Returns the vector clock for a write that supersedes all known writes.
    ///
    /// Withdrawn writes are left out, because their tombstones keep them from reappearing.
    pub(super) fn clock(&self, writer: WriterId) -> VectorClock {
        let mut clock = VectorClock::default();
        for (other_writer, entry) in &self.by_writer {
            if let VariableEntry::Write(write) = entry {
                clock.merge(&write.clock);
            }
            clock.observe(*other_writer, entry.count(other_writer));
        }

        // The writer's own count always stays, because the new write continues it.
        clock.prune(|other_writer| *other_writer != writer && self.is_withdrawn(other_writer));
        clock.increment(writer);
        clock
    }

    fn is_withdrawn(&self, writer: &WriterId) -> bool {
        matches!(self.by_writer.get(writer), Some(VariableEntry::Withdrawn { .. }))
    }
}

/// Returns the variable entry in a shared value; `None` for any other kind of value.
pub(super) fn variable_entry(value: &SharedValue) -> Option<&VariableEntry> {
    if let SharedValue::Variable(entry) = value {
        Some(entry)
    } else {
        None
    }
}
