//! Files of a data folder that no snapshot has: excluded ones, pipes and devices.
//!
//! Before a folder is replaced or retired, these files move to the stash of its data set. Each
//! start moves them back. Only a person deletes a stash with files.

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
    /// Moves the unsaved files out of the folder, and also those that match `next_exclude`. The
    /// snapshot that replaces the folder was taken with these patterns.
    pub(super) fn stash_unsaved(&self, name: &Name, next_exclude: &[String]) -> io::Result<()> {
        let catalog = self.catalog(name);
        let Some(state) = &catalog.folder else { return Ok(()) };
        let stash = self.stash_path(name, state.version.set);
        let patterns = [&catalog.exclude[..], next_exclude].concat();
        let selection = FileSelection::Unsaved(patterns.clone());

        // The second round begins with an empty stash, in which no place is taken.
        for _round in 0..2 {
            folder::create_private(&stash)?;
            folder::sync(&self.agent_path(name))?;
            let result = self.move_files(name, &self.path(name), &stash, &selection);
            let _has_files = fs::remove_dir(&stash);
            if result? {
                return self.record_stashes(name, &patterns);
            }
            self.detach_stash(name, &stash)?;
        }
        Err(io::Error::other("its excluded files cannot be moved"))
    }

    /// Moves the stashed files of a data set into its folder, unless their places are taken.
    pub(super) fn unstash(&self, name: &Name, set: DataSetId) -> io::Result<()> {
        let stash = self.stash_path(name, set);
        if !stash.try_exists()? {
            return Ok(());
        }

        if self.move_files(name, &stash, &self.path(name), &FileSelection::All)? {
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
        self.stash_unsaved(name, &[])
    }

    /// Lists the stashes of an agent.
    pub(crate) fn stashes(&self, name: &Name) -> Vec<Leftover> {
        let mut stashes = Vec::new();
        for entry in fs::read_dir(self.agent_path(name)).into_iter().flatten().flatten() {
            if entry.file_name().to_string_lossy().starts_with(STASH_PREFIX) {
                let time =
                    entry.metadata().and_then(|stash| stash.modified()).unwrap_or(UNIX_EPOCH);
                let at =
                    Wall(time.duration_since(UNIX_EPOCH).unwrap_or_default().saturating_millis());
                stashes.push(Leftover::measure(
                    LeftoverOrigin::Agent(name.clone()),
                    entry.path(),
                    at,
                ));
            }
        }
        stashes
    }

    /// Stores the files of a leftover; those of a stash may belong to other users.
    pub(crate) fn store_leftover(&self, leftover: &Leftover) -> io::Result<ContentId> {
        let proxy = leftover.stash_owner().map_or(Ok(None), |name| self.proxy_for(name))?;
        self.content.put_tree_through(proxy.as_ref(), &leftover.path).map_err(io::Error::other)
    }

    /// Deletes a stash, unless a start takes its files first.
    pub(crate) fn remove_stash(&self, name: &Name, stash: &Path) -> io::Result<()> {
        let agent_entry = self.agent_entry(name);
        let _folder = agent_entry.folder.lock();
        self.remove(stash)?;
        self.record_stashes(name, &[])
    }

    /// Adds the `patterns` of stashed files to the catalog, or drops all if no such file is left.
    fn record_stashes(&self, name: &Name, patterns: &[String]) -> io::Result<()> {
        if self.stashes(name).is_empty() {
            self.update(name, |catalog| catalog.stashed.clear())?;
        } else {
            self.update(name, |catalog| catalog.stashed.extend(patterns.iter().cloned()))?;
        }
        Ok(())
    }

    /// Renames a stash, so that it belongs to no data set.
    fn detach_stash(&self, name: &Name, stash: &Path) -> io::Result<()> {
        let no_set = DataSetId(u64::from_le_bytes(entropy::bytes().map_err(io::Error::other)?));
        fs::rename(stash, self.stash_path(name, no_set))?;
        folder::sync(&self.agent_path(name))
    }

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
        self.agent_path(name).join(format!("{STASH_PREFIX}{:016x}", set.0))
    }
}
