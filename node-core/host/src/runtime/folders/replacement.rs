//! Files that a person gives to an agent.

use std::io;

use covey_os::{mount, writers};
use covey_types::{
    ContentId, Name,
    agent::{DataSetId, DataStart, Replacement, SnapshotCause},
};

use super::{DataFolders, STAGED, SnapshotContext, files_of};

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

    /// Reads the stored parts of a tree, so that damaged ones count as missing.
    pub(crate) fn verify(&self, content: ContentId) -> io::Result<()> {
        self.content.verify(content).map(drop).map_err(io::Error::other)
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

        let mut content = replacement.content;
        if !replacement.paths.is_empty() {
            let present = base.snapshot.as_ref().map(|snapshot| snapshot.files.content);
            let tree = self.content.graft(present, content, &replacement.paths);
            content = tree.map_err(io::Error::other)?.content;
        }
        let files = files_of(self.content.put_as_data(name, content).map_err(io::Error::other)?);

        let is_in_place = self.has_grants(name)
            && self.catalog(name).folder.as_ref().is_some_and(|own| own.version.set == base.set);
        if is_in_place {
            self.check_writable(name, &mut folder, replacement, files.content)?;
        }

        // Files that do not fit on the disk must fail the replacement, and not every later start.
        if self.path(name).is_dir() {
            let _staging = agent_entry.staging.lock();
            if let Err(error) = self.write_staged(name, Some(files.content)) {
                self.remove(&self.agent_path(name).join(STAGED))?;
                return Err(error);
            }
        }

        let capture = self.capture(files, SnapshotContext::without_instance(replacement.cause))?;
        let catalog =
            self.update(name, |catalog| catalog.replace(self.node, base, replacement, &capture))?;

        // People look into their own folders, also while the stack is stopped.
        let start = DataStart {
            snapshot: catalog.snapshots.last().cloned(),
            conflicts: base.conflicts.clone(),
            ..DataStart::empty(base.set)
        };
        if is_in_place && let Err(error) = self.write_closed(name, &mut folder, &start) {
            tracing::warn!(agent = %name, %error, "restored files are written at the next start");

            // A failure would cancel a rollback, and run the newer version on the older data. The
            // start of the older version reports the error instead.
            if replacement.fork.is_none() && !self.catalog(name).has_folder_for(&start) {
                // An applied replacement counts as a success, whatever this step returns.
                self.update(name, |catalog| catalog.replacement = None)?;
                return Err(io::Error::other(format!(
                    "the write failed, and the next start repeats it: {error}"
                )));
            }
        }
        Ok(())
    }
}
