//! Copy of a folder record on the disk, which spares a restarted node the reading of all files.
//!
//! An outdated copy is harmless, because a changed file has another stamp.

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

/// Age from which any new stamp renews the copy. For 100,000 files it has some megabytes.
const MAX_AGE: Duration = Duration::from_hours(1);
/// Size of newly stamped files that renews the copy at once: some seconds of reading.
const MAX_UNSAVED_BYTES: u64 = 256 << 20;

/// File with the leaves of a record, after their hash.
#[derive(Debug)]
pub(super) struct StampFile {
    path: PathBuf,
    /// Identity of the folder of the file, under which the store caches the record.
    folder: Option<FileId>,
}

impl StampFile {
    pub(super) fn new(path: &Path) -> io::Result<Self> {
        let folder = Stat::at(path.parent().unwrap_or(path))?.id();
        Ok(Self { path: path.to_owned(), folder })
    }

    /// Returns the latest record; `None` if there is no intact one.
    pub(super) fn record(&self, store: &ContentStore) -> Option<Arc<FolderRecord>> {
        store.record(self.folder).or_else(|| {
            let bytes = fs::read(&self.path).ok()?;
            let (hash, body) = bytes.split_first_chunk::<32>()?;
            let leaves = (blake3::hash(body) == *hash).then(|| wire::from_bytes(body))?.ok()?;
            Some(Arc::new(FolderRecord { folder: self.folder, is_written: false, leaves }))
        })
    }

    /// Caches the record of a scan that gave new stamps to `stamped_bytes` of files.
    pub(super) fn remember(
        &self,
        store: &ContentStore,
        leaves: Vec<RecordedLeaf>,
        stamped_bytes: u64,
    ) {
        let written = fs::metadata(&self.path).and_then(|file| file.modified());
        let is_recent = written.is_ok_and(|time| time.elapsed().is_ok_and(|age| age < MAX_AGE));
        let tolerated_bytes = if is_recent { MAX_UNSAVED_BYTES } else { 0 };
        if stamped_bytes > tolerated_bytes
            && let Err(error) = self.write(&leaves)
        {
            tracing::debug!(%error, "stamps of a data folder are not saved");
        }

        store.remember(FolderRecord { folder: self.folder, is_written: false, leaves });
    }

    fn write(&self, leaves: &[RecordedLeaf]) -> io::Result<()> {
        let body = wire::to_bytes(&leaves).map_err(io::Error::other)?;
        volume::replace(&self.path, &[blake3::hash(&body).as_bytes(), body.as_slice()].concat())
    }
}
