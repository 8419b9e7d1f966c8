//! Files on Windows, which has no owners, access rights and extended attributes of this kind.

use std::{
    fs::{File, Metadata},
    io::{self, ErrorKind},
    os::windows::fs::FileExt as _,
    path::Path,
    time::{Duration, UNIX_EPOCH},
};

use super::Inode;
use crate::{page::Attributes, path::Bytes};

/// Returns rights by which any file may be a program.
pub(super) fn mode(_: &Metadata) -> u32 {
    0o755
}

/// Returns `None`: each scan reads all files.
pub(super) fn inode(_: &Metadata) -> Option<Inode> {
    None
}

/// Returns `false`: the caller reports the error.
pub(crate) fn is_media_error(_: &io::Error) -> bool {
    false
}

/// Opens a file for reading.
pub(crate) fn open_file(path: &Path) -> io::Result<File> {
    File::open(path)
}

/// Fills `bytes` from a place in a file.
pub(crate) fn read_at(file: &File, bytes: &mut [u8], offset: u64) -> io::Result<()> {
    let is_filled = file.seek_read(bytes, offset)? == bytes.len();
    if is_filled { Ok(()) } else { Err(ErrorKind::UnexpectedEof.into()) }
}

/// Fails: links need a special right.
pub(crate) fn link(_: &Bytes, _: &Path) -> io::Result<()> {
    Err(io::Error::new(ErrorKind::Unsupported, "this system restores no symbolic links"))
}

/// Returns no extended attributes.
pub(crate) fn extended(_: &Path) -> io::Result<Vec<(Bytes, Bytes)>> {
    Ok(Vec::new())
}

/// Does nothing: files belong to this node.
pub(crate) fn set_owner_and_extended(_: &Path, _: &Attributes) -> io::Result<()> {
    Ok(())
}

/// Sets the time of a file; the system opens no folders.
pub(crate) fn set_mode_and_time(path: &Path, _: u32, modified: Option<i64>) -> io::Result<()> {
    let since = modified.and_then(|time| u64::try_from(time).ok()).filter(|_| path.is_file());
    let Some(since) = since.map(Duration::from_nanos) else { return Ok(()) };
    File::options().write(true).open(path)?.set_modified(UNIX_EPOCH + since)
}
