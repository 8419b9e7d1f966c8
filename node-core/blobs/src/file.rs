//! Contents of files: cut into chunks, read from the store, and written to the disk.

use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, Cursor, Read, Seek as _, SeekFrom, Write as _},
    path::Path,
    vec,
};

use covey_types::{ContentId, content::ObjectId};
use fastcdc::v2020::StreamCDC;

use crate::{
    ContentError, ContentStore, disk,
    index::Class,
    page::{FileContent, Page, Part, PartList},
    path::{Bytes, TreePath},
    tree::OnDamage,
};

/// Size of a chunk in bytes: minimum, average and maximum. Smaller chunks deduplicate better, and
/// larger ones need fewer files and requests.
pub(crate) const CHUNK_SIZE: (usize, usize, usize) =
    (16 << 10, 64 << 10, ContentStore::MAX_OBJECT_LEN);
/// Maximum size of a file that is stored inside its leaf, in bytes. A separate object would cost a
/// disk block, a sync and a request.
pub(crate) const MAX_INLINE: usize = 4 << 10;
/// Maximum number of parts of a file that repeat earlier ones: a tebibyte of zeros. Repeated pages
/// multiply on each level, so without a limit a few of them could fill the memory.
pub(crate) const MAX_REPEATED_PARTS: usize = 1 << 22;
/// One file system block of zeros. A block is the smallest possible hole.
const ZEROS: [u8; 4 << 10] = [0; 4 << 10];

/// Part of a stored file.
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
    chunk: Cursor<Vec<u8>>,
}

impl ContentStore {
    /// Returns the parts of the file at `path` in a tree, in their order. Needs no chunks.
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
                    chunks
                        .extend(self.chunks(list)?.iter().map(|chunk| FileChunk::Object(chunk.id)));
                }
                None => {}
            }
            Ok(())
        })?;
        Ok(chunks)
    }

    /// Stores the content of a file.
    pub(crate) fn put_file(
        &self,
        mut source: impl Read,
        class: Class,
    ) -> Result<FileContent, ContentError> {
        let mut head = Vec::with_capacity(MAX_INLINE + 1);
        source.by_ref().take(MAX_INLINE as u64 + 1).read_to_end(&mut head)?;
        if head.len() <= MAX_INLINE {
            return Ok(FileContent::Inline(Bytes(head)));
        }
        let (min, average, max) = CHUNK_SIZE;
        let mut parts = Vec::new();
        for chunk in StreamCDC::new(head.as_slice().chain(source), min, average, max) {
            let bytes = chunk.map_err(io::Error::from)?.data;
            parts.push(Part { id: self.put(&bytes, class)?, length: bytes.len() as u64 });
        }
        self.put_parts(parts, class)
    }

    /// Returns the chunks of a file in their order.
    pub(crate) fn chunks(&self, list: &PartList) -> Result<Vec<PlacedChunk>, ContentError> {
        let mut parts = list.parts.clone();
        for _ in 0..list.depth {
            let mut sections = BTreeMap::<ObjectId, Vec<Part>>::new();
            let mut repeated_parts = 0;
            for part in &parts {
                if let Some(section) = sections.get(&part.id) {
                    repeated_parts += section.len();
                    if repeated_parts > MAX_REPEATED_PARTS {
                        return Err(ContentError::Corrupt(part.id));
                    }
                } else if let Some(Page::Parts(section)) = self.page(&part.id)? {
                    sections.insert(part.id, section.parts);
                } else {
                    return Err(ContentError::Corrupt(part.id));
                }
            }
            parts =
                parts.iter().filter_map(|part| sections.get(&part.id)).flatten().copied().collect();
        }
        let mut end = 0_u64;
        let assign_offset = |Part { id, length }| {
            let offset = end;
            end = end.saturating_add(length);
            PlacedChunk { offset, length, id }
        };
        Ok(parts.into_iter().map(assign_offset).collect())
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
                Ok(file.set_len(list.size())?)
            }
        }
    }

    /// Writes chunks to their places in `file`. Blocks of zeros become holes: a
    /// sparse file, such as the disk of a virtual machine, may be larger than the disk of this node.
    /// With the `path` of the file, the reserve of its disk stays free.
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
                Some(_) | None => self.chunk(chunk)?,
            };
            let mut offset = chunk.offset;
            for (run, is_zero) in split_into_runs(&bytes, offset) {
                let length = run.len() as u64;
                // Zeros beyond the old end of the file are skipped, which leaves a hole. Earlier
                // zeros are written only if no hole can be punched.
                if !is_zero || offset < old_length && !disk::punch_hole(file, offset, length) {
                    if let Some(path) = path.filter(|_| offset + length > old_length) {
                        self.make_room_at(path, length)?;
                    }
                    file.seek(SeekFrom::Start(offset))?;
                    file.write_all(run)?;
                }
                offset += length;
            }
            previous_chunk = Some((chunk.id, bytes));
        }
        Ok(())
    }

    /// Returns the bytes of a chunk.
    pub(crate) fn chunk(&self, chunk: &PlacedChunk) -> Result<Vec<u8>, ContentError> {
        let bytes = self.object(&chunk.id)?.filter(|bytes| bytes.len() as u64 == chunk.length);
        bytes.ok_or(ContentError::Corrupt(chunk.id))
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

/// Splits `bytes`, which start at `offset` in a file, into runs of file system blocks. Each run
/// comes with `true` if it contains only zeros.
fn split_into_runs(bytes: &[u8], offset: u64) -> Vec<(&[u8], bool)> {
    let offset_in_block = usize::try_from(offset % ZEROS.len() as u64).unwrap_or_default();
    let (first, remainder) = bytes.split_at((ZEROS.len() - offset_in_block).min(bytes.len()));
    let mut lengths: Vec<(usize, bool)> = Vec::new();
    for block in [first].into_iter().chain(remainder.chunks(ZEROS.len())) {
        let is_zero = ZEROS.starts_with(block);
        match lengths.last_mut() {
            Some((length, was_zero)) if *was_zero == is_zero => *length += block.len(),
            Some(_) | None => lengths.push((block.len(), is_zero)),
        }
    }
    let mut rest = bytes;
    let take = |(length, is_zero)| (rest.split_off(..length).unwrap_or_default(), is_zero);
    lengths.into_iter().map(take).collect()
}
