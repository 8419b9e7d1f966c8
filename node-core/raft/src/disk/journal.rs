//! Distinguishes a journal that a crash cut short from a damaged one.
//!
//! fjall treats both alike, and drops the unreadable rest. But each commit is synced before the
//! next begins, so a crash can spoil only the last one. If the end of a commit and the start of
//! another lie beyond the readable part, acknowledged data is lost.

use std::{
    ffi::OsStr,
    fs::{self, File},
    io::{self, BufReader, Read, Seek as _, SeekFrom},
    path::Path,
};

/// First bytes of the entries in a journal of fjall 3.
const START: u8 = 1;
const ITEM: u8 = 2;
const END: u8 = 3;
const CLEAR: u8 = 4;
/// Last of the value types: values and two kinds of tombstones.
const WEAK_TOMBSTONE: u8 = 2;
/// Mark of an uncompressed value.
const NONE: u8 = 0;
/// End of each commit, after a checksum of eight bytes.
const TRAILER: &[u8; 4] = b"FJL\x03";
const CHECKSUM: usize = 8;
/// Bytes per read beyond the readable part: most of a journal is a hole.
const CHUNK_SIZE: usize = 64 * 1024;

/// Returns `true` if a journal in `folder` contains commits beyond its readable part.
pub(super) fn is_damaged(folder: &Path) -> io::Result<bool> {
    let entries = match fs::read_dir(folder) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
        entries => entries?,
    };
    for entry in entries {
        let path = entry?.path();
        if path.extension() == Some(OsStr::new("jnl")) {
            let mut journal = BufReader::new(File::open(&path)?);
            // fjall preallocates its journals, so an empty one is damaged.
            if journal.get_ref().metadata()?.len() == 0 {
                return Ok(true);
            }
            let Some(end) = end(&mut journal)? else { return Ok(true) };
            journal.seek(SeekFrom::Start(end))?;
            if has_more(&mut journal)? {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

/// Returns the end of the last readable commit; `None` if the commit numbers do not grow.
fn end(journal: &mut BufReader<File>) -> io::Result<Option<u64>> {
    let mut last = None;
    let mut end = 0;
    loop {
        match commit(journal) {
            Ok(Some(number)) if last.is_none_or(|last| number > last) => {
                (last, end) = (Some(number), journal.stream_position()?);
            }
            Ok(Some(_)) => return Ok(None),
            Ok(None) => return Ok(Some(end)),
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(Some(end)),
            Err(error) => return Err(error),
        }
    }
}

/// Returns the number of the next commit; `None` if the bytes are no commit. fjall verifies the
/// checksum.
fn commit(journal: &mut impl Read) -> io::Result<Option<u64>> {
    let [START] = bytes(journal)? else { return Ok(None) };
    let items = u32::from_le_bytes(bytes(journal)?);
    let number = u64::from_le_bytes(bytes(journal)?);
    for _ in 0..items {
        match bytes(journal)? {
            [ITEM] => {
                let [kind, compression] = bytes(journal)?;
                // The keyspace.
                let [..] = bytes::<8>(journal)?;
                let key = u16::from_le_bytes(bytes(journal)?);
                let whole = u32::from_le_bytes(bytes(journal)?);
                let value = u32::from_le_bytes(bytes(journal)?);
                if kind > WEAK_TOMBSTONE || compression != NONE || value != whole {
                    return Ok(None);
                }
                let length = u64::from(key) + u64::from(value);
                if io::copy(&mut journal.take(length), &mut io::sink())? < length {
                    return Ok(None);
                }
            }
            [CLEAR] => {
                let [..] = bytes::<8>(journal)?;
            }
            [_] => return Ok(None),
        }
    }
    let [END] = bytes(journal)? else { return Ok(None) };
    let [..] = bytes::<CHECKSUM>(journal)?;
    Ok((bytes(journal)? == *TRAILER).then_some(number))
}

fn bytes<const N: usize>(journal: &mut impl Read) -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    journal.read_exact(&mut bytes)?;
    Ok(bytes)
}

/// Returns `true` if the end of a commit and the start of another follow.
fn has_more(journal: &mut impl Read) -> io::Result<bool> {
    let mut rest = Vec::new();
    let mut chunk = vec![0; CHUNK_SIZE];
    let zeros = vec![0; CHUNK_SIZE];
    loop {
        let read = journal.take(CHUNK_SIZE as u64).read(&mut chunk)?;
        let Some(found) = chunk.get(..read).filter(|found| !found.is_empty()) else { break };
        if Some(found) != zeros.get(..read) {
            rest.extend_from_slice(found);
        } else if rest.last().is_some_and(|last| *last != 0) {
            rest.push(0);
        }
    }
    let length = 1 + CHECKSUM + TRAILER.len() + 1;
    Ok(rest.windows(length).any(|there| {
        let end = there.first();
        let trailer = there.get(1 + CHECKSUM..length - 1);
        let next = there.last();
        end == Some(&END) && trailer == Some(TRAILER) && next == Some(&START)
    }))
}
