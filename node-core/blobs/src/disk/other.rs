//! File operations on Windows, which lacks the owners, modes and extended attributes of Unix.

use std::{
    fs::File,
    io::{self, ErrorKind},
    os::windows::fs::FileExt as _,
    path::Path,
    time::{Duration, UNIX_EPOCH},
};

use cap_std::fs::Metadata;

use super::{EntryLocation, Inode};
use crate::{
    page::{Attributes, FileOwner},
    path::Bytes,
};

/// Returns a mode that makes every file executable, because Windows does not mark programs.
pub(super) fn mode(_: &Metadata) -> u32 {
    0o755
}

/// Returns the time of the last modification in nanoseconds since 1970; 0 for an earlier time.
pub(super) fn modified(metadata: &Metadata) -> i64 {
    let Ok(time) = metadata.modified() else { return 0 };
    let Ok(since_epoch) = time.into_std().duration_since(UNIX_EPOCH) else {
        return 0;
    };

    i64::try_from(since_epoch.as_nanos()).unwrap_or(i64::MAX)
}

/// Returns `None`. Without inodes, a scan cannot tell which files are unchanged, and reads all.
pub(super) fn inode(_: &Metadata) -> Option<Inode> {
    None
}

/// Returns `false`, so that the caller treats every error as an ordinary I/O error.
pub(crate) fn is_media_error(_: &io::Error) -> bool {
    false
}

/// Returns `false`, because sockets cannot be told from other files.
pub(crate) fn is_socket(_: &EntryLocation) -> bool {
    false
}

/// Opens a file for reading.
pub(crate) fn open_file(location: &EntryLocation) -> io::Result<File> {
    Ok(location.parent.open(&location.name)?.into_std())
}

/// Fills `bytes` from `offset` in a file.
pub(crate) fn read_at(file: &File, bytes: &mut [u8], offset: u64) -> io::Result<()> {
    let is_filled = file.seek_read(bytes, offset)? == bytes.len();
    if is_filled {
        Ok(())
    } else {
        Err(ErrorKind::UnexpectedEof.into())
    }
}

/// Fails, because symbolic links need a special privilege on Windows.
pub(crate) fn link(_: &Bytes, _: &EntryLocation) -> io::Result<()> {
    Err(io::Error::new(ErrorKind::Unsupported, "this system restores no symbolic links"))
}

/// Returns no extended attributes.
pub(crate) fn extended_attributes(_: &Path) -> io::Result<Vec<(Bytes, Bytes)>> {
    Ok(Vec::new())
}

/// Does nothing. Restored files belong to the user who runs the node.
pub(crate) fn set_owner_and_extended(_: &EntryLocation, _: &Attributes) -> io::Result<()> {
    Ok(())
}

/// Fails, because files have no numeric owners.
pub(crate) fn change_owner(_: &EntryLocation, _: FileOwner) -> io::Result<()> {
    Err(ErrorKind::Unsupported.into())
}

/// Sets the modification time of a file. Folders are skipped, because they cannot be opened like
/// files.
pub(crate) fn set_mode_and_time(
    location: &EntryLocation,
    _: u32,
    modified: Option<i64>,
) -> io::Result<()> {
    if let Some(modified) = modified
        && let Ok(nanos) = u64::try_from(modified)
        && location.parent.is_file(&location.name)
    {
        location
            .open_for_writing()?
            .set_modified(UNIX_EPOCH + Duration::from_nanos(nanos))?;
    }

    Ok(())
}
