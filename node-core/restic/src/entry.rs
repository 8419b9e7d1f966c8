//! Files, directories and links, as they enter and leave a snapshot.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    io::{self, Cursor, Read},
    path::PathBuf,
    time::SystemTime,
};

use rustic_core::{DataId, TreeId};
use sha2::{Digest, Sha256};

/// Type of an entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EntryKind {
    /// A directory.
    Directory,
    /// A regular file.
    File { size: u64 },
    /// A symbolic link.
    Symlink { target: PathBuf },
}

/// Owner, permissions and other attributes of an entry.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Metadata {
    /// Unix permissions with the set-id and sticky bits (`0o7777`).
    pub mode: u32,
    pub uid: u32,
    pub gid: u32,
    pub modified: Option<SystemTime>,
    pub xattrs: BTreeMap<String, Vec<u8>>,
}

/// Opens a file. It is called at most once, on any thread, and never for an unchanged file.
pub type Opener = Box<dyn FnOnce() -> io::Result<Box<dyn Read + Send>> + Send>;

/// Content of a file that is to be backed up.
pub struct Content {
    pub size: u64,
    /// Any bytes that change whenever the content does: a hash, or the inode and its change time.
    pub fingerprint: Vec<u8>,
    /// Bytes that only the hard links of this file share within the snapshot; `None` if it has a
    /// single path. Links also need equal fingerprints.
    pub link_id: Option<Vec<u8>>,
    /// `true` if the file may change during the backup.
    ///
    /// A live file that has grown is stored up to `size`, and a deleted one (`NotFound`) is left
    /// out. One that has shrunk (`UnexpectedEof`) or is unreadable (`PermissionDenied`,
    /// `InvalidData`) is omitted, which makes the snapshot partial. Any other error, and any error
    /// or wrong length of a file that is not live, fails the snapshot.
    pub live: bool,
    pub open: Opener,
}

impl Content {
    /// Returns content that is held in memory.
    pub fn from_bytes(bytes: Vec<u8>) -> Self {
        Self {
            size: bytes.len() as u64,
            fingerprint: Sha256::digest(&bytes).to_vec(),
            link_id: None,
            live: false,
            open: Box::new(|| Ok(Box::new(Cursor::new(bytes)))),
        }
    }
}

impl fmt::Debug for Content {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "Content({} bytes)", self.size)
    }
}

/// Type and content of an entry that is to be backed up.
#[derive(Debug)]
pub enum SourceKind {
    /// A directory.
    Directory,
    /// A regular file.
    File(Content),
    /// A symbolic link.
    Symlink { target: PathBuf },
}

/// An entry that is to be backed up.
#[derive(Debug)]
pub struct SourceEntry {
    /// Relative path in the snapshot. Parents without an entry get mode 755 and the owner root.
    pub path: PathBuf,
    pub kind: SourceKind,
    pub metadata: Metadata,
}

/// An entry of a stored snapshot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// Path from the root of the snapshot. It has only normal components.
    pub path: PathBuf,
    pub kind: EntryKind,
    pub metadata: Metadata,
    /// Bytes that only the hard links of this file share; `None` if it has a single path.
    pub link_id: Option<Vec<u8>>,
    pub(crate) blobs: Vec<DataId>,
    pub(crate) subtree: Option<TreeId>,
}

impl Entry {
    /// Estimates the size of a file without its repeated pieces, such as the holes of a disk image.
    pub fn distinct_size(&self) -> u64 {
        let EntryKind::File { size } = self.kind else {
            return 0;
        };

        let distinct: BTreeSet<&DataId> = self.blobs.iter().collect();
        size / self.blobs.len().max(1) as u64 * distinct.len() as u64
    }
}
