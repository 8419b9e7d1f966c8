//! Deletion of old snapshots to make room for a new snapshot in a full content store.
//!
//! Scans and fetches *shed* history in this way when they find the store full. Only *expendable*
//! snapshots are deleted: never the newest ones, the snapshot that a data folder descends from, a
//! snapshot from before a recent update, or the [floor](Catalog::floor).

use std::{cmp::Reverse, collections::BTreeMap, io, mem};

use covey_blobs::{ContentError, ContentStore, ScanSource};
use covey_types::{
    ContentId, Name,
    agent::{Catalog, SnapshotId},
};

use super::{DataFolders, snapshot_trees};

/// Extra room in bytes for a snapshot's *pages*, the objects that list its files. It is needed
/// because a measurement counts only the files themselves.
const PAGE_MARGIN: u64 = ContentStore::MAX_OBJECT_LEN as u64;

/// Snapshots of one agent that may be deleted.
struct ExpendableHistory {
    name: Name,
    /// Oldest first.
    snapshots: Vec<ExpendableSnapshot>,
    /// Bytes that deleting all of the snapshots frees.
    size: u64,
}

/// Snapshot that may be deleted.
struct ExpendableSnapshot {
    id: SnapshotId,
    /// Bytes that deleting the snapshot frees, once the older snapshots are deleted.
    size: u64,
}

impl DataFolders {
    /// Stores `source` with `read`. While the store is full, deletes old snapshots if that helps, and
    /// retries. `last` is the previous tree of the folder.
    pub(super) fn read_with_room<T>(
        &self,
        name: &Name,
        source: ScanSource<'_>,
        last: Option<ContentId>,
        read: impl Fn() -> Result<T, ContentError>,
    ) -> io::Result<T> {
        let agent_entry = self.agent_entry(name);
        let measure = |limit| self.content.unstored_size(source, last, limit);

        // A folder that did not fit is measured first. Otherwise each attempt would fill the store
        // again, which wears the disk, and leaves no room for the snapshots of other agents.
        let mut full_error = agent_entry.full_error.lock().take();
        if full_error.is_some() && self.fits(measure).map_err(io::Error::other)? {
            full_error = None;
        }

        loop {
            let error = match full_error.take() {
                Some(error) => error,
                None => match read() {
                    Err(error) if error.is_full() => error.to_string(),
                    result => return result.map_err(super::snapshots::with_remedy),
                },
            };

            // This comes first, because it may add to the floor.
            self.assess_losses_on_disk(name, source);
            if !self.shed_history(measure).map_err(io::Error::other)? {
                *agent_entry.full_error.lock() = Some(error.clone());
                return Err(io::Error::other(error));
            }
        }
    }

    /// Returns `true` if the store has room for a snapshot; see [`Self::shed_history`] for `measure`.
    fn fits(
        &self,
        measure: impl Fn(u64) -> Result<u64, ContentError>,
    ) -> Result<bool, ContentError> {
        self.content.collect()?;

        let room = self.content.room()?;
        Ok(measure(room)? <= room)
    }

    /// Deletes just enough old snapshots for a new one to fit, beginning with the agent whose old
    /// snapshots take the most space. Returns `false`, and deletes nothing, if even deleting all of
    /// them would not be enough.
    ///
    /// `measure(limit)` returns how many bytes the new snapshot adds to the store. It may stop
    /// counting once it exceeds `limit`.
    pub(super) fn shed_history(
        &self,
        measure: impl FnOnce(u64) -> Result<u64, ContentError>,
    ) -> Result<bool, ContentError> {
        // A checkpoint releases the trees that were thinned out since the last one.
        let stored_room = self.content.room()?;
        for (name, _) in self.catalogs() {
            if let Err(error) = self.update(&name, |_| ()) {
                tracing::debug!(agent = %name, %error, "cannot empty the journal of a data folder");
            }
        }
        if self.content.room()? > stored_room.saturating_add(PAGE_MARGIN) {
            return Ok(true);
        }

        // Skip the measurement if nothing can be freed, or not even enough for an empty snapshot.
        // `deficit(n)` is the number of bytes to free before `n` more bytes fit.
        let available = total_size(&self.expendable_histories()?);
        if available < self.content.deficit(PAGE_MARGIN)?.max(1) {
            return Ok(false);
        }

        let needed = measure(available)?.saturating_add(PAGE_MARGIN);
        let mut deficit = self.content.deficit(needed)?;

        // The histories are sized again, because the measurement may have found that the new
        // snapshot shares parts of old snapshots.
        let histories = self.expendable_histories()?;
        if deficit == 0 || deficit > total_size(&histories) {
            return Ok(false);
        }

        for ExpendableHistory { name, snapshots, .. } in histories {
            let mut ids = Vec::new();
            for snapshot in snapshots {
                if deficit == 0 {
                    break;
                }
                ids.push(snapshot.id);
                deficit = deficit.saturating_sub(snapshot.size);
            }

            if !ids.is_empty() {
                self.update(&name, |catalog| catalog.forget(&ids))?;
                tracing::info!(agent = %name, count = ids.len(), "old snapshots deleted for room");
                *self.shed_counts.lock().entry(name).or_default() += ids.len() as u64;
            }
        }

        Ok(true)
    }

    /// Does the same as [`shed_history`](Self::shed_history), for a `tree` of `size` bytes that is
    /// being fetched. Until its pages have arrived, we cannot tell which of its files we lack, so
    /// we estimate that by how much the folder has grown.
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
            histories.push(self.expendable_history(name, &catalog)?);
        }

        histories.sort_by_key(|history| Reverse(history.size));
        Ok(histories)
    }

    /// Finds the snapshots of one agent that may be deleted, and the room that each would free.
    fn expendable_history(
        &self,
        name: Name,
        catalog: &Catalog,
    ) -> Result<ExpendableHistory, ContentError> {
        // Snapshots share trees, so the deletions are tried out on a copy of the catalog to learn
        // which trees each of them releases.
        let mut remaining = catalog.clone();
        let mut ids = Vec::new();
        let mut released_trees = Vec::new();
        // Each round removes one snapshot, so their number bounds the loop.
        for _ in &catalog.snapshots {
            let Some(oldest) = remaining.expendable(self.now()).cloned() else {
                break;
            };

            let mut trees = snapshot_trees(&remaining);
            remaining.forget(&[oldest.id()]);
            let kept_trees = snapshot_trees(&remaining);
            trees.retain(|tree| !kept_trees.contains(tree));

            ids.push(oldest.id());
            released_trees.push(trees);
        }

        let sizes = self.content.freed_by(&released_trees)?;
        let size = sizes.iter().sum();
        let snapshots = ids
            .into_iter()
            .zip(sizes)
            .map(|(id, size)| ExpendableSnapshot { id, size })
            .collect();
        Ok(ExpendableHistory { name, snapshots, size })
    }
}

fn total_size(histories: &[ExpendableHistory]) -> u64 {
    histories.iter().map(|history| history.size).sum()
}
