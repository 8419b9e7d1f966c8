//! File operations on Windows, which lacks the owners, modes and extended attributes of Unix.

use std::{
    fs::{File, Metadata},
    io::{self, ErrorKind},
    os::windows::fs::FileExt as _,
    path::Path,
    time::{Duration, UNIX_EPOCH},
};

use super::Inode;
use crate::{page::Attributes, path::Bytes};

/// Returns a mode that makes every file executable, because Windows does not mark programs.
pub(super) fn mode(_: &Metadata) -> u32 {
    0o755
}

/// Returns `None`. Without inodes there are no stamps, so each scan reads all files.
pub(super) fn inode(_: &Metadata) -> Option<Inode> {
    None
}

/// Returns `false`, so that the caller treats every error as an ordinary I/O error.
pub(crate) fn is_media_error(_: &io::Error) -> bool {
    false
}

/// Opens a file for reading.
pub(crate) fn open_file(path: &Path) -> io::Result<File> {
    File::open(path)
}

/// Fills `bytes` from `offset` in a file.
pub(crate) fn read_at(file: &File, bytes: &mut [u8], offset: u64) -> io::Result<()> {
    let is_filled = file.seek_read(bytes, offset)? == bytes.len();
    if is_filled { Ok(()) } else { Err(ErrorKind::UnexpectedEof.into()) }
}

/// Fails, because symbolic links need a special privilege on Windows.
pub(crate) fn link(_: &Bytes, _: &Path) -> io::Result<()> {
    Err(io::Error::new(ErrorKind::Unsupported, "this system restores no symbolic links"))
}

/// Returns no extended attributes.
pub(crate) fn extended_attributes(_: &Path) -> io::Result<Vec<(Bytes, Bytes)>> {
    Ok(Vec::new())
}

/// Does nothing. Restored files belong to the user who runs the node.
pub(crate) fn set_owner_and_extended(_: &Path, _: &Attributes) -> io::Result<()> {
    Ok(())
}

/// Sets the modification time of a file. Folders are skipped, because they cannot be opened like
/// files.
pub(crate) fn set_mode_and_time(path: &Path, _: u32, modified: Option<i64>) -> io::Result<()> {
    let since_epoch = modified.and_then(|time| u64::try_from(time).ok()).filter(|_| path.is_file());
    let Some(since_epoch) = since_epoch.map(Duration::from_nanos) else { return Ok(()) };
    File::options().write(true).open(path)?.set_modified(UNIX_EPOCH + since_epoch)
}
