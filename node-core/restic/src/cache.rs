//! Cache of the parts of packs that were read last.

use std::collections::VecDeque;

use bytes::Bytes;
use parking_lot::Mutex;
use rustic_core::Id;

use crate::{
    error::Result,
    storage::{FileKind, Storage, StorageError},
};

/// Blobs are read together with their neighbours, which are usually needed next. Each small file
/// and each directory would otherwise cost a round trip.
const ALIGNMENT: u32 = 128 << 10;
const CACHED_BYTES: usize = 24 << 20;
const CACHED_RANGES: usize = 256;

/// Returns a part of `bytes`; `None` if they are too short.
pub(crate) fn slice(bytes: &Bytes, offset: u32, length: u32) -> Option<Bytes> {
    let end = offset.checked_add(length)? as usize;
    (end <= bytes.len()).then(|| bytes.slice(offset as usize..end))
}

struct CachedRange {
    pack: Id,
    start: u32,
    bytes: Bytes,
}

/// Parts of packs, the newest first.
#[derive(Default)]
pub(crate) struct ReadCache(Mutex<VecDeque<CachedRange>>);

impl ReadCache {
    /// Reads a part of a pack of `size` bytes; `None` if the pack is missing, too short, or
    /// unreadable there.
    pub(crate) fn read(
        &self,
        storage: &dyn Storage,
        pack: Id,
        size: u32,
        offset: u32,
        length: u32,
    ) -> Result<Option<Bytes>> {
        let cached = self
            .0
            .lock()
            .iter()
            .filter(|range| range.pack == pack)
            .find_map(|range| slice(&range.bytes, offset.checked_sub(range.start)?, length));
        let end = u64::from(offset) + u64::from(length);
        if cached.is_some() || end > size.into() {
            return Ok(cached);
        }

        let start = offset - offset % ALIGNMENT;
        let span = end.next_multiple_of(ALIGNMENT.into()).min(size.into()) - u64::from(start);
        let Some(bytes) = read_exactly(storage, pack, start, span)? else {
            // A damaged pack may still have the wanted part.
            return read_exactly(storage, pack, offset, length.into());
        };

        let mut ranges = self.0.lock();
        let mut total = 0;
        ranges.push_front(CachedRange { pack, start, bytes: bytes.clone() });
        ranges.truncate(CACHED_RANGES);
        ranges.retain(|range| {
            total += range.bytes.len();
            total <= CACHED_BYTES
        });
        Ok(slice(&bytes, offset - start, length))
    }

    pub(crate) fn clear(&self) {
        self.0.lock().clear();
    }
}

/// Reads a part of a pack without its neighbours; `None` as for [`ReadCache::read`].
pub(crate) fn read_exactly(
    storage: &dyn Storage,
    pack: Id,
    offset: u32,
    length: u64,
) -> Result<Option<Bytes>> {
    match storage.read_range(FileKind::Pack, &pack.to_hex(), offset.into(), length) {
        Err(StorageError::NotFound(_) | StorageError::Truncated(_)) => Ok(None),
        Err(StorageError::Other(_)) => {
            // A dead disk must not pass for a bad sector.
            storage.read(FileKind::Config, "config")?;
            Ok(None)
        }
        result => Ok(Some(result?)),
    }
}
