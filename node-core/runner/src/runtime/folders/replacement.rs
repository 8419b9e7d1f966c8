//! Files that a person gives to an agent.

use std::io;

use covey_os::{mount, writers};
use covey_types::{
    ContentId, Name,
    agent::{Capture, Catalog, DataSetId, DataStart, Replacement, SnapshotCause},
};

use super::{DataFolders, FileOwners, FolderRequest, FolderUse, STAGED, SnapshotContext, files_of};

impl DataFolders {
    /// Refuses a folder with a mounted disk, which would leave together with the former files, and
    /// a link to a folder, which would become a folder on this disk.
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

    /// Like [`Self::check_replaceable`], for a stopped agent: no other program may write there either.
    pub(super) fn check_unused(&self, name: &Name) -> io::Result<()> {
        self.check_replaceable(name)?;
        writers::check_none_in(&self.path(name))
    }

    /// Reads the stored parts of a tree that a replacement writes, so that damaged ones count as
    /// missing. In places, these are only the changes.
    pub(crate) fn verify(&self, name: &Name, mut content: ContentId) -> io::Result<()> {
        let _guard = self.guard();
        if let Some(known) = self.catalog(name).folder_snapshot().filter(|_| self.has_grants(name))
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
        let (agent_entry, catalog) = (self.agent_entry(name), self.catalog(name));
        let is_open = catalog.folder.as_ref().is_some_and(|folder| folder.is_open());
        let Some(last) = catalog.folder_snapshot().filter(|_| is_open) else { return Ok(()) };
        let content =
            if replacement.paths.is_empty() { replacement.content } else { last.files.content };

        let _guard = self.guard();
        let own = self.content.summary(self.own_part(name, content)?).map_err(io::Error::other)?;
        let _staging = agent_entry.staging.lock();
        self.stage_with_room(name, content, own.size)
    }

    /// Records a stored tree as the first snapshot of a data set.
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
        self.update(name, |catalog| catalog.put(self.node, &DataStart::empty(set), &capture))
            .map(drop)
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

        let set = self.catalog(name).folder.as_ref().map(|own| own.version.set);
        if self.has_grants(name) && set == Some(base.set) {
            return self.replace_in_place(name, &mut folder, base.clone(), replacement);
        }
        let capture = self.capture_result(name, base, replacement)?;

        // Files that do not fit on the disk must fail the replacement, and not every later start.
        if self.path(name).is_dir() {
            let _staging = agent_entry.staging.lock();
            if let Err(error) = self.write_staged(name, Some(capture.files.content)) {
                self.remove(&self.agent_path(name).join(STAGED))?;
                return Err(error);
            }
        }
        self.update(name, |catalog| catalog.replace(self.node, base, replacement, &capture))
            .map(drop)
    }

    /// Writes a replacement to a folder with places. Its snapshot commits the write, so a failure
    /// leaves nothing that a later start would repeat.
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

        let former = self.catalog(name);
        if replacement.resolves.as_ref() != former.folder.as_ref().map(|own| &own.version) {
            self.check_unedited(name)?;
        }
        // Changes by hand since the last snapshot belong to the history, and are no conflict.
        if former.has_folder_for(&base) {
            base.snapshot = former.folder_snapshot().cloned();
        }

        let capture = self.capture_result(name, &base, replacement)?;
        let record = |catalog: &mut Catalog| {
            catalog.replace(self.node, &base, replacement, &capture);
            let (snapshot, conflicts) = (catalog.snapshots.last().cloned(), base.conflicts.clone());
            DataStart { snapshot, conflicts, ..DataStart::empty(base.set) }
        };
        let planned = record(&mut Catalog::clone(&former));
        let (exclude, owners) = (&former.exclude, FileOwners::Containers);

        let request = FolderRequest { start: &planned, exclude, owners };
        self.replace_folder(name, folder, request, |catalog| {
            let start = record(catalog);
            catalog.open(self.node, &start);
        })?;
        self.unstash(name, base.set)?;
        self.snapshot(name, folder, stopped)
    }

    /// Stores the tree that a replacement makes of `base`. The caller holds a guard.
    fn capture_result(
        &self,
        name: &Name,
        base: &DataStart,
        replacement: &Replacement,
    ) -> io::Result<Capture> {
        let mut content = replacement.content;
        if !replacement.paths.is_empty() {
            let present = base.snapshot.as_ref().map(|snapshot| snapshot.files.content);
            let tree = self.content.graft(present, content, &replacement.paths);
            content = tree.map_err(io::Error::other)?.content;
        }

        let files = files_of(self.content.put_as_data(name, content).map_err(io::Error::other)?);
        self.capture(files, SnapshotContext::without_instance(replacement.cause))
    }
}
