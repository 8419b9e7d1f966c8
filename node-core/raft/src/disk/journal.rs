//! Distinguishes a journal that a crash cut short from a damaged one.
//!
//! fjall, the storage engine of the Raft log, silently drops everything after the first unreadable
//! record in its journal. That is right after a crash, but after damage it would lose entries that
//! we have acknowledged. So the store runs this check before it opens fjall.
//!
//! Each commit (write batch) is synced before the next begins, so a crash can spoil only the last
//! one. If the unreadable part contains the end of one commit and the start of another, it must be
//! damage.

use std::{
    ffi::OsStr,
    fs::{self, File},
    io::{self, BufReader, Read, Seek as _, SeekFrom},
    path::Path,
};

/// Tags that open the records in a journal of fjall 3.
const START: u8 = 1;
const ITEM: u8 = 2;
const END: u8 = 3;
const CLEAR: u8 = 4;
/// Highest value type that fjall writes; the lower ones are the value and the plain tombstone.
const WEAK_TOMBSTONE: u8 = 2;
/// Compression type of an uncompressed value.
const NO_COMPRESSION: u8 = 0;
/// End of each commit, after a checksum of eight bytes.
const TRAILER: &[u8; 4] = b"FJL\x03";
const CHECKSUM_LEN: usize = 8;
const KEYSPACE_ID_LEN: usize = 8;
/// Bytes per read when scanning past the readable part. Most of a journal is a sparse hole.
const CHUNK_SIZE: usize = 64 * 1024;

/// Returns `true` if a journal in `folder` contains commits beyond its readable part.
pub(crate) fn is_damaged(folder: &Path) -> io::Result<bool> {
    let entries = match fs::read_dir(folder) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
        entries => entries?,
    };

    for entry in entries {
        let path = entry?.path();
        if path.extension() == Some(OsStr::new("jnl")) && is_file_damaged(&path)? {
            return Ok(true);
        }
    }

    Ok(false)
}

fn is_file_damaged(path: &Path) -> io::Result<bool> {
    let file = File::open(path)?;
    // fjall preallocates its journals, so an empty one is damaged.
    if file.metadata()?.len() == 0 {
        return Ok(true);
    }

    let mut journal = BufReader::new(file);
    let Some(end) = readable_end(&mut journal)? else {
        return Ok(true);
    };

    journal.seek(SeekFrom::Start(end))?;
    has_later_commit(&mut journal)
}

/// Returns the offset at which the last readable commit ends. Returns `None` if the commits'
/// sequence numbers are out of order, which means damage.
fn readable_end(journal: &mut BufReader<File>) -> io::Result<Option<u64>> {
    let mut last_number: Option<u64> = None;
    let mut end = 0;

    loop {
        let number = match read_commit(journal) {
            Ok(Some(number)) => number,
            Ok(None) => return Ok(Some(end)),
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(Some(end)),
            Err(error) => return Err(error),
        };
        if last_number.is_some_and(|last| number <= last) {
            return Ok(None);
        }

        last_number = Some(number);
        end = journal.stream_position()?;
    }
}

/// Reads the next commit, and returns its sequence number; `None` if the bytes do not form a
/// commit. The checksum is left for fjall to verify.
fn read_commit(journal: &mut impl Read) -> io::Result<Option<u64>> {
    let [START] = read_array(journal)? else { return Ok(None) };
    let items = u32::from_le_bytes(read_array(journal)?);
    let number = u64::from_le_bytes(read_array(journal)?);

    for _ in 0..items {
        match read_array(journal)? {
            [ITEM] => {
                if !skip_item(journal)? {
                    return Ok(None);
                }
            }
            [CLEAR] => {
                let _keyspace_id = read_array::<KEYSPACE_ID_LEN>(journal)?;
            }
            [_] => return Ok(None),
        }
    }

    let [END] = read_array(journal)? else { return Ok(None) };
    let _checksum = read_array::<CHECKSUM_LEN>(journal)?;
    if read_array(journal)? != *TRAILER {
        return Ok(None);
    }

    Ok(Some(number))
}

/// Skips an item whose tag has been read; returns `false` if the item is malformed or incomplete.
fn skip_item(journal: &mut impl Read) -> io::Result<bool> {
    let [kind, compression] = read_array(journal)?;
    let _keyspace_id = read_array::<KEYSPACE_ID_LEN>(journal)?;
    let key_len = u16::from_le_bytes(read_array(journal)?);
    let uncompressed_len = u32::from_le_bytes(read_array(journal)?);
    let stored_len = u32::from_le_bytes(read_array(journal)?);

    let is_uncompressed = compression == NO_COMPRESSION && stored_len == uncompressed_len;
    if kind > WEAK_TOMBSTONE || !is_uncompressed {
        return Ok(false);
    }

    let length = u64::from(key_len) + u64::from(stored_len);
    let skipped = io::copy(&mut journal.take(length), &mut io::sink())?;
    Ok(skipped == length)
}

fn read_array<const N: usize>(journal: &mut impl Read) -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    journal.read_exact(&mut bytes)?;
    Ok(bytes)
}

/// Returns `true` if the rest of the journal contains the end of a commit that is directly followed
/// by the start of another.
fn has_later_commit(journal: &mut impl Read) -> io::Result<bool> {
    let mut rest = Vec::new();
    let mut chunk = vec![0; CHUNK_SIZE];
    let zeros = vec![0; CHUNK_SIZE];

    loop {
        let read_len = journal.take(CHUNK_SIZE as u64).read(&mut chunk)?;
        if read_len == 0 {
            break;
        }
        let Some(bytes_read) = chunk.get(..read_len) else { break };

        // Chunks of zeros shrink to a single zero, so that the sparse hole is not kept in memory.
        if Some(bytes_read) != zeros.get(..read_len) {
            rest.extend_from_slice(bytes_read);
        } else if rest.last().is_some_and(|last| *last != 0) {
            rest.push(0);
        }
    }

    // Two commits meet in the sequence `END`, checksum, `TRAILER`, `START`.
    let length = 1 + CHECKSUM_LEN + TRAILER.len() + 1;
    Ok(rest.windows(length).any(|window| {
        let end = window.first();
        let trailer = window.get(1 + CHECKSUM_LEN..length - 1);
        let next = window.last();
        end == Some(&END) && trailer == Some(TRAILER) && next == Some(&START)
    }))
}
