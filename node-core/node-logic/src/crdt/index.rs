//! Index of counters and variables.

use std::collections::{BTreeMap, BTreeSet};

use covey_types::ids::Name;

use crate::{
    crdt::variable::variable_entry,
    records::{SharedKey, SharedValue, VariableEntry, WriterId},
};

/// All names ever used with their writers, and the total size of the values.
#[derive(Clone, Debug, Default)]
pub(super) struct CrdtIndex {
    counters: BTreeMap<Name, BTreeSet<WriterId>>,
    /// Writers of each variable, with the size of their entries in bytes.
    variables: BTreeMap<Name, BTreeMap<WriterId, usize>>,
    bytes: usize,
}

impl CrdtIndex {
    /// Adds or updates an entry.
    pub(super) fn update(&mut self, key: &SharedKey, value: &SharedValue) {
        if let SharedKey::Tally(counter, writer) = key {
            self.counters.entry(counter.clone()).or_default().insert(*writer);
        } else if let SharedKey::Variable(variable, writer) = key {
            let bytes = variable_entry(value).map_or(0, VariableEntry::bytes);
            let writers = self.variables.entry(variable.clone()).or_default();
            let old_bytes = writers.insert(*writer, bytes).unwrap_or(0);
            self.bytes = self.bytes - old_bytes + bytes;
        }
    }

    pub(super) fn counters(&self) -> impl ExactSizeIterator<Item = &Name> {
        self.counters.keys()
    }

    pub(super) fn variables(&self) -> impl ExactSizeIterator<Item = &Name> {
        self.variables.keys()
    }

    pub(super) fn has_counter(&self, counter: &Name) -> bool {
        self.counters.contains_key(counter)
    }

    pub(super) fn has_variable(&self, variable: &Name) -> bool {
        self.variables.contains_key(variable)
    }

    /// Returns the size of all values in bytes.
    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }
}
