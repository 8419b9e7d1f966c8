//! Snapshots of a data folder: its files go to the content store, and then into the catalog.

use std::{io, path::Path};

use covey_blobs::{ContentError, ContentStore, FrozenFolder, OutsidePlace, ScanSource};
use covey_os::{clock, entropy};
use covey_types::{
    ContentId, DurationExt as _, Name, Wall,
    agent::{Capture, Catalog, Holder, SnapshotCause, SnapshotFiles},
};

use super::{DataFolders, FolderUse, SnapshotContext, files_of, places::STAMPS};

impl DataFolders {
    /// Stores the files of the folder, without recording a snapshot.
    pub(crate) fn scan(&self, name: &Name) -> io::Result<SnapshotFiles> {
        self.scan_folder(name, &mut self.agent_entry(name).folder.lock())
    }

    /// Does the part of a [`scan`](Self::scan) that needs the program to be paused.
    pub(crate) fn freeze(&self, name: &Name) -> io::Result<FrozenFolder> {
        let agent_entry = self.agent_entry(name);
        let folder = agent_entry.folder.lock();
        self.read_folder(name, folder.scanned, ContentStore::freeze_data)
    }

    /// Completes a scan after [`freeze`](Self::freeze). If the store is full by now, the next scan makes
    /// room.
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

    /// Records files that [`scan`](Self::scan) returned as a snapshot, unless they have not changed.
    pub(crate) fn record(
        &self,
        name: &Name,
        files: SnapshotFiles,
        context: SnapshotContext,
    ) -> io::Result<()> {
        let capture = self.capture(files, context)?;
        if self.record_edits(name, &capture)? {
            return Ok(());
        }

        let former = self.catalog(name).folder_snapshot().map(|snapshot| snapshot.files);
        // Windows does not keep the modes of a snapshot.
        let is_chmod = cfg!(unix)
            && former.is_some_and(|former| {
                former.digest == files.digest
                    && former.content != files.content
                    && self.content.differs_in_modes(former.content, files.content).unwrap_or(false)
            });

        let record = if is_chmod { Catalog::capture_modes } else { Catalog::capture };
        self.update(name, |catalog| record(catalog, &capture)).map(drop)
    }

    /// Records that the folder may have changes that are in no snapshot, if the disk has room for that.
    pub(crate) fn mark_behind(&self, name: &Name) {
        let mark = |catalog: &mut Catalog| {
            catalog.folder.iter_mut().for_each(|folder| folder.is_behind = true);
        };
        if let Err(error) = self.update(name, mark) {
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

    /// Takes the last snapshot of the folder that `holder` left open; returns `false` if a later
    /// instance has opened the folder since.
    pub(crate) fn close_abandoned(&self, name: &Name, holder: &Holder) -> io::Result<bool> {
        let agent_entry = self.agent_entry(name);
        let mut folder = agent_entry.folder.lock();
        let has_same_holder =
            self.catalog(name).folder.as_ref().is_some_and(|record| record.holder == *holder);
        if folder.has_instance || !has_same_holder {
            return Ok(false);
        }
        self.snapshot(name, &mut folder, SnapshotContext::without_instance(SnapshotCause::Crashed))
            .map(|()| true)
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
            return self.update(name, |catalog| catalog.folder = None).map(drop);
        }
        let _guard = self.guard();
        let files = self.scan_folder(name, folder);
        files
            .and_then(|scanned_files| self.record(name, scanned_files, context))
            .inspect_err(|_| self.mark_behind(name))
    }

    pub(super) fn scan_folder(
        &self,
        name: &Name,
        folder: &mut FolderUse,
    ) -> io::Result<SnapshotFiles> {
        self.repair_places(name)?;
        let summary = self.read_folder(name, folder.scanned, ContentStore::scan_data)?;
        folder.scanned = Some(summary.content);
        Ok(files_of(summary))
    }

    /// Stores the files of a folder whose places are partly written. The result must not become the head.
    pub(super) fn scan_unrepaired(
        &self,
        name: &Name,
        last: ContentId,
    ) -> io::Result<SnapshotFiles> {
        self.read_folder(name, Some(last), ContentStore::scan_data).map(files_of)
    }

    /// Reads the folder into the store with `read`. While the store is full, deletes old snapshots
    /// if that helps, and retries.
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
        let (path, catalog) = (self.path(name), self.catalog(name));
        let (proxy, places) = (self.proxy_for(name)?, self.places(name)?);
        let has_stamps =
            !is_on_tmpfs(&path) && !places.iter().map(OutsidePlace::path).any(is_on_tmpfs);
        let last = scanned.or(catalog.folder_snapshot().map(|snapshot| snapshot.files.content));
        let last = last.filter(|_| has_stamps);

        let stamp_file = self.agent_path(name).join(STAMPS);
        let source = ScanSource {
            exclude: &catalog.exclude,
            proxy: proxy.as_ref(),
            places: &places,
            stamp_file: (has_stamps && !places.is_empty()).then_some(&*stamp_file),
            ..ScanSource::new(&path)
        };
        let measure = |limit| self.content.unstored_size(source, last, limit);
        loop {
            match read(&self.content, name, source, last) {
                Err(error)
                    if error.is_full()
                        && self.shed_history(measure).map_err(io::Error::other)? => {}
                result => return result.map_err(io::Error::other),
            }
        }
    }

    pub(super) fn capture(
        &self,
        files: SnapshotFiles,
        context: SnapshotContext,
    ) -> io::Result<Capture> {
        let SnapshotContext { cause, pause, has_served, is_incidental } = context;
        let writer = u64::from_le_bytes(entropy::bytes().map_err(io::Error::other)?);
        let (taken, pause) = pause.unzip();
        Ok(Capture {
            files,
            taken: taken.unwrap_or_else(self.wall),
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

/// Returns `true` for a folder on a tmpfs, where a write to mapped memory changes no time of the
/// file. Only reading all files finds such a change.
#[cfg(target_os = "linux")]
fn is_on_tmpfs(folder: &Path) -> bool {
    const TMPFS_MAGIC: rustix::fs::FsWord = 0x0102_1994;

    rustix::fs::statfs(folder).is_ok_and(|volume| volume.f_type == TMPFS_MAGIC)
}

#[cfg(not(target_os = "linux"))]
fn is_on_tmpfs(_: &Path) -> bool {
    false
}
