//! Memory of the trees that folders equal: files with unchanged stamps are neither read nor written.

use std::sync::Arc;

use crate::{
    disk::FileId,
    page::{Child, Entry, EntryKind},
    path::TreePath,
    walk::{Found, Stamp},
};

/// Folder as the last scan or update in this run of the node left it.
#[derive(Debug, Default)]
pub(crate) struct FolderRecord {
    /// Identity of the folder, which outlasts a change of its name.
    pub(crate) folder: Option<FileId>,
    /// `true` after an update: all files were synced, so that even a write to mapped memory changes a stamp.
    pub(crate) is_written: bool,
    pub(crate) leaves: Vec<KnownLeaf>,
}

/// Leaf with the stamps of its files.
#[derive(Clone, Debug)]
pub(crate) struct KnownLeaf {
    pub(crate) child: Child,
    pub(crate) totals: Totals,
    /// `true` if the leaf ends although further entries follow.
    pub(crate) is_closed: bool,
    /// Stamp of each entry; `None` if the file may change without a trace.
    pub(crate) stamps: Vec<Option<Stamp>>,
    /// Entries, if the leaf has large files. A leaf that differs from a kept one only in times is deleted,
    /// and its files would be read again.
    pub(crate) entries: Option<Arc<[Entry]>>,
}

impl FolderRecord {
    /// Returns the leaf whose entries are the first of `found`, all unchanged.
    pub(crate) fn unchanged_leaf(&self, found: &[Found]) -> Option<&KnownLeaf> {
        let leaf = self.leaf_of(&found.first()?.path)?;
        let files = found.get(..leaf.stamps.len()).filter(|files| !files.is_empty())?;
        let is_same =
            |(file, stamp): (&Found, &Option<Stamp>)| stamp.is_some() && file.stamp == *stamp;
        files.iter().zip(&leaf.stamps).all(is_same).then_some(leaf)
    }

    /// Returns `true` if a file is as the record has it.
    pub(crate) fn is_current(&self, file: &Found) -> bool {
        file.stamp.is_some()
            && self.leaf_of(&file.path).is_some_and(|leaf| leaf.stamps.contains(&file.stamp))
    }

    pub(crate) fn leaf_of(&self, path: &TreePath) -> Option<&KnownLeaf> {
        let after = self.leaves.partition_point(|leaf| leaf.child.first <= *path);
        self.leaves.get(after.checked_sub(1)?)
    }
}

/// Sums over entries.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Totals {
    /// Sum of the digests of the entries, in two halves: unlike a hash over them, it does not depend on
    /// the cuts between leaves, which attributes may move.
    pub(crate) digest: [u128; 2],
    pub(crate) size: u64,
    pub(crate) files: u64,
}

impl Totals {
    /// Returns the sums over `entries`.
    pub(crate) fn of(entries: &[Entry]) -> Self {
        let one = |entry: &Entry| {
            let digest = entry.digest();
            let halves = [digest.first_chunk(), digest.last_chunk()];
            let digest = halves.map(|half| half.map_or(0, |half| u128::from_le_bytes(*half)));
            Self { digest, size: entry.size(), files: u64::from(entry.kind != EntryKind::Folder) }
        };
        entries.iter().map(one).fold(Self::default(), Self::add)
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
