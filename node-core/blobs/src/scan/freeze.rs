//! The two passes of the snapshot of a running program.
//!
//! The *first pass* stores changes while the program runs. Unless nothing changed meanwhile, the
//! program is then paused, and the folder is *frozen*: its changed files are copied to memory or
//! cloned, and stored after the program has resumed.
//!
//! A *large* file is too big for such a copy. No system tells which of its bytes have changed, so
//! it has to be read whole, and only one pass should do that. The first pass reads it if it is new
//! or quiet. A *busy* one would change again before the pause, and is *deferred* to the second.

use std::{
    cmp::Reverse,
    collections::BTreeMap,
    fs::File,
    io::{self, Read as _},
};

use covey_os::clock;
use covey_types::{ContentId, Name, Wall};

use super::{Scan, ScanSource};
use crate::{
    ContentError, ContentStore, EvictionGuard, FolderWatch, StoredFolder, disk,
    open_entry::{OpenEntry, Source},
    path::TreePath,
    record_cache::RecordReader,
    walk::DiskEntry,
};

/// Maximum number of changed files that a frozen folder captures. A clone takes a file descriptor.
const MAX_CAPTURED_FILES: usize = 128;
/// Size in bytes above which a file is large. A segment of PostgreSQL's log is not.
const MAX_COPIED_FILE_BYTES: u64 = 16 << 20;
/// Maximum size of all copies in memory, in bytes.
const MAX_COPIED_BYTES: u64 = 48 << 20;
/// Number of quiet files, and their size in bytes, from which a first pass is worth its time. Only
/// that pass fingerprints files, so every pause copies them again until there is one.
const MIN_QUIET_FILES: usize = 16;
const MIN_QUIET_BYTES: u64 = 1 << 20;

/// Options of the first pass of a snapshot.
#[derive(Clone, Copy, Debug)]
pub struct FirstPass {
    /// A file is busy if it has changed since this time, and quiet otherwise.
    pub quiet_since: Wall,
    /// Permits [`FirstPassOutcome::Postponed`].
    pub may_postpone: bool,
    /// Permits [`FirstPassOutcome::Skipped`].
    pub may_skip: bool,
}

/// Result of the first pass of a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FirstPassOutcome {
    /// All files are stored, and none has changed meanwhile. No pause is needed.
    Instant(StoredFolder),
    /// All files are stored, but perhaps as they were at different times.
    Stored(StoredFolder),
    /// All files are stored, except for large busy ones, which have this size in bytes together.
    Deferred(u64),
    /// Nothing was read, because a short pause can copy all changes.
    Skipped,
    /// The pass was given up, because a large file is busy.
    Postponed,
}

/// State of a data folder at one instant, which later writes do not change.
#[derive(Debug)]
pub struct FrozenFolder {
    state: FrozenState,
    _guard: EvictionGuard,
}

#[derive(Debug)]
enum FrozenState {
    /// The files could not be captured, so the scan has run to its end.
    Stored { folder: StoredFolder, has_large_change: bool },
    /// Scan that holds copies or clones of the changed files.
    Captured(Box<Scan>),
}

impl ContentStore {
    /// Does the part of [`scan_data`](Self::scan_data) that is worth doing while the program runs.
    ///
    /// # Errors
    ///
    /// See [`ContentError`].
    pub fn prescan_data(
        &self,
        agent: &Name,
        source: ScanSource<'_>,
        last: Option<ContentId>,
        pass: FirstPass,
    ) -> Result<FirstPassOutcome, ContentError> {
        let _guard = self.guard();
        let mut scan = Scan::list_source(self, source, Some(agent), last)?;
        if pass.may_postpone && scan.has_busy_large_file(pass.quiet_since) {
            return Ok(FirstPassOutcome::Postponed);
        }
        if pass.may_skip && scan.has_only_small_changes(pass.quiet_since) {
            return Ok(FirstPassOutcome::Skipped);
        }

        let has_large_change = scan.changed_entries().any(is_large);
        let deferred_bytes = if has_large_change {
            scan.defer_busy_files(pass.quiet_since)?
        } else {
            0
        };
        let folder = scan.finish()?;
        if deferred_bytes > 0 {
            return Ok(FirstPassOutcome::Deferred(deferred_bytes));
        }
        if source.watch.is_some_and(FolderWatch::is_instant) {
            return Ok(FirstPassOutcome::Instant(folder));
        }

        // If a large file only seemed quiet, the pause would read it a second time.
        if pass.may_postpone && has_large_change {
            let scan = Scan::list_source(self, source, Some(agent), Some(folder.content))?;
            if scan.has_busy_large_file(pass.quiet_since) {
                return Ok(FirstPassOutcome::Postponed);
            }
        }
        Ok(FirstPassOutcome::Stored(folder))
    }

    /// Does the part of [`scan_data`](Self::scan_data) that needs the program to be paused.
    /// [`FrozenFolder::store`] does the rest.
    ///
    /// # Errors
    ///
    /// See [`ContentError`].
    pub fn freeze_data(
        &self,
        agent: &Name,
        source: ScanSource<'_>,
        last: Option<ContentId>,
    ) -> Result<FrozenFolder, ContentError> {
        let _guard = self.guard();
        let mut scan = Scan::list_source(self, source, Some(agent), last)?;

        // A file must be synced before it gets a new fingerprint, which would prolong the pause.
        // Only files older than `started` get one, so we set that to zero to rule out all of them.
        scan.started = Wall(0);
        scan.captured_files = scan.capture_changes()?;

        let state = if scan.captured_files.is_some() {
            FrozenState::Captured(Box::new(scan))
        } else {
            let has_large_change = scan.changed_entries().any(is_large);
            FrozenState::Stored { folder: scan.finish()?, has_large_change }
        };
        Ok(FrozenFolder { state, _guard })
    }
}

impl FrozenFolder {
    /// Returns `true` if a large file could not be cloned, and was read during the pause.
    #[must_use]
    pub fn has_read_large_file(&self) -> bool {
        matches!(self.state, FrozenState::Stored { has_large_change: true, .. })
    }

    /// Stores the files as they were when the folder was frozen.
    ///
    /// # Errors
    ///
    /// See [`ContentError`]. Also fails if the store has lost an unchanged file.
    pub fn store(self) -> Result<StoredFolder, ContentError> {
        match self.state {
            FrozenState::Stored { folder, .. } => Ok(folder),
            FrozenState::Captured(scan) => scan.finish(),
        }
    }
}

impl Scan {
    fn has_busy_large_file(&self, quiet_since: Wall) -> bool {
        self.changed_entries()
            .any(|file| is_large(file) && is_busy(file, quiet_since))
    }

    /// Returns `true` if there are changes, all of them fit into memory, and few are quiet.
    fn has_only_small_changes(&self, quiet_since: Wall) -> bool {
        let Some(mut files) = self.capturable_changes() else {
            return false;
        };
        if files.is_empty()
            || files.iter().copied().any(is_large)
            || total_size(&files) > MAX_COPIED_BYTES
        {
            return false;
        }

        files.retain(|file| !is_busy(file, quiet_since) && file.is_older_than(self.started));
        files.len() < MIN_QUIET_FILES && total_size(&files) < MIN_QUIET_BYTES
    }

    /// Lets large busy files keep their previous entries. Returns their size in bytes.
    fn defer_busy_files(&mut self, quiet_since: Wall) -> Result<u64, ContentError> {
        let mut deferred_bytes = 0;
        let mut reader = RecordReader::new(&self.store, &self.previous_record);
        for file in &mut self.disk_entries {
            // Storing new bytes is much slower than comparing known ones, so a file that is new or
            // has grown by much is not left to the pause.
            if is_large(file)
                && is_busy(file, quiet_since)
                && let Some(previous) = reader.entry(file)?
                && !previous.is_current
                && previous.entry.size() >= file.stat.size - file.stat.size / 16
            {
                // Without a fingerprint, the outdated entry counts as changed in the next scan.
                file.fingerprint = None;
                self.deferred_files.push(file.path.clone());
                deferred_bytes += file.stat.size;
            }
        }

        Ok(deferred_bytes)
    }

    /// Returns the changed entries; `None` if they are too many to capture.
    fn capturable_changes(&self) -> Option<Vec<&DiskEntry>> {
        let files: Vec<_> = self.changed_entries().take(MAX_CAPTURED_FILES + 1).collect();
        (files.len() <= MAX_CAPTURED_FILES).then_some(files)
    }

    /// Captures all changed files: as bytes in memory as far as they fit, and the others as reflink
    /// clones. Returns `None` if that is impossible.
    fn capture_changes(&self) -> Result<Option<BTreeMap<TreePath, OpenEntry>>, ContentError> {
        let Some(mut files) = self.capturable_changes() else {
            return Ok(None);
        };

        // The largest file comes first, so that a file system without reflinks is detected before
        // anything is copied.
        files.sort_by_key(|file| Reverse(file.file_size()));
        let mut remaining_bytes = total_size(&files);

        let mut captured_files = BTreeMap::new();
        for file in files {
            let Some(mut open_entry) = self.open(file)? else {
                return Ok(None);
            };
            if let Source::File(handle) = &open_entry.source {
                let captured = if is_large(file) || remaining_bytes > MAX_COPIED_BYTES {
                    disk::clone_file(handle, &self.store.folder()).map(Source::File)
                } else {
                    copy_to_memory(handle, file.stat.size)?.map(Source::Bytes)
                };
                let Some(captured) = captured else { return Ok(None) };
                open_entry.source = captured;
            }

            remaining_bytes -= file.file_size();
            captured_files.insert(file.path.clone(), open_entry);
        }

        Ok(Some(captured_files))
    }
}

fn is_large(file: &DiskEntry) -> bool {
    file.file_size() > MAX_COPIED_FILE_BYTES
}

/// Returns `true` if a file has changed since `quiet_since`. A time in the future was set by a
/// wrong clock, and does not count.
fn is_busy(file: &DiskEntry, quiet_since: Wall) -> bool {
    let Some(inode) = file.stat.inode else { return false };
    u64::try_from(inode.changed / 1_000_000)
        .is_ok_and(|changed_ms| (quiet_since..=clock::wall()).contains(&Wall(changed_ms)))
}

fn total_size(files: &[&DiskEntry]) -> u64 {
    files.iter().map(|file| file.file_size()).sum()
}

/// Reads a whole file; `None` if it does not have the listed `size`.
fn copy_to_memory(file: &File, size: u64) -> io::Result<Option<Vec<u8>>> {
    let mut bytes = Vec::with_capacity(usize::try_from(size + 1).map_err(io::Error::other)?);
    file.take(size + 1).read_to_end(&mut bytes)?;
    Ok((bytes.len() as u64 == size).then_some(bytes))
}
