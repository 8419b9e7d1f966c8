//! Stored form of a tree: pages that refer to further pages, and to chunks.
//!
//! The root leads through any number of levels of branches to the leaves, which list all entries in
//! the order of their paths. The levels have nothing to do with the nesting of folders. A page is
//! identified by the hash of its encoding, so a change to these types changes the ids of all trees.

use covey_types::{ContentId, Name, content::ObjectId, wire};
use serde::{Deserialize, Serialize};

use crate::path::{Bytes, TreePath};

/// Prefix of every page. It lets `agent_of` reject chunks without decoding them.
const MAGIC: &[u8] = b"covey-tree";

/// Object that describes files.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Page {
    Root(Root),
    /// Pages of the next lower level, in the order of their paths.
    Branch(Vec<Child>),
    /// Entries in the order of their paths. The folder of each entry is an entry of the tree too.
    Leaf(Vec<Entry>),
    /// Section of a large file.
    Parts(PartList),
}

/// Page whose hash identifies a tree.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Root {
    /// Agent whose data folder this is; `None` for files that every member may have.
    pub(crate) agent: Option<Name>,
    /// Attributes of the folder itself, if this is a data folder.
    pub(crate) folder: Option<Attributes>,
    /// Hash of the names, kinds, bytes and link targets, but not of the attributes.
    pub(crate) digest: ContentId,
    /// Size of all files, in bytes.
    pub(crate) size: u64,
    /// Number of files and links.
    pub(crate) files: u64,
    /// Levels of branches between `children` and the leaves.
    pub(crate) depth: u8,
    pub(crate) children: Vec<Child>,
}

/// Reference from a page to a branch or a leaf below it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Child {
    pub(crate) id: ObjectId,
    /// Smallest path in the subtree of the child.
    pub(crate) first: TreePath,
    /// `false` for a leaf whose files are all inline, so that it refers to no other objects.
    pub(crate) has_references: bool,
}

/// File, folder or link.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Entry {
    pub(crate) path: TreePath,
    pub(crate) attributes: Attributes,
    pub(crate) kind: EntryKind,
}

/// Attributes of an entry.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attributes {
    /// Access rights as on Unix, with the setuid, setgid and sticky bits.
    pub mode: u32,
    /// Time of the last modification in nanoseconds since 1970; `None` for links and the root.
    pub modified: Option<i64>,
    /// Owner of the file; recorded only in data folders.
    pub owner: Option<FileOwner>,
    /// Extended attributes as (name, value) pairs, sorted by name.
    pub extended: Vec<(Bytes, Bytes)>,
}

/// Owner of a file on Unix.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileOwner {
    pub user: u32,
    pub group: u32,
}

/// Kind of an entry, with its content.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum EntryKind {
    Folder,
    /// Symbolic link.
    Link {
        target: Bytes,
    },
    File {
        content: FileContent,
        /// For a hard link, the first path of the same file in the tree. Each link repeats the
        /// content, so that it can be restored alone.
        same_as: Option<TreePath>,
    },
}

/// Bytes of a file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum FileContent {
    /// Small file, which is part of its leaf.
    Inline(Bytes),
    Parts(PartList),
}

/// Consecutive parts of a file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PartList {
    /// Levels of pages between `parts` and the chunks: 0 if they are chunks.
    pub(crate) depth: u8,
    pub(crate) parts: Vec<Part>,
}

/// Chunk, or page with further parts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Part {
    pub(crate) id: ObjectId,
    /// Bytes of the file in this part.
    pub(crate) length: u64,
}

/// Edge in the graph of objects. These are counted to find out which objects may be evicted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Reference {
    pub(crate) id: ObjectId,
    pub(crate) kind: ReferenceKind,
}

/// Role of an object in a tree.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ReferenceKind {
    Chunk,
    /// Leaf whose files are all inline.
    Leaf,
    /// Any page that refers to further objects, including a leaf that refers to chunks.
    Inner,
}

impl Attributes {
    /// Setuid and setgid bits of a mode.
    pub const SET_ID_BITS: u32 = 0o6000;
    /// Name of the extended attribute with the capabilities of a program.
    pub(crate) const CAPABILITY: &[u8] = b"security.capability";

    /// Returns `true` for the name of an extended attribute that can confer privileges.
    pub(crate) fn is_privileged(name: &[u8]) -> bool {
        name.starts_with(b"security.") || name.starts_with(b"trusted.")
    }
}

impl Page {
    /// Returns the bytes of the object.
    pub(crate) fn encode(&self) -> Vec<u8> {
        [MAGIC, &wire::encode(self)].concat()
    }

    /// Reads an object; `None` if it is not a page.
    pub(crate) fn decode(object: &[u8]) -> Option<Self> {
        wire::decode(object.strip_prefix(MAGIC)?).ok()
    }

    /// Returns the objects that the page refers to.
    pub(crate) fn references(&self) -> Vec<Reference> {
        match self {
            Self::Root(Root { children, .. }) | Self::Branch(children) => {
                children.iter().map(Child::reference).collect()
            }
            Self::Leaf(entries) => entries.iter().flat_map(Entry::references).collect(),
            Self::Parts(list) => list.references(),
        }
    }
}

impl Reference {
    /// Returns the reference to the root of a tree.
    pub(crate) fn root(id: ContentId) -> Self {
        Self { id: id.into(), kind: ReferenceKind::Inner }
    }
}

impl Child {
    /// Returns the reference to the page.
    pub(crate) fn reference(&self) -> Reference {
        let kind = if self.has_references {
            ReferenceKind::Inner
        } else {
            ReferenceKind::Leaf
        };
        Reference { id: self.id, kind }
    }
}

impl Entry {
    /// Creates the entry of a folder whose attributes are unknown.
    pub(crate) fn folder(path: TreePath) -> Self {
        let attributes = Attributes { mode: 0o755, ..Attributes::default() };
        Self { path, attributes, kind: EntryKind::Folder }
    }

    /// Returns the content, if this is a file.
    pub(crate) fn content(&self) -> Option<&FileContent> {
        match &self.kind {
            EntryKind::File { content, .. } => Some(content),
            EntryKind::Folder | EntryKind::Link { .. } => None,
        }
    }

    /// Returns the size of a file in bytes; 0 for other entries.
    pub(crate) fn size(&self) -> u64 {
        self.content().map_or(0, FileContent::size)
    }

    /// Returns the objects that the entry refers to.
    pub(crate) fn references(&self) -> Vec<Reference> {
        match self.content() {
            Some(FileContent::Parts(list)) => list.references(),
            Some(FileContent::Inline(_)) | None => Vec::new(),
        }
    }

    /// Returns the hash of the path, the kind, and the bytes or the target.
    pub(crate) fn digest(&self) -> [u8; 32] {
        let path = self.path.as_bytes();
        let mut hasher = blake3::Hasher::new();
        hasher.update(&(path.len() as u64).to_le_bytes()).update(path);

        // A letter for each kind keeps entries of different kinds from having the same digest.
        match &self.kind {
            EntryKind::Folder => {
                hasher.update(b"d");
            }
            EntryKind::Link { target } => {
                hasher.update(b"l").update(&target.0);
            }
            EntryKind::File { content: FileContent::Inline(bytes), .. } => {
                hasher.update(b"f").update(&bytes.0);
            }
            EntryKind::File { content: FileContent::Parts(list), .. } => {
                hasher.update(&[b'p', list.depth]);
                for part in &list.parts {
                    hasher.update(&part.id.0);
                }
            }
        }

        hasher.finalize().into()
    }
}

impl FileContent {
    /// Returns the size in bytes.
    pub(crate) fn size(&self) -> u64 {
        match self {
            Self::Inline(bytes) => bytes.0.len() as u64,
            Self::Parts(list) => list.size(),
        }
    }
}

impl PartList {
    /// Returns the total length of all parts, in bytes.
    pub(crate) fn size(&self) -> u64 {
        self.parts
            .iter()
            .fold(0, |size, part| size.saturating_add(part.length))
    }

    fn references(&self) -> Vec<Reference> {
        let kind = if self.depth == 0 {
            ReferenceKind::Chunk
        } else {
            ReferenceKind::Inner
        };
        self.parts
            .iter()
            .map(|part| Reference { id: part.id, kind })
            .collect()
    }
}
