//! Contents of files: cut into chunks, read from the store, and written to the disk.
//!
//! A small file is stored *inline*, in the leaf page that lists it. A larger file is a list of
//! chunks, each of which is an object of the store. A long list is itself split into pages, called
//! *sections*, on as many levels as it takes. A *part* is either a chunk or a section.

use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, Cursor, Read, Seek as _, SeekFrom, Write as _},
    path::Path,
    vec,
};

use covey_types::{ContentId, content::ObjectId};
use fastcdc::v2020::{FastCDC, StreamCDC};

use crate::{
    ContentError, ContentStore, disk,
    index::Class,
    page::{FileContent, Page, Part, PartList},
    path::{Bytes, TreePath},
    tree::OnDamage,
};

/// Minimum size of a chunk in bytes. The maximum is the size limit of an object.
const MIN_CHUNK_SIZE: usize = 16 << 10;
/// Average size of a chunk in bytes. Smaller chunks deduplicate better, and larger ones need fewer
/// files and requests.
const AVERAGE_CHUNK_SIZE: usize = 64 << 10;
/// Maximum size of a file that is stored inside its leaf, in bytes. A separate object would cost a
/// disk block, a sync and a request.
pub(crate) const MAX_INLINE: usize = 4 << 10;
/// Maximum number of parts that repeated sections may add to a file; enough for a tebibyte of
/// zeros. A crafted file could list the same section many times on every level, like a zip bomb, so
/// without a limit a few pages could fill the memory.
pub(crate) const MAX_REPEATED_PARTS: usize = 1 << 22;
/// One file system block of zeros. A block is the smallest possible hole.
const ZEROS: [u8; 4 << 10] = [0; 4 << 10];

/// Piece of a stored file's content.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FileChunk {
    /// All bytes of a small file.
    Inline(Vec<u8>),
    /// Chunk that is stored as an object.
    Object(ObjectId),
}

/// Chunk with its offset in a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct PlacedChunk {
    pub(crate) offset: u64,
    pub(crate) length: u64,
    pub(crate) id: ObjectId,
}

/// Reader of a stored file.
#[derive(Debug)]
pub(crate) struct FileReader<'a> {
    store: &'a ContentStore,
    /// Chunks that are not loaded yet.
    chunks: vec::IntoIter<PlacedChunk>,
    /// Chunk that is being read.
    chunk: Cursor<Vec<u8>>,
}

/// Consecutive file system blocks that either all contain only zeros, or all contain data.
struct BlockRun {
    /// Length in bytes.
    len: usize,
    is_zero: bool,
}

impl ContentStore {
    /// Lists the chunks of the file at `path` in a tree, in order. This works even if the chunks
    /// themselves have not been downloaded.
    ///
    /// # Errors
    ///
    /// See [`list`](Self::list).
    pub fn file_chunks(&self, id: ContentId, path: &Path) -> Result<Vec<FileChunk>, ContentError> {
        let mut chunks = Vec::new();
        self.visit(id, &TreePath::from_path(path)?, OnDamage::Fail, |entry| {
            match entry.content() {
                Some(FileContent::Inline(bytes)) => chunks.push(FileChunk::Inline(bytes.0.clone())),
                Some(FileContent::Parts(list)) => {
                    for chunk in self.chunks(list)? {
                        chunks.push(FileChunk::Object(chunk.id));
                    }
                }
                None => {}
            }
            Ok(())
        })?;

        Ok(chunks)
    }

    /// Stores the content of a file. `class` is the eviction policy for its chunks.
    pub(crate) fn put_file(
        &self,
        mut source: impl Read,
        class: Class,
    ) -> Result<FileContent, ContentError> {
        // One byte beyond the limit shows that the file is too large to be inline.
        let mut head = Vec::with_capacity(MAX_INLINE + 1);
        source.by_ref().take(MAX_INLINE as u64 + 1).read_to_end(&mut head)?;
        if head.len() <= MAX_INLINE {
            return Ok(FileContent::Inline(Bytes(head)));
        }

        let mut parts = Vec::new();
        for chunk in cut_into_chunks(head.as_slice().chain(source)) {
            let bytes = chunk.map_err(io::Error::from)?.data;
            parts.push(Part { id: self.put(&bytes, class)?, length: bytes.len() as u64 });
        }

        self.put_parts(parts, class)
    }

    /// Returns the chunks of a file in their order.
    pub(crate) fn chunks(&self, list: &PartList) -> Result<Vec<PlacedChunk>, ContentError> {
        let mut parts = list.parts.clone();
        for _ in 0..list.depth {
            parts = self.expand_sections(&parts)?;
        }

        let mut chunks = Vec::with_capacity(parts.len());
        let mut offset = 0_u64;
        for Part { id, length } in parts {
            chunks.push(PlacedChunk { offset, length, id });
            offset = offset.saturating_add(length);
        }

        Ok(chunks)
    }

    /// Descends one level: replaces each section by the parts that it lists.
    fn expand_sections(&self, sections: &[Part]) -> Result<Vec<Part>, ContentError> {
        // Repetitions are counted before anything is expanded, because they could fill the memory.
        let mut loaded = BTreeMap::<ObjectId, Vec<Part>>::new();
        let mut repeated_parts = 0;
        for section in sections {
            if let Some(parts) = loaded.get(&section.id) {
                repeated_parts += parts.len();
                if repeated_parts > MAX_REPEATED_PARTS {
                    return Err(ContentError::Corrupt(section.id));
                }
                continue;
            }

            let Some(Page::Parts(list)) = self.page(&section.id)? else {
                return Err(ContentError::Corrupt(section.id));
            };
            loaded.insert(section.id, list.parts);
        }

        let mut expanded = Vec::new();
        for section in sections {
            if let Some(parts) = loaded.get(&section.id) {
                expanded.extend_from_slice(parts);
            }
        }

        Ok(expanded)
    }

    /// Returns a reader of a file.
    pub(crate) fn file(&self, content: &FileContent) -> Result<FileReader<'_>, ContentError> {
        let (bytes, chunks) = match content {
            FileContent::Inline(bytes) => (bytes.0.clone(), Vec::new()),
            FileContent::Parts(list) => (Vec::new(), self.chunks(list)?),
        };
        Ok(FileReader { store: self, chunks: chunks.into_iter(), chunk: Cursor::new(bytes) })
    }

    /// Writes `content` to the new, empty `file` at `path`.
    pub(crate) fn write_file(
        &self,
        content: &FileContent,
        mut file: &File,
        path: &Path,
    ) -> Result<(), ContentError> {
        match content {
            FileContent::Inline(bytes) => {
                self.make_room_at(path, bytes.0.len() as u64)?;
                Ok(file.write_all(&bytes.0)?)
            }
            FileContent::Parts(list) => {
                self.write_chunks(&self.chunks(list)?, file, Some(path))?;
                // Zeros at the end were skipped, so the file may still be too short.
                Ok(file.set_len(list.size())?)
            }
        }
    }

    /// Writes chunks to their offsets in `file`. Blocks of zeros become holes, because a sparse
    /// file, such as the disk of a virtual machine, may be larger than the disk of this node.
    ///
    /// If the file's `path` is given, we check the free space on its disk whenever the file grows,
    /// and fail rather than fill the disk. With `None`, the caller must check the space.
    pub(crate) fn write_chunks(
        &self,
        chunks: &[PlacedChunk],
        mut file: &File,
        path: Option<&Path>,
    ) -> Result<(), ContentError> {
        let old_length = file.metadata()?.len();
        let mut previous_chunk = None;

        for chunk in chunks {
            // A long range of zeros repeats the same chunk, which is then loaded only once.
            let bytes = match previous_chunk.take() {
                Some((id, bytes)) if id == chunk.id => bytes,
                _ => self.chunk(chunk)?,
            };

            let mut offset = chunk.offset;
            let mut rest = bytes.as_slice();
            for run in split_into_runs(&bytes, offset) {
                let run_bytes = rest.split_off(..run.len).unwrap_or_default();
                let length = run.len as u64;

                // Zeros beyond the old end of the file are skipped, which leaves a hole. Earlier
                // zeros are written only if no hole can be punched.
                let is_hole =
                    run.is_zero && (offset >= old_length || disk::punch_hole(file, offset, length));
                if !is_hole {
                    if let Some(path) = path
                        && offset + length > old_length
                    {
                        self.make_room_at(path, length)?;
                    }
                    file.seek(SeekFrom::Start(offset))?;
                    file.write_all(run_bytes)?;
                }
                offset += length;
            }

            previous_chunk = Some((chunk.id, bytes));
        }

        Ok(())
    }

    /// Returns the bytes of a chunk.
    pub(crate) fn chunk(&self, chunk: &PlacedChunk) -> Result<Vec<u8>, ContentError> {
        match self.object(&chunk.id)? {
            Some(bytes) if bytes.len() as u64 == chunk.length => Ok(bytes),
            _ => Err(ContentError::Corrupt(chunk.id)),
        }
    }
}

impl Read for FileReader<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            let count = self.chunk.read(buffer)?;
            if count > 0 || buffer.is_empty() {
                return Ok(count);
            }

            let Some(next) = self.chunks.next() else { return Ok(0) };
            self.chunk = Cursor::new(self.store.chunk(&next).map_err(io::Error::other)?);
        }
    }
}

/// Returns an iterator over the content-defined chunks of `source`.
pub(crate) fn cut_into_chunks<R: Read>(source: R) -> StreamCDC<R> {
    StreamCDC::new(source, MIN_CHUNK_SIZE, AVERAGE_CHUNK_SIZE, ContentStore::MAX_OBJECT_LEN)
}

/// Returns the first chunk of `bytes`, which must reach to the end of their file, or beyond the
/// longest possible chunk.
pub(crate) fn first_chunk(bytes: &[u8]) -> &[u8] {
    FastCDC::new(bytes, MIN_CHUNK_SIZE, AVERAGE_CHUNK_SIZE, ContentStore::MAX_OBJECT_LEN)
        .next()
        .and_then(|chunk| bytes.get(..chunk.length))
        .unwrap_or(bytes)
}

/// Splits `bytes`, which start at `offset` in a file, into alternating runs of zeros and of data.
fn split_into_runs(bytes: &[u8], offset: u64) -> Vec<BlockRun> {
    // A chunk may start in the middle of a block, so its first block may be short.
    let offset_in_block = usize::try_from(offset % ZEROS.len() as u64).unwrap_or_default();
    let (first, remainder) = bytes.split_at((ZEROS.len() - offset_in_block).min(bytes.len()));

    let mut runs = Vec::<BlockRun>::new();
    for block in [first].into_iter().chain(remainder.chunks(ZEROS.len())) {
        let is_zero = ZEROS.starts_with(block);
        match runs.last_mut() {
            Some(run) if run.is_zero == is_zero => run.len += block.len(),
            _ => runs.push(BlockRun { len: block.len(), is_zero }),
        }
    }

    runs
}
