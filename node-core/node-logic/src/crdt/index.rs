//! Index of counters and variables.
//!
//! The entries themselves are stored among the shared values of the gossip, one per name and
//! writer. The index lets a node list the names, and check the limits on their number and size,
//! without scanning every entry. It lives only in memory, and is rebuilt from the entries.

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
    /// Variables that have a value. The others were removed, and keep only their entries.
    existing: BTreeSet<Name>,
    bytes: usize,
}

impl CrdtIndex {
    /// Adds or updates an entry. Shared values other than counters and variables are ignored.
    pub(super) fn update(&mut self, key: &SharedKey, value: &SharedValue) {
        match key {
            SharedKey::Tally(counter, writer) => {
                self.counters.entry(counter.clone()).or_default().insert(*writer);
            }
            SharedKey::Variable(variable, writer) => {
                let new_bytes = variable_entry(value).map_or(0, VariableEntry::bytes);
                let writers = self.variables.entry(variable.clone()).or_default();

                // The entry replaces the previous entry of the same writer.
                let old_bytes = writers.insert(*writer, new_bytes).unwrap_or(0);
                self.bytes = self.bytes - old_bytes + new_bytes;
            }
            _ => {}
        }
    }

    pub(super) fn counters(&self) -> impl ExactSizeIterator<Item = &Name> {
        self.counters.keys()
    }

    /// Returns the variables that exist.
    pub(super) fn variables(&self) -> impl ExactSizeIterator<Item = &Name> {
        self.existing.iter()
    }

    /// Records whether a variable exists, which only the entries of all its writers can tell.
    pub(super) fn set_exists(&mut self, variable: &Name, exists: bool) {
        if exists {
            self.existing.insert(variable.clone());
        } else {
            self.existing.remove(variable);
        }
    }

    pub(super) fn has_counter(&self, counter: &Name) -> bool {
        self.counters.contains_key(counter)
    }

    pub(super) fn has_variable(&self, variable: &Name) -> bool {
        self.existing.contains(variable)
    }

    /// Returns the size of all values in bytes.
    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }
}
