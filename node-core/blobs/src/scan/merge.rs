//! Builds a tree from the previous one and a list of changes.
//!
//! Only the leaves with a change are read and built again, and those after them until a boundary
//! between leaves is in its old place. The result equals the tree of a full scan.

use std::{
    collections::{BTreeMap, BTreeSet},
    io, mem,
    sync::Arc,
};

use super::Scan;
use crate::{ContentError, builder::TreeBuilder, path::TreePath, record_cache::RecordReader};

impl Scan {
    /// Adds the listed files to `tree`, and all other entries of the previous tree except for those
    /// at or below a `replaced` path. Returns the total size of the files that got a new
    /// fingerprint.
    ///
    /// The caller has checked that the previous tree is complete, and holds an eviction guard.
    pub(super) fn merge_entries(
        &mut self,
        tree: &mut TreeBuilder<'_>,
        replaced: &BTreeSet<TreePath>,
    ) -> Result<u64, ContentError> {
        let store = self.store.clone();
        let record = Arc::clone(&self.previous_record);
        let mut files = mem::take(&mut self.disk_entries).into_iter().peekable();
        let mut reader = RecordReader::new(&store, &record);
        let mut linked_contents = BTreeMap::new();
        let mut fingerprinted_bytes = 0;

        for (index, leaf) in record.leaves.iter().enumerate() {
            let first = &leaf.child.first;
            while let Some(file) = files.next_if(|file| file.path < *first) {
                fingerprinted_bytes +=
                    self.add_entry(tree, &file, &mut reader, &mut linked_contents)?;
            }

            let next_leaf = record.leaves.get(index + 1);
            let is_in_leaf =
                |path: &TreePath| next_leaf.is_none_or(|next| *path < next.child.first);
            let has_change = files.peek().is_some_and(|file| is_in_leaf(&file.path))
                || replaced.range::<TreePath, _>(first..).next().is_some_and(is_in_leaf)
                || is_within(replaced, first);
            if !has_change && tree.is_between_leaves() {
                tree.push_leaf(Arc::clone(leaf));
                continue;
            }

            let entries = store.entries(&leaf.child)?.ok_or_else(|| {
                io::Error::other("a part of the previous snapshot was lost meanwhile")
            })?;
            for (entry, fingerprint) in entries.into_iter().zip(&leaf.fingerprints) {
                let mut is_listed = false;
                while let Some(file) = files.next_if(|file| file.path <= entry.path) {
                    is_listed = file.path == entry.path;
                    fingerprinted_bytes +=
                        self.add_entry(tree, &file, &mut reader, &mut linked_contents)?;
                }

                if !is_listed && !is_within(replaced, &entry.path) {
                    tree.push(entry, *fingerprint)?;
                }
            }
        }

        for file in files {
            fingerprinted_bytes +=
                self.add_entry(tree, &file, &mut reader, &mut linked_contents)?;
        }

        Ok(fingerprinted_bytes)
    }
}

/// Returns `true` if `path` is at or below one of `subtrees`, none of which contains another.
pub(super) fn is_within(subtrees: &BTreeSet<TreePath>, path: &TreePath) -> bool {
    let nearest = subtrees.range::<TreePath, _>(..=path).next_back();
    nearest.is_some_and(|subtree| subtree.contains(path))
}
