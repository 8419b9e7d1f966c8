//! Shared values: a last-writer-wins map with hybrid-clock stamps.
//!
//! Removing or demoting a member can make its writes *void* (invalid) after they
//! were merged. The value that such a write replaced then has to come back. The map therefore also
//! holds *hidden* writes, one for each key and writer: writes that a different writer replaced, and
//! void writes. Hidden writes are neither read nor sent.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem::{Discriminant, discriminant},
    ops::{Bound, RangeBounds},
    sync::Arc,
};

use covey_types::{
    agent::AgentSpec,
    certificate::WriteId,
    hlc::Stamp,
    ids::{Name, NodeId},
    wire::{self, OpenEnum as _},
};

use crate::{
    gossip::{
        fallbacks::{self, ClosedFallback},
        hash::hash,
    },
    records::{SharedKey, SharedValue, SharedWrite, WriteSignature, original_id},
};

/// All shared values, with a hash for each of 256 buckets of keys, so that a comparison transfers
/// only the differing buckets.
#[derive(Clone, Debug, Default)]
pub struct SharedValues {
    /// Current write of each key that has a value.
    entries: BTreeMap<SharedKey, SharedEntry>,
    /// Current write of each deleted key. Tombstones stay forever, so scans must not visit them.
    tombstones: BTreeMap<SharedKey, SharedEntry>,
    /// Greatest key of a counter or variable that has ever been written.
    last_crdt_key: Option<SharedKey>,
    /// Variants of [`SharedKey`] that have ever been written.
    used_kinds: Vec<Discriminant<SharedKey>>,
    /// Replaced and void writes of each key, at most one per writer.
    hidden: BTreeMap<SharedKey, Vec<SharedEntry>>,
    /// XOR of the hashes of the current writes in each bucket that is not empty.
    buckets: BTreeMap<u8, u64>,
    /// Derived from `entries`; see [`Self::as_fallback`].
    closed_fallbacks: BTreeMap<Name, ClosedFallback>,
}

/// One write of a key.
#[derive(Clone, Debug)]
struct SharedEntry {
    stamp: Stamp,
    value: SharedValue,
    signature: Option<Arc<WriteSignature>>,
    /// First byte of the hash of the key.
    bucket: u8,
}

impl SharedEntry {
    fn from_write(write: SharedWrite) -> (SharedKey, Self) {
        let SharedWrite { key, stamp, value, signature } = write;
        let [bucket, ..] = hash(&wire::encode(&key)).to_le_bytes();
        (key, Self { stamp, value, signature, bucket })
    }
}

impl SharedValues {
    /// Restores the map from the writes on disk. The latest write of each key is current, until a
    /// review finds it void.
    pub(super) fn restore(mut writes: Vec<SharedWrite>) -> Self {
        writes.sort_by_key(|write| write.stamp);

        let mut values = Self::default();
        for write in writes {
            values.merge_write(write);
        }
        values
    }

    /// Returns the value of `key`; `None` if deleted.
    #[must_use]
    pub fn get(&self, key: &SharedKey) -> Option<&SharedValue> {
        if !self.is_kind_used(key) {
            return None;
        }
        Some(self.entries.get(key)?.value.known())
    }

    /// Returns the stored fallback of an update as it takes effect: without the ports that later
    /// versions have closed.
    #[must_use]
    pub fn as_fallback<'a>(&'a self, stored: &'a Arc<AgentSpec>) -> &'a Arc<AgentSpec> {
        self.closed_fallbacks
            .get(&stored.name)
            .filter(|fallback| Arc::ptr_eq(&fallback.stored, stored))
            .map_or(stored, |fallback| &fallback.closed)
    }

    /// Returns the stamp of `key`, deleted or not. Its node is the verified writer.
    #[must_use]
    pub fn stamp(&self, key: &SharedKey) -> Option<Stamp> {
        self.current(key).map(|entry| entry.stamp)
    }

    /// Returns the stamp and the value or tombstone of `key`.
    #[must_use]
    pub fn entry(&self, key: &SharedKey) -> Option<(Stamp, &SharedValue)> {
        self.current(key).map(|entry| (entry.stamp, &entry.value))
    }

    /// Returns the current write of `key` with its signature, ready to be sent to another node.
    #[must_use]
    pub fn write_of(&self, key: &SharedKey) -> Option<SharedWrite> {
        let SharedEntry { stamp, value, signature, .. } = self.current(key)?.clone();
        Some(SharedWrite { key: key.clone(), stamp, value, signature })
    }

    /// Returns the current write of `key`.
    fn current(&self, key: &SharedKey) -> Option<&SharedEntry> {
        if !self.is_kind_used(key) {
            return None;
        }
        self.entries.get(key).or_else(|| self.tombstones.get(key))
    }

    /// Returns `true` if a key of the same variant has ever been written.
    ///
    /// Most look-ups ask for something rare, such as an amendment or a failed update. They need no
    /// search in a cluster that has no value of that kind.
    fn is_kind_used(&self, key: &SharedKey) -> bool {
        self.used_kinds.contains(&discriminant(key))
    }

    /// Iterates over all values, without deleted ones.
    pub fn iter(&self) -> impl Iterator<Item = (&SharedKey, &SharedValue)> {
        self.range(..)
    }

    /// Iterates like [`Self::iter`], but leaves out counters and variables without visiting them.
    /// A removed variable keeps its entries, so their number has no limit.
    pub fn without_crdts(&self) -> impl Iterator<Item = (&SharedKey, &SharedValue)> {
        // The keys of counters and variables are adjacent, and directly follow this one.
        let before = &SharedKey::Generation;
        let last = self.last_crdt_key.as_ref().unwrap_or(before);

        self.range(..=before)
            .chain(self.range((Bound::Excluded(last), Bound::Unbounded)))
    }

    /// Iterates over the values in a range of keys, without deleted ones.
    pub fn range(
        &self,
        keys: impl RangeBounds<SharedKey>,
    ) -> impl Iterator<Item = (&SharedKey, &SharedValue)> {
        self.entries
            .range(keys)
            .map(|(key, entry)| (key, entry.value.known()))
    }

    /// Iterates over all values, and then over all tombstones.
    pub fn entries(&self) -> impl Iterator<Item = (&SharedKey, Stamp, &SharedValue)> {
        self.entries
            .iter()
            .chain(&self.tombstones)
            .map(|(key, entry)| (key, entry.stamp, &entry.value))
    }

    /// Returns `true` if a write with `stamp` would replace the current write of `key`.
    #[must_use]
    pub fn is_newer(&self, key: &SharedKey, stamp: Stamp) -> bool {
        self.stamp(key) < Some(stamp)
    }

    /// Returns `true` if `write` is newer than the current write, or its whole form.
    pub(crate) fn would_take(&self, write: &SharedWrite) -> bool {
        self.current(&write.key).is_none_or(|current| {
            let is_completed = current.value.is_redacted() && !write.is_redacted();
            current.stamp < write.stamp || (current.stamp == write.stamp && is_completed)
        })
    }

    /// Returns the ids of the current writes of `writer`, as its limit lists them.
    pub(crate) fn write_ids(&self, writer: NodeId) -> BTreeSet<WriteId> {
        self.entries
            .iter()
            .chain(&self.tombstones)
            .filter(|(_, entry)| entry.stamp.node == writer)
            .map(|(key, it)| original_id(key, it.stamp, &it.value, it.signature.as_deref()))
            .collect()
    }

    /// Replaces the current write of `key` by its redacted form, and returns that.
    pub(super) fn redact(&mut self, key: &SharedKey) -> Option<SharedWrite> {
        let write = self.write_of(key)?.to_redacted();
        let (key, entry) = SharedEntry::from_write(write.clone());
        self.set_current(&key, Some(entry));
        Some(write)
    }

    /// Applies a write of this node; returns `false` for a write that is not newer.
    pub fn merge(&mut self, key: SharedKey, stamp: Stamp, value: SharedValue) -> bool {
        self.merge_write(SharedWrite::new(key, stamp, value))
    }

    /// Applies a write; returns `false` for a write that is not newer.
    pub(super) fn merge_write(&mut self, write: SharedWrite) -> bool {
        if !self.would_take(&write) {
            return false;
        }

        let (key, entry) = SharedEntry::from_write(write);
        self.set_current(&key, Some(entry));
        true
    }

    /// Makes the latest valid write current, for each key that `select` picks. Returns the changed
    /// keys, each with its former value if that has become void.
    pub(super) fn review(
        &mut self,
        select: fn(&SharedKey) -> bool,
        mut is_valid: impl FnMut(&SharedKey, Stamp, &SharedValue, Option<&WriteSignature>) -> bool,
    ) -> Vec<(SharedKey, Option<SharedValue>)> {
        let keys: BTreeSet<SharedKey> = self
            .entries
            .keys()
            .chain(self.tombstones.keys())
            .chain(self.hidden.keys())
            .filter(|key| select(key))
            .cloned()
            .collect();

        let mut changes = Vec::new();
        for key in keys {
            let current = self.current(&key);
            let hidden = self.hidden.get(&key).map(Vec::as_slice).unwrap_or_default();
            let latest_valid = current
                .into_iter()
                .chain(hidden)
                .filter(|entry| {
                    is_valid(&key, entry.stamp, &entry.value, entry.signature.as_deref())
                })
                .max_by_key(|entry| entry.stamp);

            let latest_stamp = latest_valid.map(|entry| entry.stamp);
            if latest_stamp == current.map(|entry| entry.stamp) {
                continue;
            }

            // Either the current write has become void, or a later write has become valid again.
            let void_value = match current {
                Some(entry) if Some(entry.stamp) > latest_stamp => Some(entry.value.clone()),
                _ => None,
            };
            let new_current = latest_valid.cloned();
            self.set_current(&key, new_current);
            changes.push((key, void_value));
        }

        changes
    }

    /// Returns `true` if some write would be the current one, had it not been found void.
    #[must_use]
    pub fn has_void_writes(&self) -> bool {
        self.hidden
            .iter()
            .any(|(key, writes)| writes.iter().any(|entry| self.is_newer(key, entry.stamp)))
    }

    /// Forgets the hidden writes for which `select(key, stamp, current_stamp)` is `true`.
    /// Returns their keys and writers.
    pub(super) fn forget_hidden(
        &mut self,
        select: impl Fn(&SharedKey, Stamp, Option<Stamp>) -> bool,
    ) -> Vec<(SharedKey, NodeId)> {
        let mut forgotten = Vec::new();

        self.hidden.retain(|key, writes| {
            let current = self.entries.get(key).or_else(|| self.tombstones.get(key));
            let current = current.map(|entry| entry.stamp);
            for entry in writes.extract_if(.., |entry| select(key, entry.stamp, current)) {
                forgotten.push((key.clone(), entry.stamp.node));
            }
            !writes.is_empty()
        });

        forgotten
    }

    /// Replaces the current write of `key`; `None` leaves the key without one. The former write is
    /// kept as a hidden write, unless it has the same writer as the new one.
    fn set_current(&mut self, key: &SharedKey, entry: Option<SharedEntry>) {
        if !self.is_kind_used(key) {
            self.used_kinds.push(discriminant(key));
        }
        let is_crdt = matches!(key, SharedKey::Tally(..) | SharedKey::Variable(..));
        if is_crdt && self.last_crdt_key.as_ref() < Some(key) {
            self.last_crdt_key = Some(key.clone());
        }

        let writer = entry.as_ref().map(|entry| entry.stamp.node);
        let former = self.entries.remove(key).or_else(|| self.tombstones.remove(key));
        if let Some(entry) = entry {
            self.toggle_in_bucket_hash(key, &entry);
            if *entry.value.known() == SharedValue::Deleted {
                self.tombstones.insert(key.clone(), entry);
            } else {
                self.entries.insert(key.clone(), entry);
            }
        }

        let mut hidden = self.hidden.remove(key).unwrap_or_default();
        if let Some(former) = former {
            self.toggle_in_bucket_hash(key, &former);
            hidden.push(former);
        }
        hidden.retain(|entry| Some(entry.stamp.node) != writer);

        if !hidden.is_empty() {
            hidden.shrink_to_fit();
            self.hidden.insert(key.clone(), hidden);
        }

        if let Some(name) = fallbacks::agent_of(key) {
            match fallbacks::closed_fallback(self, name) {
                Some(fallback) => self.closed_fallbacks.insert(name.clone(), fallback),
                None => self.closed_fallbacks.remove(name),
            };
        }
    }

    /// Adds a write to the hash of its bucket, or takes it out again.
    fn toggle_in_bucket_hash(&mut self, key: &SharedKey, entry: &SharedEntry) {
        let bucket_hash = self.buckets.entry(entry.bucket).or_default();
        *bucket_hash ^= fingerprint(key, entry.stamp);
        if *bucket_hash == 0 {
            self.buckets.remove(&entry.bucket);
        }
    }

    /// Returns the hash of each used bucket.
    #[must_use]
    pub fn digest(&self) -> Vec<(u8, u64)> {
        self.buckets.iter().map(|(bucket, hash)| (*bucket, *hash)).collect()
    }

    /// Returns the buckets whose hash differs from `peer_digest`.
    #[must_use]
    pub fn differing_buckets(&self, peer_digest: &[(u8, u64)]) -> Vec<u8> {
        let peer_hashes: BTreeMap<u8, u64> = peer_digest.iter().copied().collect();

        (0..=u8::MAX)
            .filter(|bucket| {
                let own_hash = self.buckets.get(bucket).copied().unwrap_or(0);
                let peer_hash = peer_hashes.get(bucket).copied().unwrap_or(0);
                own_hash != peer_hash
            })
            .collect()
    }

    /// Returns the keys and stamps in the buckets `bucket_ids`.
    #[must_use]
    pub fn buckets(&self, bucket_ids: &[u8]) -> Vec<(u8, Vec<(SharedKey, Stamp)>)> {
        let mut keys_by_bucket: BTreeMap<u8, Vec<(SharedKey, Stamp)>> =
            bucket_ids.iter().map(|bucket| (*bucket, Vec::new())).collect();

        for (key, entry) in self.entries.iter().chain(&self.tombstones) {
            if let Some(keys) = keys_by_bucket.get_mut(&entry.bucket) {
                keys.push((key.clone(), entry.stamp));
            }
        }

        for keys in keys_by_bucket.values_mut() {
            keys.sort();
        }
        keys_by_bucket.into_iter().collect()
    }
}

/// Returns the hash of a write. The value is left out, because the stamp identifies the write.
fn fingerprint(key: &SharedKey, stamp: Stamp) -> u64 {
    hash(&wire::encode(&(key, stamp)))
}

#[cfg(test)]
mod tests {
    use covey_types::Wall;

    use super::*;
    use crate::records::{CounterEntry, WriterId};

    #[test]
    fn tombstone_is_synchronised_but_not_scanned() {
        let mut values = SharedValues::default();
        let key = SharedKey::Cleanup("a".to_owned());
        values.merge(key.clone(), stamp(1), value());

        values.merge(key.clone(), stamp(3), SharedValue::Deleted);

        assert!(values.entries.is_empty());
        assert!(!values.merge(key.clone(), stamp(2), value()));
        assert_eq!(values.entries().collect::<Vec<_>>(), [(&key, stamp(3), &SharedValue::Deleted)]);
        let [(bucket, _)] = values.digest()[..] else {
            panic!("{values:?}")
        };
        assert_eq!(values.buckets(&[bucket]), [(bucket, vec![(key.clone(), stamp(3))])]);

        assert!(values.merge(key.clone(), stamp(4), value()));
        assert_eq!(values.entries().collect::<Vec<_>>(), [(&key, stamp(4), &value())]);
    }

    #[test]
    fn scan_without_crdts_leaves_out_nothing_else() {
        let mut values = SharedValues::default();
        let others = [SharedKey::Rebalance, SharedKey::Generation, SharedKey::Freeze];
        for key in &others {
            values.merge(key.clone(), stamp(1), value());
        }
        assert!(values.without_crdts().map(|(key, _)| key).eq(&others));

        for name in ["m", "z", "a"].map(|name| Name::new(name).unwrap()) {
            values.merge(SharedKey::Variable(name.clone(), WriterId::LAST), stamp(1), value());
            values.merge(SharedKey::Tally(name, WriterId::FIRST), stamp(1), value());
        }

        assert!(values.without_crdts().map(|(key, _)| key).eq(&others));
        assert_eq!(values.iter().count(), 9);
    }

    fn stamp(wall: u64) -> Stamp {
        Stamp { wall: Wall(wall), counter: 0, node: NodeId([1; 32]) }
    }

    /// Returns a value that is no tombstone. The map does not relate values to their keys.
    fn value() -> SharedValue {
        SharedValue::Tally(CounterEntry::default())
    }
}
