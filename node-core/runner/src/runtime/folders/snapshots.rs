//! Taking snapshots of a data folder.
//!
//! A snapshot takes two steps: a *scan* copies the files into the content store, and the result is
//! then *recorded* in the agent's catalog. For a running program, the scan can be split further
//! into `prescan`, `freeze` and `store_frozen`, so that the program is paused only for `freeze`.

use std::{io, path::Path};

use covey_blobs::{
    ContentError, ContentStore, FirstPass, FirstPassOutcome, FolderWatch, FrozenFolder,
    OutsidePlace, ScanSource,
};
use covey_os::{clock, entropy};
use covey_types::{
    ContentId, DurationExt as _, Name, Wall,
    agent::{Capture, Catalog, Primary, SnapshotCause, SnapshotFiles},
};

use super::{DataFolders, FolderUse, SnapshotContext, files_of, places::FINGERPRINTS};

impl DataFolders {
    /// Stores the files of the folder, without recording a snapshot.
    pub(crate) fn scan(&self, name: &Name) -> io::Result<SnapshotFiles> {
        self.scan_folder(name, &mut self.agent_entry(name).folder.lock())
    }

    /// Does the part of a [`scan`](Self::scan) that is worth doing while the program runs.
    pub(crate) fn prescan(&self, name: &Name, pass: FirstPass) -> io::Result<FirstPassOutcome> {
        let agent_entry = self.agent_entry(name);
        let mut folder = agent_entry.folder.lock();
        agent_entry.watch.lock().get_or_insert_default();
        self.repair_places(name)?;

        let outcome = self.read_folder(name, folder.scanned, |store, agent, source, last| {
            store.prescan_data(agent, source, last, pass)
        })?;
        if let FirstPassOutcome::Instant(stored) | FirstPassOutcome::Stored(stored) = outcome {
            folder.scanned = Some(stored.content);
        }
        Ok(outcome)
    }

    /// Does the upkeep of the folder's watch, which is too slow for a commit or a pause.
    pub(crate) fn maintain_watch(&self, name: &Name) {
        if let Some(watch) = self.watch(name) {
            watch.maintain();
        }
    }

    /// Makes the next scan list every file. Does not access the disk.
    pub(crate) fn request_full_scan(&self, name: &Name) {
        if let Some(watch) = self.watch(name) {
            watch.rescan();
        }
    }

    /// Makes all earlier writes to the folder and its places durable. Does not wait for a scan.
    pub(crate) fn flush(&self, name: &Name) -> io::Result<()> {
        let path = self.path(name);
        let catalog = self.catalog(name);
        let proxy = self.proxy_for(name)?;
        let places = self.places(name)?;
        let source = ScanSource {
            exclude: &catalog.exclude,
            proxy: proxy.as_ref(),
            places: &places,
            ..ScanSource::new(&path)
        };

        // A new watch knows nothing about the folder, and so syncs all of it.
        self.watch(name)
            .unwrap_or_default()
            .flush(source)
            .map_err(io::Error::other)
    }

    fn watch(&self, name: &Name) -> Option<FolderWatch> {
        self.agent_entry(name).watch.lock().clone()
    }

    /// Does the part of a [`scan`](Self::scan) that needs the program to be paused.
    pub(crate) fn freeze(&self, name: &Name) -> io::Result<FrozenFolder> {
        let agent_entry = self.agent_entry(name);
        let folder = agent_entry.folder.lock();
        self.read_folder(name, folder.scanned, ContentStore::freeze_data)
    }

    /// Completes a scan after [`freeze`](Self::freeze). If the store is full by now, this fails
    /// without making room.
    pub(crate) fn store_frozen(
        &self,
        name: &Name,
        frozen: FrozenFolder,
    ) -> io::Result<SnapshotFiles> {
        let agent_entry = self.agent_entry(name);
        let mut folder = agent_entry.folder.lock();

        let summary = frozen.store().map_err(io::Error::other)?;
        folder.scanned = Some(summary.content);
        Ok(files_of(summary))
    }

    /// Records files that [`scan`](Self::scan) returned as a snapshot, unless they have not
    /// changed.
    pub(crate) fn record(
        &self,
        name: &Name,
        files: SnapshotFiles,
        context: SnapshotContext,
    ) -> io::Result<()> {
        let capture = self.capture(files, context)?;
        // A user's manual changes to a stack's folders are recorded separately.
        if self.record_edits(name, &capture)? {
            return Ok(());
        }

        let has_only_new_modes = self.has_only_new_modes(name, files);
        let record = |catalog: &mut Catalog| {
            self.assess_losses(catalog, &capture);
            if has_only_new_modes {
                catalog.capture_modes(&capture);
            } else {
                catalog.capture(&capture);
            }
        };
        if context.cause != SnapshotCause::Running {
            return self.update(name, record).map(drop);
        }

        self.update_journal(name, |catalog| {
            let old_catalog = self.catalog(name);
            record(catalog);
            self.name_links(name, &old_catalog, catalog);
            Ok(())
        })
    }

    /// Returns `true` if [`record`](Self::record) would change nothing for a running program. Does
    /// not block.
    pub(crate) fn is_recorded(
        &self,
        name: &Name,
        files: SnapshotFiles,
        context: SnapshotContext,
    ) -> io::Result<bool> {
        let catalog = self.catalog(name);
        if catalog
            .folder_snapshot()
            .is_none_or(|snapshot| snapshot.files != files)
        {
            return Ok(false);
        }

        let mut recorded = Catalog::clone(&catalog);
        recorded.capture(&self.capture(files, context)?);
        Ok(recorded == *catalog)
    }

    /// Returns `true` if `files` have the same contents as the folder's snapshot, but other
    /// permissions.
    pub(super) fn has_only_new_modes(&self, name: &Name, files: SnapshotFiles) -> bool {
        let catalog = self.catalog(name);
        let Some(snapshot) = catalog.folder_snapshot() else {
            return false;
        };
        let former = snapshot.files;

        // Windows does not keep the modes of a snapshot.
        cfg!(unix)
            && former.digest == files.digest
            && former.content != files.content
            && self
                .content
                .differs_in_modes(former.content, files.content)
                .unwrap_or(false)
    }

    /// Records that the folder may have changes that are in no snapshot. This is best effort,
    /// because the disk may be too full even for the catalog.
    pub(crate) fn mark_behind(&self, name: &Name) {
        let result = self.update(name, |catalog| {
            if let Some(folder) = &mut catalog.folder {
                folder.is_behind = true;
            }
        });

        if let Err(error) = result {
            tracing::debug!(agent = %name, %error, "catalog does not record a failed snapshot");
        }
    }

    /// Takes the last snapshot of an instance.
    pub(crate) fn close(&self, name: &Name, context: SnapshotContext) -> io::Result<()> {
        let agent_entry = self.agent_entry(name);
        let mut folder = agent_entry.folder.lock();
        folder.has_instance = false;
        self.snapshot(name, &mut folder, context)
    }

    /// Takes the last snapshot on behalf of an instance that crashed. `primary` identifies that
    /// instance's use of the folder. Returns `false` if a later instance has used the folder since.
    pub(crate) fn close_abandoned(&self, name: &Name, primary: &Primary) -> io::Result<bool> {
        let agent_entry = self.agent_entry(name);
        let mut folder = agent_entry.folder.lock();

        let has_same_primary = self
            .catalog(name)
            .folder
            .as_ref()
            .is_some_and(|record| record.primary == *primary);
        if folder.has_instance || !has_same_primary {
            return Ok(false);
        }

        let context = SnapshotContext::without_instance(SnapshotCause::Crashed);
        self.snapshot(name, &mut folder, context)?;
        Ok(true)
    }

    /// Snapshots a folder that no program uses. A missing folder is removed from the catalog, and
    /// not recorded as an empty snapshot.
    pub(super) fn snapshot(
        &self,
        name: &Name,
        folder: &mut FolderUse,
        context: SnapshotContext,
    ) -> io::Result<()> {
        if !self.folder_exists(name)? && !self.has_grants(name) {
            tracing::debug!(agent = %name, "data folder is missing, so no snapshot is taken");
            *self.agent_entry(name).watch.lock() = None;
            self.update(name, |catalog| catalog.folder = None)?;
            return Ok(());
        }

        let _guard = self.guard();
        let result = self
            .scan_folder(name, folder)
            .and_then(|files| self.record(name, files, context));
        *self.agent_entry(name).watch.lock() = None;
        if result.is_err() {
            self.mark_behind(name);
        }
        result
    }

    /// Does a [`scan`](Self::scan) for a caller that has already locked the folder.
    pub(super) fn scan_folder(
        &self,
        name: &Name,
        folder: &mut FolderUse,
    ) -> io::Result<SnapshotFiles> {
        if let Some(files) = self.state_files(name) {
            return Ok(files);
        }
        self.repair_places(name)?;

        // Files may be replaced on the strength of this scan, so it relies on no notification.
        self.request_full_scan(name);
        let summary = self.read_folder(name, folder.scanned, ContentStore::scan_data)?;
        folder.scanned = Some(summary.content);
        Ok(files_of(summary))
    }

    /// Stores the files of a folder whose places (its parts elsewhere on this computer) are only
    /// partly written. The result must not become the newest snapshot.
    pub(super) fn scan_unrepaired(
        &self,
        name: &Name,
        last: ContentId,
    ) -> io::Result<SnapshotFiles> {
        self.read_folder(name, Some(last), ContentStore::scan_data)
            .map(files_of)
    }

    /// Reads the folder into the store with `read`. While the store is full, deletes old snapshots
    /// if that helps, and retries. `scanned` is the result of the previous scan, if there was one.
    fn read_folder<T>(
        &self,
        name: &Name,
        scanned: Option<ContentId>,
        read: impl Fn(
            &ContentStore,
            &Name,
            ScanSource<'_>,
            Option<ContentId>,
        ) -> Result<T, ContentError>,
    ) -> io::Result<T> {
        let path = self.path(name);
        let catalog = self.catalog(name);
        let proxy = self.proxy_for(name)?;
        let places = self.places(name)?;

        // A scan skips the files whose timestamps have not changed since the `last` tree. Where
        // timestamps are unreliable, it gets no such tree, and reads every file.
        let has_fingerprints =
            !is_on_tmpfs(&path) && !places.iter().map(OutsidePlace::path).any(is_on_tmpfs);
        let recorded = catalog.folder_snapshot().map(|snapshot| snapshot.files.content);
        let last = if has_fingerprints { scanned.or(recorded) } else { None };

        let fingerprint_file = self.agent_path(name).join(FINGERPRINTS);
        let watch = self.watch(name);
        let source = ScanSource {
            watch: watch.as_ref(),
            exclude: &catalog.exclude,
            proxy: proxy.as_ref(),
            places: &places,
            fingerprint_file: if has_fingerprints && !places.is_empty() {
                Some(fingerprint_file.as_path())
            } else {
                None
            },
            ..ScanSource::new(&path)
        };

        self.read_with_room(name, source, last, || read(&self.content, name, source, last))
    }

    /// Describes scanned files for the catalog: when, why and on which system they were taken.
    pub(super) fn capture(
        &self,
        files: SnapshotFiles,
        context: SnapshotContext,
    ) -> io::Result<Capture> {
        let SnapshotContext { cause, pause, has_served, is_incidental } = context;
        // A random id, which the catalog uses if this snapshot begins a new branch of the history.
        let writer = u64::from_le_bytes(entropy::bytes().map_err(io::Error::other)?);

        // The files of a paused program date from the pause, and not from the end of the scan.
        let (paused_at, pause) = pause.unzip();

        Ok(Capture {
            files,
            taken: paused_at.unwrap_or_else(self.wall),
            boot_time: Wall(self.now().0.wrapping_sub(clock::uptime().saturating_millis())),
            cause,
            pause,
            has_served,
            is_incidental,
            writer,
            os: Some(std::env::consts::OS),
        })
    }
}

/// Adds advice to the error of a scan that met an unreadable file. Such a file fails the snapshot,
/// because a takeover from a snapshot without it would lose it.
pub(super) fn with_remedy(error: ContentError) -> io::Error {
    match error {
        ContentError::Io(denial) if denial.kind() == io::ErrorKind::PermissionDenied => {
            io::Error::other(format!(
                "{denial}. Let Covey's user read it, or move it out of the folder"
            ))
        }
        error => io::Error::other(error),
    }
}

/// Returns `true` for a folder on a tmpfs. There, a write to mapped memory does not update the
/// file's timestamps, so only reading all files finds the change.
#[cfg(target_os = "linux")]
fn is_on_tmpfs(folder: &Path) -> bool {
    const TMPFS_MAGIC: rustix::fs::FsWord = 0x0102_1994;

    rustix::fs::statfs(folder).is_ok_and(|volume| volume.f_type == TMPFS_MAGIC)
}

#[cfg(not(target_os = "linux"))]
fn is_on_tmpfs(_: &Path) -> bool {
    false
}
