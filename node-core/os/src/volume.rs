//! Free space and write access of the volume that contains a folder.
//!
//! The node's stores (its database and its Raft log) stop when their writes fail. [`probe`] tells
//! why the volume refuses writes, and whether a store can resume. The module also replaces small
//! files atomically, by writing a *draft* beside the file and renaming it. All functions block the
//! thread.

use std::{
    fs,
    io::{self, ErrorKind, Write as _},
    path::Path,
    thread,
    time::Duration,
};

/// Reason why a volume accepts no writes.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum VolumeRefusal {
    /// The volume is full, or has less free space than [`MIN_FREE_BYTES`].
    #[error("the disk is full: {free_bytes} bytes are free")]
    Full {
        /// Free space in bytes.
        free_bytes: u64,
    },
    /// The volume is mounted read-only.
    #[error("the disk is read-only")]
    ReadOnly,
    /// Writes fail for another reason.
    #[error("the disk fails: {reason}")]
    Fails { reason: String },
}

/// Free bytes that a stopped store needs to resume without stopping again at once. The amount
/// covers the next growth of the Raft log, plus SQLite's writes between two checkpoints of a quiet node.
pub const MIN_FREE_BYTES: u64 = 8 * 1024 * 1024;
/// Size of the test write in bytes.
const TEST_WRITE_BYTES: usize = 4_096;

/// Tests write access to `folder` with a temporary file.
///
/// # Errors
///
/// [`VolumeRefusal`] if the write fails or less than [`MIN_FREE_BYTES`] is free.
pub fn probe(folder: &Path) -> Result<(), VolumeRefusal> {
    // If the free space is unknown, the test write alone decides.
    let free_bytes = free_space(folder).unwrap_or(u64::MAX);

    let path = folder.join("probe");
    let write_result = write_test_file(&path);
    // The file may not exist.
    let _ = fs::remove_file(&path);

    match write_result {
        Ok(()) if free_bytes < MIN_FREE_BYTES => Err(VolumeRefusal::Full { free_bytes }),
        Ok(()) => Ok(()),
        Err(error) => Err(classify_error(&error, free_bytes)),
    }
}

fn classify_error(error: &io::Error, free_bytes: u64) -> VolumeRefusal {
    match error.kind() {
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => VolumeRefusal::Full { free_bytes },
        ErrorKind::ReadOnlyFilesystem => VolumeRefusal::ReadOnly,
        _ => VolumeRefusal::Fails { reason: error.to_string() },
    }
}

fn write_test_file(path: &Path) -> io::Result<()> {
    let mut file = fs::File::create(path)?;
    file.write_all(&[0; TEST_WRITE_BYTES])?;
    file.sync_all()
}

/// Replaces the contents of the file at `path` atomically: after a crash the file has the old or
/// the new contents. The new contents are durable on return.
///
/// # Errors
///
/// The error of the operating system; the file has the old or the new contents.
pub fn replace(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let draft_path = path.with_extension("fresh");
    let file = fs::File::create(&draft_path)?;
    write_and_rename(path, &draft_path, file, bytes)
}

/// Replaces a file like [`replace`]. Only this user can read the new file.
///
/// # Errors
///
/// See [`replace`].
pub fn replace_private(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let draft_path = path.with_extension("fresh");

    // A draft that a crash left behind would keep its access rights, so it is removed first.
    if let Err(error) = fs::remove_file(&draft_path)
        && error.kind() != ErrorKind::NotFound
    {
        return Err(error);
    }

    let mut options = fs::OpenOptions::new();
    options.write(true).create_new(true);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    let file = options.open(&draft_path)?;

    write_and_rename(path, &draft_path, file, bytes)
}

/// Opens a regular file for reading, in a folder that another user may control.
///
/// # Errors
///
/// Those of the operating system, or the file is of another kind. Merely opening a named pipe would
/// block, and a link could lead to a device that reacts to being opened, such as a watchdog.
pub fn open_regular(path: &Path) -> io::Result<fs::File> {
    #[cfg(unix)]
    let file = {
        use rustix::fs::{Mode, OFlags, open};

        let flags = OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::NOCTTY | OFlags::CLOEXEC;
        fs::File::from(open(path, OFlags::RDONLY | flags, Mode::empty())?)
    };
    #[cfg(not(unix))]
    let file = fs::File::open(path)?;

    if !file.metadata()?.is_file() {
        return Err(io::Error::other("it is not a regular file"));
    }
    Ok(file)
}

/// Writes `bytes` to `file`, which is open at `draft_path`, and renames that draft to `path`.
fn write_and_rename(
    path: &Path,
    draft_path: &Path,
    mut file: fs::File,
    bytes: &[u8],
) -> io::Result<()> {
    // The contents must be on disk before the rename, or a crash could leave an empty file.
    file.write_all(bytes)?;
    file.sync_all()?;
    rename_when_closed(draft_path, path)?;

    // The rename itself is durable only once the folder is synced.
    #[cfg(unix)]
    if let Some(folder) = path.parent() {
        fs::File::open(folder)?.sync_all()?;
    }
    Ok(())
}

/// Renames a file. Windows may refuse that while another program, such as a virus scanner, has one
/// of the two files open, so we try again there for up to two seconds.
fn rename_when_closed(from: &Path, to: &Path) -> io::Result<()> {
    const RETRIES: u32 = if cfg!(windows) { 100 } else { 0 };
    const PAUSE: Duration = Duration::from_millis(20);
    /// `ERROR_ACCESS_DENIED` and `ERROR_SHARING_VIOLATION`.
    const IN_USE: [Option<i32>; 2] = [Some(5), Some(32)];

    let mut retries_left = RETRIES;
    loop {
        match fs::rename(from, to) {
            Err(error) if retries_left > 0 && IN_USE.contains(&error.raw_os_error()) => {
                retries_left -= 1;
                thread::sleep(PAUSE);
            }
            result => return result,
        }
    }
}

/// Returns free and total bytes of the volume of `folder`; `None` if the system does not report
/// them.
#[cfg(unix)]
#[must_use]
pub fn room(folder: &Path) -> Option<(u64, u64)> {
    let stats = rustix::fs::statvfs(folder).ok()?;
    let free = stats.f_bavail.saturating_mul(stats.f_frsize);
    let total = stats.f_blocks.saturating_mul(stats.f_frsize);
    Some((free, total))
}

/// Returns free and total bytes of the volume of `folder`, within the quota of this user; `None` if
/// the system does not report them.
#[cfg(windows)]
#[must_use]
pub fn room(folder: &Path) -> Option<(u64, u64)> {
    let (mut free, mut total) = (0, 0);
    winsafe::GetDiskFreeSpaceEx(Some(folder.to_str()?), Some(&mut free), Some(&mut total), None)
        .ok()?;
    Some((free, total))
}

/// Returns the free bytes and the capacity of the volume of `folder`; `None` if the system does not
/// report them.
///
/// The capacity excludes the blocks that the file system reserves, as in the percentage of `df`.
#[cfg(unix)]
#[must_use]
pub fn usable_room(folder: &Path) -> Option<(u64, u64)> {
    let stats = rustix::fs::statvfs(folder).ok()?;
    if stats.f_blocks == 0 {
        return None;
    }

    // `f_bfree` includes the reserved blocks, and `f_bavail` does not.
    let used_blocks = stats.f_blocks.saturating_sub(stats.f_bfree);
    let usable_blocks = used_blocks.saturating_add(stats.f_bavail);

    let free = stats.f_bavail.saturating_mul(stats.f_frsize);
    let capacity = usable_blocks.saturating_mul(stats.f_frsize);
    Some((free, capacity))
}

/// Returns the same as [`room`], because Windows reports no reserved blocks.
#[cfg(windows)]
#[must_use]
pub fn usable_room(folder: &Path) -> Option<(u64, u64)> {
    room(folder).filter(|(_, total)| *total > 0)
}

/// Returns how many bytes should stay free on a volume of `capacity` bytes: a tenth, but at most
/// 10 GiB. With less free space, the volume counts as almost full.
#[must_use]
pub fn reserve(capacity: u64) -> u64 {
    (capacity / 10).min(10 << 30)
}

fn free_space(folder: &Path) -> Option<u64> {
    room(folder).map(|(free, _)| free)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn volume_of_a_folder_has_a_size() {
        let (free, total) = usable_room(Path::new(".")).unwrap();

        assert!(free <= total && total > 0);
    }

    #[test]
    fn file_is_replaced_although_another_program_reads_it_for_a_moment() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("file");
        fs::write(&path, "old").unwrap();
        let reader = fs::File::open(&path).unwrap();

        thread::scope(|scope| {
            scope.spawn(move || {
                thread::sleep(Duration::from_millis(100));
                drop(reader);
            });
            replace(&path, b"new").unwrap();
        });

        assert_eq!(fs::read(&path).unwrap(), b"new");
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn pipes_and_links_are_not_opened() {
        use rustix::fs::{CWD, Mode, mkfifoat};

        let folder = tempfile::tempdir().unwrap();
        let [file, pipe, link] = ["file", "pipe", "link"].map(|name| folder.path().join(name));
        fs::write(&file, "").unwrap();
        mkfifoat(CWD, &pipe, Mode::RWXU).unwrap();
        std::os::unix::fs::symlink(&file, &link).unwrap();

        assert_eq!([file, pipe, link].map(|it| open_regular(&it).is_ok()), [true, false, false]);
    }
}
