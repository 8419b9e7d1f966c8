//! Reserve file: space that a node sets aside, so that it can start on a full disk.
//!
//! Starting a node takes a few writes. While the disk has room, the node therefore keeps a file of
//! filler in its data folder. If it finds the disk full at a later start, it shrinks that file.

use std::{
    fs::File,
    io::{self, Write as _},
    path::Path,
};

use covey_os::volume;

/// Name of the file in the data folder.
const FILE: &str = "reserve";
/// Size of a complete reserve in bytes.
const FULL_BYTES: u64 = 8 << 20;
/// Free space in bytes that is enough to start a node, which writes a few hundred kilobytes.
const START_BYTES: u64 = 2 << 20;

/// Frees half of the reserve if the disk is too full for a start. The rest stays for later starts,
/// because the program that filled the disk may take the freed space too.
pub(super) fn release_if_needed(folder: &Path) -> io::Result<()> {
    let Some((free_bytes, _)) = volume::room(folder) else {
        return Ok(());
    };
    if free_bytes >= START_BYTES {
        return Ok(());
    }

    let file = File::options().write(true).open(folder.join(FILE))?;
    file.set_len(file.metadata()?.len() / 2)?;

    // A journaling file system reuses the freed blocks only after it has committed the truncation.
    file.sync_all()
}

/// Grows the reserve file to its full size if the disk has ample room.
pub(super) fn refill(folder: &Path) -> io::Result<()> {
    let Some((free_bytes, _)) = volume::room(folder) else {
        return Ok(());
    };
    if free_bytes < 4 * FULL_BYTES {
        return Ok(());
    }

    let file = File::options()
        .write(true)
        .create(true)
        .truncate(false)
        .open(folder.join(FILE))?;
    if file.metadata()?.len() < FULL_BYTES {
        allocate(&file)?;
        file.sync_all()?;
    }

    Ok(())
}

/// Makes `file` occupy [`FULL_BYTES`] on the disk.
fn allocate(mut file: &File) -> io::Result<()> {
    #[cfg(target_os = "linux")]
    if rustix::fs::fallocate(file, rustix::fs::FallocateFlags::empty(), 0, FULL_BYTES).is_ok() {
        return Ok(());
    }

    // Write pseudo-random bytes, because zeros would take no space on a file system that
    // compresses.
    let mut noise = vec![0; usize::try_from(FULL_BYTES).map_err(io::Error::other)?];
    blake3::Hasher::new().finalize_xof().fill(&mut noise);
    file.write_all(&noise)
}
