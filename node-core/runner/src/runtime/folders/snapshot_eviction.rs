//! Deletion of old snapshots, if that makes a new one fit into a full store.

use std::{cmp::Reverse, collections::BTreeMap, mem};

use covey_blobs::{ContentError, ContentStore};
use covey_types::{
    ContentId, Name,
    agent::{Catalog, SnapshotId},
};

use super::{DataFolders, snapshot_trees};

/// Room for the pages of a snapshot, in bytes; measurements count only its files.
const PAGE_MARGIN: u64 = ContentStore::MAX_OBJECT_LEN as u64;

/// Snapshots of one agent that may be deleted.
struct ExpendableHistory {
    name: Name,
    /// Oldest first, each with the bytes that its deletion frees after that of the earlier ones.
    snapshots: Vec<(SnapshotId, u64)>,
    /// Sum of these bytes.
    size: u64,
}

impl DataFolders {
    /// Deletes as much history as a new snapshot needs to fit, beginning with the largest history.
    /// Returns `false`, and deletes nothing, if all history would not suffice.
    ///
    /// `measure` returns the bytes that the snapshot adds, and may stop counting at its argument.
    pub(super) fn shed_history(
        &self,
        measure: impl FnOnce(u64) -> Result<u64, ContentError>,
    ) -> Result<bool, ContentError> {
        let size_of_all = |histories: &[ExpendableHistory]| -> u64 {
            histories.iter().map(|history| history.size).sum()
        };
        let available = size_of_all(&self.expendable_histories()?);
        if available < self.content.deficit(PAGE_MARGIN)?.max(1) {
            return Ok(false);
        }

        let mut deficit = self.content.deficit(measure(available)?.saturating_add(PAGE_MARGIN))?;
        // The measurement may have found that the new snapshot shares parts of old ones.
        let histories = self.expendable_histories()?;
        if deficit == 0 || deficit > size_of_all(&histories) {
            return Ok(false);
        }

        for ExpendableHistory { name, snapshots, .. } in histories {
            let mut ids = Vec::new();
            for (id, size) in snapshots {
                if deficit > 0 {
                    ids.push(id);
                    deficit = deficit.saturating_sub(size);
                }
            }
            if !ids.is_empty() {
                self.update(&name, |catalog| catalog.forget(&ids))?;
                *self.shed_counts.lock().entry(name).or_default() += ids.len() as u64;
            }
        }
        Ok(true)
    }

    /// Does the same as [`shed_history`](Self::shed_history), for a `tree` of `size` bytes that is
    /// being fetched. Until its pages have arrived, only the growth of the folder is known.
    pub(crate) fn shed_for_fetch(
        &self,
        name: &Name,
        tree: ContentId,
        size: u64,
    ) -> Result<bool, ContentError> {
        let stored_size = self.catalog(name).tips().map(|tip| tip.files.size).max();
        let growth = size.saturating_sub(stored_size.unwrap_or(0));
        self.shed_history(|_| Ok(self.content.missing_size(tree)?.unwrap_or(growth)))
    }

    /// Returns the number of snapshots of each agent that were shed since the previous call.
    pub(crate) fn take_shed_counts(&self) -> BTreeMap<Name, u64> {
        mem::take(&mut self.shed_counts.lock())
    }

    /// Returns the histories of all agents, the largest first.
    fn expendable_histories(&self) -> Result<Vec<ExpendableHistory>, ContentError> {
        let mut histories = Vec::new();
        for (name, catalog) in self.catalogs() {
            let mut remaining = Catalog::clone(&catalog);
            let mut ids = Vec::new();
            let mut steps = Vec::new();
            for _ in &catalog.snapshots {
                let Some(oldest) = remaining.expendable().cloned() else { break };
                let mut trees = snapshot_trees(&remaining);
                remaining.forget(&[oldest.id()]);
                let kept_trees = snapshot_trees(&remaining);
                trees.retain(|tree| !kept_trees.contains(tree));
                ids.push(oldest.id());
                steps.push(trees);
            }

            let sizes = self.content.freed_by(&steps)?;
            let size = sizes.iter().sum();
            let snapshots = ids.into_iter().zip(sizes).collect();
            histories.push(ExpendableHistory { name, snapshots, size });
        }
        histories.sort_by_key(|history| Reverse(history.size));
        Ok(histories)
    }
}
