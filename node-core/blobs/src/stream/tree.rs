//! Reads a tree as a stream without storing its objects, and stores a stream as a tree.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    fmt, io, iter,
    path::Path,
    sync::Arc,
};

use covey_types::{ContentId, Name, content::ObjectId, wire};
use parking_lot::Mutex;

use super::{
    StreamEntry, StreamFile, StreamKind, file_in_blocks,
    read_ahead::{BatchSource, REQUEST_SIZE, ReadAhead, SMALL_FILE_SIZE},
    whole_file,
};
use crate::{
    ContentError, ContentStore, StoredFolder,
    builder::TreeBuilder,
    index::Class,
    page::{Attributes, Child, Entry, EntryKind, FileContent, Page, Part, PartList, Root},
    path::{Bytes, PathCheck, TreePath, system_name},
    store::hash,
};

/// Number of leaves in one request; about a megabyte.
const LEAVES_PER_REQUEST: usize = 64;

/// Source of the objects of a tree, such as the stores of other members.
pub trait ObjectSource: fmt::Debug + Send + Sync {
    /// Returns the bytes of each object in order, after checking them against its id. May block.
    ///
    /// # Errors
    ///
    /// One of the objects is not available.
    fn objects(&self, ids: &[ObjectId]) -> io::Result<Vec<Vec<u8>>>;

    /// Returns `true` if a request needs no round trip, so that batches would only cost copies.
    fn is_local(&self) -> bool {
        false
    }
}

/// Tree whose objects are requested as they are needed; cheap to clone.
#[derive(Clone, Debug)]
pub struct StreamedTree {
    source: Arc<dyn ObjectSource>,
    root: Arc<Root>,
}

/// Walk through the part of a tree at and below `scope`.
struct TreeWalk {
    tree: StreamedTree,
    scope: TreePath,
    /// Unread pages with their heights above the leaves, the next page last.
    pages: Vec<(Child, u8)>,
    entries: VecDeque<StreamEntry>,
    /// First paths of the files with hard links; `None` until they have been looked up.
    linked: Option<BTreeSet<TreePath>>,
    /// Last path that was read, within the scope or not.
    previous: TreePath,
    check: PathCheck,
}

impl StreamedTree {
    /// Reads the root of a tree.
    ///
    /// # Errors
    ///
    /// The root is not available, or is damaged.
    pub fn open(source: Arc<dyn ObjectSource>, id: ContentId) -> io::Result<Self> {
        let Some(Page::Root(root)) = Page::decode(&source.objects(&[id.into()])?.concat()) else {
            return Err(corrupt(id.into()));
        };
        Ok(Self { source, root: Arc::new(root) })
    }

    /// Returns the stream of the file or folder at `path`. It is empty if there is no such entry.
    /// Only the stream of the whole tree knows all hard links.
    ///
    /// # Errors
    ///
    /// The path leaves the tree.
    pub fn entries(
        &self,
        path: &Path,
    ) -> io::Result<impl Iterator<Item = io::Result<StreamEntry>> + Send + use<>> {
        let mut walk = self.walk(TreePath::from_path(path).map_err(io::Error::other)?);

        if walk.scope.is_root() {
            let placeholder = Entry::folder(TreePath::default());
            let attributes = self.root.folder.clone().unwrap_or(placeholder.attributes);
            let kind = StreamKind::Folder;
            walk.entries
                .push_back(StreamEntry { path: "".into(), attributes, kind });
        }

        Ok(iter::from_fn(move || walk.next_entry().transpose()))
    }

    fn walk(&self, scope: TreePath) -> TreeWalk {
        let mut walk = TreeWalk {
            tree: self.clone(),
            scope,
            pages: Vec::new(),
            entries: VecDeque::new(),
            linked: None,
            previous: TreePath::default(),
            check: PathCheck::in_transit(),
        };
        walk.add_pages(self.root.children.clone(), self.root.depth);
        walk
    }

    /// Returns the first path of each file with hard links. Only its later paths reveal it.
    fn linked_paths(&self) -> io::Result<BTreeSet<TreePath>> {
        let mut walk = self.walk(TreePath::default());
        let mut paths = BTreeSet::new();
        while let Some(leaves) = walk.next_leaves()? {
            for entry in leaves.into_iter().flatten() {
                if let EntryKind::File { same_as, .. } = entry.kind {
                    paths.extend(same_as);
                }
            }
        }
        Ok(paths)
    }

    fn file(&self, content: FileContent, group: &Arc<Mutex<ReadAhead<Self>>>) -> StreamFile {
        let size = content.size();
        let is_batched = size <= SMALL_FILE_SIZE && !self.source.is_local();
        let fingerprint = match &content {
            FileContent::Inline(bytes) => hash(&bytes.0).0.to_vec(),
            FileContent::Parts(list) => wire::encode(list),
        };

        let open = match content {
            FileContent::Inline(bytes) => whole_file(|| Ok(bytes.0)),
            FileContent::Parts(list) if list.depth == 0 && is_batched => {
                let index = group.lock().add(list, size);
                let group = Arc::clone(group);
                whole_file(move || group.lock().read(index))
            }
            FileContent::Parts(PartList { depth, parts }) => {
                let mut unread = parts.into_iter().rev().map(|part| (part, depth)).collect();
                let tree = self.clone();
                file_in_blocks(move || tree.next_block(&mut unread))
            }
        };

        StreamFile { size, fingerprint, link_id: None, open }
    }

    /// Reads the next chunks of a large file. `unread` has its remaining parts with their heights
    /// above the chunks, the next part last.
    fn next_block(&self, unread: &mut Vec<(Part, u8)>) -> io::Result<Vec<u8>> {
        let mut chunks = Vec::new();
        let mut size = 0_u64;
        let enough = if self.source.is_local() { 1 } else { REQUEST_SIZE };

        while size < enough
            && let Some((part, height)) = unread.pop()
        {
            if height == 0 {
                chunks.push(part.id);
                size = size.saturating_add(part.length);
                continue;
            }

            let Some(Page::Parts(list)) = Page::decode(&self.source.objects(&[part.id])?.concat())
            else {
                return Err(corrupt(part.id));
            };
            unread.extend(list.parts.into_iter().rev().map(|part| (part, height - 1)));
        }

        Ok(join(self.source.objects(&chunks)?))
    }
}

impl BatchSource for StreamedTree {
    type File = PartList;

    fn read_files(&self, files: &[&PartList]) -> io::Result<Vec<io::Result<Vec<u8>>>> {
        let ids: Vec<_> = files
            .iter()
            .flat_map(|list| &list.parts)
            .map(|part| part.id)
            .collect();
        let mut chunks = self.source.objects(&ids)?.into_iter();

        Ok(files
            .iter()
            .map(|list| Ok(join(chunks.by_ref().take(list.parts.len()).collect())))
            .collect())
    }
}

impl TreeWalk {
    fn next_entry(&mut self) -> io::Result<Option<StreamEntry>> {
        while self.entries.is_empty() && !self.pages.is_empty() {
            if let Err(error) = self.read_entries() {
                self.pages.clear();
                self.entries.clear();
                return Err(error);
            }
        }

        Ok(self.entries.pop_front())
    }

    fn read_entries(&mut self) -> io::Result<()> {
        if self.linked.is_none() && self.scope.is_root() {
            self.linked = Some(self.tree.linked_paths()?);
        }

        for leaf in self.next_leaves()?.unwrap_or_default() {
            self.add_entries(leaf)?;
        }
        Ok(())
    }

    /// Reads the next pages, and returns the leaves among them; `None` at the end.
    fn next_leaves(&mut self) -> io::Result<Option<Vec<Vec<Entry>>>> {
        let Some((page, height)) = self.pages.pop() else {
            return Ok(None);
        };
        let mut ids = vec![page.id];
        while height == 0
            && ids.len() < LEAVES_PER_REQUEST
            && let Some((leaf, _)) = self.pages.pop_if(|(_, height)| *height == 0)
        {
            ids.push(leaf.id);
        }

        let mut leaves = Vec::new();
        for (id, bytes) in ids.iter().zip(self.tree.source.objects(&ids)?) {
            match Page::decode(&bytes) {
                Some(Page::Branch(children)) if height > 0 && !children.is_empty() => {
                    self.add_pages(children, height - 1);
                }
                Some(Page::Leaf(entries)) if height == 0 && !entries.is_empty() => {
                    // A crafted tree could repeat its pages without end, like a zip bomb.
                    for entry in &entries {
                        if entry.path <= self.previous {
                            return Err(io::Error::other(entry.path.to_error()));
                        }
                        self.previous.clone_from(&entry.path);
                    }
                    leaves.push(entries);
                }
                _ => return Err(corrupt(*id)),
            }
        }

        Ok(Some(leaves))
    }

    /// Adds the pages that may have entries within the scope.
    fn add_pages(&mut self, children: Vec<Child>, height: u8) {
        for child in children.into_iter().rev() {
            let is_first = child.first <= self.scope;
            if is_first || self.scope.contains(&child.first) {
                self.pages.push((child, height));
            }
            if is_first {
                return;
            }
        }
    }

    fn add_entries(&mut self, entries: Vec<Entry>) -> io::Result<()> {
        let group = ReadAhead::new(self.tree.clone());

        for Entry { path, attributes, kind } in entries {
            let Some(path) = path.strip_prefix(&self.scope) else {
                continue;
            };
            if !path.is_root() {
                path.check_expressible().map_err(io::Error::other)?;
                self.check
                    .admit(&path, kind == EntryKind::Folder)
                    .map_err(io::Error::other)?;
            }

            let kind = match kind {
                EntryKind::Folder => StreamKind::Folder,
                EntryKind::Link { target } => StreamKind::Link { target: system_name(&target.0) },
                EntryKind::File { content, same_as } => {
                    let first = same_as.or_else(|| self.linked.as_mut()?.take(&path));
                    let link_id = first.map(|first| first.as_bytes().to_vec());
                    StreamKind::File(StreamFile { link_id, ..self.tree.file(content, &group) })
                }
            };
            self.entries
                .push_back(StreamEntry { path: path.to_path(), attributes, kind });
        }

        Ok(())
    }
}

impl ContentStore {
    /// Stores the stream of a folder as the data of `agent`, or with `None` as ordinary files
    /// without owners. The tree has the digest that a scan of the same files would have.
    ///
    /// Take a [guard](Self::guard) before this call, and hold it until you [keep](Self::keep) the
    /// tree.
    ///
    /// # Errors
    ///
    /// [`ContentError::Path`] for an entry that is out of order or outside of the folder,
    /// [`ContentError::is_full`], and the errors of the stream.
    pub fn put_stream(
        &self,
        agent: Option<Name>,
        entries: impl Iterator<Item = io::Result<StreamEntry>>,
    ) -> Result<StoredFolder, ContentError> {
        let _guard = self.guard();
        let is_data = agent.is_some();
        let class = if is_data { Class::Data } else { Class::Cached };
        let mut tree = TreeBuilder::new(self, class);
        let mut check = PathCheck::in_transit();
        let mut first_paths = BTreeMap::new();
        let mut folder = None;

        for entry in entries {
            let StreamEntry { path, mut attributes, kind } = entry?;
            let tree_path = TreePath::from_path(&path)?;
            let is_folder = matches!(kind, StreamKind::Folder);
            if tree_path.is_root() && is_folder {
                folder = is_data.then_some(Attributes { modified: None, ..attributes });
                continue;
            }
            check.admit(&tree_path, is_folder)?;

            attributes.owner = attributes.owner.filter(|_| is_data);
            let kind = match kind {
                StreamKind::Folder => EntryKind::Folder,
                StreamKind::Link { target } => {
                    attributes.modified = None;
                    EntryKind::Link { target: Bytes(target.into_os_string().into_encoded_bytes()) }
                }
                StreamKind::File(file) => {
                    let content = self
                        .put_file((file.open)()?, class)
                        .map_err(|error| error.at(&path))?;
                    let same_as = file
                        .link_id
                        .map(|id| {
                            first_paths.entry(id).or_insert_with(|| tree_path.clone()).clone()
                        })
                        .filter(|first| *first != tree_path);
                    EntryKind::File { content, same_as }
                }
            };

            let fingerprint = None;
            tree.push(Entry { path: tree_path, attributes, kind }, fingerprint)?;
        }

        let (stored, _leaves) = tree.finish(agent, folder)?;
        Ok(stored)
    }

    /// Returns the largest size in bytes that a new snapshot of `agent` may have. This exceeds the
    /// [room](Self::room) by the kept snapshot with which it could share the most chunks.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn room_for(&self, agent: Option<&Name>) -> Result<u64, ContentError> {
        let shared = self
            .owners()?
            .into_values()
            .flatten()
            .filter_map(|id| self.root(id).ok())
            .filter(|root| root.agent.as_ref() == agent)
            .map(|root| root.size)
            .max();

        Ok(self.room()?.saturating_add(shared.unwrap_or(0)))
    }
}

/// Joins chunks, without copying a single one.
fn join(chunks: Vec<Vec<u8>>) -> Vec<u8> {
    match <[Vec<u8>; 1]>::try_from(chunks) {
        Ok([chunk]) => chunk,
        Err(chunks) => chunks.concat(),
    }
}

fn corrupt(id: ObjectId) -> io::Error {
    io::Error::other(ContentError::Corrupt(id))
}
