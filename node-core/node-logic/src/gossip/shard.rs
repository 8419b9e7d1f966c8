//! Versioned replica of the records of one node.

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

/// Identifies a shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShardId {
    /// Node that writes the shard.
    pub origin: NodeId,
    pub incarnation: Incarnation,
    pub kind: RecordKind,
}

/// Replica of the records of one kind of one node and incarnation, with the latest change of each
/// key.
#[derive(Clone, Debug)]
pub struct Shard {
    id: ShardId,
    version: u64,
    hash: u64,
    /// Current records, each with the version of its last change.
    entries: BTreeMap<NodeRecordKey, (u64, NodeRecord)>,
    /// Key of each change by version. Only the last change of a key is kept, including remembered
    /// removals.
    changes: BTreeMap<u64, NodeRecordKey>,
    /// Removed keys in [`Self::changes`], with the version of the removal.
    removed: BTreeMap<NodeRecordKey, u64>,
    /// Version up to which removals are forgotten; receivers with an older replica get the whole
    /// shard.
    floor: u64,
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
        self.entries.get(key).map(|(_, value)| value.known())
    }

    /// Iterates over all records, sorted by key.
    pub fn iter(&self) -> impl Iterator<Item = (&NodeRecordKey, &NodeRecord)> {
        self.entries.iter().map(|(key, (_, value))| (key, value.known()))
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
        let mut start = from;
        let mut last = from;
        let batch = |from, to, changes| self.delta(from, to, false, changes);
        for (version, key) in self.changes.range((Bound::Excluded(from), Bound::Unbounded)) {
            let change = (*version, key.clone(), self.raw_value(key).cloned());
            let length = wire::encode(&change).len();
            if batch_bytes + length > size && !changes.is_empty() {
                batches.push(batch(start, last, std::mem::take(&mut changes)));
                (start, batch_bytes) = (last, 0);
            }
            batch_bytes += length;
            last = *version;
            changes.push(change);
        }
        batches.push(batch(start, self.version, changes));
        batches
    }

    /// Returns the whole shard, to replace a diverged replica.
    #[must_use]
    pub fn full_copy(&self) -> ShardDelta {
        let changes = self
            .changes
            .iter()
            .filter_map(|(version, key)| {
                Some((*version, key.clone(), Some(self.raw_value(key)?.clone())))
            })
            .collect();
        self.delta(0, self.version, true, changes)
    }

    fn delta(
        &self,
        from: u64,
        to: u64,
        whole: bool,
        changes: Vec<(u64, NodeRecordKey, Option<NodeRecord>)>,
    ) -> ShardDelta {
        let ShardId { origin, incarnation, kind } = self.id;
        ShardDelta { origin, incarnation, kind, from, to, whole, changes }
    }

    /// Applies changes that continue this replica, and returns the changed keys.
    ///
    /// # Panics
    ///
    /// If `to` is lower than the version of this replica: the caller has to check first (R2).
    pub fn extend(
        &mut self,
        to: u64,
        changes: Vec<(u64, NodeRecordKey, Option<NodeRecord>)>,
    ) -> Vec<NodeRecordKey> {
        let mut changed_keys = Vec::new();
        for (version, key, value) in changes {
            let key_version = self.entries.get(&key).map(|(version, _)| *version);
            let key_version = key_version.or_else(|| self.removed.get(&key).copied()).unwrap_or(0);
            if version > key_version && version <= to {
                if self.get(&key) != value.as_ref().map(NodeRecord::known) {
                    changed_keys.push(key.clone());
                }
                self.put(version, key, value);
            }
        }
        assert!(to >= self.version, "R2: a shard's version went back");
        self.version = to;
        self.purge_tombstones();
        changed_keys
    }

    /// Replaces this replica with a whole shard, and returns the keys that differ, without a
    /// transient removal of the unchanged keys.
    pub fn replace(
        &mut self,
        to: u64,
        changes: Vec<(u64, NodeRecordKey, Option<NodeRecord>)>,
    ) -> Vec<NodeRecordKey> {
        let mut new_shard = Self::new(self.id);
        new_shard.extend(to, changes);
        new_shard.floor = to;
        let old = std::mem::replace(self, new_shard);
        let removed_keys = old.entries.keys().filter(|key| self.get(key).is_none());
        let changed_entries = self.iter().filter(|(key, value)| old.get(key) != Some(*value));
        removed_keys.chain(changed_entries.map(|(key, _)| key)).cloned().collect()
    }

    /// Returns the value of `key`, including fields of later protocol versions.
    fn raw_value(&self, key: &NodeRecordKey) -> Option<&NodeRecord> {
        self.entries.get(key).map(|(_, value)| value)
    }

    fn put(&mut self, version: u64, key: NodeRecordKey, value: Option<NodeRecord>) {
        if let Some(old_version) = self.removed.remove(&key) {
            self.changes.remove(&old_version);
        }
        let old_entry = match value {
            Some(value) => {
                self.hash ^= entry_hash(version, &key, &value);
                self.entries.insert(key.clone(), (version, value))
            }
            None => {
                self.removed.insert(key.clone(), version);
                self.entries.remove(&key)
            }
        };
        if let Some((old_version, old_entry)) = old_entry {
            self.changes.remove(&old_version);
            self.hash ^= entry_hash(old_version, &key, &old_entry);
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
        let Some(floor) = versions.get(versions.len() / 2).copied() else { return };
        self.removed.retain(|_, version| *version > floor);
        let Self { changes, entries, removed, .. } = self;
        changes.retain(|_, key| entries.contains_key(key) || removed.contains_key(key));
        self.floor = self.floor.max(floor);
    }
}

fn entry_hash(version: u64, key: &NodeRecordKey, value: &NodeRecord) -> u64 {
    hash(&wire::encode(&(version, key, value)))
}
