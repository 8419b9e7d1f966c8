//! Copy of a folder record on the disk, so that a restarted node need not read all files again.
//!
//! The record has a *fingerprint*, a hash of the metadata, for each file of the last scan. An
//! outdated copy is harmless, because a changed file has another fingerprint. The copy is therefore
//! not rewritten after every scan.

use std::{
    fs, io,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use covey_os::volume;
use covey_types::wire;

use crate::{
    ContentStore,
    disk::{FileId, Stat},
    record::{FolderRecord, RecordedLeaf},
};

/// Age after which the copy is rewritten as soon as any file gets a new fingerprint. Rewrites
/// should be rare, because the copy takes several megabytes for 100,000 files.
const MAX_AGE: Duration = Duration::from_hours(1);
/// Limit above which even a recent copy is rewritten: the total size of the files that one scan has
/// newly fingerprinted. Reading that much again after a restart would take a few seconds.
const MAX_UNSAVED_BYTES: u64 = 256 << 20;

/// File that contains a checksum, followed by the leaves of a record.
#[derive(Debug)]
pub(super) struct FingerprintFile {
    path: PathBuf,
    /// Device and inode of the fingerprint file's folder. This is the record's key in the store's
    /// cache.
    folder: Option<FileId>,
}

impl FingerprintFile {
    pub(super) fn new(path: &Path) -> io::Result<Self> {
        let folder = Stat::at(path.parent().unwrap_or(path))?.id();
        Ok(Self { path: path.to_owned(), folder })
    }

    /// Returns the latest record; `None` if there is no intact one.
    pub(super) fn record(&self, store: &ContentStore) -> Option<Arc<FolderRecord>> {
        if let Some(cached) = store.record(self.folder) {
            return Some(cached);
        }

        let bytes = fs::read(&self.path).ok()?;
        let (checksum, body) = bytes.split_first_chunk::<32>()?;
        if blake3::hash(body) != *checksum {
            tracing::debug!(path = %self.path.display(), "ignoring damaged fingerprints");
            return None;
        }

        let leaves = wire::from_bytes(body).ok()?;
        Some(Arc::new(FolderRecord { folder: self.folder, is_written: false, leaves }))
    }

    /// Caches a scan's record in memory, and rewrites the copy on the disk if that is due.
    /// `fingerprinted_bytes` is the total size of the files that got a new fingerprint.
    pub(super) fn remember(
        &self,
        store: &ContentStore,
        leaves: Vec<Arc<RecordedLeaf>>,
        fingerprinted_bytes: u64,
    ) -> Arc<FolderRecord> {
        let written = fs::metadata(&self.path).and_then(|file| file.modified());
        let is_recent = written.is_ok_and(|time| time.elapsed().is_ok_and(|age| age < MAX_AGE));
        let tolerated_bytes = if is_recent { MAX_UNSAVED_BYTES } else { 0 };

        if fingerprinted_bytes > tolerated_bytes
            && let Err(error) = self.write(&leaves)
        {
            tracing::debug!(%error, "fingerprints of a data folder are not saved");
        }

        store.remember(FolderRecord { folder: self.folder, is_written: false, leaves })
    }

    fn write(&self, leaves: &[Arc<RecordedLeaf>]) -> io::Result<()> {
        let body = wire::to_bytes(&leaves).map_err(io::Error::other)?;
        let checksum = blake3::hash(&body);
        volume::replace(&self.path, &[checksum.as_bytes(), body.as_slice()].concat())
    }
}
