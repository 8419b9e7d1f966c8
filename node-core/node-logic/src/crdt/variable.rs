//! Writes of a CRDT variable, and their merge.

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
    /// Terms, from the latest of these writes.
    pub merge: MergeTerms,
}

/// Entries of all writers for one variable.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct VariableEntries(pub(super) BTreeMap<WriterId, VariableEntry>);

impl VariableEntries {
    /// Returns the number of known writes, which grows with every received write.
    pub(super) fn version(&self) -> u64 {
        self.0.iter().map(|(writer, entry)| entry.count(writer)).fold(0, u64::saturating_add)
    }

    /// Returns the writes that no other known write supersedes, newest last.
    fn current_writes(&self) -> Vec<(WriterId, &CrdtWrite)> {
        let writes = || self.0.iter().filter_map(|(writer, entry)| write_of(*writer, entry));
        let is_superseded = |writer: WriterId| {
            let count = self.0.get(&writer).map_or(0, |entry| entry.count(&writer));
            writes().any(|(other_writer, write)| {
                other_writer != writer && write.clock.count(&writer) >= count
            })
        };
        let mut current: Vec<_> = writes().filter(|(writer, _)| !is_superseded(*writer)).collect();
        current.sort_by_key(|(writer, write)| (write.at, *writer));
        current
    }

    /// Returns `true` if another write supersedes the write of `writer`.
    pub(super) fn is_superseded(&self, writer: WriterId) -> bool {
        matches!(self.0.get(&writer), Some(VariableEntry::Write(_)))
            && self.current_writes().iter().all(|(current_writer, _)| *current_writer != writer)
    }

    /// Merges all writes; `None` if the variable does not exist.
    pub(super) fn read(&self) -> Option<MergedValue> {
        let current = self.current_writes();
        let (_, last) = current.last()?;
        let merge = match current.iter().rev().find(|(_, write)| write.value.is_some()) {
            Some((_, write)) => write.merge.clone(),
            None => return None,
        };
        // A removal wins over concurrent writes only under `LastWriteWins`, and only if it is the
        // latest.
        if merge.strategy == MergeStrategy::LastWriteWins && last.value.is_none() {
            return None;
        }
        let values: Vec<&str> =
            current.iter().filter_map(|(_, write)| write.value.as_deref()).collect();
        let value = merge.strategy.merge(&values);
        let writes = current.into_iter().filter(|(_, write)| write.value.is_some());
        let writes = writes.map(|(writer, write)| (writer, write.clone())).collect();
        Some(MergedValue { value, writes, merge })
    }

    /// Returns the vector clock for a write that supersedes all known writes.
    ///
    /// Withdrawn writes are left out, because their tombstones keep them from reappearing.
    pub(super) fn clock(&self, writer: WriterId) -> VectorClock {
        let mut clock = VectorClock::default();
        for (other_writer, entry) in &self.0 {
            if let VariableEntry::Write(write) = entry {
                clock.merge(&write.clock);
            }
            clock.observe(*other_writer, entry.count(other_writer));
        }
        clock.prune(|other_writer| {
            *other_writer != writer
                && matches!(self.0.get(other_writer), Some(VariableEntry::Withdrawn { .. }))
        });
        clock.increment(writer);
        clock
    }
}

fn write_of(writer: WriterId, entry: &VariableEntry) -> Option<(WriterId, &CrdtWrite)> {
    match entry {
        VariableEntry::Write(write) => Some((writer, write)),
        VariableEntry::Withdrawn { .. } => None,
    }
}

/// Returns the variable entry of a shared value, if present.
pub(super) fn variable_entry(value: &SharedValue) -> Option<&VariableEntry> {
    if let SharedValue::Variable(entry) = value { Some(entry) } else { None }
}
