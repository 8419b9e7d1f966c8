//! Reads folders and files into the store.

mod estimate;
mod source;
mod stamp_file;

use std::{
    cmp::Reverse,
    collections::BTreeMap,
    fs,
    io::{self, ErrorKind, Read as _},
    mem,
    path::Path,
    sync::{Arc, atomic::Ordering},
};

use covey_os::clock;
use covey_types::{ContentId, Name, Wall};

pub use self::source::{CopyProgress, ScanSource};
use self::{
    source::{CountedReader, ScannedPlaces},
    stamp_file::StampFile,
};
use crate::{
    ContentError, ContentStore, EvictionGuard, FileProxy, StoredFolder,
    builder::TreeBuilder,
    disk::{self, FileId, FolderHandle, Stat, StatKind},
    file_proxy::ProxySession,
    incremental::LARGE_FILE_SIZE,
    index::Class,
    open_entry::{OpenEntry, Source},
    page::{Attributes, Entry, EntryKind, FileContent},
    path::{Bytes, TreePath},
    record::FolderRecord,
    record_cache::RecordReader,
    walk::{self, DiskEntry},
};

/// Maximum number of changed files that a frozen folder captures. Each takes a file descriptor, or
/// up to one chunk of memory.
const MAX_CAPTURED_FILES: usize = 128;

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
    Captured(Box<Scan>),
}

/// Scan of a folder whose files are listed, but not read yet.
#[derive(Debug)]
pub(crate) struct Scan {
    store: ContentStore,
    folder: FolderHandle,
    /// Proxy that lists and opens the files in place of `folder`.
    proxy: Option<ProxySession>,
    places: Option<ScannedPlaces>,
    stamp_file: Option<StampFile>,
    progress: Arc<CopyProgress>,
    identity: Option<FileId>,
    /// Agent and folder attributes, if this is a data folder.
    data: Option<(Name, Attributes)>,
    disk_entries: Vec<DiskEntry>,
    /// Record of the previous scan or update, by which unchanged files are skipped.
    previous_record: Arc<FolderRecord>,
    /// Time before the files were listed.
    pub(crate) started: Wall,
    /// Clones or copies of the changed files, if the folder was frozen. The scan then reads these
    /// in place of the folder.
    captured_files: Option<BTreeMap<TreePath, OpenEntry>>,
}

impl ContentStore {
    /// Stores a folder or a file, and returns its id.
    ///
    /// Files that vanish meanwhile are left out, and so are sockets, pipes and devices. The owners
    /// of the files are not stored.
    ///
    /// # Errors
    ///
    /// See [`ContentError`].
    pub fn put_tree(&self, path: &Path) -> Result<ContentId, ContentError> {
        let _guard = self.guard();
        Ok(Scan::new(self, path, None, &[], None)?.finish()?.content)
    }

    /// Does the same as [`put_tree`](Self::put_tree), with the rights of `proxy` if there is one.
    ///
    /// # Errors
    ///
    /// See [`ContentError`].
    pub fn put_tree_through(
        &self,
        proxy: Option<&FileProxy>,
        path: &Path,
    ) -> Result<ContentId, ContentError> {
        let _guard = self.guard();
        Ok(Scan::of(self, ScanSource { proxy, ..ScanSource::new(path) }, None, None)?
            .finish()?
            .content)
    }

    /// Stores the data folder of an agent as [`put_tree`](Self::put_tree) stores other folders. The tree
    /// names the agent, and the owners of the files. It is freed unless it is [kept](Self::keep) under a
    /// [guard](Self::guard) from before this call.
    ///
    /// `exclude` has glob patterns of paths relative to the folder, such as `cache/**`. `last` is
    /// the previous snapshot of the folder; without it, all files are read. With it, a file is read
    /// only if its size, access rights or times have changed since this store last read or wrote
    /// the folder.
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
        self.scan_data(agent, ScanSource { exclude, ..ScanSource::new(folder) }, last)
    }

    /// Does the same as [`put_data`](Self::put_data), for any source.
    ///
    /// # Errors
    ///
    /// See [`ContentError`].
    pub fn scan_data(
        &self,
        agent: &Name,
        source: ScanSource<'_>,
        last: Option<ContentId>,
    ) -> Result<StoredFolder, ContentError> {
        let _guard = self.guard();
        Scan::of(self, source, Some(agent), last)?.finish()
    }

    /// Does the part of [`scan_data`](Self::scan_data) that needs the program to be
    /// paused. Where the file system has reflinks, large files are cloned, and
    /// [`FrozenFolder::store`] reads the clones.
    ///
    /// # Errors
    ///
    /// See [`ContentError`].
    pub fn freeze_data(
        &self,
        agent: &Name,
        source: ScanSource<'_>,
        last: Option<ContentId>,
    ) -> Result<FrozenFolder, ContentError> {
        let _guard = self.guard();
        let mut scan = Scan::of(self, source, Some(agent), last)?;
        // With a start time of zero, no file gets a new stamp. A new stamp needs a sync, which
        // would prolong the pause of the program.
        scan.started = Wall(0);
        scan.captured_files = scan.capture_changes()?;
        let state = match scan.captured_files {
            Some(_) => FrozenState::Captured(Box::new(scan)),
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
        matches!(self.state, FrozenState::Captured(_))
    }

    /// Stores the files as they were when the folder was frozen.
    ///
    /// # Errors
    ///
    /// See [`ContentError`].
    pub fn store(self) -> Result<StoredFolder, ContentError> {
        match self.state {
            FrozenState::Stored(stored) => Ok(stored),
            FrozenState::Captured(scan) => scan.finish(),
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
        Self::of(store, ScanSource { exclude, ..ScanSource::new(path) }, agent, last)
    }

    fn of(
        store: &ContentStore,
        source: ScanSource<'_>,
        agent: Option<&Name>,
        last: Option<ContentId>,
    ) -> Result<Self, ContentError> {
        let ScanSource { folder: path, exclude, proxy, .. } = source;
        let started = clock::wall();
        let with_path = |error: io::Error| ContentError::from(error).at(path);
        let mut folder = fs::canonicalize(path).map_err(with_path)?;
        let stat = Stat::at(&folder).map_err(with_path)?;
        let attributes = Attributes {
            modified: None,
            ..attributes(&stat, disk::extended_attributes(&folder).map_err(with_path)?, true)
        };
        let mut single_file = None;
        if stat.kind != StatKind::Folder {
            let name = TreePath::default().join(folder.file_name().unwrap_or_default());
            single_file = Some(DiskEntry::new(name, stat, None));
            folder.pop();
        }
        let folder = FolderHandle::open(&folder).map_err(with_path)?;
        let proxy = proxy.map(|proxy| proxy.session(folder.path())).transpose()?;
        let mut disk_entries = match (single_file, &proxy) {
            (Some(file), _) => vec![file],
            (None, Some(proxy)) => proxy.walk(&folder, exclude)?,
            (None, None) => walk::walk(&folder, exclude)?,
        };
        let places = ScannedPlaces::merge(source, &mut disk_entries)?;
        disk_entries.retain(|file| file.stat.kind != StatKind::Special);
        let identity = folder.root().stat().map_err(with_path)?.id();

        let stamp_file = source.stamp_file.map(StampFile::new).transpose()?;
        let record = match &stamp_file {
            Some(file) => file.record(store),
            None => last.and(store.record(identity)),
        };
        let previous_record = match (record, last) {
            (Some(record), _) => record,
            (None, Some(last)) => Arc::new(store.record_of_tree(last)?),
            (None, None) => Arc::default(),
        };

        let data = agent.map(|agent| (agent.clone(), attributes));
        Ok(Self {
            store: store.clone(),
            folder,
            proxy,
            places,
            stamp_file,
            progress: source.progress.cloned().unwrap_or_default(),
            identity,
            data,
            disk_entries,
            previous_record,
            started,
            captured_files: None,
        })
    }

    /// Reads the changed files, and stores the tree.
    pub(crate) fn finish(mut self) -> Result<StoredFolder, ContentError> {
        if self.data.is_some() {
            self.sync_changes()?;
        }
        let store = self.store.clone();
        let previous_record = Arc::clone(&self.previous_record);
        let disk_entries = mem::take(&mut self.disk_entries);
        let class = self.class();
        let mut tree = TreeBuilder::new(&store, class);
        let mut reader = RecordReader::new(&store, &previous_record);
        let mut linked_contents = BTreeMap::new();
        let mut rest = disk_entries.as_slice();
        let total_bytes = disk_entries.iter().map(DiskEntry::file_size).sum();
        let (mut done_bytes, mut stamped_bytes) = (0, 0);
        self.progress.total_bytes.store(total_bytes, Ordering::Relaxed);

        while let [file, tail @ ..] = rest {
            self.progress.done_bytes.store(done_bytes, Ordering::Relaxed);
            // Reuses a whole leaf of the previous tree if its files are unchanged and its objects
            // are still stored.
            if tree.is_between_leaves()
                && let Some(leaf) = previous_record.unchanged_leaf(rest)
                && (leaf.is_closed || leaf.stamps.len() == rest.len())
                && store.has_all(vec![leaf.child.reference()], class)?
            {
                rest = rest.get(leaf.stamps.len()..).unwrap_or_default();
                done_bytes += leaf.totals.size;
                tree.push_leaf(leaf.clone());
                continue;
            }
            rest = tail;
            let previous = reader.entry(file)?;
            let is_current = previous.as_ref().is_some_and(|previous| previous.is_current);
            let entry = match previous.map(|previous| previous.entry) {
                Some(entry) if is_current && store.has_all(entry.references(), class)? => {
                    Some(entry)
                }
                previous => self.read(file, previous.as_ref(), &mut linked_contents)?,
            };
            let stamp = file.stamp.filter(|_| is_current || file.is_older_than(self.started));
            entry.map_or(Ok(()), |entry| tree.push(entry, stamp))?;

            done_bytes += file.file_size();
            stamped_bytes += if stamp.is_some() && !is_current { file.file_size() } else { 0 };
        }
        self.progress.done_bytes.store(total_bytes, Ordering::Relaxed);

        // Fails if the folder was renamed or replaced during the scan, because its files would then
        // seem to have vanished.
        if self.captured_files.is_none() && Stat::at(self.folder.path())?.id() != self.identity {
            return Err(
                ContentError::from(io::Error::from(ErrorKind::NotFound)).at(self.folder.path())
            );
        }
        let (agent, attributes) = self.data.unzip();
        let (stored, leaves) = tree.finish(agent, attributes)?;
        if let Some(file) = &self.stamp_file {
            file.remember(&store, leaves, stamped_bytes);
        } else if class == Class::Data {
            store.remember(FolderRecord { folder: self.identity, is_written: false, leaves });
        }
        Ok(stored)
    }

    /// Syncs the files that get a new stamp. A write to mapped memory updates the times of a file
    /// only if the memory page was clean, so without the sync such a write could go unnoticed.
    fn sync_changes(&self) -> io::Result<()> {
        let gets_stamp = |file: &&DiskEntry| {
            file.stat.kind == StatKind::File
                && file.is_older_than(self.started)
                && !self.previous_record.is_current(file)
        };
        let files = self.disk_entries.iter().filter(gets_stamp);
        if files.clone().nth(disk::MAX_SINGLE_SYNCS).is_some() {
            self.places.iter().try_for_each(ScannedPlaces::sync)?;
            return disk::sync_volume(self.folder.path());
        }
        for file in files {
            // A file that cannot be opened is skipped here; `open` reports the error later.
            if let Ok(Some(OpenEntry { source: Source::File(file), .. })) = self.open(file) {
                file.sync_data()?;
            }
        }
        Ok(())
    }

    fn class(&self) -> Class {
        if self.data.is_some() { Class::Data } else { Class::Cached }
    }

    /// Stores a file, and returns its entry; `None` if the file has vanished. `previous` is its
    /// earlier version. `linked_contents` caches the contents of large files with hard links, so
    /// that each is read once.
    fn read(
        &mut self,
        file: &DiskEntry,
        previous: Option<&Entry>,
        linked_contents: &mut BTreeMap<FileId, FileContent>,
    ) -> Result<Option<Entry>, ContentError> {
        let open_entry = match &mut self.captured_files {
            Some(captured_files) => {
                let lost_error =
                    || io::Error::other("a part of the previous snapshot was lost meanwhile");
                Some(captured_files.remove(&file.path).ok_or_else(lost_error)?)
            }
            None => self.open(file)?,
        };
        let Some(OpenEntry { extended, source }) = open_entry else { return Ok(None) };
        let store = &self.store;
        let class = self.class();
        let id = file.stat.id().filter(|_| file.stat.has_hard_links());
        let to_file_kind = |content: Result<FileContent, ContentError>| {
            let content =
                content.map_err(|error| error.at(&self.folder.path().join(file.path.to_path())))?;
            Ok::<_, ContentError>(EntryKind::File { content, same_as: file.same_as.clone() })
        };
        let kind = match (
            source,
            id.and_then(|id| linked_contents.get(&id)),
            previous.and_then(Entry::content),
        ) {
            (Source::Folder, ..) => EntryKind::Folder,
            (Source::Link(target), ..) => EntryKind::Link { target },
            (Source::File(_) | Source::Bytes(_), Some(content), _) => {
                to_file_kind(Ok(content.clone()))?
            }
            (Source::File(source), None, Some(FileContent::Parts(parts)))
                if parts.size() >= LARGE_FILE_SIZE =>
            {
                to_file_kind(store.put_version(&source, parts, class))?
            }
            (Source::File(source), None, _) => {
                to_file_kind(store.put_file(CountedReader(source, &self.progress), class))?
            }
            (Source::Bytes(source), None, _) => to_file_kind(store.put_file(&*source, class))?,
        };
        if let (Some(id), EntryKind::File { content: content @ FileContent::Parts(_), .. }) =
            (id, &kind)
        {
            linked_contents.insert(id, content.clone());
        }
        let attributes = attributes(&file.stat, extended, self.data.is_some());
        Ok(Some(Entry { path: file.path.clone(), attributes, kind }))
    }

    /// Opens a file; `None` if it has vanished. A vanished folder still gets an entry, because it
    /// may be created again and the listed files below it need a parent.
    fn open(&self, file: &DiskEntry) -> Result<Option<OpenEntry>, ContentError> {
        let path = self.folder.path().join(file.path.to_path());
        let kind = file.stat.kind;
        let in_place = self.places.as_ref().and_then(|places| places.open(file));
        let result = match (in_place, &self.proxy) {
            (Some(result), _) => result,
            (None, Some(proxy)) => proxy.open(&file.path, kind),
            (None, None) => OpenEntry::open(&self.folder, &file.path, kind),
        };
        match result {
            Err(error) if walk::has_vanished(&error) => {
                let folder = OpenEntry { extended: Vec::new(), source: Source::Folder };
                Ok(Some(folder).filter(|_| kind == StatKind::Folder))
            }
            result => result.map(Some).map_err(|error| ContentError::from(error).at(&path)),
        }
    }

    /// Captures all changed files: large ones as reflink clones, and the others as bytes in memory.
    /// Returns `None` if that is impossible, or would save no time.
    fn capture_changes(&self) -> Result<Option<BTreeMap<TreePath, OpenEntry>>, ContentError> {
        if self.disk_entries.iter().all(|file| file.stat.size < LARGE_FILE_SIZE) {
            return Ok(None);
        }
        let changed_files =
            self.disk_entries.iter().filter(|file| !self.previous_record.is_current(file));
        let mut changed_files: Vec<&DiskEntry> =
            changed_files.take(MAX_CAPTURED_FILES + 1).collect();
        // The largest file comes first, so that a file system without reflinks is detected before
        // anything is copied.
        changed_files.sort_by_key(|file| Reverse(file.stat.size));
        if changed_files.len() > MAX_CAPTURED_FILES
            || changed_files.first().is_none_or(|file| file.stat.size < LARGE_FILE_SIZE)
        {
            return Ok(None);
        }
        let mut captured_files = BTreeMap::new();
        for file in changed_files {
            let Some(mut open_entry) = self.open(file)? else { return Ok(None) };
            if let Source::File(source) = &mut open_entry.source {
                open_entry.source = if file.stat.size <= ContentStore::MAX_OBJECT_LEN as u64 {
                    let mut bytes = Vec::new();
                    source.read_to_end(&mut bytes)?;
                    Source::Bytes(bytes)
                } else if let Some(clone) = disk::clone_file(source, &self.store.0.folder) {
                    Source::File(clone)
                } else {
                    return Ok(None);
                };
            }
            captured_files.insert(file.path.clone(), open_entry);
        }
        let leaves =
            self.previous_record.leaves.iter().map(|leaf| leaf.child.reference()).collect();
        Ok(self.store.has_all(leaves, Class::Data)?.then_some(captured_files))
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
