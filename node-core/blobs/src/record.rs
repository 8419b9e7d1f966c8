//! Records of the last known state of folders.
//!
//! A *scan* reads a folder into a stored tree, and an *update* writes a tree to a folder. Both
//! leave a record, which lists the tree's leaves (the pages of its file list) with a *fingerprint*
//! for each file: a hash of its path and metadata. The next scan or update skips every file whose
//! fingerprint still matches the record.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::{
    disk::FileId,
    page::{Child, Entry, EntryKind},
    path::TreePath,
    walk::{DiskEntry, Fingerprint},
};

/// State of a folder after its last scan or update.
#[derive(Debug, Default)]
pub(crate) struct FolderRecord {
    /// Device and inode of the folder, which stay the same when it is renamed.
    pub(crate) folder: Option<FileId>,
    /// `true` if an update made the record, and `false` if a scan did. An update syncs all files.
    /// That matters because a write through `mmap` is only sure to change a synced file's
    /// fingerprint.
    pub(crate) is_written: bool,
    /// Successive records share their unchanged leaves.
    pub(crate) leaves: Vec<Arc<RecordedLeaf>>,
}

/// Leaf with the fingerprints of its files.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct RecordedLeaf {
    pub(crate) child: Child,
    pub(crate) totals: Totals,
    /// `true` if the leaf ends at a regular boundary. If it ends only because the tree does, it
    /// cannot be reused once more files follow.
    pub(crate) is_closed: bool,
    /// Fingerprint of each entry; `None` if a change to the file might not change its fingerprint.
    pub(crate) fingerprints: Vec<Option<Fingerprint>>,
    /// Copy of the entries, if the leaf has large files. The store may evict the leaf itself, for
    /// example when a scan found only new file times and its tree was discarded. Without this copy,
    /// the next scan would have to read the large files again.
    #[serde(skip)]
    pub(crate) entries: Option<Arc<[Entry]>>,
}

impl FolderRecord {
    /// Returns the recorded leaf that describes the next files in `disk_entries`, provided that
    /// none of its files was changed or deleted, and no file was added between them.
    pub(crate) fn unchanged_leaf(&self, disk_entries: &[DiskEntry]) -> Option<&Arc<RecordedLeaf>> {
        let first_file = disk_entries.first()?;
        let leaf = self.leaf_of(&first_file.path)?;

        // A record that was built from a stored tree has no fingerprints, and so proves nothing.
        if leaf.fingerprints.is_empty() {
            return None;
        }

        let files = disk_entries.get(..leaf.fingerprints.len())?;
        for (file, fingerprint) in files.iter().zip(&leaf.fingerprints) {
            if fingerprint.is_none() || file.fingerprint != *fingerprint {
                return None;
            }
        }

        Some(leaf)
    }

    /// Returns `true` if the file is unchanged since the record was made.
    pub(crate) fn is_current(&self, file: &DiskEntry) -> bool {
        file.fingerprint.is_some()
            && self
                .leaf_of(&file.path)
                .is_some_and(|leaf| leaf.fingerprints.contains(&file.fingerprint))
    }

    /// Returns the leaf whose range of paths includes `path`.
    pub(crate) fn leaf_of(&self, path: &TreePath) -> Option<&Arc<RecordedLeaf>> {
        let after = self.leaves.partition_point(|leaf| leaf.child.first <= *path);
        self.leaves.get(after.checked_sub(1)?)
    }
}

/// Sums over entries.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Totals {
    /// Sum of the digests of the entries, in two halves. Unlike a hash, a sum does not depend on
    /// the boundaries between leaves, which a change of attributes may move.
    pub(crate) digest: [u128; 2],
    /// Size of all files, in bytes.
    pub(crate) size: u64,
    /// Number of files and links.
    pub(crate) files: u64,
}

impl Totals {
    /// Returns the sums over `entries`.
    pub(crate) fn from_entries(entries: &[Entry]) -> Self {
        entries.iter().map(Self::from_entry).fold(Self::default(), Self::add)
    }

    fn from_entry(entry: &Entry) -> Self {
        let digest = entry.digest();
        let low = digest.first_chunk().copied().map_or(0, u128::from_le_bytes);
        let high = digest.last_chunk().copied().map_or(0, u128::from_le_bytes);

        Self {
            digest: [low, high],
            size: entry.size(),
            files: u64::from(entry.kind != EntryKind::Folder),
        }
    }

    pub(crate) fn add(self, other: Self) -> Self {
        let [low, high] = self.digest;
        let [other_low, other_high] = other.digest;

        Self {
            digest: [low.wrapping_add(other_low), high.wrapping_add(other_high)],
            size: self.size.saturating_add(other.size),
            files: self.files + other.files,
        }
    }
}
