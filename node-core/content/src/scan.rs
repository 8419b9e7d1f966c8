//! Reads folders and files into the store.

use std::{
    cmp::Reverse,
    collections::BTreeMap,
    fs::{self, File},
    io::{self, ErrorKind, Read as _},
    mem,
    path::{Path, PathBuf},
    sync::Arc,
};

use covey_os::clock;
use covey_types::{ContentId, Name, Wall};

use crate::{
    ContentError, ContentStore, EvictionGuard, StoredFolder,
    builder::TreeBuilder,
    disk::{self, FileId, Stat, StatKind},
    index::Class,
    page::{Attributes, Entry, EntryKind, FileContent},
    path::{Bytes, TreePath},
    record::FolderRecord,
    record_cache::RecordReader,
    version::LARGE,
    walk::{self, Found},
};

/// Maximum number of changed files that a frozen folder holds: each takes a descriptor, or up to a chunk of memory.
const MAX_HELD: usize = 128;

/// State of a data folder at one instant, which later writes do not change.
#[derive(Debug)]
pub struct FrozenFolder {
    state: FrozenState,
    _guard: EvictionGuard,
}

#[derive(Debug)]
enum FrozenState {
    Stored(StoredFolder),
    /// Scan that holds clones of the changed files.
    Held(Box<Scan>),
}

/// Files that were listed, and are yet to be read.
#[derive(Debug)]
pub(crate) struct Scan {
    store: ContentStore,
    folder: PathBuf,
    identity: Option<FileId>,
    /// Agent, and attributes of its data folder.
    data: Option<(Name, Attributes)>,
    found: Vec<Found>,
    earlier: Arc<FolderRecord>,
    /// Time before the files were listed.
    pub(crate) started: Wall,
    /// Changed files, if the folder itself is not read any more.
    held: Option<BTreeMap<TreePath, OpenEntry>>,
}

/// File, folder or link that is open for reading.
#[derive(Debug)]
struct OpenEntry {
    extended: Vec<(Bytes, Bytes)>,
    source: Source,
}

#[derive(Debug)]
enum Source {
    Folder,
    Link(Bytes),
    File(File),
    Bytes(Vec<u8>),
}

impl ContentStore {
    /// Stores a folder or a file, and returns its id. Files that vanish meanwhile are left out, and
    /// so are sockets, pipes and devices. The files belong to the node that restores them.
    ///
    /// # Errors
    ///
    /// See [`ContentError`].
    pub fn put_tree(&self, path: &Path) -> Result<ContentId, ContentError> {
        let _guard = self.guard();
        Ok(Scan::new(self, path, None, &[], None)?.finish()?.content)
    }

    /// Stores the data folder of an agent as [`put_tree`](Self::put_tree) stores other folders. The tree
    /// names the agent, and the owners of the files. It is freed unless it is [kept](Self::keep) under a
    /// [guard](Self::guard) from before this call.
    ///
    /// `exclude` has glob patterns of paths relative to the folder, such as `cache/**`. Without `last`, all
    /// files are read. With a tree that the folder has equalled, a file is read only if its size, access
    /// rights or times have changed since this store last read or wrote the folder.
    ///
    /// # Errors
    ///
    /// See [`ContentError`].
    pub fn put_data(
        &self,
        agent: &Name,
        folder: &Path,
        exclude: &[String],
        last: Option<ContentId>,
    ) -> Result<StoredFolder, ContentError> {
        let _guard = self.guard();
        Scan::new(self, folder, Some(agent), exclude, last)?.finish()
    }

    /// Does the part of [`put_data`](Self::put_data) that needs the program to be paused. Where the
    /// file system has reflinks, large files are cloned, and [`FrozenFolder::store`] reads the
    /// clones.
    ///
    /// # Errors
    ///
    /// See [`ContentError`].
    pub fn freeze_data(
        &self,
        agent: &Name,
        folder: &Path,
        exclude: &[String],
        last: Option<ContentId>,
    ) -> Result<FrozenFolder, ContentError> {
        let _guard = self.guard();
        let mut scan = Scan::new(self, folder, Some(agent), exclude, last)?;
        // No file gets a new stamp, which would take a sync while the program is paused.
        scan.started = Wall(0);
        scan.held = scan.hold_changes()?;
        let state = match scan.held {
            Some(_) => FrozenState::Held(Box::new(scan)),
            None => FrozenState::Stored(scan.finish()?),
        };
        Ok(FrozenFolder { state, _guard })
    }

    /// Stores bytes as a tree with one file.
    ///
    /// # Errors
    ///
    /// See [`ContentError`].
    pub fn put_bytes(&self, name: &str, bytes: &[u8]) -> Result<ContentId, ContentError> {
        let _guard = self.guard();
        let kind = EntryKind::File { content: self.put_file(bytes, Class::Cached)?, same_as: None };
        let attributes = Attributes { mode: 0o644, modified: Some(0), ..Attributes::default() };
        let mut tree = TreeBuilder::new(self, Class::Cached);
        tree.push(Entry { path: TreePath::default().join(name.as_ref()), attributes, kind }, None)?;
        Ok(tree.finish(None, None)?.0.content)
    }
}

impl FrozenFolder {
    /// Returns `true` if [`store`](Self::store) has clones to read.
    #[cfg(test)]
    pub(crate) fn has_clones(&self) -> bool {
        matches!(self.state, FrozenState::Held(_))
    }

    /// Stores the files as they were.
    ///
    /// # Errors
    ///
    /// See [`ContentError`].
    pub fn store(self) -> Result<StoredFolder, ContentError> {
        match self.state {
            FrozenState::Stored(stored) => Ok(stored),
            FrozenState::Held(scan) => scan.finish(),
        }
    }
}

impl Scan {
    /// Lists a folder or a file, or the data folder of `agent`.
    pub(crate) fn new(
        store: &ContentStore,
        path: &Path,
        agent: Option<&Name>,
        exclude: &[String],
        last: Option<ContentId>,
    ) -> Result<Self, ContentError> {
        let started = clock::wall();
        let at = |error: io::Error| ContentError::from(error).at(path);
        let mut folder = fs::canonicalize(path).map_err(at)?;
        let stat = Stat::at(&folder).map_err(at)?;
        let attributes = Attributes {
            modified: None,
            ..attributes(&stat, disk::extended(&folder).map_err(at)?, true)
        };
        let mut found = if stat.kind == StatKind::Folder {
            walk::walk(&folder, exclude)?
        } else {
            let name = TreePath::default().join(folder.file_name().unwrap_or_default());
            folder.pop();
            vec![Found::new(name, stat, None)]
        };
        found.retain(|file| file.stat.kind != StatKind::Special);
        let identity = Stat::at(&folder).map_err(at)?.id();
        let earlier = match (last, store.record(identity)) {
            (Some(_), Some(record)) => record,
            (Some(last), None) => Arc::new(store.record_of_tree(last)?),
            (None, _) => Arc::default(),
        };
        let data = agent.map(|agent| (agent.clone(), attributes));
        Ok(Self {
            store: store.clone(),
            folder,
            identity,
            data,
            found,
            earlier,
            started,
            held: None,
        })
    }

    /// Reads the changed files, and stores the tree.
    pub(crate) fn finish(mut self) -> Result<StoredFolder, ContentError> {
        if self.data.is_some() {
            self.sync_changes()?;
        }
        let store = self.store.clone();
        let earlier = Arc::clone(&self.earlier);
        let found = mem::take(&mut self.found);
        let class = self.class();
        let mut tree = TreeBuilder::new(&store, class);
        let mut reader = RecordReader::new(&store, &earlier);
        let mut linked = BTreeMap::new();
        let mut rest = found.as_slice();
        while let [file, others @ ..] = rest {
            if tree.is_between_leaves()
                && let Some(leaf) = earlier.unchanged_leaf(rest)
                && (leaf.is_closed || leaf.stamps.len() == rest.len())
                && store.has_all(vec![leaf.child.reference()], class)?
            {
                rest = rest.get(leaf.stamps.len()..).unwrap_or_default();
                tree.push_leaf(leaf.clone());
                continue;
            }
            rest = others;
            let before = reader.entry(file)?;
            let is_current = before.as_ref().is_some_and(|before| before.is_current);
            let entry = match before.map(|before| before.entry) {
                Some(entry) if is_current && store.has_all(entry.references(), class)? => {
                    Some(entry)
                }
                before => self.read(file, before.as_ref(), &mut linked)?,
            };
            let stamp = file.stamp.filter(|_| is_current || file.is_older_than(self.started));
            entry.map_or(Ok(()), |entry| tree.push(entry, stamp))?;
        }
        // All files seem to vanish from a folder that is renamed.
        if self.held.is_none() && Stat::at(&self.folder)?.id() != self.identity {
            return Err(ContentError::from(io::Error::from(ErrorKind::NotFound)).at(&self.folder));
        }
        let (agent, attributes) = self.data.unzip();
        let (stored, leaves) = tree.finish(agent, attributes)?;
        if class == Class::Data {
            store.remember(FolderRecord { folder: self.identity, is_written: false, leaves });
        }
        Ok(stored)
    }

    /// Syncs the files that get a new stamp: a write to mapped memory changes the times of a file only if its
    /// page was on the disk.
    fn sync_changes(&self) -> io::Result<()> {
        let gets_stamp = |file: &&Found| {
            file.stat.kind == StatKind::File
                && file.is_older_than(self.started)
                && !self.earlier.is_current(file)
        };
        let files = self.found.iter().filter(gets_stamp);
        if files.clone().nth(disk::MAX_SINGLE_SYNCS).is_some() {
            return disk::sync_volume(&self.folder);
        }
        for file in files {
            // The scan reports a file that cannot be opened.
            if let Ok(file) = disk::open_file(&self.folder.join(file.path.to_path())) {
                file.sync_data()?;
            }
        }
        Ok(())
    }

    fn class(&self) -> Class {
        if self.data.is_some() { Class::Data } else { Class::Cached }
    }

    /// Stores a file whose earlier version is `before`; `None` if it has vanished. `linked` has the contents
    /// of the large files with hard links that were read so far.
    fn read(
        &mut self,
        file: &Found,
        before: Option<&Entry>,
        linked: &mut BTreeMap<FileId, FileContent>,
    ) -> Result<Option<Entry>, ContentError> {
        let opened = match &mut self.held {
            Some(held) => {
                let lost =
                    || io::Error::other("a part of the previous snapshot was lost meanwhile");
                Some(held.remove(&file.path).ok_or_else(lost)?)
            }
            None => self.open(file)?,
        };
        let Some(OpenEntry { extended, source }) = opened else { return Ok(None) };
        let store = &self.store;
        let class = self.class();
        let id = file.stat.id().filter(|_| file.stat.has_hard_links());
        let stored = |content: Result<FileContent, ContentError>| {
            let content =
                content.map_err(|error| error.at(&self.folder.join(file.path.to_path())))?;
            Ok::<_, ContentError>(EntryKind::File { content, same_as: file.same_as.clone() })
        };
        let kind =
            match (source, id.and_then(|id| linked.get(&id)), before.and_then(Entry::content)) {
                (Source::Folder, ..) => EntryKind::Folder,
                (Source::Link(target), ..) => EntryKind::Link { target },
                (Source::File(_) | Source::Bytes(_), Some(content), _) => {
                    stored(Ok(content.clone()))?
                }
                (Source::File(source), None, Some(FileContent::Parts(parts)))
                    if parts.size() >= LARGE =>
                {
                    stored(store.put_version(&source, parts, class))?
                }
                (Source::File(source), None, _) => stored(store.put_file(source, class))?,
                (Source::Bytes(source), None, _) => stored(store.put_file(&*source, class))?,
            };
        if let (Some(id), EntryKind::File { content: content @ FileContent::Parts(_), .. }) =
            (id, &kind)
        {
            linked.insert(id, content.clone());
        }
        let attributes = attributes(&file.stat, extended, self.data.is_some());
        Ok(Some(Entry { path: file.path.clone(), attributes, kind }))
    }

    /// Opens a file; `None` if it has vanished. A folder stays: a new one with its name may have files.
    fn open(&self, file: &Found) -> Result<Option<OpenEntry>, ContentError> {
        let path = self.folder.join(file.path.to_path());
        let kind = file.stat.kind;
        let open = || {
            if kind == StatKind::Link {
                let target = Bytes(fs::read_link(&path)?.into_os_string().into_encoded_bytes());
                return Ok(OpenEntry { extended: Vec::new(), source: Source::Link(target) });
            }
            let is_folder = kind == StatKind::Folder;
            let source =
                if is_folder { Source::Folder } else { Source::File(disk::open_file(&path)?) };
            Ok::<_, io::Error>(OpenEntry { extended: disk::extended(&path)?, source })
        };
        match open() {
            Err(error) if walk::has_vanished(&error) => {
                let folder = OpenEntry { extended: Vec::new(), source: Source::Folder };
                Ok(Some(folder).filter(|_| kind == StatKind::Folder))
            }
            // The link is a file by now.
            Err(error) if kind == StatKind::Link && error.kind() == ErrorKind::InvalidInput => {
                Ok(None)
            }
            opened => opened.map(Some).map_err(|error| ContentError::from(error).at(&path)),
        }
    }

    /// Opens all changed files: large ones as clones, and the others as bytes. Returns `None` if that is
    /// impossible, or saves no time.
    fn hold_changes(&self) -> Result<Option<BTreeMap<TreePath, OpenEntry>>, ContentError> {
        if self.found.iter().all(|file| file.stat.size < LARGE) {
            return Ok(None);
        }
        let changed = self.found.iter().filter(|file| !self.earlier.is_current(file));
        let mut changed: Vec<&Found> = changed.take(MAX_HELD + 1).collect();
        // The first clone shows whether there are any.
        changed.sort_by_key(|file| Reverse(file.stat.size));
        if changed.len() > MAX_HELD || changed.first().is_none_or(|file| file.stat.size < LARGE) {
            return Ok(None);
        }
        let mut held = BTreeMap::new();
        for file in changed {
            let Some(mut opened) = self.open(file)? else { return Ok(None) };
            if let Source::File(source) = &mut opened.source {
                opened.source = if file.stat.size <= ContentStore::MAX_OBJECT_LEN as u64 {
                    let mut bytes = Vec::new();
                    source.read_to_end(&mut bytes)?;
                    Source::Bytes(bytes)
                } else if let Some(clone) = disk::clone_file(source, &self.store.0.folder) {
                    Source::File(clone)
                } else {
                    return Ok(None);
                };
            }
            held.insert(file.path.clone(), opened);
        }
        let leaves = self.earlier.leaves.iter().map(|leaf| leaf.child.reference()).collect();
        Ok(self.store.has_all(leaves, Class::Data)?.then_some(held))
    }
}

/// Returns the attributes of an entry.
fn attributes(stat: &Stat, extended: Vec<(Bytes, Bytes)>, has_owner: bool) -> Attributes {
    let owner = stat.inode.filter(|_| has_owner).map(|inode| inode.owner);
    if stat.kind == StatKind::Link {
        return Attributes { mode: 0o777, modified: None, owner, extended };
    }
    Attributes { mode: stat.mode, modified: Some(stat.modified), owner, extended }
}
