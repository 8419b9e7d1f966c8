//! Input of a scan, and its progress.
//!
//! A scan reads one folder, and any number of *places*: folders or files elsewhere on the computer
//! that count as parts of it. In the resulting tree, each place appears under a path of the folder,
//! much like a mount.

use std::{
    fs::File,
    io::{self, ErrorKind, Read},
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
};

use crate::{
    ContentError, FileProxy, FolderWatch, OutsideFiles, OutsidePlace,
    disk::StatKind,
    file_proxy::{Response, outside::PlaceOperation},
    open_entry::OpenEntry,
    walk::DiskEntry,
};

/// Files that a scan reads.
#[derive(Clone, Copy, Debug)]
pub struct ScanSource<'a> {
    pub folder: &'a Path,
    /// Glob patterns of the paths in the tree that are left out, such as `cache/**`.
    pub exclude: &'a [String],
    /// Privileged helper process that opens the files, if the node's user may not.
    pub proxy: Option<&'a FileProxy>,
    /// Places to include. Like a mount, each hides whatever `folder` has at its path (its `key`).
    /// The parent of that path must exist in `folder`.
    pub places: &'a [OutsidePlace],
    /// File that saves the fingerprints (hashes of metadata) by which a scan recognizes unchanged
    /// files, so that they survive a restart. Scans with the same file share them, whatever their
    /// folder.
    pub fingerprint_file: Option<&'a Path>,
    pub progress: Option<&'a Arc<CopyProgress>>,
    /// Watch of the folder, with which the scan looks only at files that may have changed.
    pub watch: Option<&'a FolderWatch>,
}

/// Progress of a scan, which another thread may read and cancel.
#[derive(Debug, Default)]
pub struct CopyProgress {
    pub(super) done_bytes: AtomicU64,
    pub(super) total_bytes: AtomicU64,
    is_cancelled: AtomicBool,
}

/// Reader that reports its bytes as progress.
pub(super) struct CountedReader<'a, R> {
    pub(super) reader: R,
    pub(super) progress: &'a CopyProgress,
}

/// Places of a scan.
#[derive(Debug)]
pub(super) struct ScannedPlaces {
    files: OutsideFiles,
    places: Vec<OutsidePlace>,
}

impl<'a> ScanSource<'a> {
    /// Selects all files of `folder`, with the rights of the node.
    #[must_use]
    pub fn new(folder: &'a Path) -> Self {
        Self {
            folder,
            exclude: &[],
            proxy: None,
            places: &[],
            fingerprint_file: None,
            progress: None,
            watch: None,
        }
    }

    /// Makes all writes to the disks of the folder and of its places durable.
    pub(super) fn sync_disks(self) -> io::Result<()> {
        if let Some(places) = ScannedPlaces::new(self)? {
            places.sync()?;
        }

        let folder = File::open(self.folder)?;
        #[cfg(target_os = "linux")]
        rustix::fs::syncfs(&folder)?;
        #[cfg(all(unix, not(target_os = "linux")))]
        rustix::fs::sync();

        folder.sync_all()
    }
}

impl CopyProgress {
    /// Returns the size of the files that are stored so far, in bytes.
    #[must_use]
    pub fn done_bytes(&self) -> u64 {
        self.done_bytes.load(Ordering::Relaxed).min(self.total_bytes())
    }

    /// Returns the size of all files in bytes; 0 until they are listed.
    #[must_use]
    pub fn total_bytes(&self) -> u64 {
        self.total_bytes.load(Ordering::Relaxed)
    }

    /// Returns `true` after [`Self::cancel`].
    #[must_use]
    pub fn is_cancelled(&self) -> bool {
        self.is_cancelled.load(Ordering::Relaxed)
    }

    /// Makes the scan fail at its next read.
    pub fn cancel(&self) {
        self.is_cancelled.store(true, Ordering::Relaxed);
    }
}

impl<R: Read> Read for CountedReader<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.progress.is_cancelled() {
            return Err(io::Error::other("the copy was cancelled"));
        }

        let count = self.reader.read(buffer)?;
        self.progress.done_bytes.fetch_add(count as u64, Ordering::Relaxed);
        Ok(count)
    }
}

impl ScannedPlaces {
    /// Prepares the access to the places of `source`; `None` if it has none.
    pub(super) fn new(source: ScanSource<'_>) -> io::Result<Option<Self>> {
        if source.places.is_empty() {
            return Ok(None);
        }

        Ok(Some(Self { files: OutsideFiles::new(source.proxy)?, places: source.places.to_vec() }))
    }

    /// Lists the places of `source`, and merges their entries into the `entries` of its folder.
    /// Returns `None` if there are no places.
    pub(super) fn merge(
        source: ScanSource<'_>,
        entries: &mut Vec<DiskEntry>,
    ) -> Result<Option<Self>, ContentError> {
        let Some(scanned) = Self::new(source)? else {
            return Ok(None);
        };

        for place in source.places {
            let parent = place.key.parent();
            let has_parent = entries
                .iter()
                .any(|entry| entry.path == parent && entry.stat.kind == StatKind::Folder);
            if !has_parent {
                return Err(parent.to_error());
            }

            let walk = PlaceOperation::Walk { exclude: source.exclude.to_vec() };
            let (Response::Listed { files: listed, .. }, _) = scanned.files.operate(place, walk)?
            else {
                return Err(io::Error::from(ErrorKind::InvalidInput).into());
            };

            entries.retain(|entry| !place.key.contains(&entry.path));
            for (path, stat, same_as) in listed {
                entries.push(DiskEntry::new(path, stat, same_as));
            }
        }

        entries.sort_by(|a, b| a.path.cmp(&b.path));
        Ok(Some(scanned))
    }

    /// Opens a file that lies in one of the places. Returns `None` for any other file, which the
    /// caller then opens in the folder itself.
    pub(super) fn open(&self, file: &DiskEntry) -> Option<io::Result<OpenEntry>> {
        let place = self.places.iter().find(|place| place.key.contains(&file.path))?;

        let kind = file.stat.kind;
        let result = self
            .files
            .operate(place, PlaceOperation::Open(file.path.clone(), kind));
        Some(result.and_then(|(response, handle)| response.into_entry(kind, handle)))
    }

    /// Makes all writes to the disks of the places durable.
    pub(super) fn sync(&self) -> io::Result<()> {
        for place in &self.places {
            self.files.operate(place, PlaceOperation::Sync)?;
        }
        Ok(())
    }
}
