//! Stores new versions of files, and chunks only their changed parts again.
//!
//! A program may stay paused while a snapshot reads its latest changes, so this has to be fast.
//! Finding the boundaries of chunks is slow, and each depends on the one before. So a chunk of the
//! previous version that is still at its offset keeps its boundary, and each CPU begins at one of
//! the previous boundaries. Every byte is read once, apart from a few chunks where two shares meet.

use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, ErrorKind, Seek as _},
    ops::Range,
    thread,
};

use crate::{
    ContentError, ContentStore, disk,
    file::{MAX_INLINE, PlacedChunk, first_chunk},
    index::Class,
    page::{FileContent, Part, PartList},
    store,
};

/// Minimum number of bytes that are worth a thread. Fewer are read within a few milliseconds.
pub(crate) const LARGE_FILE_SIZE: u64 = 4 << 20;
/// Bytes that decide about one chunk: the longest possible chunk, and its successor.
const LOOKAHEAD: usize = 2 * ContentStore::MAX_OBJECT_LEN;
/// Size of the read buffer of a thread, in bytes.
const BUFFER_LEN: usize = 4 * LOOKAHEAD;

/// New version of a file.
#[derive(Clone, Copy, Debug)]
pub(crate) enum VersionSource<'a> {
    File(&'a File),
    Bytes(&'a [u8]),
}

/// Cuts a new version into chunks, and stores them.
struct Chunker<'a> {
    store: &'a ContentStore,
    class: Class,
    source: VersionSource<'a>,
    /// Size of the new version, in bytes.
    size: u64,
    previous_chunks: Vec<PlacedChunk>,
}

/// Buffer that slides forward over a file.
#[derive(Default)]
struct Window {
    buffer: Vec<u8>,
    /// Offset of the buffer in the file.
    start: u64,
    /// Number of valid bytes in the buffer.
    filled: usize,
}

impl ContentStore {
    /// Stores the content of a file, and reuses the unchanged chunks of its previous version. The
    /// result equals that of [`put_file`](Self::put_file).
    pub(crate) fn put_version(
        &self,
        source: VersionSource<'_>,
        previous_parts: &PartList,
        class: Class,
    ) -> Result<FileContent, ContentError> {
        let previous_chunks = match self.chunks(previous_parts) {
            // If the previous version has lost a page, the whole file is chunked again.
            Err(ContentError::Corrupt(_)) => Vec::new(),
            previous_chunks => previous_chunks?,
        };
        let size = match source {
            VersionSource::File(file) => file.metadata()?.len(),
            VersionSource::Bytes(bytes) => bytes.len() as u64,
        };

        if size > MAX_INLINE as u64 {
            let chunker = Chunker { store: self, class, source, size, previous_chunks };
            match chunker.cut_all() {
                // A running program has truncated the file meanwhile.
                Err(ContentError::Io(error)) if error.kind() == ErrorKind::UnexpectedEof => {}
                parts => return self.put_parts(parts?, class),
            }
        }

        match source {
            VersionSource::Bytes(bytes) => self.put_file(bytes, class),
            VersionSource::File(mut file) => {
                file.rewind()?;
                self.put_file(file, class)
            }
        }
    }
}

impl Chunker<'_> {
    /// Returns all chunks in their order.
    fn cut_all(&self) -> Result<Vec<Part>, ContentError> {
        let cut_share = |share: &[PlacedChunk]| {
            let Range { start, end } = range_of(share);
            self.cut(start, |offset| offset >= end)
        };
        let mut by_offset: BTreeMap<u64, Part> =
            in_parallel(&self.previous_chunks, cut_share)?.into_iter().collect();

        // A chunk depends only on the bytes from its offset on, so the true chunks are a chain from
        // offset zero. It has a gap where the file has grown, or a share began at a false boundary.
        let mut parts = Vec::new();
        let mut offset = 0;
        while offset < self.size {
            if let Some(part) = by_offset.remove(&offset) {
                offset += part.length;
                parts.push(part);
            } else {
                let gap = self.cut(offset, |offset| by_offset.contains_key(&offset))?;
                by_offset.extend(gap);
            }
        }

        Ok(parts)
    }

    /// Stores the chunks from `offset` to the first boundary that `is_end` accepts, or to the end
    /// of the file. Returns them with their offsets.
    fn cut(
        &self,
        mut offset: u64,
        is_end: impl Fn(u64) -> bool,
    ) -> Result<Vec<(u64, Part)>, ContentError> {
        let mut window = Window { start: offset, ..Window::default() };
        let mut parts = Vec::new();
        // The last chunk that was found unchanged, so that it is not hashed twice.
        let mut successor: Option<PlacedChunk> = None;

        while offset < self.size && !is_end(offset) {
            let bytes = match self.source {
                VersionSource::File(file) => window.advance(file, offset, self.size)?,
                VersionSource::Bytes(bytes) => skip(bytes, offset),
            };

            // A boundary also depends on the bytes just after it, so a chunk is reused only if its
            // successor is unchanged too.
            let unchanged = successor
                .filter(|chunk| chunk.offset == offset)
                .or_else(|| self.unchanged_chunk(offset, bytes));
            successor = unchanged.and_then(|chunk| {
                self.unchanged_chunk(offset + chunk.length, skip(bytes, chunk.length))
            });

            let part = if let (Some(chunk), Some(_)) = (unchanged, successor)
                && self.store.contains(&chunk.id, self.class)?
            {
                Part { id: chunk.id, length: chunk.length }
            } else {
                let chunk = first_chunk(bytes);
                Part { id: self.store.put(chunk, self.class)?, length: chunk.len() as u64 }
            };
            parts.push((offset, part));
            offset += part.length;
        }

        Ok(parts)
    }

    /// Returns the previous chunk at `offset`, if `bytes` begin with it. The last chunk never
    /// counts, because the end of the file has shaped it.
    fn unchanged_chunk(&self, offset: u64, bytes: &[u8]) -> Option<PlacedChunk> {
        let (_last, chunks) = self.previous_chunks.split_last()?;
        let index = chunks.binary_search_by_key(&offset, |chunk| chunk.offset).ok()?;
        let chunk = *chunks.get(index)?;

        let bytes = bytes.get(..usize::try_from(chunk.length).ok()?)?;
        (!bytes.is_empty() && store::hash(bytes) == chunk.id).then_some(chunk)
    }
}

impl Window {
    /// Returns [`LOOKAHEAD`] bytes from `offset` on, or fewer at the end of a file of this `size`.
    /// The offset must not lie before the last one, nor beyond the bytes returned for that.
    fn advance(&mut self, file: &File, offset: u64, size: u64) -> io::Result<&[u8]> {
        let remaining = usize::try_from(size - offset).unwrap_or(usize::MAX);
        if self.buffer.is_empty() {
            self.buffer = vec![0; remaining.min(BUFFER_LEN)];
        }

        let length = remaining.min(LOOKAHEAD);
        let mut position = usize::try_from(offset - self.start).map_err(io::Error::other)?;
        if position + length > self.buffer.len() {
            self.buffer.copy_within(position..self.filled, 0);
            self.filled -= position;
            self.start = offset;
            position = 0;
        }

        let end = position + length;
        let unread = self.buffer.get_mut(self.filled..end).ok_or(ErrorKind::InvalidInput)?;
        disk::read_at(file, unread, self.start + self.filled as u64)?;
        self.filled = end;
        self.buffer
            .get(position..end)
            .ok_or_else(|| ErrorKind::InvalidInput.into())
    }
}

/// Returns the chunks that the file still has at their offsets, in order.
pub(crate) fn matching_chunks(file: &File, chunks: &[PlacedChunk]) -> io::Result<Vec<PlacedChunk>> {
    in_parallel(chunks, |share| compare(file, share))
}

/// Divides `chunks` among the CPUs, and joins the results of `work` in order.
fn in_parallel<T: Send, E: Send + From<io::Error>>(
    chunks: &[PlacedChunk],
    work: impl Fn(&[PlacedChunk]) -> Result<Vec<T>, E> + Sync,
) -> Result<Vec<T>, E> {
    let size: u64 = chunks.iter().map(|chunk| chunk.length).sum();
    let max_threads = usize::try_from(size / LARGE_FILE_SIZE).unwrap_or(usize::MAX);
    if max_threads < 2 {
        return work(chunks);
    }

    let processors = thread::available_parallelism().map_or(1, usize::from);
    let mut shares = chunks.chunks(chunks.len().div_ceil(processors.min(max_threads)));
    let own_share = shares.next().unwrap_or_default();
    let work = &work;

    thread::scope(|scope| {
        let threads: Vec<_> = shares.map(|share| scope.spawn(move || work(share))).collect();

        let mut results = work(own_share)?;
        for thread in threads {
            let Ok(result) = thread.join() else {
                return Err(io::Error::other("the comparison of a file panicked").into());
            };
            results.extend(result?);
        }

        Ok(results)
    })
}

/// Returns the bytes of a file that consecutive chunks cover.
fn range_of(chunks: &[PlacedChunk]) -> Range<u64> {
    match (chunks.first(), chunks.last()) {
        (Some(first), Some(last)) => first.offset..last.offset.saturating_add(last.length),
        _ => Range::default(),
    }
}

/// Returns `bytes` without the first `count`.
fn skip(bytes: &[u8], count: u64) -> &[u8] {
    let count = usize::try_from(count).unwrap_or(usize::MAX);
    bytes.get(count..).unwrap_or_default()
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
