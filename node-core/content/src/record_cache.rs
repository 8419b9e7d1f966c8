//! Records of folders in a store: their lookup, their bounds, and the reading of their entries.

use std::{cmp::Reverse, sync::Arc};

use covey_types::{ContentId, content::ObjectId};

use crate::{
    ContentError, ContentStore,
    disk::FileId,
    page::Entry,
    record::{FolderRecord, KnownLeaf, Totals},
    walk::Found,
};

/// Number of folders whose state is remembered, which exceeds the data folders of any node. The
/// files of a forgotten folder are read again.
const RECORDS: usize = 1_024;
/// Maximum number of leaves of a record whose entries are in memory: half a megabyte.
const HELD_LEAVES: usize = 16;

/// Reader of the entries of a record, for paths in ascending order.
#[derive(Debug)]
pub(crate) struct RecordReader<'a> {
    store: &'a ContentStore,
    record: &'a FolderRecord,
    /// Leaf that was read last, and its entries.
    leaf: Option<ObjectId>,
    entries: Arc<[Entry]>,
}

/// Entry that a record has for the path of a file.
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

    /// Returns the entry with the path of a file; `None` if there is none, or its leaf is deleted.
    pub(crate) fn entry(&mut self, file: &Found) -> Result<Option<EarlierEntry>, ContentError> {
        let Some(leaf) = self.record.leaf_of(&file.path) else { return Ok(None) };
        if self.leaf != Some(leaf.child.id) {
            self.entries = match &leaf.entries {
                Some(entries) => Arc::clone(entries),
                None => self.store.entries(&leaf.child)?.unwrap_or_default().into(),
            };
            self.leaf = Some(leaf.child.id);
        }
        let place = self.entries.binary_search_by(|entry| entry.path.cmp(&file.path)).ok();
        Ok(place.and_then(|place| {
            let is_current = file.stamp.is_some() && leaf.stamps.get(place) == Some(&file.stamp);
            Some(EarlierEntry { entry: self.entries.get(place)?.clone(), is_current })
        }))
    }
}

impl ContentStore {
    /// Returns the record of a folder.
    pub(crate) fn record(&self, folder: Option<FileId>) -> Option<Arc<FolderRecord>> {
        let records = self.0.records.lock();
        records.iter().find(|record| folder.is_some() && record.folder == folder).cloned()
    }

    /// Returns a record without stamps: its files are earlier versions, if they are here.
    pub(crate) fn record_of_tree(&self, id: ContentId) -> Result<FolderRecord, ContentError> {
        let leaves = match self.root(id) {
            Err(ContentError::Missing(_) | ContentError::Corrupt(_)) => Vec::new(),
            root => self.leaves(&root?)?,
        };
        let totals = Totals::default();
        let is_closed = false;
        let known =
            |child| KnownLeaf { child, totals, is_closed, stamps: Vec::new(), entries: None };
        Ok(FolderRecord {
            leaves: leaves.into_iter().map(known).collect(),
            ..FolderRecord::default()
        })
    }

    /// Replaces the record of a folder.
    pub(crate) fn remember(&self, mut record: FolderRecord) {
        let mut held: Vec<_> =
            record.leaves.iter_mut().filter(|leaf| leaf.entries.is_some()).collect();
        held.sort_by_key(|leaf| Reverse(leaf.totals.size));
        held.into_iter().skip(HELD_LEAVES).for_each(|leaf| leaf.entries = None);
        let mut records = self.0.records.lock();
        records.retain(|other| other.folder != record.folder);
        records.truncate(RECORDS - 1);
        records.push_front(Arc::new(record));
    }
}
