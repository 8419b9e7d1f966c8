//! Reads folders and files into the store.
//!
//! A scan first lists all files, and then stores them in the order of their paths. The result is a
//! *tree*, whose file list is split into pages called *leaves*. For an agent's data folder, the
//! scan also leaves a *record* with a *fingerprint* (a hash of the metadata) for each file, so that
//! the next scan reads only the files whose fingerprints have changed. With a [`FolderWatch`], it
//! does not even list the others.
//!
//! A program is paused while a consistent snapshot of its folder is taken. To shorten the pause,
//! the folder can be *frozen*: see `freeze`.

mod estimate;
mod fingerprint_file;
mod freeze;
mod merge;
mod source;
mod unsaved;
#[cfg_attr(not(target_os = "linux"), path = "scan/no_watch.rs")]
mod watch;

use std::{
    collections::BTreeMap,
    fs,
    io::{self, ErrorKind},
    mem,
    path::Path,
    sync::{Arc, atomic::Ordering},
};

use covey_os::clock;
use covey_types::{ContentId, Name, Wall};

use self::{
    fingerprint_file::FingerprintFile,
    source::{CountedReader, ScannedPlaces},
    watch::WatchedScan,
};
pub use self::{
    freeze::{FirstPass, FirstPassOutcome, FrozenFolder},
    source::{CopyProgress, ScanSource},
    watch::FolderWatch,
};
use crate::{
    ContentError, ContentStore, FileProxy, StoredFolder,
    builder::TreeBuilder,
    disk::{self, FileId, FolderHandle, Stat, StatKind},
    file_proxy::ProxySession,
    incremental::VersionSource,
    index::Class,
    open_entry::{OpenEntry, Source},
    page::{Attributes, Entry, EntryKind, FileContent},
    path::{Bytes, TreePath},
    record::FolderRecord,
    record_cache::RecordReader,
    walk::{self, DiskEntry},
};

/// Minimum size in bytes of a previous version that is worth comparing a changed file with.
const MIN_COMPARED_SIZE: u64 = 512 << 10;

/// Scan of a folder whose files are listed, but not read yet.
#[derive(Debug)]
pub(crate) struct Scan {
    store: ContentStore,
    folder: FolderHandle,
    /// Privileged helper process. If there is one, files are listed and opened through it.
    proxy: Option<ProxySession>,
    /// Folders and files elsewhere on the computer that count as parts of `folder`.
    places: Option<ScannedPlaces>,
    /// File in which the record survives a restart of the node.
    fingerprint_file: Option<FingerprintFile>,
    progress: Arc<CopyProgress>,
    /// Device and inode of `folder`.
    identity: Option<FileId>,
    /// Agent and folder attributes, if this is a data folder.
    data: Option<(Name, Attributes)>,
    /// All entries, or with a watch only those that may differ from the previous tree.
    disk_entries: Vec<DiskEntry>,
    watched: Option<WatchedScan>,
    /// Record of the previous scan or update, which tells us the files that are unchanged.
    previous_record: Arc<FolderRecord>,
    /// Time before the files were listed.
    pub(crate) started: Wall,
    /// Clones or copies of the changed files, if the folder was frozen. The scan then reads these
    /// instead of the folder.
    captured_files: Option<BTreeMap<TreePath, OpenEntry>>,
    /// Changed files that keep their previous entries, because a later pass reads them.
    deferred_files: Vec<TreePath>,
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
        let (agent, last_snapshot) = (None, None);
        let exclude = &[];
        Ok(Scan::new(self, path, agent, exclude, last_snapshot)?
            .finish()?
            .content)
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
        let source = ScanSource { proxy, ..ScanSource::new(path) };
        let (agent, last_snapshot) = (None, None);
        let stored = Scan::list_source(self, source, agent, last_snapshot)?.finish()?;
        Ok(stored.content)
    }

    /// Stores an agent's data folder. Unlike with [`put_tree`](Self::put_tree), the tree records
    /// the agent's name and the files' owners.
    ///
    /// The new tree may be evicted at any time. To prevent that, take a [guard](Self::guard) before
    /// this call, and hold it until you [keep](Self::keep) the tree.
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
        Scan::list_source(self, source, Some(agent), last)?.finish()
    }

    /// Stores bytes as a tree with one file.
    ///
    /// # Errors
    ///
    /// See [`ContentError`].
    pub fn put_bytes(&self, name: &str, bytes: &[u8]) -> Result<ContentId, ContentError> {
        let _guard = self.guard();
        let path = TreePath::default().join(name.as_ref());
        let kind = EntryKind::File { content: self.put_file(bytes, Class::Cached)?, same_as: None };
        let attributes = Attributes { mode: 0o644, modified: Some(0), ..Attributes::default() };

        let mut tree = TreeBuilder::new(self, Class::Cached);
        let fingerprint = None;
        tree.push(Entry { path, attributes, kind }, fingerprint)?;

        let (agent, folder_attributes) = (None, None);
        let (stored, _leaves) = tree.finish(agent, folder_attributes)?;
        Ok(stored.content)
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
        Self::list_source(store, ScanSource { exclude, ..ScanSource::new(path) }, agent, last)
    }

    /// Lists the files of `source`, and finds the record of the previous scan.
    fn list_source(
        store: &ContentStore,
        source: ScanSource<'_>,
        agent: Option<&Name>,
        last: Option<ContentId>,
    ) -> Result<Self, ContentError> {
        let ScanSource { folder: path, exclude, proxy, .. } = source;
        let started = clock::wall();
        let with_path = |error: io::Error| ContentError::from(error).at(path);

        let mut real_path = fs::canonicalize(path).map_err(with_path)?;
        let stat = Stat::at(&real_path).map_err(with_path)?;
        let extended = disk::extended_attributes(&real_path).map_err(with_path)?;
        let has_owner = true;
        let attributes = Attributes { modified: None, ..attributes(&stat, extended, has_owner) };

        // A single file is scanned as if it were the only entry of its folder.
        let mut single_file = None;
        if stat.kind != StatKind::Folder {
            let name = TreePath::default().join(real_path.file_name().unwrap_or_default());
            let same_as = None;
            single_file = Some(DiskEntry::new(name, stat, same_as));
            real_path.pop();
        }

        let folder = FolderHandle::open(&real_path).map_err(with_path)?;
        let proxy = proxy.map(|proxy| proxy.session(folder.path())).transpose()?;

        let identity = folder.root().stat().map_err(with_path)?.id();

        // A record with fingerprints lets us skip unchanged files. Without one, the last snapshot
        // at least lets us reuse the unchanged chunks of large files.
        let fingerprint_file = source.fingerprint_file.map(FingerprintFile::new).transpose()?;
        let record = match &fingerprint_file {
            Some(file) => file.record(store),
            None if last.is_some() => store.record(identity),
            None => None,
        };
        let previous_record = match (record, last) {
            (Some(record), _) => record,
            (None, Some(last)) => Arc::new(store.record_of_tree(last)?),
            (None, None) => Arc::default(),
        };

        let data = agent.map(|agent| (agent.clone(), attributes));
        let mut scan = Self {
            store: store.clone(),
            folder,
            proxy,
            places: None,
            fingerprint_file,
            progress: source.progress.cloned().unwrap_or_default(),
            identity,
            data,
            disk_entries: Vec::new(),
            watched: None,
            previous_record,
            started,
            captured_files: None,
            deferred_files: Vec::new(),
        };

        scan.watched = WatchedScan::list(&mut scan, source);
        if scan.watched.is_none() {
            scan.disk_entries = match (single_file, &scan.proxy) {
                (Some(file), _) => vec![file],
                (None, Some(proxy)) => proxy.walk(&scan.folder, exclude)?,
                (None, None) => walk::walk(&scan.folder, exclude)?,
            };
            scan.places = ScannedPlaces::merge(source, &mut scan.disk_entries)?;
            scan.disk_entries.retain(|file| file.stat.kind != StatKind::Special);
        }

        Ok(scan)
    }

    /// Reads the changed files, and stores the tree.
    pub(crate) fn finish(mut self) -> Result<StoredFolder, ContentError> {
        if self.data.is_some() {
            self.sync_changes()?;
        }

        let store = self.store.clone();
        let class = self.class();
        let mut tree = TreeBuilder::new(&store, class);
        let fingerprinted_bytes = match self.watched.as_mut().and_then(WatchedScan::take_replaced) {
            Some(replaced) => self.merge_entries(&mut tree, &replaced)?,
            None => self.add_entries(&mut tree)?,
        };

        // Fails if the folder was renamed or replaced during the scan, because its files would then
        // seem to have vanished.
        if self.captured_files.is_none() && Stat::at(self.folder.path())?.id() != self.identity {
            return Err(ContentError::Io(ErrorKind::NotFound.into()).at(self.folder.path()));
        }

        let (agent, attributes) = self.data.clone().unzip();
        let (stored, leaves) = tree.finish(agent, attributes)?;
        let record = if let Some(file) = &self.fingerprint_file {
            file.remember(&store, leaves, fingerprinted_bytes)
        } else if class == Class::Data {
            store.remember(FolderRecord { folder: self.identity, is_written: false, leaves })
        } else {
            return Ok(stored);
        };

        if let Some(watched) = &self.watched {
            watched.conclude(&self, stored.content, &record);
        }
        Ok(stored)
    }

    /// Adds all listed files to `tree`. Returns the total size of the files that got a new
    /// fingerprint.
    fn add_entries(&mut self, tree: &mut TreeBuilder<'_>) -> Result<u64, ContentError> {
        let store = self.store.clone();
        let class = self.class();
        let previous_record = Arc::clone(&self.previous_record);
        let disk_entries = mem::take(&mut self.disk_entries);
        let mut reader = RecordReader::new(&store, &previous_record);
        let mut linked_contents = BTreeMap::new();

        let total_bytes = disk_entries.iter().map(DiskEntry::file_size).sum();
        let mut done_bytes = 0;
        let mut fingerprinted_bytes = 0;
        self.progress.total_bytes.store(total_bytes, Ordering::Relaxed);

        let mut rest = disk_entries.as_slice();
        while let [file, tail @ ..] = rest {
            self.progress.done_bytes.store(done_bytes, Ordering::Relaxed);

            // Reuses a whole leaf of the previous tree if its files are unchanged and its objects
            // are still stored. A leaf that ended only because the tree did (it is not "closed")
            // must still be the last one.
            if tree.is_between_leaves()
                && let Some(leaf) = previous_record.unchanged_leaf(rest)
                && (leaf.is_closed || leaf.fingerprints.len() == rest.len())
                && store.has_all(vec![leaf.child.reference()], class)?
            {
                rest = rest.get(leaf.fingerprints.len()..).unwrap_or_default();
                done_bytes += leaf.totals.size;
                tree.push_leaf(Arc::clone(leaf));
                continue;
            }

            rest = tail;
            fingerprinted_bytes += self.add_entry(tree, file, &mut reader, &mut linked_contents)?;
            done_bytes += file.file_size();
        }

        self.progress.done_bytes.store(total_bytes, Ordering::Relaxed);
        Ok(fingerprinted_bytes)
    }

    /// Adds one file to `tree`. Returns its size if it got a new fingerprint, and 0 otherwise.
    fn add_entry(
        &mut self,
        tree: &mut TreeBuilder<'_>,
        file: &DiskEntry,
        reader: &mut RecordReader<'_>,
        linked_contents: &mut BTreeMap<FileId, FileContent>,
    ) -> Result<u64, ContentError> {
        // Reuses the previous entry if the file is unchanged and its objects are still stored.
        let previous = reader.entry(file)?;
        let is_current = previous.as_ref().is_some_and(|previous| previous.is_current);
        let entry = match previous.map(|previous| previous.entry) {
            Some(entry)
                if is_current && self.store.has_all(entry.references(), self.class())? =>
            {
                Some(entry)
            }
            previous => self.store_entry(file, previous.as_ref(), linked_contents)?,
        };

        // A file that changed very recently gets no fingerprint, because another write within the
        // same tick of the file system's clock would go unnoticed.
        let is_settled = is_current || file.is_older_than(self.started);
        let fingerprint = if is_settled { file.fingerprint } else { None };
        if let Some(entry) = entry {
            tree.push(entry, fingerprint)?;
        }

        Ok(if fingerprint.is_some() && !is_current {
            file.file_size()
        } else {
            0
        })
    }

    /// Syncs the files that are about to get a new fingerprint.
    ///
    /// A write through `mmap` updates a file's times only if the memory page was clean. If we left
    /// dirty pages, the program could change them without changing the fingerprint, and later scans
    /// would miss the change.
    fn sync_changes(&self) -> io::Result<()> {
        let files: Vec<&DiskEntry> = self
            .disk_entries
            .iter()
            .filter(|file| self.gets_new_fingerprint(file))
            .take(disk::MAX_SINGLE_SYNCS + 1)
            .collect();

        if files.len() > disk::MAX_SINGLE_SYNCS {
            if let Some(places) = &self.places {
                places.sync()?;
            }
            return disk::sync_volume(self.folder.path());
        }

        for file in files {
            // A file that cannot be opened is skipped here; `open` reports the error later.
            if let Ok(Some(OpenEntry { source: Source::File(handle), .. })) = self.open(file) {
                handle.sync_data()?;
            }
        }

        Ok(())
    }

    /// Returns the entries that [`Self::finish`] will open, unless the store has lost others.
    fn changed_entries(&self) -> impl Iterator<Item = &DiskEntry> {
        self.disk_entries
            .iter()
            .filter(|file| !self.previous_record.is_current(file))
    }

    fn gets_new_fingerprint(&self, file: &DiskEntry) -> bool {
        file.stat.kind == StatKind::File
            && file.is_older_than(self.started)
            && !self.previous_record.is_current(file)
    }

    fn class(&self) -> Class {
        if self.data.is_some() {
            Class::Data
        } else {
            Class::Cached
        }
    }

    /// Stores a file, and returns its entry; `None` if the file has vanished. `previous` is its
    /// earlier version. `linked_contents` caches the contents of large files with hard links, so
    /// that each is read once.
    fn store_entry(
        &mut self,
        file: &DiskEntry,
        previous: Option<&Entry>,
        linked_contents: &mut BTreeMap<FileId, FileContent>,
    ) -> Result<Option<Entry>, ContentError> {
        if self.deferred_files.contains(&file.path) {
            return Ok(previous.cloned());
        }

        let open_entry = match &mut self.captured_files {
            Some(captured_files) => {
                // Unchanged files were not captured. We get here for one only if its stored copy is
                // gone. It is too late to read it from the disk, because the program has resumed.
                let captured = captured_files.remove(&file.path).ok_or_else(|| {
                    io::Error::other("a part of the previous snapshot was lost meanwhile")
                })?;
                Some(captured)
            }
            None => self.open(file)?,
        };

        let Some(OpenEntry { extended, source }) = open_entry else {
            return Ok(None);
        };

        let kind = self
            .store_source(file, source, previous, linked_contents)
            .map_err(|error| error.at(&self.folder.path().join(file.path.to_path())))?;
        let attributes = attributes(&file.stat, extended, self.data.is_some());

        Ok(Some(Entry { path: file.path.clone(), attributes, kind }))
    }

    /// Stores the content of the open `file` in the cheapest way. The parameters are those of
    /// `store_entry`.
    fn store_source(
        &self,
        file: &DiskEntry,
        source: Source,
        previous: Option<&Entry>,
        linked_contents: &mut BTreeMap<FileId, FileContent>,
    ) -> Result<EntryKind, ContentError> {
        let class = self.class();
        let link_id = if file.stat.has_hard_links() {
            file.stat.id()
        } else {
            None
        };
        let linked_content = link_id.and_then(|id| linked_contents.get(&id));
        let previous_parts = match previous.and_then(Entry::content) {
            Some(FileContent::Parts(parts)) if parts.size() >= MIN_COMPARED_SIZE => Some(parts),
            _ => None,
        };

        let content = match (source, linked_content) {
            (Source::Folder, _) => return Ok(EntryKind::Folder),
            (Source::Link(target), _) => return Ok(EntryKind::Link { target }),
            (Source::File(_) | Source::Bytes(_), Some(content)) => content.clone(),
            (Source::Bytes(bytes), None) => match previous_parts {
                Some(parts) => {
                    self.store.put_version(VersionSource::Bytes(&bytes), parts, class)?
                }
                None => self.store.put_file(bytes.as_slice(), class)?,
            },
            (Source::File(reader), None) => {
                if let Some(parts) = previous_parts {
                    self.store.put_version(VersionSource::File(&reader), parts, class)?
                } else {
                    let counted = CountedReader { reader, progress: &self.progress };
                    self.store.put_file(counted, class)?
                }
            }
        };

        if let Some(id) = link_id
            && matches!(content, FileContent::Parts(_))
        {
            linked_contents.insert(id, content.clone());
        }

        Ok(EntryKind::File { content, same_as: file.same_as.clone() })
    }

    /// Opens a file; `None` if it has vanished. A vanished folder still gets an entry, because it
    /// may be created again and the listed files below it need a parent.
    fn open(&self, file: &DiskEntry) -> Result<Option<OpenEntry>, ContentError> {
        if let Some(watched) = &self.watched {
            watched.drain();
        }

        let path = self.folder.path().join(file.path.to_path());
        let kind = file.stat.kind;
        let opened_outside = self.places.as_ref().and_then(|places| places.open(file));
        let result = match (opened_outside, &self.proxy) {
            (Some(result), _) => result,
            (None, Some(proxy)) => proxy.open(&file.path, kind),
            (None, None) => OpenEntry::open(&self.folder, &file.path, kind),
        };

        match result {
            Ok(entry) => Ok(Some(entry)),
            Err(error) if !walk::has_vanished(&error) => Err(ContentError::from(error).at(&path)),
            Err(_) if kind == StatKind::Folder => {
                Ok(Some(OpenEntry { extended: Vec::new(), source: Source::Folder }))
            }
            Err(_) => Ok(None),
        }
    }
}

/// Returns the attributes of an entry; the owner is included only if `has_owner` is set.
fn attributes(stat: &Stat, extended: Vec<(Bytes, Bytes)>, has_owner: bool) -> Attributes {
    let owner = if has_owner {
        stat.inode.map(|inode| inode.owner)
    } else {
        None
    };
    if stat.kind == StatKind::Link {
        return Attributes { mode: 0o777, modified: None, owner, extended };
    }

    Attributes { mode: stat.mode, modified: Some(stat.modified), owner, extended }
}
