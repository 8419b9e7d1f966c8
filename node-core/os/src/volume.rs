//! Free space and write access of the volume that contains a folder.

use std::{
    fs,
    io::{self, ErrorKind, Write as _},
    path::Path,
};

/// Reason why a volume accepts no writes.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum VolumeRefusal {
    /// The volume is full, or has less free space than [`ROOM`].
    #[error("the disk is full: {free_bytes} bytes are free")]
    Full {
        /// Free space in bytes.
        free_bytes: u64,
    },
    /// The volume is mounted read-only.
    #[error("the disk can only be read")]
    ReadOnly,
    /// Writes fail for another reason.
    #[error("the disk fails: {reason}")]
    Fails { reason: String },
}

/// Free space that a stopped store needs to resume without stopping again at once. It covers a
/// table of the Raft store, plus SQLite's writes between two checkpoints of a quiet node.
pub const ROOM: u64 = 8 * 1024 * 1024;
/// Size of the test write in bytes.
const TEST_WRITE_BYTES: usize = 4_096;

/// Tests write access to `folder` with a temporary file.
///
/// # Errors
///
/// [`VolumeRefusal`] if the write fails or less than [`ROOM`] is free.
pub fn probe(folder: &Path) -> Result<(), VolumeRefusal> {
    let free_bytes = free_space(folder).unwrap_or(u64::MAX);
    let path = folder.join("probe");
    let tried = write(&path);
    // The file may not exist.
    drop(fs::remove_file(&path));
    match tried {
        Ok(()) if free_bytes < ROOM => Err(VolumeRefusal::Full { free_bytes }),
        Ok(()) => Ok(()),
        Err(error) => Err(refusal(&error, free_bytes)),
    }
}

fn refusal(error: &io::Error, free_bytes: u64) -> VolumeRefusal {
    let kind = error.kind();
    if matches!(kind, ErrorKind::StorageFull | ErrorKind::QuotaExceeded) {
        VolumeRefusal::Full { free_bytes }
    } else if kind == ErrorKind::ReadOnlyFilesystem {
        VolumeRefusal::ReadOnly
    } else {
        VolumeRefusal::Fails { reason: error.to_string() }
    }
}

fn write(path: &Path) -> io::Result<()> {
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
    let fresh = path.with_extension("fresh");
    let file = fs::File::create(&fresh)?;
    exchange(path, &fresh, file, bytes)
}

/// Replaces a file like [`replace`], by a file that only this user can read.
///
/// # Errors
///
/// See [`replace`].
pub fn replace_private(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let fresh = path.with_extension("fresh");
    // After a crash, the old draft keeps its access rights.
    match fs::remove_file(&fresh) {
        Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
        Ok(()) | Err(_) => {}
    }
    let mut options = fs::OpenOptions::new();
    options.write(true).create_new(true);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    let file = options.open(&fresh)?;
    exchange(path, &fresh, file, bytes)
}

/// Writes `bytes` to the draft, and renames the draft to `path`.
fn exchange(path: &Path, fresh: &Path, mut file: fs::File, bytes: &[u8]) -> io::Result<()> {
    file.write_all(bytes)?;
    file.sync_all()?;
    fs::rename(fresh, path)?;
    #[cfg(unix)]
    if let Some(folder) = path.parent() {
        fs::File::open(folder)?.sync_all()?;
    }
    Ok(())
}

/// Returns free and total bytes of the volume of `folder`; `None` if the system does not report
/// them.
#[cfg(unix)]
#[must_use]
pub fn room(folder: &Path) -> Option<(u64, u64)> {
    let found = rustix::fs::statvfs(folder).ok()?;
    let bytes = |blocks: u64| blocks.saturating_mul(found.f_frsize);
    Some((bytes(found.f_bavail), bytes(found.f_blocks)))
}

/// The test write detects a full volume.
#[cfg(not(unix))]
#[must_use]
pub fn room(_: &Path) -> Option<(u64, u64)> {
    None
}

/// Returns the free bytes and the capacity of the volume of `folder`, as `df` counts its percentage: without
/// the blocks that the file system reserves. `None` if the system does not report them.
#[cfg(unix)]
#[must_use]
pub fn usable_room(folder: &Path) -> Option<(u64, u64)> {
    let found = rustix::fs::statvfs(folder).ok().filter(|found| found.f_blocks > 0)?;
    let bytes = |blocks: u64| blocks.saturating_mul(found.f_frsize);
    let used = found.f_blocks.saturating_sub(found.f_bfree);
    Some((bytes(found.f_bavail), bytes(used.saturating_add(found.f_bavail))))
}

/// Returns `None`: a write detects a full volume.
#[cfg(not(unix))]
#[must_use]
pub fn usable_room(_: &Path) -> Option<(u64, u64)> {
    None
}

fn free_space(folder: &Path) -> Option<u64> {
    room(folder).map(|(free, _)| free)
}
