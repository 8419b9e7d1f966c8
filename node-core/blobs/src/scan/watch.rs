//! Watch of a data folder and its places, with which the cost of a scan follows the changes.
//!
//! The kernel queues an event for each change (`inotify(7)`), and scans and flushes read the queue;
//! nothing runs between them. Writes through `mmap` and Linux AIO raise no event, but they need an
//! open file, and opening raises one. So a file that was opened or listed is a *suspect*, whose
//! fingerprint every scan checks until `/proc` shows that nobody writes to it. Opens and closes
//! cannot be counted instead, because the kernel merges identical events.
//!
//! An event names only the hard link that was used, so a file with several stays a suspect.
//!
//! In any doubt, the scan is a full one. `docs/internals/data.md` lists the changes that only a
//! full scan finds.

mod changes;
mod inspector;
mod listing;
mod queue;
mod review;
#[cfg(test)]
mod tests;

use std::{
    collections::BTreeSet,
    sync::Arc,
    time::{Duration, Instant},
};

use covey_os::clock;
use parking_lot::Mutex;

pub(super) use self::listing::WatchedScan;
use self::{changes::Changes, inspector::Inspector};
use super::ScanSource;
use crate::{
    ContentError,
    disk::{MAX_SINGLE_SYNCS, StatKind},
    path::TreePath,
};

/// Number of suspects whose fingerprints take a few milliseconds to check.
const MANY_SUSPECTS: usize = 1_024;
/// Longest wait before another attempt to watch a folder.
const MAX_RETRY_WAIT: Duration = Duration::from_hours(1);

/// Knowledge of what has changed in one data folder; cheap to clone.
///
/// Pass it to scans as [`ScanSource::watch`]. Scans with the same watch must not overlap.
#[derive(Clone, Debug, Default)]
pub struct FolderWatch(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    state: Mutex<WatchState>,
    /// Held during a flush, because the next flush relies on what this one syncs.
    flushing: Mutex<()>,
}

#[derive(Debug, Default)]
struct WatchState {
    /// `None` while the folder is not watched. The lock is never held during access to its files.
    changes: Option<Arc<Mutex<Changes>>>,
    /// Time of the last failure to watch the folder, and the wait until the next attempt.
    failure: Option<(Instant, Duration)>,
    is_instant: bool,
    is_maintenance_due: bool,
    /// `true` once the folder was flushed, which means that clients wait for its scans.
    is_urgent: bool,
}

impl FolderWatch {
    /// Creates a watch. It takes no resources of the kernel before its first scan.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns `true` if the latest scan has finished, and shows the folder as it was at one
    /// instant. A write that was in progress may be torn, as after a power failure.
    ///
    /// Returns `false` if the folder cannot be watched, or was frozen.
    #[must_use]
    pub fn is_instant(&self) -> bool {
        self.0.state.lock().is_instant
    }

    /// Makes the next scan a full one.
    pub fn rescan(&self) {
        if let Some(changes) = self.changes() {
            changes.lock().suspect_everything();
        }
    }

    /// Lets the next scan do the slow work that is due, such as the hourly full scan. Call this
    /// before a scan for which neither a client nor a paused program waits.
    pub fn maintain(&self) {
        self.0.state.lock().is_maintenance_due = true;
    }

    /// Makes all earlier changes to the files of `source` durable. Blocks, but waits for no scan.
    ///
    /// # Errors
    ///
    /// I/O errors. The next flush then syncs the whole disks.
    pub fn flush(&self, source: ScanSource<'_>) -> Result<(), ContentError> {
        let _flushing = self.0.flushing.lock();
        self.0.state.lock().is_urgent = true;
        let Some(changes) = self.changes() else {
            return Ok(source.sync_disks()?);
        };

        flush_changes(&changes, source).inspect_err(|_| changes.lock().unflushed = None)
    }

    fn changes(&self) -> Option<Arc<Mutex<Changes>>> {
        self.0.state.lock().changes.clone()
    }

    /// Frees the kernel's watches, and doubles the wait until the next attempt.
    fn give_up(&self) {
        let mut state = self.0.state.lock();
        let wait = state.failure.map_or(Duration::from_secs(1), |(_, wait)| wait * 2);
        state.failure = Some((Instant::now(), wait.min(MAX_RETRY_WAIT)));
        state.changes = None;
    }
}

/// Syncs the paths with events, and the suspects that were written without one.
fn flush_changes(changes: &Mutex<Changes>, source: ScanSource<'_>) -> Result<(), ContentError> {
    let started = clock::wall();
    let inspector = Inspector::new(source)?;

    let mut known = changes.lock();
    known.drain();
    let is_known = known.scope == inspector.scope
        && !known.has_unlisted_folder()
        && known.suspects.len() <= MANY_SUSPECTS;
    let unflushed = known.unflushed.replace(BTreeSet::new()).filter(|_| is_known);
    let Some(mut paths) = unflushed else {
        drop(known);
        return Ok(source.sync_disks()?);
    };
    let suspects = known.suspects.keys().cloned().collect();
    let renames = known.renames;
    drop(known);

    let mut files = inspector.stat(suspects)?;
    let known = changes.lock();
    files.retain(|file| {
        file.stat.kind == StatKind::File && !is_wal_index(&file.path) && !known.is_synced(file)
    });
    drop(known);

    paths.extend(files.iter().map(|file| file.path.clone()));
    let is_few = paths.len() <= MAX_SINGLE_SYNCS;
    if is_few {
        inspector.sync(&paths)?;
    }

    // A file that was renamed meanwhile has not been found under its old name.
    changes.lock().drain();
    let has_renames = changes.lock().renames != renames;
    if !is_few || has_renames {
        source.sync_disks()?;
    }

    let mut known = changes.lock();
    for file in files {
        if file
            .with_early_fingerprint()
            .is_some_and(|early| early.is_older_than(started))
            && let Some(suspect) = known.suspects.get_mut(&file.path)
        {
            suspect.flushed = file.fingerprint;
        }
    }

    Ok(())
}

/// Returns `true` for the shared memory of a SQLite database, which is rebuilt after a crash.
fn is_wal_index(path: &TreePath) -> bool {
    path.as_bytes().ends_with(b"-shm")
}
