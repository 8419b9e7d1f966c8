//! In-memory cache of folder records, and the reader of their entries.
//!
//! A record has the fingerprints (hashes of metadata) that the files of a folder had at its last
//! scan. The next scan looks up each file here, and reuses the earlier entry if the fingerprint is
//! the same. Losing a record only costs time.

use std::{cmp::Reverse, sync::Arc};

use covey_types::{ContentId, content::ObjectId};

use crate::{
    ContentError, ContentStore,
    disk::FileId,
    page::Entry,
    record::{FolderRecord, RecordedLeaf, Totals},
    walk::DiskEntry,
};

/// Maximum number of cached records, which exceeds the number of data folders on any node. The
/// files of a folder whose record was evicted are read again.
const MAX_RECORDS: usize = 1_024;
/// Maximum number of leaves (pages of the file list) for which a record caches the entries.
/// Together they take about half a megabyte.
const MAX_CACHED_LEAVES: usize = 16;

/// Reader of the entries of a record, for paths in ascending order.
#[derive(Debug)]
pub(crate) struct RecordReader<'a> {
    store: &'a ContentStore,
    record: &'a FolderRecord,
    /// Leaf that was read last, and its entries.
    leaf: Option<ObjectId>,
    entries: Arc<[Entry]>,
}

/// Entry that the previous scan or update recorded for a file.
#[derive(Debug)]
pub(crate) struct EarlierEntry {
    pub(crate) entry: Entry,
    /// `true` if the file still equals the entry.
    pub(crate) is_current: bool,
}

impl<'a> RecordReader<'a> {
    /// Begins before the first entry.
    pub(crate) fn new(store: &'a ContentStore, record: &'a FolderRecord) -> Self {
        Self { store, record, leaf: None, entries: Arc::default() }
    }

    /// Returns the recorded entry at the path of `file`; `None` if there is none, or if its leaf
    /// was deleted from the store.
    pub(crate) fn entry(&mut self, file: &DiskEntry) -> Result<Option<EarlierEntry>, ContentError> {
        let Some(leaf) = self.record.leaf_of(&file.path) else {
            return Ok(None);
        };
        if self.leaf != Some(leaf.child.id) {
            self.entries = match &leaf.entries {
                Some(entries) => Arc::clone(entries),
                None => self.store.entries(&leaf.child)?.unwrap_or_default().into(),
            };
            self.leaf = Some(leaf.child.id);
        }

        let Ok(index) = self.entries.binary_search_by(|entry| entry.path.cmp(&file.path)) else {
            return Ok(None);
        };
        let Some(entry) = self.entries.get(index) else {
            return Ok(None);
        };

        let is_current =
            file.fingerprint.is_some() && leaf.fingerprints.get(index) == Some(&file.fingerprint);
        Ok(Some(EarlierEntry { entry: entry.clone(), is_current }))
    }
}

impl ContentStore {
    /// Returns the record of a folder; always `None` on a system whose folders have no ids.
    pub(crate) fn record(&self, folder: Option<FileId>) -> Option<Arc<FolderRecord>> {
        let folder = folder?;
        let records = self.0.records.lock();
        records.iter().find(|record| record.folder == Some(folder)).cloned()
    }

    /// Builds a record without fingerprints from a stored tree. Every file then counts as changed,
    /// but can be compared with its version in that tree.
    pub(crate) fn record_of_tree(&self, id: ContentId) -> Result<FolderRecord, ContentError> {
        let children = match self.root(id) {
            // A lost tree gives an empty record, so that all files are read in full.
            Err(ContentError::Missing(_) | ContentError::Corrupt(_)) => Vec::new(),
            root => self.leaves(&root?)?,
        };

        let leaves = children
            .into_iter()
            .map(|child| RecordedLeaf {
                child,
                totals: Totals::default(),
                is_closed: false,
                fingerprints: Vec::new(),
                entries: None,
            })
            .map(Arc::new)
            .collect();
        Ok(FolderRecord { leaves, ..FolderRecord::default() })
    }

    /// Replaces the record of a folder, and returns the new one.
    pub(crate) fn remember(&self, mut record: FolderRecord) -> Arc<FolderRecord> {
        // To limit memory, drop the cached entries except for the leaves with the most file data,
        // which would take longest to read again.
        let mut cached_leaves: Vec<_> = record
            .leaves
            .iter_mut()
            .filter(|leaf| leaf.entries.is_some())
            .collect();
        cached_leaves.sort_by_key(|leaf| Reverse(leaf.totals.size));
        for leaf in cached_leaves.into_iter().skip(MAX_CACHED_LEAVES) {
            Arc::make_mut(leaf).entries = None;
        }

        let record = Arc::new(record);
        let mut records = self.0.records.lock();
        records.retain(|existing| existing.folder != record.folder);
        records.truncate(MAX_RECORDS - 1);
        records.push_front(Arc::clone(&record));
        record
    }
}
