//! Way back from a migration, for the time until the node that migrated is ready.
//!
//! Before a migration, the files that it changes are copied into the folder `before-upgrade`,
//! beside the database. While that folder contains an *undo list*, the upgrade is *pending*, and the
//! node acknowledges nothing. The node *commits* the upgrade by deleting the list. Any start that
//! finds a list, in whichever version of Covey, first puts the copies back.
//!
//! Earlier versions execute the lists of later ones, so the names and the meaning of everything
//! that [`undo_upgrade`] reads are final.

use std::{
    fs::{self, File},
    io::{self, ErrorKind},
    path::{Path, PathBuf},
};

use covey_os::{folder, volume};
use serde::{Deserialize, Serialize};

use super::{error::StoreError, recovery_file::RecoveryFile};

/// Folder with the copies, which stays after a commit until the next migration.
const COPIES: &str = "before-upgrade";
/// Name of that folder until it is complete.
const PARTIAL_COPIES: &str = "before-upgrade.partial";
/// Name of the undo list in that folder.
const UNDO_LIST: &str = "undo.json";

/// Steps that undo an upgrade. The paths are relative to the data folder.
#[derive(Debug, Default, Serialize, Deserialize)]
struct UndoList {
    /// Files and folders to replace with their copies.
    restore: Vec<PathBuf>,
    /// Files and folders to delete.
    delete: Vec<PathBuf>,
}

/// Returns the files that a start changes together with the database at `path`.
pub(super) fn files_of(path: &Path) -> [PathBuf; 4] {
    let [log, journal] = ["-wal", "-journal"].map(|suffix| with_suffix(path, suffix));
    [path.to_owned(), log, journal, RecoveryFile::path_for(path)]
}

/// Fails unless the disk has room for a copy of the database at `path`, and for a migration that
/// writes every page to the write-ahead log.
pub(super) fn check_room(path: &Path) -> Result<(), StoreError> {
    let sizes = files_of(path).map(|file| file.metadata().map_or(0, |file| file.len()));
    let needed_bytes = 2 * sizes.iter().sum::<u64>() + volume::MIN_FREE_BYTES;

    match volume::room(folder_of(path)) {
        Some((free_bytes, _)) if free_bytes < needed_bytes => {
            Err(StoreError::NoRoom { path: path.to_owned(), needed_bytes, free_bytes })
        }
        Some(_) | None => Ok(()),
    }
}

/// Begins an upgrade of the database at `path`, which must have no writing connection.
pub(super) fn begin(path: &Path) -> io::Result<()> {
    let data = folder_of(path);
    let partial = data.join(PARTIAL_COPIES);
    folder::remove(&data.join(COPIES))?;
    folder::create_private(&partial)?;

    // SQLite rebuilds the index of its log.
    let mut list = UndoList::default();
    list.delete.push(name_of(&with_suffix(path, "-shm")));

    for file in files_of(path) {
        let name = name_of(&file);
        if file.try_exists()? {
            fs::copy(&file, partial.join(&name))?;
            File::options().write(true).open(partial.join(&name))?.sync_all()?;
            list.restore.push(name);
        } else {
            list.delete.push(name);
        }
    }

    volume::replace(&partial.join(UNDO_LIST), &serde_json::to_vec(&list)?)?;
    fs::rename(partial, data.join(COPIES))?;
    folder::sync(data)
}

/// Makes a pending upgrade of the data folder `data` final. Does nothing without one.
///
/// # Errors
///
/// The error of the operating system; the upgrade is either pending or committed.
pub fn commit_upgrade(data: &Path) -> io::Result<()> {
    let copies = data.join(COPIES);
    match fs::remove_file(copies.join(UNDO_LIST)) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        result => result.and_then(|()| folder::sync(&copies)),
    }
}

/// Undoes a pending upgrade of the data folder `data`, whose lock the caller holds. Does nothing
/// without one. Needs no free space.
///
/// # Errors
///
/// The error of the operating system. The folder must not be used until another call has succeeded.
pub fn undo_upgrade(data: &Path) -> io::Result<()> {
    folder::remove(&data.join(PARTIAL_COPIES))?;
    let Some(list) = read_list(data)? else { return Ok(()) };
    let copies = data.join(COPIES);

    for name in &list.delete {
        delete(&data.join(name))?;
    }
    for name in &list.restore {
        // A missing copy was put back by an earlier attempt.
        if copies.join(name).try_exists()? {
            delete(&data.join(name))?;
            fs::rename(copies.join(name), data.join(name))?;
        }
    }
    for name in list.delete.iter().chain(&list.restore) {
        let path = data.join(name);
        if folder_of(&path).try_exists()? {
            folder::sync(folder_of(&path))?;
        }
    }

    // The list must not return after a power failure, when the restored files are in use.
    fs::remove_file(copies.join(UNDO_LIST))?;
    folder::sync(&copies)?;
    tracing::warn!("undid a migration of the data folder, because its start had failed");
    folder::remove(&copies)
}

/// Returns `true` if an upgrade of the database at `path` is pending.
pub(super) fn is_pending(path: &Path) -> bool {
    folder_of(path).join(COPIES).join(UNDO_LIST).exists()
}

/// Copies the files of the closed database at `path` into `target`, as the next start finds them.
pub(super) fn copy_undone(path: &Path, target: &Path) -> io::Result<()> {
    let data = folder_of(path);
    let list = read_list(data)?.unwrap_or_default();

    for file in files_of(path) {
        let name = name_of(&file);
        let copy = data.join(COPIES).join(&name);
        let source = if list.restore.contains(&name) && copy.exists() {
            copy
        } else {
            file
        };
        if source.try_exists()? && !list.delete.contains(&name) {
            fs::copy(source, target.join(name))?;
        }
    }

    Ok(())
}

fn read_list(data: &Path) -> io::Result<Option<UndoList>> {
    match fs::read(data.join(COPIES).join(UNDO_LIST)) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        bytes => Ok(Some(serde_json::from_slice(&bytes?)?)),
    }
}

/// Deletes a file or a folder, if it exists.
fn delete(path: &Path) -> io::Result<()> {
    match path.symlink_metadata() {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        Ok(metadata) if metadata.is_dir() => folder::remove(path),
        Ok(_) | Err(_) => fs::remove_file(path),
    }
}

pub(super) fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    PathBuf::from(name)
}

pub(super) fn folder_of(path: &Path) -> &Path {
    path.parent().unwrap_or(Path::new("."))
}

pub(super) fn name_of(path: &Path) -> PathBuf {
    path.file_name().unwrap_or_default().into()
}
