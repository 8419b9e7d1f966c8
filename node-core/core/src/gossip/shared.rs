//! Shared values: a last-writer-wins map with hybrid-clock stamps.

use std::{collections::BTreeMap, ops::RangeInclusive};

use covey_types::{
    hlc::Stamp,
    wire::{self, OpenEnum as _},
};

use crate::{
    gossip::hash::hash,
    records::{SharedKey, SharedValue},
};

/// All shared values, with a hash for each of 256 buckets of keys, so that a comparison transfers
/// only the differing buckets.
#[derive(Clone, Debug, Default)]
pub struct SharedValues {
    entries: BTreeMap<SharedKey, SharedEntry>,
    buckets: BTreeMap<u8, u64>,
}

#[derive(Clone, Debug)]
struct SharedEntry {
    stamp: Stamp,
    value: SharedValue,
    bucket: u8,
}

impl SharedValues {
    /// Returns the value of `key`; `None` if deleted.
    #[must_use]
    pub fn get(&self, key: &SharedKey) -> Option<&SharedValue> {
        let value = self.entries.get(key).map(|entry| entry.value.known());
        value.filter(|value| **value != SharedValue::Deleted)
    }

    /// Returns the stamp of `key`, deleted or not.
    #[must_use]
    pub fn stamp(&self, key: &SharedKey) -> Option<Stamp> {
        self.entries.get(key).map(|entry| entry.stamp)
    }

    /// Returns the stamp and the value or tombstone of `key`.
    #[must_use]
    pub fn entry(&self, key: &SharedKey) -> Option<(Stamp, &SharedValue)> {
        self.entries.get(key).map(|entry| (entry.stamp, &entry.value))
    }

    /// Iterates over all values, without deleted ones.
    pub fn iter(&self) -> impl Iterator<Item = (&SharedKey, &SharedValue)> {
        self.entries
            .iter()
            .map(|(key, entry)| (key, entry.value.known()))
            .filter(|(_, value)| **value != SharedValue::Deleted)
    }

    /// Iterates over the values in a range of keys, without deleted ones.
    pub fn range(
        &self,
        keys: RangeInclusive<SharedKey>,
    ) -> impl Iterator<Item = (&SharedKey, &SharedValue)> {
        self.entries
            .range(keys)
            .map(|(key, entry)| (key, entry.value.known()))
            .filter(|(_, value)| **value != SharedValue::Deleted)
    }

    /// Iterates over all entries, including tombstones.
    pub fn entries(&self) -> impl Iterator<Item = (&SharedKey, Stamp, &SharedValue)> {
        self.entries.iter().map(|(key, entry)| (key, entry.stamp, &entry.value))
    }

    /// Applies a write with a greater stamp than the current one; returns `false` for an older
    /// write.
    pub fn merge(&mut self, key: SharedKey, stamp: Stamp, value: SharedValue) -> bool {
        let old = self.stamp(&key);
        if old.is_some_and(|old| old >= stamp) {
            return false;
        }
        let new_mark = mark(&key, stamp);
        let old_mark = old.map_or(0, |old| mark(&key, old));
        let [bucket, ..] = hash(&wire::encode(&key)).to_le_bytes();
        *self.buckets.entry(bucket).or_default() ^= new_mark ^ old_mark;
        self.entries.insert(key, SharedEntry { stamp, value, bucket });
        true
    }

    /// Returns the hash of each used bucket.
    #[must_use]
    pub fn digest(&self) -> Vec<(u8, u64)> {
        self.buckets.iter().map(|(bucket, hash)| (*bucket, *hash)).collect()
    }

    /// Returns the buckets whose hash differs from `peer_digest`.
    #[must_use]
    pub fn differing_buckets(&self, peer_digest: &[(u8, u64)]) -> Vec<u8> {
        let peer_digest: BTreeMap<u8, u64> = peer_digest.iter().copied().collect();
        (0..=u8::MAX)
            .filter(|bucket| {
                self.buckets.get(bucket).copied().unwrap_or(0)
                    != peer_digest.get(bucket).copied().unwrap_or(0)
            })
            .collect()
    }

    /// Returns the keys and stamps in the buckets `bucket_ids`.
    #[must_use]
    pub fn buckets(&self, bucket_ids: &[u8]) -> Vec<(u8, Vec<(SharedKey, Stamp)>)> {
        let mut keys_by_bucket: BTreeMap<u8, Vec<(SharedKey, Stamp)>> =
            bucket_ids.iter().map(|bucket| (*bucket, Vec::new())).collect();
        for (key, entry) in &self.entries {
            if let Some(keys) = keys_by_bucket.get_mut(&entry.bucket) {
                keys.push((key.clone(), entry.stamp));
            }
        }
        keys_by_bucket.into_iter().collect()
    }
}

fn mark(key: &SharedKey, stamp: Stamp) -> u64 {
    hash(&wire::encode(&(key, stamp)))
}
