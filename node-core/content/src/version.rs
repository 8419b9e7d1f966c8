//! Next versions of stored files: only the changed parts are cut into chunks.
//!
//! A program is paused until the last changes of its data folder are read. All CPUs compare the
//! chunks of a large file with their hashes, which takes a fraction of the time of cutting the file
//! again.

use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, ErrorKind, Seek as _, SeekFrom},
    thread,
};

use fastcdc::v2020::StreamCDC;

use crate::{
    ContentError, ContentStore, disk,
    file::{CHUNK_SIZE, PlacedChunk},
    index::Class,
    page::{FileContent, Part, PartList},
    store,
};

/// Minimum size of a file that is compared with its earlier version by several threads, in bytes: smaller
/// files are read within some milliseconds.
pub(crate) const LARGE: u64 = 4 << 20;

impl ContentStore {
    /// Stores the content of a file, an earlier version of which had the parts `earlier`. The result is that
    /// of [`put_file`](Self::put_file).
    pub(crate) fn put_version(
        &self,
        mut file: &File,
        earlier: &PartList,
        class: Class,
    ) -> Result<FileContent, ContentError> {
        let unchanged = self.unchanged_chunks(file, earlier, class)?;
        if unchanged.is_empty() {
            file.rewind()?;
            return self.put_file(file, class);
        }
        let (min, average, max) = CHUNK_SIZE;
        let mut size = 0_u64;
        let mut parts = Vec::new();
        loop {
            while let Some(part) = unchanged.get(&size) {
                size += part.length;
                parts.push(*part);
            }
            file.seek(SeekFrom::Start(size))?;
            for chunk in StreamCDC::new(file, min, average, max) {
                let bytes = chunk.map_err(io::Error::from)?.data;
                size += bytes.len() as u64;
                parts.push(Part { id: self.put(&bytes, class)?, length: bytes.len() as u64 });
                if unchanged.contains_key(&size) {
                    break;
                }
            }
            if !unchanged.contains_key(&size) {
                return self.put_parts(parts, class);
            }
        }
    }

    /// Returns the chunks of `earlier` that chunking the file again would find at the same offsets.
    fn unchanged_chunks(
        &self,
        file: &File,
        earlier: &PartList,
        class: Class,
    ) -> Result<BTreeMap<u64, Part>, ContentError> {
        let mut placed = match self.chunks(earlier) {
            Err(ContentError::Corrupt(_)) => Vec::new(),
            placed => placed?,
        };
        let size = file.metadata()?.len();
        if size != earlier.size() {
            // The end of the file has cut the last chunk, and not its content.
            placed.pop();
        }
        let found = still_there(file, &placed)?;
        let mut unchanged = BTreeMap::new();
        for (place, PlacedChunk { offset, length, id }) in found.iter().copied().enumerate() {
            // The first byte of the next chunk takes part in the cut.
            let end = found.get(place + 1).map_or(size, |next| next.offset);
            if offset + length == end && self.contains(&id, class)? {
                unchanged.insert(offset, Part { id, length });
            }
        }
        Ok(unchanged)
    }
}

/// Returns the chunks that the file still has at their offsets, in order.
pub(crate) fn still_there(file: &File, chunks: &[PlacedChunk]) -> io::Result<Vec<PlacedChunk>> {
    if chunks.iter().map(|chunk| chunk.length).sum::<u64>() < LARGE {
        return compare(file, chunks);
    }
    let processors = thread::available_parallelism().map_or(1, usize::from);
    let found: io::Result<Vec<_>> = thread::scope(|scope| {
        let search = |chunks| scope.spawn(move || compare(file, chunks));
        let searches: Vec<_> =
            chunks.chunks(chunks.len().div_ceil(processors)).map(search).collect();
        let panicked = |_panic| Err(io::Error::other("the comparison of a file panicked"));
        searches.into_iter().map(|search| search.join().unwrap_or_else(panicked)).collect()
    });
    Ok(found?.concat())
}

fn compare(file: &File, chunks: &[PlacedChunk]) -> io::Result<Vec<PlacedChunk>> {
    let mut buffer = vec![0; ContentStore::MAX_OBJECT_LEN];
    let mut found = Vec::new();
    for chunk in chunks {
        let length = usize::try_from(chunk.length).map_err(io::Error::other)?;
        let Some(bytes) = buffer.get_mut(..length) else { continue };
        match disk::read_at(file, bytes, chunk.offset) {
            Err(error) if error.kind() == ErrorKind::UnexpectedEof => break,
            read => read?,
        }
        if store::hash(bytes) == chunk.id {
            found.push(*chunk);
        }
    }
    Ok(found)
}
