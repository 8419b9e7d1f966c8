//! Tests that tell a failed disk from one that is slow, asleep or full. All functions block.

use std::{
    fs::{self, File},
    io::{self, Write as _},
    os::unix::fs::FileExt as _,
    path::Path,
};

use rustix::{
    fs::{Advice, Mode, OFlags},
    io::Errno,
};

/// Errors that mean a broken disk or file system. `EUCLEAN` is that for a damaged structure.
const FAILURES: [Errno; 6] =
    [Errno::IO, Errno::ROFS, Errno::NODEV, Errno::NXIO, Errno::UCLEAN, Errno::NOMEDIUM];
/// Block that the test writes.
const PATTERN: [u8; 4_096] = [0xa5; 4_096];

/// Returns `true` if the kernel has given up the file system of `folder`. Accesses no disk, and so
/// wakes none.
#[must_use]
pub fn is_shut_down(folder: &Path) -> bool {
    // ext4 reports that for extended attributes, and XFS for every call.
    let no_value: &mut [u8] = &mut [];
    rustix::fs::getxattr(folder, "user.covey", no_value) == Err(Errno::IO)
}

/// Returns the number of reads that the block device `device`, such as `8:1`, has ended; `None` if
/// there is no such device.
#[must_use]
pub fn read_count(device: &str) -> Option<u64> {
    let statistics = fs::read_to_string(format!("/sys/dev/block/{device}/stat")).ok()?;
    statistics.split_whitespace().next()?.parse().ok()
}

/// Writes a nameless file in `folder`, and reads it back from the disk.
///
/// # Errors
///
/// The disk has failed. A lack of space or of rights is no error.
pub fn write_and_read(folder: &Path) -> io::Result<()> {
    let flags = OFlags::TMPFILE | OFlags::RDWR | OFlags::CLOEXEC;
    let result = rustix::fs::open(folder, flags, Mode::RUSR | Mode::WUSR)
        .map_err(io::Error::from)
        .and_then(|file| check_file(File::from(file)));

    match result {
        Err(error) if !is_failure(&error) => sync(folder),
        result => result,
    }
}

/// Syncs `folder`, which is all that can be tested without the right to write there.
///
/// # Errors
///
/// The disk has failed.
pub fn sync(folder: &Path) -> io::Result<()> {
    match File::open(folder).and_then(|folder| folder.sync_all()) {
        Err(error) if is_failure(&error) => Err(error),
        _ => Ok(()),
    }
}

fn check_file(mut file: File) -> io::Result<()> {
    file.write_all(&PATTERN)?;
    file.sync_all()?;
    rustix::fs::fadvise(&file, 0, None, Advice::DontNeed)?;

    let mut bytes = [0; PATTERN.len()];
    file.read_exact_at(&mut bytes, 0)?;
    if bytes == PATTERN {
        Ok(())
    } else {
        Err(Errno::IO.into())
    }
}

fn is_failure(error: &io::Error) -> bool {
    Errno::from_io_error(error).is_some_and(|number| FAILURES.contains(&number))
}
