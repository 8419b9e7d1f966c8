//! Files that only root may change.

use std::{
    fs::{self, File, Metadata},
    io::{self, Write as _},
    os::unix::fs::{MetadataExt as _, OpenOptionsExt as _},
    path::Path,
};

use serde::{Serialize, de::DeserializeOwned};

const UNPROTECTED: &str = "must belong to root, and be writable only by root";

/// Returns `true` if only root can write to a file or folder.
pub(super) fn is_protected(metadata: &Metadata) -> bool {
    metadata.uid() == 0 && metadata.mode() & 0o022 == 0
}

/// Opens a file or folder; fails if other users than root can write to it.
pub(super) fn open(path: &Path) -> io::Result<File> {
    let file = File::open(path).map_err(|error| at(path, &error))?;
    if !is_protected(&file.metadata()?) {
        return Err(at(path, &io::Error::other(UNPROTECTED)));
    }
    Ok(file)
}

/// Fails if another user than root could replace a folder on the way to `path`.
pub(super) fn check_parents(path: &Path) -> io::Result<()> {
    const STICKY: u32 = 0o1000;

    for folder in std::path::absolute(path)?.ancestors().skip(1) {
        let metadata = match folder.symlink_metadata() {
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            outcome => outcome.map_err(|error| at(folder, &error))?,
        };

        let is_shared_safely = metadata.uid() == 0 && metadata.mode() & STICKY != 0;
        if metadata.is_symlink() && metadata.uid() == 0 {
            check_parents(&folder.canonicalize()?.join("file"))?;
        } else if !is_protected(&metadata) && !is_shared_safely {
            return Err(at(folder, &io::Error::other(UNPROTECTED)));
        }
    }
    Ok(())
}

/// Opens a lock file. It is private, because whoever can read a file can lock it.
pub(super) fn open_lock(path: &Path) -> io::Result<File> {
    let file = File::options().append(true).create(true).mode(0o600).open(path);
    file.map_err(|error| at(path, &error))
}

/// Reads a protected JSON file; returns the default if it is missing.
pub(super) fn read<T: DeserializeOwned + Default>(path: &Path) -> io::Result<T> {
    match open(path).and_then(io::read_to_string) {
        Ok(text) => serde_json::from_str(&text).map_err(|error| at(path, &error.into())),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(T::default()),
        Err(error) => Err(error),
    }
}

pub(super) fn write_json(path: &Path, value: &impl Serialize) -> io::Result<()> {
    write(path, &serde_json::to_vec_pretty(value)?, 0o644)
}

/// Replaces a file atomically, without following a link in its place.
pub(super) fn write(path: &Path, bytes: &[u8], mode: u32) -> io::Result<()> {
    let partial = path.with_added_extension("partial");
    remove(&partial)?;

    let file = File::options().write(true).create_new(true).mode(mode).open(&partial);
    file.and_then(|mut file| file.write_all(bytes))
        .and_then(|()| fs::rename(&partial, path))
        .map_err(|error| at(path, &error))
}

/// Removes a file, if it exists.
pub(super) fn remove(path: &Path) -> io::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(at(path, &error)),
        _ => Ok(()),
    }
}

fn at(path: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("{}: {error}", path.display()))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::{PermissionsExt as _, symlink};

    use super::*;

    #[test]
    fn path_through_a_folder_that_others_can_change_is_refused() {
        let root = tempfile::tempdir().unwrap();
        let shared = root.path().join("shared");
        fs::create_dir_all(shared.join("inner")).unwrap();
        fs::set_permissions(&shared, fs::Permissions::from_mode(0o775)).unwrap();
        symlink(shared.join("inner"), root.path().join("link")).unwrap();

        assert!(check_parents(&shared.join("inner/file")).is_err());
        assert!(check_parents(&root.path().join("link/file")).is_err());
    }

    #[test]
    fn other_users_cannot_open_the_lock() {
        let root = tempfile::tempdir().unwrap();

        let lock = open_lock(&root.path().join("lock")).unwrap();

        assert_eq!(lock.metadata().unwrap().mode() & 0o077, 0);
    }
}
