//! Reads of counters and variables, as known to this node.
//!
//! Each writer has its own entry for a name, and a read combines the entries of all writers. They
//! come from the gossip, and from this node's own writes that still wait for the disk. A node
//! therefore reads its own writes at once, and those of other nodes when they have arrived.

use std::{collections::BTreeMap, ops::RangeInclusive};

use covey_types::ids::Name;

use crate::{
    crdt::{
        CrdtState, MergedValue,
        variable::{VariableEntries, variable_entry},
    },
    gossip::GossipState,
    records::{
        CounterEntry, CounterTotal, LocalVariable, SharedKey, SharedValue, VariableEntry, WriterId,
    },
};

impl CrdtState {
    /// Returns a counter, or `None` if it was never changed.
    #[must_use]
    pub fn find_counter(&self, counter: &Name, gossip: &GossipState) -> Option<CounterTotal> {
        if !self.index.has_counter(counter) {
            return None;
        }

        Some(self.counter(counter, gossip))
    }

    /// Returns the names of all counters.
    pub fn counters(&self) -> impl Iterator<Item = &Name> {
        self.index.counters()
    }

    /// Returns a variable and its version on this node: the number of known writes.
    #[must_use]
    pub fn variable(&self, variable: &Name, gossip: &GossipState) -> Option<(MergedValue, u64)> {
        if !self.index.has_variable(variable) {
            return None;
        }

        let entries = self.variable_entries(variable, gossip);
        let merged = entries.read()?;
        Some((merged, entries.version()))
    }

    /// Returns the names of all variables that exist.
    pub fn variables(&self) -> impl Iterator<Item = &Name> {
        self.index.variables()
    }

    /// Returns a local variable.
    #[must_use]
    pub fn local(&self, variable: &Name) -> Option<&LocalVariable> {
        self.locals.get(variable)
    }

    /// Returns all local variables.
    pub fn locals(&self) -> impl Iterator<Item = (&Name, &LocalVariable)> {
        self.locals.iter()
    }

    /// Sums the entries of all writers of a counter.
    pub(super) fn counter(&self, counter: &Name, gossip: &GossipState) -> CounterTotal {
        let first = SharedKey::Tally(counter.clone(), WriterId::FIRST);
        let last = SharedKey::Tally(counter.clone(), WriterId::LAST);

        self.entries(first..=last, gossip)
            .into_values()
            .filter_map(counter_entry)
            .collect()
    }

    /// Collects the entries of all writers of a variable.
    pub(super) fn variable_entries(
        &self,
        variable: &Name,
        gossip: &GossipState,
    ) -> VariableEntries {
        let first = SharedKey::Variable(variable.clone(), WriterId::FIRST);
        let last = SharedKey::Variable(variable.clone(), WriterId::LAST);

        let mut by_writer = BTreeMap::new();
        for (key, value) in self.entries(first..=last, gossip) {
            if let Some(writer) = key.writer()
                && let Some(entry) = variable_entry(value)
            {
                by_writer.insert(*writer, entry.clone());
            }
        }

        VariableEntries { by_writer }
    }

    /// Returns the entry of this node for a counter.
    pub(super) fn own_counter_entry(&self, counter: &Name, gossip: &GossipState) -> CounterEntry {
        let Some(writer) = self.own_id() else {
            return CounterEntry::default();
        };
        let key = SharedKey::Tally(counter.clone(), writer);

        let value = match self.latest.get(&key) {
            Some((_stamp, pending)) => Some(pending),
            None => gossip.shared().get(&key),
        };
        value.and_then(counter_entry).unwrap_or_default()
    }

    /// Returns the size of this node's own entry, which its next write would replace.
    pub(super) fn own_bytes(&self, entries: &VariableEntries) -> usize {
        let Some(writer) = self.own_id() else { return 0 };
        entries.by_writer.get(&writer).map_or(0, VariableEntry::bytes)
    }

    /// Returns the entries in a key range, including pending entries of this node.
    fn entries<'a>(
        &'a self,
        keys: RangeInclusive<SharedKey>,
        gossip: &'a GossipState,
    ) -> BTreeMap<&'a SharedKey, &'a SharedValue> {
        let mut entries: BTreeMap<_, _> = gossip.shared().range(keys.clone()).collect();

        // A pending entry is newer than the published entry under the same key.
        for (key, (_stamp, pending)) in self.latest.range(keys) {
            entries.insert(key, pending);
        }

        entries
    }
}

fn counter_entry(value: &SharedValue) -> Option<CounterEntry> {
    if let SharedValue::Tally(tally) = value {
        Some(*tally)
    } else {
        None
    }
}
