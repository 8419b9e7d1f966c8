//! Builds the tree that represents a folder in the store.
//!
//! A tree consists of *pages*, each stored under its hash. *Leaves* list the folder's entries in
//! path order, and *branches* list other pages. A large file's list of chunks, its *parts*, is
//! split into pages in the same way.
//!
//! The hash of an item decides whether a page ends after that item. A change therefore affects only
//! nearby pages, and all others keep their ids. This is a probabilistic B-tree, as in Noms and
//! Dolt.

use std::{collections::BTreeSet, io, mem, sync::Arc};

use covey_types::{ContentId, Name, content::ObjectId};

use crate::{
    ContentError, ContentStore, StoredFolder,
    file::MAX_REPEATED_PARTS,
    incremental::LARGE_FILE_SIZE,
    index::Class,
    page::{Attributes, Child, Entry, EntryKind, FileContent, Page, Part, PartList, Root},
    path::Bytes,
    record::{RecordedLeaf, Totals},
    walk::Fingerprint,
};

/// Average size of a leaf in bytes. With larger leaves, each changed file rewrites more bytes; with
/// smaller ones, the store needs more files on the disk.
const LEAF_SIZE: usize = 16 << 10;
/// Maximum size of a leaf in bytes. A change that moves a boundary rewrites two or three leaves.
const MAX_LEAF_SIZE: usize = 32 << 10;
/// Minimum number of items in an inner page.
const MIN_FAN_OUT: usize = 16;
/// Maximum number of items in an inner page.
const MAX_FAN_OUT: usize = 256;
/// Average number of items in an inner page beyond the minimum. An inner page then has about 4 kB,
/// and three levels cover a terabyte.
const AVERAGE_EXTRA_ITEMS: u8 = 64;
/// Maximum total length of the paths in a branch, in bytes. A branch lists the first path of each
/// child, and a single path may have 4 kB.
const MAX_BRANCH_SIZE: usize = 32 << 10;
/// Maximum number of items that a root or a file entry lists directly. More items need a level of
/// inner pages.
const MAX_DIRECT_ITEMS: usize = 16;

/// Builds a tree from entries in the order of their paths.
#[derive(Debug)]
pub(crate) struct TreeBuilder<'a> {
    store: &'a ContentStore,
    class: Class,
    /// Leaves that are complete.
    leaves: Vec<Arc<RecordedLeaf>>,
    /// Entries of the *open* leaf, the one that is being filled.
    entries: Vec<Entry>,
    /// File metadata for each of `entries`, by which the next scan recognises an unchanged file.
    fingerprints: Vec<Option<Fingerprint>>,
    /// Estimated size of the open leaf, in bytes.
    size: usize,
}

impl<'a> TreeBuilder<'a> {
    /// Begins a tree without entries.
    pub(crate) fn new(store: &'a ContentStore, class: Class) -> Self {
        Self {
            store,
            class,
            leaves: Vec::new(),
            entries: Vec::new(),
            fingerprints: Vec::new(),
            size: 0,
        }
    }

    /// Returns `true` if the next entry begins a leaf.
    pub(crate) fn is_between_leaves(&self) -> bool {
        self.entries.is_empty()
    }

    /// Adds an unchanged leaf of an earlier tree. Call this only while `is_between_leaves` is
    /// `true`.
    pub(crate) fn push_leaf(&mut self, leaf: Arc<RecordedLeaf>) {
        self.leaves.push(leaf);
    }

    /// Adds an entry, whose path must sort after those of all earlier entries.
    pub(crate) fn push(
        &mut self,
        entry: Entry,
        fingerprint: Option<Fingerprint>,
    ) -> Result<(), ContentError> {
        if encoded_size(&entry) > ContentStore::MAX_OBJECT_LEN / 2 {
            let error = io::Error::other("its extended attributes have more than 128 KiB");
            return Err(ContentError::from(error).at(&entry.path.to_path()));
        }

        self.size += encoded_size(&entry);
        let is_last = ends_leaf(&entry, self.size);
        self.entries.push(entry);
        self.fingerprints.push(fingerprint);

        if is_last { self.close_leaf() } else { Ok(()) }
    }

    /// Stores the pages above the leaves. Returns the tree and its leaves.
    ///
    /// The root records the `agent` that the data belongs to and the attributes of the top
    /// `folder`, if they are given.
    pub(crate) fn finish(
        mut self,
        agent: Option<Name>,
        folder: Option<Attributes>,
    ) -> Result<(StoredFolder, Vec<Arc<RecordedLeaf>>), ContentError> {
        self.close_leaf()?;

        // Levels of branches are added until the root can list the topmost level directly.
        let mut children: Vec<Child> = self.leaves.iter().map(|leaf| leaf.child.clone()).collect();
        let mut depth = 0;
        while children.len() > MAX_DIRECT_ITEMS {
            children = self.put_branches(children)?;
            depth += 1;
        }

        let totals = self
            .leaves
            .iter()
            .map(|leaf| leaf.totals)
            .fold(Totals::default(), Totals::add);
        let digest_halves = totals.digest.map(u128::to_le_bytes);
        let digest = ContentId(blake3::hash(digest_halves.as_flattened()).into());
        let root =
            Root { agent, folder, digest, size: totals.size, files: totals.files, depth, children };

        let stored = self.store.put_root(root, self.class)?;
        Ok((stored, self.leaves))
    }

    /// Stores one level of branches above `children`, and returns the references to them.
    fn put_branches(&self, children: Vec<Child>) -> Result<Vec<Child>, ContentError> {
        let pages = cut(children, |child| {
            let path = child.first.as_bytes();
            CutKey { hash: path_hash(path), path_len: path.len() }
        });

        let mut branches = Vec::new();
        for page in pages {
            let first = page.first().map(|child| child.first.clone()).unwrap_or_default();
            let id = self.store.put_page(&Page::Branch(page), self.class)?;
            branches.push(Child { id, first, has_references: true });
        }

        Ok(branches)
    }

    /// Stores the open leaf, unless it is empty, and begins the next leaf.
    fn close_leaf(&mut self) -> Result<(), ContentError> {
        let Some(first) = self.entries.first().map(|entry| entry.path.clone()) else {
            return Ok(());
        };

        let totals = Totals::from_entries(&self.entries);
        let is_closed = is_closed(&self.entries);

        // The next scan needs these entries to skip unchanged files, but the stored leaf may have
        // been deleted by then. Keep a copy if the files would be expensive to read again.
        let is_large = totals.size >= LARGE_FILE_SIZE && self.class == Class::Data;
        let entries = if is_large {
            Some(self.entries.as_slice().into())
        } else {
            None
        };

        let page = Page::Leaf(mem::take(&mut self.entries));
        let has_references = !page.references().is_empty();
        let child = Child { id: self.store.put_page(&page, self.class)?, first, has_references };

        let fingerprints = mem::take(&mut self.fingerprints);
        self.leaves.push(Arc::new(RecordedLeaf {
            child,
            totals,
            is_closed,
            fingerprints,
            entries,
        }));
        self.size = 0;

        Ok(())
    }
}

impl ContentStore {
    /// Returns the content of a file with these chunks. A long list of chunks is stored as pages.
    pub(crate) fn put_parts(
        &self,
        mut parts: Vec<Part>,
        class: Class,
    ) -> Result<FileContent, ContentError> {
        // Reading refuses a file with too many repeated parts, so we must not store one.
        if has_too_many_repeats(&parts) {
            return Err(io::Error::other("it has too many zeros or repeated parts").into());
        }

        let mut depth = 0;
        while parts.len() > MAX_DIRECT_ITEMS {
            let mut sections = Vec::new();
            for page in cut(parts, |part| CutKey { hash: part.id.0, path_len: 0 }) {
                let list = PartList { depth, parts: page };
                let length = list.size();
                let id = self.put_page(&Page::Parts(list), class)?;
                sections.push(Part { id, length });
            }

            parts = sections;
            depth += 1;
        }

        Ok(FileContent::Parts(PartList { depth, parts }))
    }

    /// Stores the root of a tree.
    pub(crate) fn put_root(&self, root: Root, class: Class) -> Result<StoredFolder, ContentError> {
        let Root { digest, size, files, .. } = root;
        let content = ContentId(self.put_page(&Page::Root(root), class)?.0);
        Ok(StoredFolder { content, digest, size, files })
    }

    fn put_page(&self, page: &Page, class: Class) -> Result<ObjectId, ContentError> {
        let bytes = page.encode();
        if bytes.len() > Self::MAX_OBJECT_LEN {
            return Err(io::Error::other("the attributes of a folder are too large").into());
        }

        self.put(&bytes, class)
    }
}

/// Returns `true` if more than `MAX_REPEATED_PARTS` of the parts repeat an earlier part.
fn has_too_many_repeats(parts: &[Part]) -> bool {
    if parts.len() <= MAX_REPEATED_PARTS {
        return false;
    }

    let distinct: BTreeSet<ObjectId> = parts.iter().map(|part| part.id).collect();
    parts.len() - distinct.len() > MAX_REPEATED_PARTS
}

/// Returns `true` if the last of these entries is a leaf boundary, so that the leaf would end there
/// even if more entries followed.
pub(crate) fn is_closed(entries: &[Entry]) -> bool {
    entries
        .last()
        .is_some_and(|last| ends_leaf(last, entries.iter().map(encoded_size).sum()))
}

/// Returns `true` if a leaf that has grown to `leaf_size` bytes ends after its entry `last`.
///
/// The path's hash serves as a random draw. An entry of `n` bytes ends the leaf with probability
/// `n / LEAF_SIZE`, so leaves have about `LEAF_SIZE` bytes whatever the size of their entries.
fn ends_leaf(last: &Entry, leaf_size: usize) -> bool {
    // Skips the first byte of the hash, which `cut` uses for the boundaries of branches.
    let [_, low, high, ..] = path_hash(last.path.as_bytes());
    let draw = usize::from(u16::from_le_bytes([low, high])) % LEAF_SIZE;

    leaf_size >= MAX_LEAF_SIZE || draw < encoded_size(last)
}

fn path_hash(path: &[u8]) -> [u8; 32] {
    blake3::hash(path).into()
}

/// Estimates the encoded size of an entry, in bytes.
fn encoded_size(entry: &Entry) -> usize {
    /// Approximate encoded size in bytes of one `Part`, and also of the fixed fields of an entry.
    const ITEM_SIZE: usize = 36;

    let content_size = match &entry.kind {
        EntryKind::Folder => 0,
        EntryKind::Link { target } => target.0.len(),
        EntryKind::File { content: FileContent::Inline(bytes), .. } => bytes.0.len(),
        EntryKind::File { content: FileContent::Parts(list), .. } => ITEM_SIZE * list.parts.len(),
    };
    let link_size = match &entry.kind {
        EntryKind::File { same_as: Some(first), .. } => first.as_bytes().len(),
        EntryKind::File { .. } | EntryKind::Folder | EntryKind::Link { .. } => 0,
    };
    let extended_size: usize = entry
        .attributes
        .extended
        .iter()
        .map(|(Bytes(name), Bytes(value))| name.len() + value.len() + 4)
        .sum();

    ITEM_SIZE + entry.path.as_bytes().len() + content_size + link_size + extended_size
}

/// Properties of an item that decide whether an inner page ends after it.
struct CutKey {
    hash: [u8; 32],
    /// Length of the item's path in bytes; 0 for a part of a file.
    path_len: usize,
}

/// Splits `items` into pages at boundaries that their hashes determine.
fn cut<T>(items: Vec<T>, key: impl Fn(&T) -> CutKey) -> Vec<Vec<T>> {
    let mut pages = Vec::new();
    let mut page = Vec::new();
    let mut size = 0;

    for item in items {
        let CutKey { hash: [first_byte, ..], path_len } = key(&item);
        page.push(item);
        size += path_len;

        // A full page has at least two items, so that each level is smaller than the level below.
        let is_full = page.len() >= MAX_FAN_OUT || (size >= MAX_BRANCH_SIZE && page.len() > 1);
        let is_boundary =
            page.len() >= MIN_FAN_OUT && first_byte.is_multiple_of(AVERAGE_EXTRA_ITEMS);
        if is_full || is_boundary {
            pages.push(mem::take(&mut page));
            size = 0;
        }
    }

    if !page.is_empty() {
        pages.push(page);
    }
    pages
}
