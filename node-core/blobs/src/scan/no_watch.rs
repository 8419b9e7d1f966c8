//! Stand-in for the folder watch on systems other than Linux, where every scan is a full one.

use std::{collections::BTreeSet, sync::Arc};

use covey_types::ContentId;

use super::{Scan, ScanSource};
use crate::{ContentError, path::TreePath, record::FolderRecord};

/// Watch that learns of no changes.
#[derive(Clone, Debug, Default)]
pub struct FolderWatch(());

/// Scan that cannot exist.
#[derive(Debug)]
pub(super) enum WatchedScan {}

impl FolderWatch {
    /// Creates a watch.
    #[must_use]
    pub fn new() -> Self {
        Self(())
    }

    /// Returns `false`, because files may have changed during any scan.
    #[must_use]
    pub fn is_instant(&self) -> bool {
        false
    }

    /// Does nothing.
    pub fn rescan(&self) {}

    /// Does nothing.
    pub fn maintain(&self) {}

    /// Makes all writes to the disks of `source` durable. Blocks.
    ///
    /// # Errors
    ///
    /// I/O errors. Windows cannot sync a folder.
    pub fn flush(&self, source: ScanSource<'_>) -> Result<(), ContentError> {
        Ok(source.sync_disks()?)
    }
}

impl WatchedScan {
    pub(super) fn list(_: &mut Scan, _: ScanSource<'_>) -> Option<Self> {
        None
    }

    pub(super) fn take_replaced(&mut self) -> Option<BTreeSet<TreePath>> {
        match *self {}
    }

    pub(super) fn drain(&self) {
        match *self {}
    }

    pub(super) fn conclude(&self, _: &Scan, _: ContentId, _: &Arc<FolderRecord>) {
        match *self {}
    }
}
