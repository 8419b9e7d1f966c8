//! Tells the files that a program wrote from those that it was given.
//!
//! The sizes and times of all files are recorded before the program runs. Afterwards, the files
//! that still have these *fingerprints* can be deleted, which leaves only what the program has
//! written.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

use serde::{Deserialize, Serialize};

use crate::{
    ContentError,
    disk::{FolderHandle, Stat, StatKind},
    path::TreePath,
    walk::{self, DiskEntry},
};

/// Folder in which Python caches the compiled form of a program.
pub(crate) const PYTHON_CACHE: &str = "__pycache__";

/// Sizes and times of the files in a folder at one moment.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct FolderFingerprints(BTreeMap<TreePath, FileFingerprint>);

#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
struct FileFingerprint {
    size: u64,
    /// Time of the last modification, in nanoseconds since 1970.
    modified: i64,
    /// Time of the last change to the inode, in the same unit; `None` on systems without inodes.
    changed: Option<i64>,
}

impl FolderFingerprints {
    /// Lists a folder, without reading its files.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn read(folder: &Path) -> Result<Self, ContentError> {
        let entries = walk::walk(&FolderHandle::open(folder)?, &[])?;
        let fingerprints = entries
            .into_iter()
            .map(|entry| (entry.path, FileFingerprint::of(&entry.stat)))
            .collect();
        Ok(Self(fingerprints))
    }

    /// Deletes the files that have not changed since they were listed, and entries without data:
    /// sockets, pipes and Python's caches. New folders stay even if they are empty, because a
    /// database may need them. Returns `true` if a file that the program wrote remains.
    ///
    /// # Errors
    ///
    /// The folder cannot be listed, or a disk is mounted inside it. Nothing is deleted then.
    pub fn remove_unchanged(&self, folder: &Path) -> Result<bool, ContentError> {
        covey_os::mount::check_none_in(folder)?;
        let folder = FolderHandle::open(folder)?;
        let entries = walk::walk(&folder, &[])?;

        let mut changed_groups = BTreeSet::new();
        for entry in &entries {
            if self.0.get(&entry.path) != Some(&FileFingerprint::of(&entry.stat)) {
                changed_groups.insert(group_of(&entry.path));
            }
        }

        // In reverse order, a folder comes after its files. Errors are ignored, because an entry
        // that cannot be deleted does no harm, and a folder with written files has to stay.
        let mut has_written_file = false;
        for DiskEntry { path, stat, .. } in entries.into_iter().rev() {
            if stat.kind == StatKind::Folder {
                let is_new = !self.0.contains_key(&path);
                if !is_new || is_python_cache(&path) {
                    let _ = folder.location(&path).and_then(|location| location.remove_folder());
                }
                continue;
            }

            let may_be_data = stat.kind != StatKind::Special && !is_python_cache(&path.parent());
            if may_be_data && changed_groups.contains(&group_of(&path)) {
                has_written_file = true;
            } else {
                let _ = folder.location(&path).and_then(|location| location.remove_file());
            }
        }

        Ok(has_written_file)
    }
}

impl FileFingerprint {
    fn of(stat: &Stat) -> Self {
        let changed = stat.inode.map(|inode| inode.changed);
        Self { size: stat.size, modified: stat.modified, changed }
    }
}

/// Returns the key of the group of files that stay or go together: `app.db` for both `app.db` and
/// its journal `app.db-wal`. Any other file is a group of its own.
fn group_of(path: &TreePath) -> TreePath {
    path.database().unwrap_or_else(|| path.clone())
}

fn is_python_cache(folder: &TreePath) -> bool {
    folder.to_path().ends_with(PYTHON_CACHE)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn new_empty_folder_stays_but_is_no_written_file() {
        let folder = tempfile::tempdir().unwrap();
        let fingerprints = FolderFingerprints::read(folder.path()).unwrap();
        fs::create_dir(folder.path().join("pg_notify")).unwrap();

        assert!(!fingerprints.remove_unchanged(folder.path()).unwrap());

        assert!(folder.path().join("pg_notify").exists());
    }

    #[test]
    fn unchanged_database_stays_with_its_written_journal() {
        let folder = tempfile::tempdir().unwrap();
        let [program, database, journal] =
            ["app.py", "notes.db", "notes.db-wal"].map(|name| folder.path().join(name));
        fs::write(&program, "sent").unwrap();
        fs::write(&database, "sent").unwrap();
        let fingerprints = FolderFingerprints::read(folder.path()).unwrap();
        fs::write(&journal, "rows").unwrap();

        fingerprints.remove_unchanged(folder.path()).unwrap();

        assert_eq!([program, database, journal].map(|path| path.exists()), [false, true, true]);
    }
}
