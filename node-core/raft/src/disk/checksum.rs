//! Checksum of the whole content of a store, committed with each change.
//!
//! fjall, the storage engine, verifies its own blocks and commits. But a flipped bit in its list of
//! tables can bring back an older value, such as an earlier vote, and the node might then vote
//! twice in one term. Only this checksum detects that.

use std::collections::BTreeMap;

/// Checksum of a store: the wrapping sum of the hashes of its entries and metadata values.
///
/// A sum can be updated without reading the store: a change subtracts the old hash, and adds the
/// new hash.
#[derive(Clone, Debug, Default)]
pub(super) struct StoreChecksum {
    total: u64,
    /// Hash of each entry, by index.
    entries: BTreeMap<u64, u64>,
    /// Hash of each metadata value, by key.
    meta: BTreeMap<Box<[u8]>, u64>,
}

impl StoreChecksum {
    /// Records an entry that was written, or removed if `bytes` is `None`.
    pub(super) fn record_entry(&mut self, index: u64, bytes: Option<&[u8]>) {
        let old_hash = match bytes {
            Some(bytes) => {
                let hash = hash(&index.to_be_bytes(), bytes);
                self.total = self.total.wrapping_add(hash);
                self.entries.insert(index, hash)
            }
            None => self.entries.remove(&index),
        };

        self.total = self.total.wrapping_sub(old_hash.unwrap_or(0));
    }

    /// Records a metadata value that was written.
    pub(super) fn record_meta(&mut self, key: &[u8], bytes: &[u8]) {
        let hash = hash(key, bytes);
        let old_hash = self.meta.insert(key.into(), hash);
        self.total = self.total.wrapping_add(hash).wrapping_sub(old_hash.unwrap_or(0));
    }

    /// Checksum of all parts.
    pub(super) fn total(&self) -> u64 {
        self.total
    }
}

fn hash(key: &[u8], bytes: &[u8]) -> u64 {
    let mut hasher = blake3::Hasher::new();
    hasher
        .update(&(key.len() as u64).to_be_bytes())
        .update(key)
        .update(bytes);

    let mut hash = [0; 8];
    hasher.finalize_xof().fill(&mut hash);
    u64::from_be_bytes(hash)
}
