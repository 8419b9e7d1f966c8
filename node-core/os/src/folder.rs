//! Folders that only this user can enter, and their removal.
//!
//! A node keeps keys and the data of agents on disk, where other users of the computer must not
//! read them. On Unix this is enforced by the mode of the folder; on Windows a folder inherits the
//! rights of its parent. All functions block the thread.

use std::{fs, io, path::Path};

use crate::mount;

/// Creates `dir` if missing, accessible only to this user.
///
/// # Errors
///
/// The error of the operating system.
pub fn create_private(dir: &Path) -> io::Result<()> {
    let mut builder = fs::DirBuilder::new();
    builder.recursive(true);
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    builder.create(dir)
}

/// Creates `dir` if missing, and revokes the access of all other users. Returns `true` if they had
/// any access before.
///
/// # Errors
///
/// The error of the operating system; `PermissionDenied` for a folder that cannot become private.
#[cfg(unix)]
pub fn make_private(dir: &Path) -> io::Result<bool> {
    use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};

    /// Mode bit of the folders that all users share, such as `/tmp`.
    const STICKY: u32 = 0o1000;

    create_private(dir)?;
    let dir = dir.canonicalize()?;
    let metadata = fs::metadata(&dir)?;
    let others_have_access = metadata.mode() & 0o077 != 0;

    // Making a shared folder private would lock out everyone else who depends on it.
    if others_have_access && metadata.mode() & STICKY != 0 {
        let problem = "all users share it; choose a folder inside it";
        return Err(io::Error::new(io::ErrorKind::PermissionDenied, problem));
    }

    if others_have_access && metadata.uid() == rustix::process::getuid().as_raw() {
        fs::set_permissions(&dir, fs::Permissions::from_mode(metadata.mode() & 0o7700))?;
    }

    // Some file systems, such as exFAT, accept a mode and ignore it.
    check_private(&dir)?;
    Ok(others_have_access)
}

/// Creates `dir` if missing, and returns `false`: on these systems it inherits its access rights.
///
/// # Errors
///
/// The error of the operating system.
#[cfg(not(unix))]
pub fn make_private(dir: &Path) -> io::Result<bool> {
    create_private(dir)?;
    Ok(false)
}

/// Syncs the entries of `dir`, so that the creation, renaming or deletion of its files survives a
/// power cut. Does nothing on systems that cannot open a folder.
///
/// # Errors
///
/// The error of the operating system.
pub fn sync(dir: &Path) -> io::Result<()> {
    if cfg!(unix) {
        fs::File::open(dir)?.sync_all()
    } else {
        Ok(())
    }
}

/// Deletes `dir` and everything in it. A missing folder is not an error.
///
/// # Errors
///
/// The error of the operating system; some of the content may be deleted by then. A folder in which
/// a disk is mounted is refused, and stays as it is.
pub fn remove(dir: &Path) -> io::Result<()> {
    // An empty folder needs no search for mounts.
    if fs::remove_dir(dir).is_ok() {
        return Ok(());
    }
    mount::check_none_in(dir)?;

    match remove_tree(dir) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        result => result,
    }
}

/// Deletes `dir` recursively, even if a program has left folders without write access in it, such
/// as the module cache of Go.
fn remove_tree(dir: &Path) -> io::Result<()> {
    match fs::remove_dir_all(dir) {
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
            make_writable(dir)?;
            // A folder that was unreadable until now may have hidden a mount.
            mount::check_none_in(dir)?;
            fs::remove_dir_all(dir)
        }
        result => result,
    }
}

/// Gives this user all rights to `dir` and to the folders in it.
#[cfg(unix)]
fn make_writable(dir: &Path) -> io::Result<()> {
    use std::os::unix::fs::PermissionsExt as _;

    fs::set_permissions(dir, fs::Permissions::from_mode(0o700))?;
    for entry in fs::read_dir(dir)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            make_writable(&entry.path())?;
        }
    }

    Ok(())
}

/// Fails with `PermissionDenied`. On these systems, programs leave no folders without write access.
#[cfg(not(unix))]
fn make_writable(_: &Path) -> io::Result<()> {
    Err(io::ErrorKind::PermissionDenied.into())
}

/// Verifies that `dir` is a folder of this user and inaccessible to other users.
///
/// # Errors
///
/// `PermissionDenied`, saying which condition is not met, or the error of the operating system.
#[cfg(unix)]
pub fn check_private(dir: &Path) -> io::Result<()> {
    use std::os::unix::fs::MetadataExt as _;

    let metadata = fs::symlink_metadata(dir)?;
    let problem = if !metadata.is_dir() {
        "it is not a folder"
    } else if metadata.uid() != rustix::process::getuid().as_raw() {
        "it belongs to another user"
    } else if metadata.mode() & 0o077 != 0 {
        "other users can enter it"
    } else {
        return Ok(());
    };

    Err(io::Error::new(io::ErrorKind::PermissionDenied, problem))
}

/// Verifies that `dir` is a folder: on these systems the user's temporary folder is private.
///
/// # Errors
///
/// `NotFound` or `NotADirectory`.
#[cfg(not(unix))]
pub fn check_private(dir: &Path) -> io::Result<()> {
    if fs::metadata(dir)?.is_dir() {
        Ok(())
    } else {
        Err(io::ErrorKind::NotADirectory.into())
    }
}

/// Returns the id of the user who owns the files that this process creates; `None` on Windows.
#[must_use]
pub fn own_user() -> Option<u32> {
    #[cfg(unix)]
    return Some(rustix::process::geteuid().as_raw());
    #[cfg(not(unix))]
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_folder_is_reported_as_not_found() {
        let error = check_private(Path::new("no-such-folder")).unwrap_err();

        assert_eq!(error.kind(), io::ErrorKind::NotFound);
    }
}
