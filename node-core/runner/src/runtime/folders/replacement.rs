//! Replacement of an agent's files by files that a person chose, for example in a restore.
//!
//! While the agent still runs, the new files are *staged*: unpacked beside the data folder. The
//! replacement is applied once the agent has stopped. Usually that only records a snapshot, which
//! the next start turns into the data folder. A data folder with *places* (parts that lie elsewhere
//! on this computer; see `has_grants`) is written at once instead.

use std::{fs, io};

use covey_blobs::{ContentError, ScanSource};
use covey_os::{mount, writers};
use covey_types::{
    ContentId, Name,
    agent::{Capture, Catalog, DataSetId, DataStart, Replacement, SnapshotCause},
};

use super::{DataFolders, FileOwners, FolderRequest, FolderUse, STAGED, SnapshotContext, files_of};

/// Room in bytes that the pages of a snapshot are taken to need, if it only lacks files.
const MIN_ROOM: u64 = 1 << 20;

impl DataFolders {
    /// Checks that the data folder can be replaced by a rename.
    ///
    /// A disk that is mounted inside the folder would be moved away with the former files. If the
    /// folder is a link, it would turn into an ordinary folder on this disk. Both are refused.
    pub(crate) fn check_replaceable(&self, name: &Name) -> io::Result<()> {
        let path = self.path(name);
        if path.is_symlink() {
            return Err(io::Error::other(format!(
                "{} is a link: put the folder back, and link its parent folder instead",
                path.display()
            )));
        }

        mount::check_none_in(&path)
    }

    /// Like [`Self::check_replaceable`], but also checks that no other program writes to the
    /// folder. The agent must have stopped.
    pub(super) fn check_unused(&self, name: &Name) -> io::Result<()> {
        self.check_replaceable(name)?;
        writers::check_none_in(&self.path(name))
    }

    /// Reads the stored objects that a replacement with `content` would write. The store treats any
    /// damaged object that it finds as missing, so that it can be fetched again.
    pub(crate) fn verify(&self, name: &Name, mut content: ContentId) -> io::Result<()> {
        let _guard = self.guard();

        // In places, only changed files are written, so only those need checking. What remains is
        // the part in the node's own folder, which is checked in full.
        if let Some(known) = self.catalog(name).folder_snapshot()
            && self.has_grants(name)
            && self.content.verify_changes(known.files.content, content).is_ok()
        {
            content = self.own_part(name, content).unwrap_or(content);
        }

        self.content.verify(content).map(drop).map_err(io::Error::other)
    }

    /// Stages most of the result of a replacement while the agent runs, to shorten its stop.
    pub(crate) fn stage_replacement(
        &self,
        name: &Name,
        replacement: &Replacement,
    ) -> io::Result<()> {
        let agent_entry = self.agent_entry(name);
        let catalog = self.catalog(name);

        // An agent that is not running has no downtime to shorten.
        let is_open = catalog.folder.as_ref().is_some_and(|folder| folder.is_open());
        if !is_open {
            return Ok(());
        }
        let Some(last) = catalog.folder_snapshot() else {
            return Ok(());
        };

        // If only some paths are replaced, the rest of the result comes from the agent's own files.
        let content = if replacement.paths.is_empty() {
            replacement.content
        } else {
            last.files.content
        };

        let _guard = self.guard();
        let own_part = self.own_part(name, content)?;
        let summary = self.content.summary(own_part).map_err(io::Error::other)?;

        let _staging = agent_entry.staging.lock();
        self.stage_with_room(name, content, summary.size)
    }

    /// Records `content`, which is already in the store, as the first snapshot of a new agent.
    pub(crate) fn begin_set(
        &self,
        name: &Name,
        set: DataSetId,
        content: ContentId,
    ) -> io::Result<()> {
        let agent_entry = self.agent_entry(name);
        let _guard = self.guard();
        let folder = agent_entry.folder.lock();
        if folder.has_instance {
            return Err(io::Error::other(format!("an earlier agent {name} has not stopped yet")));
        }

        let files = files_of(self.content.put_as_data(name, content).map_err(io::Error::other)?);
        let capture = self.capture(files, SnapshotContext::without_instance(SnapshotCause::Put))?;
        self.update(name, |catalog| catalog.put(self.node, &DataStart::empty(set), &capture))?;
        Ok(())
    }

    /// Records the result of a prepared replacement as a snapshot, with `base` as its parent.
    pub(crate) fn apply_replacement(
        &self,
        name: &Name,
        base: &DataStart,
        replacement: &Replacement,
    ) -> io::Result<()> {
        let agent_entry = self.agent_entry(name);
        let _guard = self.guard();
        let mut folder = agent_entry.folder.lock();
        if folder.has_instance {
            return Err(io::Error::other(format!("{name} has started again")));
        }

        self.check_unused(name)?;

        let catalog = self.catalog(name);
        let folder_set = catalog.folder.as_ref().map(|state| state.version.set);
        let discards_unsaved = replacement.discards_unsaved
            && catalog.folder.as_ref().is_some_and(|state| state.is_open());
        if self.has_grants(name) && folder_set == Some(base.set) {
            if discards_unsaved {
                return self.replace_unsaved(name, &mut folder, base, replacement);
            }
            return self.replace_in_place(name, &mut folder, base.clone(), replacement);
        }

        let capture = self.capture_result(name, base, replacement)?;
        if discards_unsaved {
            self.give_up_folder(name, &mut folder)?;
        }

        // Unpack the files now, to find out whether they fit on the disk. If we recorded the
        // snapshot and they did not fit, every later start would fail.
        if self.path(name).is_dir() {
            let _staging = agent_entry.staging.lock();
            if let Err(error) = self.write_staged(name, Some(capture.files.content)) {
                self.remove(&self.files_parent(name).join(STAGED))?;
                return Err(error);
            }
        }

        self.update(name, |catalog| catalog.replace(self.node, base, replacement, &capture))?;
        Ok(())
    }

    /// Turns a folder with changes that are in no snapshot into the staged files. The next start
    /// then needs room only for what differs from them.
    fn give_up_folder(&self, name: &Name, folder: &mut FolderUse) -> io::Result<()> {
        let agent_entry = self.agent_entry(name);
        let _staging = agent_entry.staging.lock();
        let path = self.path(name);
        let staged_path = path.with_file_name(STAGED);

        let no_extra_patterns = &[];
        self.stash_unsaved(name, no_extra_patterns)?;
        self.remove(&staged_path)?;
        fs::rename(&path, &staged_path)?;
        covey_os::folder::sync(path.parent().unwrap_or(&path))?;
        folder.scanned = None;

        tracing::warn!(agent = %name, "gave up changes that are in no snapshot, on request");
        self.update(name, |catalog| catalog.folder = None).map(drop)
    }

    /// Writes a replacement to a folder with places, and gives up changes that are in no snapshot.
    fn replace_unsaved(
        &self,
        name: &Name,
        folder: &mut FolderUse,
        base: &DataStart,
        replacement: &Replacement,
    ) -> io::Result<()> {
        self.repair_places(name)?;
        self.check_writable(name, replacement)?;

        // Nothing is deleted if the rest of the replacement is bound to fail.
        self.content.collect().map_err(io::Error::other)?;
        if self.content.room().map_err(io::Error::other)? < MIN_ROOM {
            return Err(io::Error::other("there is no room even for a list of its files"));
        }
        let capture = self.capture_result(name, base, replacement)?;

        let written = self
            .delete_unsaved(name)
            .and_then(|()| self.replace_in_place(name, folder, base.clone(), replacement));
        let Err(error) = written else { return Ok(()) };

        // The folder now lacks whole files, so nothing may start on it. With the result as the
        // newest snapshot, each start has to write that first.
        self.update(name, |catalog| {
            let mut base = base.clone();
            if catalog.has_folder_for(&base) {
                base.snapshot = catalog.folder_snapshot().cloned();
            }
            catalog.replace(self.node, &base, replacement, &capture);
        })?;
        Err(io::Error::other(format!("{error}. {name} starts once its files can be written")))
    }

    /// Deletes the files of a folder with places that are in no snapshot. A write to places begins
    /// with a snapshot, and that of the remaining files needs hardly any room.
    fn delete_unsaved(&self, name: &Name) -> io::Result<()> {
        let catalog = self.catalog(name);
        let saved = catalog
            .folder_snapshot()
            .ok_or_else(|| io::Error::other("it has no snapshot"))?;
        let path = self.path(name);
        let (proxy, places) = (self.proxy_for(name)?, self.places(name)?);
        let source = ScanSource {
            exclude: &catalog.exclude,
            proxy: proxy.as_ref(),
            places: &places,
            ..ScanSource::new(&path)
        };

        self.reclaiming(&path, || match self.content.delete_unsaved(source, saved.files.content) {
            Ok(count) => {
                tracing::warn!(agent = %name, count, "deleted files that are in no snapshot, on request");
                Ok(())
            }
            Err(ContentError::Io(error)) => Err(error),
            Err(error) => Err(io::Error::other(error)),
        })
    }

    /// Writes a replacement to a folder with places. The new snapshot is recorded only once the
    /// write has succeeded, so that later starts do not keep retrying a write that fails.
    fn replace_in_place(
        &self,
        name: &Name,
        folder: &mut FolderUse,
        mut base: DataStart,
        replacement: &Replacement,
    ) -> io::Result<()> {
        let stopped = SnapshotContext::without_instance(SnapshotCause::Stopped);
        self.repair_places(name)?;
        self.check_writable(name, replacement)?;
        self.snapshot(name, folder, stopped)?;

        // The folder may have manual edits that the user has yet to accept or discard. We may
        // overwrite them only if this replacement is that very decision.
        let former = self.catalog(name);
        let folder_version = former.folder.as_ref().map(|state| &state.version);
        if replacement.resolves.as_ref() != folder_version {
            self.check_unedited(name)?;
        }

        // Manual changes since the last snapshot become part of the history, and not a conflict.
        if former.has_folder_for(&base) {
            base.snapshot = former.folder_snapshot().cloned();
        }

        let capture = self.capture_result(name, &base, replacement)?;
        let record = |catalog: &mut Catalog| {
            catalog.replace(self.node, &base, replacement, &capture);
            DataStart {
                snapshot: catalog.snapshots.last().cloned(),
                conflicts: base.conflicts.clone(),
                ..DataStart::empty(base.set)
            }
        };

        // `replace_folder` needs the new snapshot, but the real catalog may change only after the
        // write. So `record` runs twice: now on a copy, and later on the real catalog.
        let planned = record(&mut Catalog::clone(&former));
        let request = FolderRequest {
            holds_state: false,
            start: &planned,
            exclude: &former.exclude,
            owners: FileOwners::Containers,
        };
        self.replace_folder(name, folder, request, |catalog| {
            let start = record(catalog);
            catalog.open(self.node, &start);
        })?;

        // Bring back the excluded files. The last snapshot marks the folder as unused again.
        self.unstash(name, base.set)?;
        self.snapshot(name, folder, stopped)
    }

    /// Stores the tree that results from applying `replacement` to `base`. The caller must hold an
    /// eviction guard.
    fn capture_result(
        &self,
        name: &Name,
        base: &DataStart,
        replacement: &Replacement,
    ) -> io::Result<Capture> {
        let content = if replacement.paths.is_empty() {
            replacement.content
        } else {
            let base_tree = base.snapshot.as_ref().map(|snapshot| snapshot.files.content);
            let grafted = self
                .content
                .graft(base_tree, replacement.content, &replacement.paths)
                .map_err(io::Error::other)?;
            grafted.content
        };

        let files = files_of(self.content.put_as_data(name, content).map_err(io::Error::other)?);
        self.capture(files, SnapshotContext::without_instance(replacement.cause))
    }
}
