//! Stores new versions of large files, and chunks only their changed parts again.
//!
//! A program stays paused while a snapshot reads its latest changes, so this has to be fast.
//! Cutting a large file into chunks is slow, because each boundary depends on the one before. So we
//! first check, on all CPUs, which chunks of the previous version are still at their offsets, and
//! cut only the ranges between them.

use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, ErrorKind, Seek as _, SeekFrom},
    thread,
};

use crate::{
    ContentError, ContentStore, disk,
    file::{PlacedChunk, cut_into_chunks},
    index::Class,
    page::{FileContent, Part, PartList},
    store,
};

/// Minimum size in bytes of a file that several threads compare with its earlier version. Smaller
/// files are read again within a few milliseconds.
pub(crate) const LARGE_FILE_SIZE: u64 = 4 << 20;

impl ContentStore {
    /// Stores the content of a file, and reuses the unchanged chunks of its previous version. The
    /// result equals that of [`put_file`](Self::put_file).
    pub(crate) fn put_version(
        &self,
        mut file: &File,
        previous_parts: &PartList,
        class: Class,
    ) -> Result<FileContent, ContentError> {
        let unchanged = self.unchanged_chunks(file, previous_parts, class)?;
        if unchanged.is_empty() {
            file.rewind()?;
            return self.put_file(file, class);
        }

        let mut offset = 0_u64;
        let mut parts = Vec::new();

        // Alternates between reusing unchanged chunks, and chunking the file until a boundary meets
        // an unchanged chunk again.
        loop {
            while let Some(part) = unchanged.get(&offset) {
                offset += part.length;
                parts.push(*part);
            }

            file.seek(SeekFrom::Start(offset))?;
            for chunk in cut_into_chunks(file) {
                let bytes = chunk.map_err(io::Error::from)?.data;
                offset += bytes.len() as u64;
                parts.push(Part { id: self.put(&bytes, class)?, length: bytes.len() as u64 });
                if unchanged.contains_key(&offset) {
                    break;
                }
            }

            // The chunking has met no unchanged chunk, so it has reached the end of the file.
            if !unchanged.contains_key(&offset) {
                return self.put_parts(parts, class);
            }
        }
    }

    /// Returns the chunks of the previous version that can be reused, by offset. A chunk qualifies
    /// only if cutting the whole file again would produce it too.
    fn unchanged_chunks(
        &self,
        file: &File,
        previous_parts: &PartList,
        class: Class,
    ) -> Result<BTreeMap<u64, Part>, ContentError> {
        let mut previous_chunks = match self.chunks(previous_parts) {
            // If the previous version has lost a page, the whole file is chunked again.
            Err(ContentError::Corrupt(_)) => Vec::new(),
            previous_chunks => previous_chunks?,
        };

        let size = file.metadata()?.len();
        if size != previous_parts.size() {
            // The last chunk ended only because the file did. With another file size, it would be
            // cut elsewhere.
            previous_chunks.pop();
        }

        let matches = matching_chunks(file, &previous_chunks)?;
        let mut unchanged = BTreeMap::new();
        for (index, PlacedChunk { offset, length, id }) in matches.iter().copied().enumerate() {
            // A boundary also depends on the first byte after it, so a chunk counts only if the
            // next chunk matches too.
            let end = matches.get(index + 1).map_or(size, |next| next.offset);
            if offset + length == end && self.contains(&id, class)? {
                unchanged.insert(offset, Part { id, length });
            }
        }

        Ok(unchanged)
    }
}

/// Returns the chunks that the file still has at their offsets, in order.
pub(crate) fn matching_chunks(file: &File, chunks: &[PlacedChunk]) -> io::Result<Vec<PlacedChunk>> {
    if chunks.iter().map(|chunk| chunk.length).sum::<u64>() < LARGE_FILE_SIZE {
        return compare(file, chunks);
    }

    let processors = thread::available_parallelism().map_or(1, usize::from);
    let chunks_per_thread = chunks.len().div_ceil(processors);

    thread::scope(|scope| {
        let mut threads = Vec::new();
        for share in chunks.chunks(chunks_per_thread) {
            threads.push(scope.spawn(move || compare(file, share)));
        }

        let mut matches = Vec::new();
        for thread in threads {
            let Ok(result) = thread.join() else {
                return Err(io::Error::other("the comparison of a file panicked"));
            };
            matches.extend(result?);
        }

        Ok(matches)
    })
}

/// Does the work of `matching_chunks` in the current thread.
fn compare(file: &File, chunks: &[PlacedChunk]) -> io::Result<Vec<PlacedChunk>> {
    let mut buffer = vec![0; ContentStore::MAX_OBJECT_LEN];
    let mut matches = Vec::new();

    for chunk in chunks {
        let length = usize::try_from(chunk.length).map_err(io::Error::other)?;
        let Some(bytes) = buffer.get_mut(..length) else {
            continue;
        };
        match disk::read_at(file, bytes, chunk.offset) {
            // The file has shrunk, so none of the later chunks can match.
            Err(error) if error.kind() == ErrorKind::UnexpectedEof => break,
            result => result?,
        }

        if store::hash(bytes) == chunk.id {
            matches.push(*chunk);
        }
    }

    Ok(matches)
}
