//! Detection of disks that are mounted inside a folder.
//!
//! Such a disk moves along when the folder is renamed, and is emptied when the folder is deleted.
//! Code that does either calls [`check_none_in`] first, so that it cannot destroy unrelated data.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

use crate::mount_table::unescape;

/// Verifies that nothing is mounted at `dir` or below it. Succeeds if `dir` is missing or a
/// symlink.
///
/// # Errors
///
/// `ResourceBusy` with the mount point, or the error of the operating system.
pub fn check_none_in(dir: &Path) -> io::Result<()> {
    if !fs::symlink_metadata(dir).is_ok_and(|metadata| metadata.is_dir()) {
        return Ok(());
    }
    let Some(point) = find(dir)? else { return Ok(()) };

    let problem = format!("a disk is mounted at {}; unmount it first", point.display());
    Err(io::Error::new(io::ErrorKind::ResourceBusy, problem))
}

/// Returns a mount point at `dir` or below it.
fn find(dir: &Path) -> io::Result<Option<PathBuf>> {
    // On Windows a mount point is a link, and deleting a folder does not follow links.
    if cfg!(windows) {
        return Ok(None);
    }

    // The mount table of Linux is preferred to a comparison of devices, because a bind mount may
    // have the same device as its parent.
    let dir = dir.canonicalize()?;
    match fs::read("/proc/self/mounts") {
        Ok(table) => Ok(find_in_table(&dir, &String::from_utf8_lossy(&table))),
        #[cfg(unix)]
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(find_by_device(&dir)),
        Err(error) => Err(error),
    }
}

/// Searches a table in the format of fstab(5), whose second field is the mount point.
fn find_in_table(dir: &Path, table: &str) -> Option<PathBuf> {
    let dir = dir.to_string_lossy();
    table
        .lines()
        .filter_map(|line| line.split(' ').nth(1))
        .map(|field| PathBuf::from(unescape(field)))
        .find(|point| point.starts_with(&*dir))
}

/// Searches `dir` and its readable subfolders for a folder that is on a different device than the
/// parent of `dir`.
#[cfg(unix)]
fn find_by_device(dir: &Path) -> Option<PathBuf> {
    use std::os::unix::fs::MetadataExt as _;

    let device = fs::metadata(dir.parent()?).ok()?.dev();

    let mut folders = vec![dir.to_owned()];
    while let Some(folder) = folders.pop() {
        if fs::metadata(&folder).is_ok_and(|metadata| metadata.dev() != device) {
            return Some(folder);
        }

        let Ok(entries) = fs::read_dir(folder) else { continue };
        for entry in entries.flatten() {
            if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                folders.push(entry.path());
            }
        }
    }

    None
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn only_mounts_at_or_below_the_folder_count() {
        let table = "/dev/sda / ext4 rw 0 0\n/dev/sdb /my\\040data/films ext4 rw 0 0\n";
        let has_mount = |dir: &str| find_in_table(Path::new(dir), table).is_some();

        let dirs = ["/my data", "/my data/films", "/my data/film", "/my data/films/old"];

        assert_eq!(dirs.map(has_mount), [true, true, false, false]);
    }

    #[test]
    fn mount_of_the_system_is_found_with_and_without_a_table() {
        let dir = Path::new(if cfg!(target_os = "linux") { "/proc" } else { "/dev" });

        assert_eq!(check_none_in(dir).unwrap_err().kind(), io::ErrorKind::ResourceBusy);
        assert_eq!(find_by_device(dir).as_deref(), Some(dir));
    }
}
