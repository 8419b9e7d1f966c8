//! Versioned replica of the records of one node.
//!
//! A shard is a map with a single writer, which numbers its changes. The number of the last change
//! is the shard's *version*, so a replica catches up by asking for the changes after its own
//! version. Removals are remembered as *tombstones*, up to a limit. The labels R1 and R2 in the
//! assertions refer to the invariants in `gossip`.

use std::{collections::BTreeMap, ops::Bound};

use covey_types::{
    ids::{Incarnation, NodeId},
    wire::{self, OpenEnum as _},
};

use crate::{
    gossip::hash::hash,
    message::{ShardDelta, ShardDigest},
    records::{NodeRecord, NodeRecordKey, RecordKind},
};

/// One change: its version, the key, and the new record or `None` for a removal.
type ShardChange = (u64, NodeRecordKey, Option<NodeRecord>);

/// Identifies a shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShardId {
    /// Node that writes the shard.
    pub origin: NodeId,
    pub incarnation: Incarnation,
    pub kind: RecordKind,
}

/// Replica of one kind of records that one node has written since it started. Only the latest
/// change of each key is kept.
#[derive(Clone, Debug)]
pub struct Shard {
    id: ShardId,
    version: u64,
    /// XOR of the hashes of all entries, so that a change can update it without rehashing the rest.
    hash: u64,
    /// Current records.
    entries: BTreeMap<NodeRecordKey, ShardEntry>,
    /// Key of each change by version. Only the last change of a key is kept, including remembered
    /// removals.
    changes: BTreeMap<u64, NodeRecordKey>,
    /// Removed keys in [`Self::changes`], with the version of the removal.
    removed: BTreeMap<NodeRecordKey, u64>,
    /// Version up to which removals are forgotten; receivers with an older replica get the whole
    /// shard.
    floor: u64,
}

/// Current record of a key.
#[derive(Clone, Debug)]
struct ShardEntry {
    /// Version of the change that wrote the record.
    version: u64,
    value: NodeRecord,
}

impl Shard {
    /// Maximum number of remembered removals; receivers that missed more get the whole shard.
    pub const MAX_REMOVALS: usize = 4_096;

    /// Creates an empty shard.
    #[must_use]
    pub fn new(id: ShardId) -> Self {
        Self {
            id,
            version: 0,
            hash: 0,
            entries: BTreeMap::new(),
            changes: BTreeMap::new(),
            removed: BTreeMap::new(),
            floor: 0,
        }
    }

    /// Returns the number of changes.
    #[must_use]
    pub fn version(&self) -> u64 {
        self.version
    }

    /// Returns the value of `key`.
    #[must_use]
    pub fn get(&self, key: &NodeRecordKey) -> Option<&NodeRecord> {
        self.entries.get(key).map(|entry| entry.value.known())
    }

    /// Iterates over all records, sorted by key.
    pub fn iter(&self) -> impl Iterator<Item = (&NodeRecordKey, &NodeRecord)> {
        self.entries.iter().map(|(key, entry)| (key, entry.value.known()))
    }

    /// Returns the digest.
    #[must_use]
    pub fn digest(&self) -> ShardDigest {
        ShardDigest { version: self.version, hash: self.hash }
    }

    /// Writes a change; returns `false` if the value is unchanged.
    pub fn write(&mut self, key: NodeRecordKey, value: Option<NodeRecord>) -> bool {
        if self.get(&key) == value.as_ref() {
            return false;
        }

        self.version += 1;
        self.put(self.version, key, value);
        self.purge_tombstones();
        true
    }

    /// Returns the changes after version `from` in contiguous batches of about `size` bytes; empty
    /// if there are none.
    ///
    /// An empty replica needs no removals, so `from == 0` is served incrementally even if removals
    /// were forgotten.
    #[must_use]
    pub fn changes_after(&self, from: u64, size: usize) -> Vec<ShardDelta> {
        if from >= self.version {
            return Vec::new();
        }
        if from > 0 && from < self.floor {
            return vec![self.full_copy()];
        }

        let mut batches = Vec::new();
        let mut changes = Vec::new();
        let mut batch_bytes = 0;
        let mut batch_from = from;
        let mut batch_to = from;

        for (version, key) in self.changes.range((Bound::Excluded(from), Bound::Unbounded)) {
            let change = (*version, key.clone(), self.raw_value(key).cloned());
            let length = wire::encode(&change).len();

            if batch_bytes + length > size && !changes.is_empty() {
                batches.push(self.delta(batch_from, batch_to, std::mem::take(&mut changes)));
                batch_from = batch_to;
                batch_bytes = 0;
            }

            batch_bytes += length;
            batch_to = *version;
            changes.push(change);
        }

        batches.push(self.delta(batch_from, self.version, changes));
        batches
    }

    /// Returns the whole shard, to replace a diverged replica.
    #[must_use]
    pub fn full_copy(&self) -> ShardDelta {
        let mut changes = Vec::new();
        for (version, key) in &self.changes {
            // Removals are left out, because the receiver drops every key that is not listed.
            if let Some(value) = self.raw_value(key) {
                changes.push((*version, key.clone(), Some(value.clone())));
            }
        }

        ShardDelta { whole: true, ..self.delta(0, self.version, changes) }
    }

    /// Wraps the changes that lead from version `from` to version `to`.
    fn delta(&self, from: u64, to: u64, changes: Vec<ShardChange>) -> ShardDelta {
        let ShardId { origin, incarnation, kind } = self.id;
        ShardDelta { origin, incarnation, kind, from, to, whole: false, changes }
    }

    /// Applies changes that continue this replica, and returns the changed keys.
    ///
    /// # Panics
    ///
    /// If `to` is lower than the version of this replica. The caller has to check that first.
    pub fn extend(&mut self, to: u64, changes: Vec<ShardChange>) -> Vec<NodeRecordKey> {
        let mut changed_keys = Vec::new();
        for (version, key, value) in changes {
            // A delta may overlap with changes that this replica already has.
            if version <= self.version_of(&key) || version > to {
                continue;
            }

            if self.get(&key) != value.as_ref().map(NodeRecord::known) {
                changed_keys.push(key.clone());
            }
            self.put(version, key, value);
        }

        assert!(to >= self.version, "R2: a shard's version went back");
        self.version = to;
        self.purge_tombstones();
        changed_keys
    }

    /// Replaces this replica with a whole shard. Returns only the keys that really differ, so that
    /// other services do not see unchanged records disappear and come back.
    pub fn replace(&mut self, to: u64, changes: Vec<ShardChange>) -> Vec<NodeRecordKey> {
        let mut new_shard = Self::new(self.id);
        new_shard.extend(to, changes);
        // A whole shard has no tombstones, so this replica cannot pass on earlier removals.
        new_shard.floor = to;
        let old = std::mem::replace(self, new_shard);

        let removed_keys = old.entries.keys().filter(|key| self.get(key).is_none());
        let changed_keys = self
            .iter()
            .filter(|(key, value)| old.get(key) != Some(*value))
            .map(|(key, _)| key);
        removed_keys.chain(changed_keys).cloned().collect()
    }

    /// Returns the value of `key`, including fields of later protocol versions.
    fn raw_value(&self, key: &NodeRecordKey) -> Option<&NodeRecord> {
        self.entries.get(key).map(|entry| &entry.value)
    }

    /// Returns the version of the last write or removal of `key`; 0 if none is remembered.
    fn version_of(&self, key: &NodeRecordKey) -> u64 {
        match self.entries.get(key) {
            Some(entry) => entry.version,
            None => self.removed.get(key).copied().unwrap_or(0),
        }
    }

    /// Stores a change in place of the previous change of its key; `None` removes the key.
    fn put(&mut self, version: u64, key: NodeRecordKey, value: Option<NodeRecord>) {
        if let Some(old_version) = self.removed.remove(&key) {
            self.changes.remove(&old_version);
        }

        let old_entry = match value {
            Some(value) => {
                self.hash ^= entry_hash(version, &key, &value);
                self.entries.insert(key.clone(), ShardEntry { version, value })
            }
            None => {
                self.removed.insert(key.clone(), version);
                self.entries.remove(&key)
            }
        };
        if let Some(old) = old_entry {
            self.changes.remove(&old.version);
            self.hash ^= entry_hash(old.version, &key, &old.value);
        }

        self.changes.insert(version, key);
        debug_assert!(
            self.changes.len() <= self.entries.len() + self.removed.len(),
            "R1: a change has neither an entry nor a tombstone"
        );
    }

    /// Forgets the older half of the removals once there are too many.
    fn purge_tombstones(&mut self) {
        if self.removed.len() <= Self::MAX_REMOVALS {
            return;
        }

        let mut versions: Vec<u64> = self.removed.values().copied().collect();
        versions.sort_unstable();
        let Some(floor) = versions.get(versions.len() / 2).copied() else {
            return;
        };

        self.removed.retain(|_, version| *version > floor);
        self.changes
            .retain(|_, key| self.entries.contains_key(key) || self.removed.contains_key(key));
        self.floor = self.floor.max(floor);
    }
}

fn entry_hash(version: u64, key: &NodeRecordKey, value: &NodeRecord) -> u64 {
    hash(&wire::encode(&(version, key, value)))
}
