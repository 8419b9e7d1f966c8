//! Reads of counters and variables, as known to this node.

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
        self.index.has_counter(counter).then(|| self.counter(counter, gossip))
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
        Some((entries.read()?, entries.version()))
    }

    /// Returns the names of all variables ever written, including removed variables.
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

    pub(super) fn counter(&self, counter: &Name, gossip: &GossipState) -> CounterTotal {
        let key = |writer| SharedKey::Tally(counter.clone(), writer);
        let entries = self.entries(key(WriterId::FIRST)..=key(WriterId::LAST), gossip);
        entries.into_values().filter_map(counter_entry).collect()
    }

    pub(super) fn variable_entries(
        &self,
        variable: &Name,
        gossip: &GossipState,
    ) -> VariableEntries {
        let key = |writer| SharedKey::Variable(variable.clone(), writer);
        let entries = self.entries(key(WriterId::FIRST)..=key(WriterId::LAST), gossip);
        let entry = |(key, value): (&SharedKey, &SharedValue)| {
            Some((*key.writer()?, variable_entry(value)?.clone()))
        };
        VariableEntries(entries.into_iter().filter_map(entry).collect())
    }

    /// Returns the entry of this node for a counter.
    pub(super) fn own_counter_entry(&self, counter: &Name, gossip: &GossipState) -> CounterEntry {
        let Some(since) = self.since else { return CounterEntry::default() };
        let key = SharedKey::Tally(counter.clone(), WriterId { node: self.me, since });
        let latest = self.latest.get(&key).map(|(_, value)| value);
        latest.or_else(|| gossip.shared().get(&key)).and_then(counter_entry).unwrap_or_default()
    }

    /// Returns the bytes that another write by this node would free.
    pub(super) fn own_bytes(&self, entries: &VariableEntries) -> usize {
        let own_id = self.since.map(|since| WriterId { node: self.me, since });
        own_id.and_then(|own_id| entries.0.get(&own_id)).map_or(0, VariableEntry::bytes)
    }

    /// Returns the entries in a key range, including pending entries of this node.
    fn entries<'a>(
        &'a self,
        keys: RangeInclusive<SharedKey>,
        gossip: &'a GossipState,
    ) -> BTreeMap<&'a SharedKey, &'a SharedValue> {
        let mut entries: BTreeMap<_, _> = gossip.shared().range(keys.clone()).collect();
        let latest = self.latest.range(keys);
        entries.extend(latest.map(|(key, (_, value))| (key, value)));
        entries
    }
}

fn counter_entry(value: &SharedValue) -> Option<CounterEntry> {
    if let SharedValue::Tally(tally) = value { Some(*tally) } else { None }
}
