//! Moves excluded files from one folder to another on the same volume.
//!
//! An agent can exclude files, such as caches, from its snapshots. When its data folder is replaced
//! with a restored snapshot, these files would be lost, so they are moved over from the old folder.
//!
//! Each file or folder moves by one rename, so after a crash it is in one of the two folders, and
//! another call completes the move.

use std::{
    collections::BTreeMap,
    io::{self, ErrorKind},
    path::Path,
};

use serde::{Deserialize, Serialize};

use crate::{
    ContentError,
    disk::{self, FolderHandle, Stat, StatKind},
    page::Attributes,
    path::TreePath,
    walk,
};

/// Files that [`move_files`] moves.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum FileSelection {
    /// Files that a snapshot with these patterns leaves out, except for sockets.
    Unsaved(Vec<String>),
    /// All files. The exception is a journal, such as `app.db-wal`, if the target already has the
    /// database `app.db`.
    All,
}

/// Source or target of a move. Its subfolders may be read-only, so we *unlock* them (make them
/// writable) as needed, and restore their modes at the end.
struct UnlockedFolder {
    handle: FolderHandle,
    /// Metadata that each unlocked subfolder had before the move.
    former: BTreeMap<TreePath, Stat>,
}

/// Moves files from the folder `from` to the same paths in the folder `to`, durably. Never
/// overwrites a file. Returns `false` if any file stayed behind because something is in its way.
///
/// # Errors
///
/// An invalid pattern, and I/O errors. A part of the files may have moved.
pub fn move_files(from: &Path, to: &Path, selection: &FileSelection) -> Result<bool, ContentError> {
    let mut source = UnlockedFolder::open(from)?;
    let mut target = UnlockedFolder::open(to)?;

    let mut paths = Vec::new();
    let mut is_complete = true;
    match selection {
        FileSelection::Unsaved(exclude) => paths = walk::unsaved(&source.handle, exclude)?,
        FileSelection::All => {
            let root = TreePath::default();
            is_complete = find_absent(&source.handle, &target.handle, &root, &mut paths)?;
        }
    }

    // The subfolders get their former modes back even if a move has failed.
    let all_moved = move_entries(&mut source, &mut target, &paths);
    target.finish()?;
    source.finish()?;

    Ok(all_moved? && is_complete)
}

/// Moves the entries at `paths`; returns `false` if any of them had to stay behind.
fn move_entries(
    source: &mut UnlockedFolder,
    target: &mut UnlockedFolder,
    paths: &[TreePath],
) -> Result<bool, ContentError> {
    let mut is_complete = true;
    for path in paths {
        is_complete &= move_entry(source, target, path).map_err(|error| {
            ContentError::Io(error).at(&source.handle.path().join(path.to_path()))
        })?;
    }

    Ok(is_complete)
}

/// Adds to `paths` the entries below `folder` that `source` has and `target` lacks. A missing
/// subfolder is added as a whole. Returns `false` if any entry has to stay behind.
fn find_absent(
    source: &FolderHandle,
    target: &FolderHandle,
    folder: &TreePath,
    paths: &mut Vec<TreePath>,
) -> io::Result<bool> {
    let mut is_complete = true;

    // In reverse order, `app.db-wal` moves before `app.db`. If the database moved first and we
    // crashed, the next call would take the journal for stale, and leave it behind.
    for (path, stat) in walk::list_folder(source, folder)?.into_iter().rev() {
        // If the target has its own version of the database, our journal would corrupt it.
        let target_has_database = match path.database() {
            Some(database) => target.find(&database)?.is_some(),
            None => false,
        };
        let is_stale_journal = stat.kind == StatKind::File && target_has_database;

        match target.find(&path)?.map(|existing| existing.kind) {
            None if !is_stale_journal => paths.push(path),
            Some(StatKind::Folder) if stat.kind == StatKind::Folder => {
                is_complete &= find_absent(source, target, &path, paths)?;
            }
            _ => is_complete = false,
        }
    }

    Ok(is_complete)
}

/// Moves one file or folder; returns `false` if something in `target` is in its way.
fn move_entry(
    source: &mut UnlockedFolder,
    target: &mut UnlockedFolder,
    path: &TreePath,
) -> io::Result<bool> {
    let parent = path.parent();
    if !target.unlock_or_create(&source.handle, &parent)? || target.handle.find(path)?.is_some() {
        return Ok(false);
    }
    source.unlock(&parent)?;

    let from = source.handle.location(path)?;
    let to = target.handle.location(path)?;
    let stat = from.stat()?;
    match from.rename(&to) {
        // Moving a folder rewrites its `..` entry, so the folder itself must be writable.
        Err(error)
            if error.kind() == ErrorKind::PermissionDenied && stat.kind == StatKind::Folder =>
        {
            disk::set_mode_and_time(&from, stat.mode | 0o700, None)?;
            from.rename(&to)?;
            disk::set_mode_and_time(&to, stat.mode, None)?;
        }
        // Another disk is mounted along the way, and a rename cannot cross disks.
        Err(error) if error.kind() == ErrorKind::CrossesDevices => return Ok(false),
        result => result?,
    }

    Ok(true)
}

impl UnlockedFolder {
    fn open(path: &Path) -> io::Result<Self> {
        Ok(Self { handle: FolderHandle::open(path)?, former: BTreeMap::new() })
    }

    /// Makes a subfolder writable until [`finish`](Self::finish).
    fn unlock(&mut self, folder: &TreePath) -> io::Result<()> {
        let location = self.handle.location(folder)?;
        let stat = location.stat()?;
        self.former.entry(folder.clone()).or_insert(stat);
        disk::set_mode_and_time(&location, stat.mode | 0o700, None)
    }

    /// Unlocks a subfolder. If it is missing, it is created empty, with the owner that it has in
    /// `source`. Returns `false` if a file is in the way.
    fn unlock_or_create(&mut self, source: &FolderHandle, folder: &TreePath) -> io::Result<bool> {
        if let Some(existing) = self.handle.find(folder)? {
            if existing.kind != StatKind::Folder {
                return Ok(false);
            }
            self.unlock(folder)?;
            return Ok(true);
        }

        if !self.unlock_or_create(source, &folder.parent())? {
            return Ok(false);
        }

        let stat = source.location(folder)?.stat()?;
        let location = self.handle.location(folder)?;
        let owner = stat.inode.map(|inode| inode.owner);
        location.create_folder()?;
        disk::set_owner_and_extended(&location, &Attributes { owner, ..Attributes::default() })?;

        // `finish` gives the new folder the mode and the time of the original.
        self.former.insert(folder.clone(), stat);

        Ok(true)
    }

    /// Gives the changed subfolders their former modes and times, and syncs them.
    fn finish(self) -> io::Result<()> {
        // Inner folders come first, because the former mode of a folder may forbid access to them.
        let mut paths = Vec::new();
        for (folder, stat) in self.former.iter().rev() {
            let location = self.handle.location(folder)?;
            disk::set_mode_and_time(&location, stat.mode, Some(stat.modified))?;
            paths.push(location.path);
        }

        if paths.is_empty() {
            Ok(())
        } else {
            disk::sync_paths(self.handle.path(), &paths)
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn journal_is_excluded_only_together_with_its_database() {
        let [from, to] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let names = ["app.db", "app.db-wal", "cache.db", "cache.db-wal"];
        for name in names {
            fs::write(from.path().join(name), "rows").unwrap();
        }
        let selection = FileSelection::Unsaved(vec!["*-wal".to_owned(), "cache.db".to_owned()]);

        move_files(from.path(), to.path(), &selection).unwrap();

        assert_eq!(names.map(|name| to.path().join(name).exists()), [false, false, true, true]);
    }

    #[test]
    fn no_file_is_replaced_and_no_journal_joins_another_database() {
        let [from, to] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        let names = ["app.db-wal", "index", "own.db", "own.db-wal"];
        for name in names {
            fs::write(from.path().join(name), "moved").unwrap();
        }
        for name in ["app.db", "index"] {
            fs::write(to.path().join(name), "present").unwrap();
        }

        let is_complete = move_files(from.path(), to.path(), &FileSelection::All).unwrap();

        assert!(!is_complete);
        assert_eq!(names.map(|name| from.path().join(name).exists()), [true, true, false, false]);
    }
}
