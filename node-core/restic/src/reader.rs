//! Browsing and reading snapshots. A reader takes no lock, so it works on a read-only target.

use std::{
    collections::BTreeSet,
    fmt,
    io::{self, Read, Seek, SeekFrom},
    path::{Path, PathBuf},
    sync::{Arc, Weak},
};

use bytes::Bytes;
use parking_lot::RwLock;
use rustic_core::{
    DataId,
    repofile::{BlobType, Tree},
};

use crate::{
    Entry, EntryKind, Metadata, Repository, Snapshot,
    blobs::{BlobKey, Blobs},
    error::{RepositoryError, Result},
    node,
    storage::FileKind,
};

/// Reads the snapshots of a repository. It holds the index in memory, which clones share.
#[derive(Clone)]
pub struct Reader {
    repository: Arc<Repository>,
    blobs: Arc<RwLock<Blobs>>,
}

impl fmt::Debug for Reader {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Reader")
    }
}

impl Repository {
    /// Loads the index, and writes nothing.
    ///
    /// # Errors
    ///
    /// Returns an error if the target fails.
    pub fn reader(&self) -> Result<Reader> {
        let blobs = Blobs::load(self, Weak::new())?;
        Ok(Reader { repository: Arc::new(self.clone()), blobs: Arc::new(RwLock::new(blobs)) })
    }
}

#[expect(
    clippy::missing_errors_doc,
    reason = "each read fails with `NotFound`, `Damaged` or `Storage`"
)]
impl Reader {
    /// Returns the entry at a relative path. The empty path is the root. Links are not followed.
    pub fn entry(&self, snapshot: &Snapshot, path: &Path) -> Result<Entry> {
        let mut entry = Entry {
            path: PathBuf::new(),
            kind: EntryKind::Directory,
            metadata: Metadata { mode: 0o755, ..Metadata::default() },
            link_id: None,
            blobs: Vec::new(),
            subtree: Some(snapshot.tree),
        };
        for name in path {
            let mut nodes = self.tree(&entry)?.nodes.into_iter();
            let found = nodes.find(|node| node::name(node) == name);
            let found = found.ok_or_else(|| RepositoryError::NotFound { path: path.to_owned() })?;
            entry = node::to_entry(&entry.path, found)?;
        }
        Ok(entry)
    }

    /// Returns the entries of a directory, sorted by name.
    pub fn list(&self, snapshot: &Snapshot, path: &Path) -> Result<Vec<Entry>> {
        self.children(&self.entry(snapshot, path)?)
    }

    /// Returns all entries below a directory, depth first.
    pub fn walk(&self, snapshot: &Snapshot, path: &Path) -> Result<Walk> {
        let pending = self.list(snapshot, path)?.into_iter().rev().collect();
        Ok(Walk { reader: self.clone(), pending })
    }

    /// Opens a file. Each piece is verified before it is returned.
    pub fn open(&self, entry: &Entry) -> FileReader {
        FileReader {
            reader: self.clone(),
            path: entry.path.clone(),
            size: if let EntryKind::File { size } = entry.kind {
                size
            } else {
                0
            },
            blobs: entry.blobs.clone(),
            position: 0,
            next_blob: 0,
            piece_start: 0,
            piece: Bytes::new(),
        }
    }

    /// Reads a small file into memory.
    pub fn read(&self, snapshot: &Snapshot, path: &Path) -> Result<Vec<u8>> {
        let entry = self.entry(snapshot, path)?;
        if !matches!(entry.kind, EntryKind::File { .. }) {
            return Err(RepositoryError::NotFound { path: path.to_owned() });
        }

        let mut content = Vec::new();
        for id in entry.blobs {
            content.extend_from_slice(&self.blob((BlobType::Data, *id), path)?);
        }
        Ok(content)
    }

    fn tree(&self, directory: &Entry) -> Result<Tree> {
        let Some(id) = directory.subtree.filter(|_| directory.kind == EntryKind::Directory) else {
            return Ok(Tree::default());
        };
        let json = self.blob((BlobType::Tree, *id), &directory.path)?;
        serde_json::from_slice(&json).map_err(RepositoryError::internal)
    }

    fn children(&self, directory: &Entry) -> Result<Vec<Entry>> {
        let nodes = self.tree(directory)?.nodes;

        // A link and a directory of the same name would lead a restore out of its folder.
        if !nodes.is_sorted_by(|left, right| node::name(left) < node::name(right)) {
            return Err(damaged(&directory.path));
        }
        nodes
            .into_iter()
            .map(|node| node::to_entry(&directory.path, node))
            .collect()
    }

    fn blob(&self, key: BlobKey, path: &Path) -> Result<Bytes> {
        if let Some(content) = self.blobs.read().read(key)? {
            return Ok(content);
        }

        // A backup may have added the blob, or a prune moved it, since the index was loaded.
        let stored: BTreeSet<_> =
            self.repository.files.list(FileKind::Index)?.into_keys().collect();
        let mut blobs = self.blobs.write();
        if stored != *blobs.backend.stored_index.lock() {
            *blobs = Blobs::load(&self.repository, Weak::new())?;
        }
        blobs
            .read_any_copy(&self.repository, key)?
            .ok_or_else(|| damaged(path))
    }
}

fn damaged(path: &Path) -> RepositoryError {
    RepositoryError::Damaged { what: format!("/{}", path.display()) }
}

/// Iterator over a directory tree. After a damaged directory, it continues with the next entry.
#[derive(Debug)]
pub struct Walk {
    reader: Reader,
    /// The next entry is the last.
    pending: Vec<Entry>,
}

impl Iterator for Walk {
    type Item = Result<Entry>;

    fn next(&mut self) -> Option<Self::Item> {
        let entry = self.pending.pop()?;
        Some(self.reader.children(&entry).map(|children| {
            self.pending.extend(children.into_iter().rev());
            entry
        }))
    }
}

/// Content of a stored file. Its errors wrap a [`RepositoryError`].
pub struct FileReader {
    reader: Reader,
    path: PathBuf,
    size: u64,
    blobs: Vec<DataId>,
    position: u64,
    /// Index in `blobs` of the blob that follows `piece`.
    next_blob: usize,
    piece_start: u64,
    piece: Bytes,
}

impl fmt::Debug for FileReader {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "FileReader({})", self.path.display())
    }
}

impl FileReader {
    /// Loads the piece that contains the position, without reading the pieces before it.
    fn load_piece(&mut self) -> Result<()> {
        if self.position < self.piece_start {
            self.next_blob = 0;
            self.piece_start = 0;
            self.piece.clear();
        }

        while self.position >= self.piece_start + self.piece.len() as u64 {
            self.piece_start += self.piece.len() as u64;
            self.piece.clear();

            let id = self.blobs.get(self.next_blob).ok_or_else(|| damaged(&self.path))?;
            let key = (BlobType::Data, **id);
            let location = self.reader.blobs.read().locate(key)?;
            match location.map(|blob| self.piece_start + u64::from(blob.content_length)) {
                Some(end) if end <= self.position => self.piece_start = end,
                _ => self.piece = self.reader.blob(key, &self.path)?,
            }
            self.next_blob += 1;
        }
        Ok(())
    }
}

impl Read for FileReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.position >= self.size {
            return Ok(0);
        }
        self.load_piece().map_err(io::Error::other)?;

        let mut piece = io::Cursor::new(&self.piece);
        piece.set_position(self.position - self.piece_start);
        let count = piece.read(buffer)?;
        self.position += count as u64;
        Ok(count)
    }
}

impl Seek for FileReader {
    fn seek(&mut self, target: SeekFrom) -> io::Result<u64> {
        let position = match target {
            SeekFrom::Start(position) => Some(position),
            SeekFrom::End(offset) => self.size.checked_add_signed(offset),
            SeekFrom::Current(offset) => self.position.checked_add_signed(offset),
        };
        self.position = position.ok_or(io::ErrorKind::InvalidInput)?;
        Ok(self.position)
    }
}
