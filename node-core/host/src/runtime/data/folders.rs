//! Data folders of agents on the disk of this node, their catalogs, and their snapshots in the content
//! store.
//!
//! The place of an agent has the folder, the catalog, and the staged files of a snapshot. A folder is
//! replaced by renaming the staged files, which are disposable at any time.

use std::{
    collections::BTreeMap,
    fs::{self, DirEntry, File},
    io,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use covey_content::{ContentError, ContentStore, EvictionGuard, FrozenFolder, StoredFolder};
use covey_os::{
    entropy,
    folder::{create_private, remove},
    volume,
};
use covey_types::{
    ContentId, Name, NodeId, Wall,
    agent::{
        Capture, Catalog, DataOutcome, DataSnapshot, DataStart, Holder, SnapshotCause,
        SnapshotFiles, Version,
    },
};
use parking_lot::{Mutex, RwLock};

/// Data folders of this node; all methods block, except those that only read a catalog.
#[derive(Debug)]
pub(crate) struct DataFolders {
    /// Parent folder, with one place per agent.
    root: PathBuf,
    content: ContentStore,
    node: NodeId,
    wall: fn() -> Wall,
    places: Mutex<BTreeMap<Name, Arc<Place>>>,
}

/// Data of one agent. The locks are taken in the order of the fields.
#[derive(Debug, Default)]
struct Place {
    folder: Mutex<FolderUse>,
    /// Held while the staged files change.
    staging: Mutex<()>,
    /// Held while the catalog is written.
    writing: Mutex<()>,
    /// Catalog as it is on the disk.
    catalog: RwLock<Arc<Catalog>>,
}

#[derive(Debug, Default)]
struct FolderUse {
    /// `true` from the start of an instance to its last snapshot.
    has_instance: bool,
    /// Files of the last scan: the next one reads only changed files.
    scanned: Option<ContentId>,
}

/// Circumstances of a snapshot.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Occasion {
    pub(crate) cause: SnapshotCause,
    /// Start and duration of the standstill of a running program.
    pub(crate) pause: Option<(Wall, Duration)>,
    pub(crate) has_served: bool,
}

impl Occasion {
    /// Returns the circumstances of a snapshot that no instance takes.
    pub(crate) fn of(cause: SnapshotCause) -> Self {
        Self { cause, pause: None, has_served: false }
    }
}

/// Name of the data folder itself, in the place of its agent.
const FILES: &str = "files";
/// Name of the files that are ready to become the folder.
const STAGED: &str = "staged";
/// Name of a folder that is being deleted.
const DISCARDED: &str = "discarded";
const CATALOG: &str = "catalog.json";

impl DataFolders {
    /// Reads the catalogs below `root`.
    pub(crate) fn new(
        node: NodeId,
        wall: fn() -> Wall,
        root: &Path,
        content: ContentStore,
    ) -> Self {
        // Programs work in other folders.
        let root = std::path::absolute(root).unwrap_or_else(|_| root.to_owned());
        let load = |entry: DirEntry| {
            let name = Name::new(&entry.file_name().to_string_lossy().replace('+', "/")).ok()?;
            let mut catalog = read_catalog(&entry.path())?;
            if !catalog.snapshots.is_empty() && content.lacks_owner(&owner_of(&name)) {
                tracing::warn!(agent = %name, "content store has lost all snapshots");
                catalog.lose_snapshots();
            }
            let catalog = RwLock::new(Arc::new(catalog));
            Some((name, Arc::new(Place { catalog, ..Place::default() })))
        };
        let places = fs::read_dir(&root).into_iter().flatten().flatten().filter_map(load).collect();
        Self { root, content, node, wall, places: Mutex::new(places) }
    }

    /// Returns the path of an agent's data folder.
    pub(crate) fn path(&self, name: &Name) -> PathBuf {
        self.place_path(name).join(FILES)
    }

    /// Returns the catalog of an agent, which is empty if this node has nothing of it.
    pub(crate) fn catalog(&self, name: &Name) -> Arc<Catalog> {
        let place = self.places.lock().get(name).cloned();
        place.map(|place| Arc::clone(&place.catalog.read())).unwrap_or_default()
    }

    /// Returns the catalogs of all agents.
    pub(crate) fn catalogs(&self) -> Vec<(Name, Arc<Catalog>)> {
        let places = self.places.lock();
        places.iter().map(|(name, it)| (name.clone(), Arc::clone(&it.catalog.read()))).collect()
    }

    /// Returns the time of a snapshot that begins.
    pub(crate) fn now(&self) -> Wall {
        (self.wall)()
    }

    /// Protects the objects that are stored from now on, until the result is dropped.
    pub(crate) fn guard(&self) -> EvictionGuard {
        self.content.guard()
    }

    /// Returns `true` if an instance with this start continues with the folder as it is.
    pub(crate) fn has_folder_for(&self, name: &Name, start: &DataStart) -> bool {
        self.catalog(name).has_folder_for(start) && self.path(name).is_dir()
    }

    /// Makes the folder ready for an instance: as it is if it descends from `start`, and else with the
    /// files of `start`, which are in the store. The former files are snapshotted first.
    ///
    /// # Errors
    ///
    /// The former files cannot be snapshotted, or the new ones cannot be written. No file is lost.
    pub(crate) fn open(
        &self,
        name: &Name,
        start: &DataStart,
        exclude: &[String],
    ) -> io::Result<DataOutcome> {
        let place = self.place(name);
        let path = self.place_path(name);
        let mut folder = place.folder.lock();
        let has_files = path.join(FILES).is_dir();
        let before = self.update(name, |catalog| match (&catalog.folder, has_files) {
            (Some(_), false) => catalog.folder = None,
            (None, true) => catalog.adopt_folder(self.node, start.set),
            (Some(_), true) | (None, false) => {}
        })?;
        let open = |catalog: &mut Catalog| {
            catalog.open(self.node, start);
            catalog.exclude = exclude.to_vec();
        };
        let mut outcome = DataOutcome::Verified;
        if before.has_folder_for(start) {
            let opened = self.update(name, open);
            if before.folder.as_ref().is_some_and(|folder| folder.is_open()) {
                // The disk may be full; the catalog on it already states that the folder is open.
                outcome = DataOutcome::Done;
            } else {
                opened?;
            }
        } else {
            if has_files {
                self.snapshot(name, &mut folder, Occasion::of(SnapshotCause::Stopped))?;
            }
            let _staging = place.staging.lock();
            let content = start.snapshot.as_ref().map(|snapshot| snapshot.files.content);
            self.write_staged(name, content)?;
            // After a crash between the renames, the catalog names a folder that is missing.
            rename_away(&path, FILES)?;
            self.update(name, open)?;
            fs::rename(path.join(STAGED), path.join(FILES))?;
            File::open(&path)?.sync_all()?;
            folder.scanned = content;
            remove(&path.join(DISCARDED))?;
        }
        folder.has_instance = true;
        Ok(outcome)
    }

    /// Stores the files of the folder, without recording a snapshot.
    pub(crate) fn scan(&self, name: &Name) -> io::Result<SnapshotFiles> {
        self.scan_folder(name, &mut self.place(name).folder.lock())
    }

    /// Does the part of a [`scan`](Self::scan) that needs the program to be paused.
    pub(crate) fn freeze(&self, name: &Name) -> io::Result<FrozenFolder> {
        let place = self.place(name);
        let folder = place.folder.lock();
        self.read_folder(name, &folder, ContentStore::freeze_data)
    }

    /// Completes a scan after [`freeze`](Self::freeze). If the store is full by now, the next scan makes
    /// room.
    pub(crate) fn store_frozen(
        &self,
        name: &Name,
        frozen: FrozenFolder,
    ) -> io::Result<SnapshotFiles> {
        let place = self.place(name);
        let mut folder = place.folder.lock();
        let stored = frozen.store().map_err(io::Error::other)?;
        folder.scanned = Some(stored.content);
        Ok(files_of(stored))
    }

    /// Records files that [`scan`](Self::scan) returned as a snapshot, unless they have not changed.
    pub(crate) fn record(
        &self,
        name: &Name,
        files: SnapshotFiles,
        occasion: Occasion,
    ) -> io::Result<()> {
        let capture = self.capture(files, occasion)?;
        self.update(name, |catalog| catalog.capture(&capture)).map(drop)
    }

    /// Records that the folder may have changes that are in no snapshot, if the disk has room for that.
    pub(crate) fn mark_behind(&self, name: &Name) {
        let mark =
            |catalog: &mut Catalog| catalog.folder.iter_mut().for_each(|it| it.is_behind = true);
        if let Err(error) = self.update(name, mark) {
            tracing::debug!(agent = %name, %error, "catalog does not record a failed snapshot");
        }
    }

    /// Takes the last snapshot of an instance.
    pub(crate) fn close(&self, name: &Name, occasion: Occasion) -> io::Result<()> {
        let place = self.place(name);
        let mut folder = place.folder.lock();
        folder.has_instance = false;
        self.snapshot(name, &mut folder, occasion)
    }

    /// Takes the last snapshot of the folder that `holder` left open; returns `false` if a later
    /// instance has opened the folder since.
    pub(crate) fn close_abandoned(&self, name: &Name, holder: &Holder) -> io::Result<bool> {
        let place = self.place(name);
        let mut folder = place.folder.lock();
        let is_same = self.catalog(name).folder.as_ref().is_some_and(|it| it.holder == *holder);
        if folder.has_instance || !is_same {
            return Ok(false);
        }
        self.snapshot(name, &mut folder, Occasion::of(SnapshotCause::Crashed)).map(|()| true)
    }

    /// Turns a closed folder into the staged files, provided that it still equals `version`.
    pub(crate) fn retire(&self, name: &Name, version: &Version) -> io::Result<()> {
        let place = self.place(name);
        let path = self.place_path(name);
        let mut folder = place.folder.lock();
        let is_spare = || {
            let catalog = self.catalog(name);
            catalog.folder.as_ref().is_some_and(|it| !it.is_open() && it.version == *version)
        };
        if folder.has_instance || !is_spare() {
            return Ok(());
        }
        self.snapshot(name, &mut folder, Occasion::of(SnapshotCause::Stopped))?;
        if is_spare() {
            let _staging = place.staging.lock();
            remove(&path.join(STAGED))?;
            fs::rename(path.join(FILES), path.join(STAGED))?;
            File::open(&path)?.sync_all()?;
            self.update(name, |catalog| catalog.folder = None)?;
        }
        Ok(())
    }

    /// Adds a snapshot of another node, all of whose files are in the store.
    pub(crate) fn add(&self, name: &Name, snapshot: DataSnapshot) -> io::Result<()> {
        self.update(name, |catalog| catalog.add(snapshot)).map(drop)
    }

    /// Records stored files of a person as the child of `start`.
    pub(crate) fn put(
        &self,
        name: &Name,
        start: &DataStart,
        content: ContentId,
        cause: SnapshotCause,
    ) -> io::Result<()> {
        let place = self.place(name);
        let _guard = self.guard();
        let folder = place.folder.lock();
        if folder.has_instance {
            return Err(io::Error::other(format!("{name} has started again")));
        }
        let files = files_of(self.content.put_as_data(name, content).map_err(io::Error::other)?);
        let capture = self.capture(files, Occasion::of(cause))?;
        self.update(name, |catalog| catalog.put(self.node, start, &capture)).map(drop)
    }

    /// Keeps the files of a snapshot ready, so that a start writes only later changes. Does nothing
    /// while the folder is in use, or if the files would take the last tenth of the disk.
    pub(crate) fn stage(&self, name: &Name, files: SnapshotFiles) -> io::Result<()> {
        let place = self.place(name);
        let staged = self.place_path(name).join(STAGED);
        let _staging = place.staging.lock();
        if self.catalog(name).folder.as_ref().is_some_and(|folder| folder.is_open()) {
            return Ok(());
        }
        let needed = if staged.is_dir() { 0 } else { files.size };
        let has_room = |needed: u64| {
            let room = volume::usable_room(&self.root);
            room.is_none_or(|(free, total)| free.saturating_sub(needed) > total / 10)
        };
        let written =
            if has_room(needed) { self.write_staged(name, Some(files.content)) } else { Ok(()) };
        if written.is_err() || !has_room(0) {
            remove(&staged)?;
        }
        written
    }

    /// Deletes the staged files.
    pub(crate) fn unstage(&self, name: &Name) -> io::Result<()> {
        let place = self.place(name);
        let _staging = place.staging.lock();
        remove(&self.place_path(name).join(STAGED))
    }

    /// Deletes the oldest history of the agent with the most snapshots, so that a snapshot of `size`
    /// bytes may fit. Returns `false` if there is none, and if the quota is below `size`.
    pub(crate) fn shed_history(&self, size: u64) -> io::Result<bool> {
        let expendable = |(name, catalog): (Name, Arc<Catalog>)| {
            Some((catalog.snapshots.len(), catalog.expendable()?.id(), name))
        };
        let most = self.catalogs().into_iter().filter_map(expendable).max();
        let Some((_, id, name)) = most.filter(|_| size <= self.content.quota()) else {
            return Ok(false);
        };
        tracing::info!(agent = %name, snapshot = %id, "history gives way to a newer snapshot");
        self.update(&name, |catalog| catalog.forget(&[id])).map(|_| true)
    }

    /// Changes the catalog of an agent, durably. The store keeps the files of a snapshot from before the
    /// catalog names it until after the catalog has dropped it.
    pub(crate) fn update(
        &self,
        name: &Name,
        change: impl FnOnce(&mut Catalog),
    ) -> io::Result<Arc<Catalog>> {
        let place = self.place(name);
        let path = self.place_path(name);
        let _writing = place.writing.lock();
        let before = Arc::clone(&place.catalog.read());
        let mut catalog = Catalog::clone(&before);
        change(&mut catalog);
        if catalog == *before {
            return Ok(before);
        }
        catalog.revision += 1;
        let owner = owner_of(name);
        let old = contents(&before);
        let new = contents(&catalog);
        let both: Vec<ContentId> =
            old.iter().chain(new.iter().filter(|it| !old.contains(it))).copied().collect();
        if both != old {
            self.content.keep(&owner, &both).map_err(io::Error::other)?;
        }
        create_private(&path)?;
        volume::replace(&path.join(CATALOG), &serde_json::to_vec(&catalog)?)?;
        let catalog = Arc::new(catalog);
        *place.catalog.write() = Arc::clone(&catalog);
        if both.iter().any(|content| !new.contains(content))
            && let Err(error) = self.content.keep(&owner, &new)
        {
            tracing::warn!(agent = %name, %error, "files of a deleted snapshot stay until the next one");
        }
        Ok(catalog)
    }

    /// Snapshots a folder that no program uses. A folder that is gone counts as none, not as empty.
    fn snapshot(&self, name: &Name, folder: &mut FolderUse, occasion: Occasion) -> io::Result<()> {
        if !self.path(name).try_exists()? {
            return self.update(name, |catalog| catalog.folder = None).map(drop);
        }
        let _guard = self.guard();
        let files = self.scan_folder(name, folder);
        files.and_then(|it| self.record(name, it, occasion)).inspect_err(|_| self.mark_behind(name))
    }

    fn scan_folder(&self, name: &Name, folder: &mut FolderUse) -> io::Result<SnapshotFiles> {
        let stored = self.read_folder(name, folder, ContentStore::put_data)?;
        folder.scanned = Some(stored.content);
        Ok(files_of(stored))
    }

    /// Reads the folder into the store. While the store is full, history gives way.
    fn read_folder<T>(
        &self,
        name: &Name,
        folder: &FolderUse,
        read: impl Fn(
            &ContentStore,
            &Name,
            &Path,
            &[String],
            Option<ContentId>,
        ) -> Result<T, ContentError>,
    ) -> io::Result<T> {
        let path = self.path(name);
        let catalog = self.catalog(name);
        let last = folder.scanned.or(catalog.folder_snapshot().map(|it| it.files.content));
        loop {
            match read(&self.content, name, &path, &catalog.exclude, last) {
                Err(error) if error.is_full() && self.shed_history(size_of(&path))? => {}
                stored => return stored.map_err(io::Error::other),
            }
        }
    }

    /// Makes the staged files equal to `content`, or empty.
    fn write_staged(&self, name: &Name, content: Option<ContentId>) -> io::Result<()> {
        let staged = self.place_path(name).join(STAGED);
        if content.is_none() {
            remove(&staged)?;
        }
        create_private(&staged)?;
        match content.map_or(Ok(()), |content| self.content.update_folder(content, &staged)) {
            Err(error @ ContentError::Missing(_)) => {
                Err(io::Error::new(io::ErrorKind::InvalidData, error))
            }
            written => written.map_err(io::Error::other),
        }
    }

    fn capture(&self, files: SnapshotFiles, occasion: Occasion) -> io::Result<Capture> {
        let Occasion { cause, pause, has_served } = occasion;
        let writer = u64::from_le_bytes(entropy::bytes().map_err(io::Error::other)?);
        let (taken, pause) = pause.unzip();
        Ok(Capture {
            files,
            taken: taken.unwrap_or_else(self.wall),
            cause,
            pause,
            has_served,
            writer,
        })
    }

    fn place(&self, name: &Name) -> Arc<Place> {
        Arc::clone(self.places.lock().entry(name.clone()).or_default())
    }

    fn place_path(&self, name: &Name) -> PathBuf {
        self.root.join(name.as_str().replace('/', "+"))
    }
}

/// Returns the owner of an agent's snapshots in the content store.
fn owner_of(name: &Name) -> String {
    format!("data/{name}")
}

fn contents(catalog: &Catalog) -> Vec<ContentId> {
    catalog.snapshots.iter().map(|snapshot| snapshot.files.content).collect()
}

fn files_of(stored: StoredFolder) -> SnapshotFiles {
    let StoredFolder { content, digest, size, files } = stored;
    SnapshotFiles { content, digest, size, count: files }
}

/// Returns the size of all files in a folder, in bytes.
fn size_of(folder: &Path) -> u64 {
    let size = |entry: DirEntry| match entry.metadata() {
        Ok(found) if found.is_dir() => size_of(&entry.path()),
        Ok(found) => found.len(),
        Err(_) => 0,
    };
    fs::read_dir(folder).into_iter().flatten().flatten().map(size).sum()
}

/// Reads the catalog in a place. Without one, a folder there has an unknown lineage, and the next
/// instance adopts it.
fn read_catalog(place: &Path) -> Option<Catalog> {
    let text = fs::read(place.join(CATALOG)).ok()?;
    let damaged = |error: &serde_json::Error| {
        tracing::error!(path = %place.display(), %error, "catalog of a data folder is damaged");
    };
    let mut catalog: Catalog = serde_json::from_slice(&text).inspect_err(damaged).ok()?;
    catalog.folder.take_if(|_| matches!(place.join(FILES).try_exists(), Ok(false)));
    Some(catalog)
}

/// Moves a folder out of the way, durably, unless there is none.
fn rename_away(place: &Path, folder: &str) -> io::Result<()> {
    remove(&place.join(DISCARDED))?;
    match fs::rename(place.join(folder), place.join(DISCARDED)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        renamed => renamed.and_then(|()| File::open(place)?.sync_all()),
    }
}
