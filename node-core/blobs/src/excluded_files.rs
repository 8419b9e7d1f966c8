//! Moves the files that snapshots leave out between two folders of one volume.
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
    /// All files, except for the journals of databases that the target has.
    All,
}

/// Folder whose subfolders are made writable for a move.
struct UnlockedFolder {
    handle: FolderHandle,
    /// States of the changed subfolders before the move.
    former: BTreeMap<TreePath, Stat>,
}

/// Moves files from the folder `from` to the same paths in the folder `to`, durably. Replaces no
/// file. Returns `false` if a file stays because its place is taken.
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

    let result = paths.iter().try_for_each(|path| -> Result<(), ContentError> {
        let with_path = |error| ContentError::Io(error).at(&from.join(path.to_path()));
        is_complete &= move_entry(&mut source, &mut target, path).map_err(with_path)?;
        Ok(())
    });

    target.finish()?;
    source.finish()?;
    result.map(|()| is_complete)
}

/// Adds the outermost entries below `folder` that `target` lacks to `paths`. Returns `false` if the
/// place of another entry is taken.
fn find_absent(
    source: &FolderHandle,
    target: &FolderHandle,
    folder: &TreePath,
    paths: &mut Vec<TreePath>,
) -> io::Result<bool> {
    let mut is_complete = true;
    // In reverse order a journal moves before its database, so that no crash separates the two.
    for (path, stat) in walk::list_folder(source, folder)?.into_iter().rev() {
        // The journal of another state of a database would corrupt that database.
        let database = path.database().map(|database| target.find(&database)).transpose()?;
        match target.find(&path)?.map(|present| present.kind) {
            None if stat.kind != StatKind::File || database.flatten().is_none() => paths.push(path),
            Some(StatKind::Folder) if stat.kind == StatKind::Folder => {
                is_complete &= find_absent(source, target, &path, paths)?;
            }
            Some(_) | None => is_complete = false,
        }
    }
    Ok(is_complete)
}

/// Moves one file or folder; returns `false` if its place is taken.
fn move_entry(
    source: &mut UnlockedFolder,
    target: &mut UnlockedFolder,
    path: &TreePath,
) -> io::Result<bool> {
    let parent = path.parent();
    if !target.copy_folder(&source.handle, &parent)? || target.handle.find(path)?.is_some() {
        return Ok(false);
    }
    source.unlock(&parent)?;

    let from = source.handle.place(path)?;
    let to = target.handle.place(path)?;
    let stat = from.stat()?;
    match from.rename(&to) {
        // A folder has to be writable to get another parent.
        Err(error)
            if error.kind() == ErrorKind::PermissionDenied && stat.kind == StatKind::Folder =>
        {
            disk::set_mode_and_time(&from, stat.mode | 0o700, None)?;
            from.rename(&to)?;
            disk::set_mode_and_time(&to, stat.mode, None)?;
        }
        // A disk has been mounted over its place.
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
        let place = self.handle.place(folder)?;
        let stat = place.stat()?;
        self.former.entry(folder.clone()).or_insert(stat);
        disk::set_mode_and_time(&place, stat.mode | 0o700, None)
    }

    /// Unlocks a subfolder. A missing one is created like that of `source`, without files. Returns
    /// `false` if a file is in the way.
    fn copy_folder(&mut self, source: &FolderHandle, folder: &TreePath) -> io::Result<bool> {
        match self.handle.find(folder)? {
            Some(stat) if stat.kind == StatKind::Folder => self.unlock(folder)?,
            None if self.copy_folder(source, &folder.parent())? => {
                let stat = source.place(folder)?.stat()?;
                let place = self.handle.place(folder)?;
                let owner = stat.inode.map(|inode| inode.owner);
                place.create_folder()?;
                disk::set_owner_and_extended(
                    &place,
                    &Attributes { owner, ..Attributes::default() },
                )?;
                self.former.insert(folder.clone(), stat);
            }
            Some(_) | None => return Ok(false),
        }
        Ok(true)
    }

    /// Gives the changed subfolders their former modes and times, and syncs them.
    fn finish(self) -> io::Result<()> {
        let mut paths = Vec::new();
        for (folder, stat) in self.former.iter().rev() {
            let place = self.handle.place(folder)?;
            disk::set_mode_and_time(&place, stat.mode, Some(stat.modified))?;
            paths.push(place.path);
        }
        if paths.is_empty() { Ok(()) } else { disk::sync_paths(self.handle.path(), &paths) }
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
