//! Files of a data folder that are in no snapshot: excluded files, pipes and devices.
//!
//! These files would be lost when the folder is replaced or given up. They therefore move to a
//! *stash* first, a folder in the agent's directory, and each start moves them back. A stash that
//! contains files is deleted only at a person's request.
//!
//! A stash is named after the agent's `DataSetId`, so that a later agent of the same name does not
//! get its files. A *detached* stash has a random name instead, and is never moved back.

use std::{
    fs, io,
    path::{Path, PathBuf},
    time::UNIX_EPOCH,
};

use covey_blobs::{FileSelection, move_files};
use covey_os::{entropy, folder};
use covey_types::{ContentId, DurationExt as _, Name, Wall, agent::DataSetId};

use super::DataFolders;
use crate::leftovers::{Leftover, LeftoverOrigin};

/// Prefix of the names of stashes, in the directory of their agent.
const STASH_PREFIX: &str = "excluded-";

impl DataFolders {
    /// Moves the unsaved files from the data folder to the stash.
    ///
    /// Files that match `next_exclude` move too, because the snapshot that is about to replace the
    /// folder was taken with these patterns and lacks such files.
    pub(super) fn stash_unsaved(&self, name: &Name, next_exclude: &[String]) -> io::Result<()> {
        let catalog = self.catalog(name);
        let Some(state) = &catalog.folder else { return Ok(()) };

        self.check_disk(name)?;
        let stash = self.stash_path(name, state.version.set);
        let patterns = [&catalog.exclude[..], next_exclude].concat();
        let selection = FileSelection::Unsaved(patterns.clone());

        // A file cannot move if the stash already has a file at the same path. We then detach the
        // stash, and try once more with an empty one.
        for _round in 0..2 {
            folder::create_private(&stash)?;
            folder::sync(&self.files_parent(name))?;

            let all_moved = self.move_files(name, &self.path(name), &stash, &selection);
            // This removes only an empty stash, and is meant to fail otherwise.
            let _ = fs::remove_dir(&stash);
            if all_moved? {
                return self.record_stashes(name, &patterns);
            }

            self.detach_stash(name, &stash)?;
        }

        Err(io::Error::other("its excluded files cannot be moved"))
    }

    /// Moves the stashed files of a data set back into its folder. Files whose paths are taken
    /// stay behind in a detached stash.
    pub(super) fn unstash(&self, name: &Name, set: DataSetId) -> io::Result<()> {
        let stash = self.stash_path(name, set);
        if !stash.try_exists()? {
            return Ok(());
        }

        let all_moved = self.move_files(name, &stash, &self.path(name), &FileSelection::All)?;
        if all_moved {
            self.remove(&stash)?;
        } else {
            self.detach_stash(name, &stash)?;
        }

        self.record_stashes(name, &[])
    }

    /// Moves the excluded files of a folder to the stash; fails if an instance uses them.
    pub(crate) fn stash_excluded(&self, name: &Name) -> io::Result<()> {
        if self.catalog(name).exclude.is_empty() {
            return Ok(());
        }

        let agent_entry = self.agent_entry(name);
        let folder = agent_entry.folder.lock();
        if folder.has_instance {
            return Err(io::Error::other("the agent still runs there"));
        }

        let no_extra_patterns = &[];
        self.stash_unsaved(name, no_extra_patterns)
    }

    /// Returns `true` if an agent has a stash.
    pub(super) fn has_stash(&self, name: &Name) -> io::Result<bool> {
        let entries = match fs::read_dir(self.files_parent(name)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
            entries => entries?,
        };

        for entry in entries {
            if entry?.file_name().to_string_lossy().starts_with(STASH_PREFIX) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Lists the stashes of an agent.
    pub(crate) fn stashes(&self, name: &Name) -> Vec<Leftover> {
        let Ok(entries) = fs::read_dir(self.files_parent(name)) else {
            return Vec::new();
        };

        let mut stashes = Vec::new();
        for entry in entries.flatten() {
            if !entry.file_name().to_string_lossy().starts_with(STASH_PREFIX) {
                continue;
            }

            // A stash is created before it is known whether any file has to move. An empty one
            // would count as files that only this computer has, and prevent its retirement.
            if is_empty_or_gone(&entry.path()) {
                continue;
            }

            let modified = entry
                .metadata()
                .and_then(|stash| stash.modified())
                .unwrap_or(UNIX_EPOCH);
            let since_epoch = modified.duration_since(UNIX_EPOCH).unwrap_or_default();
            let stashed_at = Wall(since_epoch.saturating_millis());
            let origin = LeftoverOrigin::Agent(name.clone());
            stashes.push(Leftover::measure(origin, entry.path(), stashed_at));
        }

        stashes
    }

    /// Copies a leftover into the content store. A leftover is a folder that is kept for the user
    /// to look at, such as a stash.
    pub(crate) fn store_leftover(&self, leftover: &Leftover) -> io::Result<ContentId> {
        // The files of a stash may belong to other users, so they are read through the proxy.
        let proxy = match leftover.stash_owner() {
            Some(name) => self.proxy_for(name)?,
            None => None,
        };

        self.content
            .put_tree_through(proxy.as_ref(), &leftover.path)
            .map_err(io::Error::other)
    }

    /// Deletes a stash, unless a start takes its files first.
    pub(crate) fn remove_stash(&self, name: &Name, stash: &Path) -> io::Result<()> {
        let agent_entry = self.agent_entry(name);
        let _folder = agent_entry.folder.lock();
        self.remove(stash)?;
        self.record_stashes(name, &[])
    }

    /// Updates the catalog's list of the exclude patterns that have stashed files. Adds `patterns`
    /// (empty if nothing new was stashed), or clears the list if no stash is left.
    fn record_stashes(&self, name: &Name, patterns: &[String]) -> io::Result<()> {
        if self.stashes(name).is_empty() {
            self.update(name, |catalog| catalog.stashed.clear())?;
        } else {
            self.update(name, |catalog| catalog.stashed.extend(patterns.iter().cloned()))?;
        }
        Ok(())
    }

    /// Gives a stash a random name, so that it belongs to no data set and no start moves it back.
    fn detach_stash(&self, name: &Name, stash: &Path) -> io::Result<()> {
        let no_set = DataSetId(u64::from_le_bytes(entropy::bytes().map_err(io::Error::other)?));
        fs::rename(stash, self.stash_path(name, no_set))?;
        tracing::info!(agent = %name, "excluded files are set aside: their paths are taken");
        folder::sync(&self.files_parent(name))
    }

    /// Moves the selected files. Returns `false` if some of them had to stay behind.
    fn move_files(
        &self,
        name: &Name,
        from: &Path,
        to: &Path,
        selection: &FileSelection,
    ) -> io::Result<bool> {
        match self.proxy_for(name)? {
            Some(proxy) => proxy.move_files(from, to, selection),
            None => move_files(from, to, selection).map_err(io::Error::other),
        }
    }

    fn stash_path(&self, name: &Name, set: DataSetId) -> PathBuf {
        self.files_parent(name).join(format!("{STASH_PREFIX}{:016x}", set.0))
    }
}

/// Returns `false` if `folder` has an entry, or may have one because it cannot be read.
fn is_empty_or_gone(folder: &Path) -> bool {
    match fs::read_dir(folder) {
        Ok(mut entries) => entries.next().is_none(),
        Err(error) => error.kind() == io::ErrorKind::NotFound,
    }
}
