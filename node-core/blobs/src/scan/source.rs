//! Source of a scan: a folder, and the places elsewhere on the computer that count as parts of it.

use std::{
    io::{self, ErrorKind, Read},
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
};

use crate::{
    ContentError, FileProxy, OutsideFiles, OutsidePlace,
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
    /// Proxy whose rights the scan uses.
    pub proxy: Option<&'a FileProxy>,
    /// Places that cover their paths in `folder`, which must have the parents of these paths.
    pub places: &'a [OutsidePlace],
    /// File that keeps the stamps of unchanged files across restarts. Scans with the same file
    /// share these stamps, whatever their folder.
    pub stamp_file: Option<&'a Path>,
    pub progress: Option<&'a Arc<CopyProgress>>,
}

/// Progress of a scan, which another thread may read and cancel.
#[derive(Debug, Default)]
pub struct CopyProgress {
    pub(super) done_bytes: AtomicU64,
    pub(super) total_bytes: AtomicU64,
    is_cancelled: AtomicBool,
}

/// Reader that reports its bytes as progress.
pub(super) struct CountedReader<'a, R>(pub(super) R, pub(super) &'a CopyProgress);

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
        Self { folder, exclude: &[], proxy: None, places: &[], stamp_file: None, progress: None }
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
        let Self(reader, progress) = self;
        if progress.is_cancelled() {
            return Err(io::Error::other("the copy was cancelled"));
        }

        let count = reader.read(buffer)?;
        progress.done_bytes.fetch_add(count as u64, Ordering::Relaxed);
        Ok(count)
    }
}

impl ScannedPlaces {
    /// Puts the entries of the places of `source` among those of its folder; `None` without places.
    pub(super) fn merge(
        source: ScanSource<'_>,
        entries: &mut Vec<DiskEntry>,
    ) -> Result<Option<Self>, ContentError> {
        if source.places.is_empty() {
            return Ok(None);
        }

        let files = OutsideFiles::new(source.proxy)?;
        for place in source.places {
            let parent = place.key.parent();
            if !entries.iter().any(|it| it.path == parent && it.stat.kind == StatKind::Folder) {
                return Err(parent.to_error());
            }

            let walk = PlaceOperation::Walk { exclude: source.exclude.to_vec() };
            let (Response::Listed { files: listed, .. }, _) = files.operate(place, walk)? else {
                return Err(io::Error::from(ErrorKind::InvalidInput).into());
            };
            let listed = listed.into_iter();
            entries.retain(|entry| !place.key.contains(&entry.path));
            entries.extend(listed.map(|(path, stat, first)| DiskEntry::new(path, stat, first)));
        }

        entries.sort_by(|a, b| a.path.cmp(&b.path));
        Ok(Some(Self { files, places: source.places.to_vec() }))
    }

    /// Opens a file; `None` if it is in no place.
    pub(super) fn open(&self, file: &DiskEntry) -> Option<io::Result<OpenEntry>> {
        let place = self.places.iter().find(|place| place.key.contains(&file.path))?;
        let kind = file.stat.kind;
        let result = self.files.operate(place, PlaceOperation::Open(file.path.clone(), kind));
        Some(result.and_then(|(response, file)| response.into_entry(kind, file)))
    }

    /// Makes all writes to the disks of the places durable.
    pub(super) fn sync(&self) -> io::Result<()> {
        let sync = |place| self.files.operate(place, PlaceOperation::Sync).map(drop);
        self.places.iter().try_for_each(sync)
    }
}
