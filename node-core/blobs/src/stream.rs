//! Folders as streams of entries, which is how they enter and leave a backup.
//!
//! A stream begins with the folder itself, or with a single file, at the empty path. The other
//! entries follow depth first, sorted by the bytes of their names. A file is read only when it is
//! opened, and no reader holds all entries in memory.
//!
//! | module | direction |
//! | --- | --- |
//! | `tree` | from a tree in any store, and back into this store |
//! | `live` | from a folder that programs may be changing |
//! | `draft` | to a new folder on the disk |

pub(crate) mod draft;
pub(crate) mod live;
mod read_ahead;
pub(crate) mod tree;

use std::{
    fmt,
    io::{self, Cursor, Read},
    path::PathBuf,
};

use crate::page::Attributes;

/// File, folder or link of a stream.
#[derive(Debug)]
pub struct StreamEntry {
    /// Path relative to the first entry of the stream.
    pub path: PathBuf,
    pub attributes: Attributes,
    pub kind: StreamKind,
}

/// Kind of a [`StreamEntry`], with its content.
#[derive(Debug)]
pub enum StreamKind {
    /// Folder.
    Folder,
    /// Symbolic link.
    Link { target: PathBuf },
    /// Regular file. Each hard link has the content, so that it can be restored alone.
    File(StreamFile),
}

/// File that has not been read yet.
pub struct StreamFile {
    /// Size in bytes.
    pub size: u64,
    /// Bytes that change whenever the content does.
    pub fingerprint: Vec<u8>,
    /// Bytes that only the hard links of this file share; `None` if it has a single path.
    pub link_id: Option<Vec<u8>>,
    pub open: FileOpener,
}

/// Opens a [`StreamFile`]; may block.
pub type FileOpener = Box<dyn FnOnce() -> io::Result<Box<dyn Read + Send>> + Send>;

impl fmt::Debug for StreamFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "StreamFile({} bytes)", self.size)
    }
}

/// Returns an opener for a file that `read` loads at once.
fn whole_file(read: impl FnOnce() -> io::Result<Vec<u8>> + Send + 'static) -> FileOpener {
    Box::new(|| Ok(Box::new(Cursor::new(read()?))))
}

/// Returns an opener for a file that `next_block` loads in order. An empty block ends the file.
fn file_in_blocks(next_block: impl FnMut() -> io::Result<Vec<u8>> + Send + 'static) -> FileOpener {
    Box::new(|| Ok(Box::new(BlockReader { block: Cursor::default(), next_block })))
}

struct BlockReader<F> {
    block: Cursor<Vec<u8>>,
    next_block: F,
}

impl<F: FnMut() -> io::Result<Vec<u8>>> Read for BlockReader<F> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.block.position() == self.block.get_ref().len() as u64 {
            self.block = Cursor::new((self.next_block)()?);
        }
        self.block.read(buffer)
    }
}
