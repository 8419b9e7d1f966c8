//! Data folders of agents on the disk of this node, their catalogs, and their snapshots in the
//! content store.
//!
//! Each agent has a directory that holds its data folder, its catalog and its staged files. Its
//! files may be in a second directory instead, on a disk that a person has chosen. See `disks`.
//!
//! - The *catalog* lists the agent's snapshots, and says which version the data folder is at.
//! - A *tree* is the content of one snapshot in the store.
//! - The *staged* files are a snapshot unpacked beside the data folder, which they can replace
//!   with a rename. They are only a cache, and may be deleted at any time.
//! - A folder is *open* from the start of an instance until its last snapshot, and *closed*
//!   otherwise. A crash therefore leaves it open.
//! - A *place* is a part of the data folder that lies elsewhere, such as a stack's bind mount, and
//!   a *grant* is the permission to use it. See `places`.
//! - The *stash* keeps files that are excluded from snapshots while the folder is replaced.

mod access;
mod adoption;
mod attachment;
pub(crate) mod check;
mod closed;
mod disks;
mod edits;
mod journal;
mod links;
mod loading;
mod losses;
mod places;
mod replacement;
mod snapshot_eviction;
mod snapshots;
mod staging_backlog;
mod state;
mod unsaved;

use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use covey_blobs::{
    ContentError, ContentStore, EvictionGuard, FolderWatch, LinkSearch, StoredFolder,
};
use covey_os::{folder::create_private, volume, writers};
use covey_types::{
    ContentId, Name, NodeId, Wall,
    agent::{
        Catalog, DataOutcome, DataSnapshot, DataStart, Project, SnapshotCause, SnapshotFiles,
        Version,
    },
};
use parking_lot::{Mutex, RwLock};

use self::disks::Disks;
pub use self::disks::SnapshotDisk;
use self::journal::CatalogJournal;
pub use self::loading::stored_catalogs;
use self::places::{FolderRequest, crash_point};
pub use self::places::{GrantNeed, PlaceGrant};
pub(crate) use self::{
    access::{FileOwners, ProxySource},
    places::{ContainerCheck, data_sources},
};

/// Data folders of this node; all methods block, except those that only read a catalog.
#[derive(Debug)]
pub(crate) struct DataFolders {
    /// Parent folder, with one directory per agent.
    root: PathBuf,
    content: ContentStore,
    pub(crate) disks: Disks,
    node: NodeId,
    /// Wall clock that dates the snapshots.
    wall: fn() -> Wall,
    /// Proxy for files of other users; `None` if the node may access them itself.
    proxy: Option<Box<dyn ProxySource>>,
    container_check: ContainerCheck,
    agents: Mutex<BTreeMap<Name, Arc<AgentEntry>>>,
    /// Per agent, how many snapshots were deleted to free space since the last report to the node.
    shed_counts: Mutex<BTreeMap<Name, u64>>,
    /// Agents with snapshots in the store but no directory, as on a disk that is not mounted, and
    /// agents whose journal could not be replayed.
    missing: Mutex<BTreeSet<Name>>,
}

/// Locks and catalog of one agent. The locks are taken in the order of the fields.
#[derive(Debug, Default)]
struct AgentEntry {
    /// Held while the data folder is scanned, opened or replaced.
    folder: Mutex<FolderUse>,
    /// Held while the staged files change.
    staging: Mutex<()>,
    /// Held while the catalog or the record of places is written; `None` before the first write.
    writing: Mutex<Option<CatalogJournal>>,
    /// State of the search for symbolic links that lead out of the folder.
    links: Mutex<LinkSearch>,
    /// Tells which files have changed. It exists from the first snapshot of a running program to
    /// the snapshot that closes the folder.
    watch: Mutex<Option<FolderWatch>>,
    /// Changes that the staged files lack; `None` until they are first written by this process.
    staging_backlog: Mutex<Option<staging_backlog::StagingBacklog>>,
    /// Error of the last scan, if it has found the store full.
    full_error: Mutex<Option<String>>,
    /// Catalog as it is on the disk, in its own file or in the journal.
    catalog: RwLock<Arc<Catalog>>,
}

/// State of a data folder that is kept only in memory.
#[derive(Debug, Default)]
struct FolderUse {
    /// `true` from the start of an instance to its last snapshot.
    has_instance: bool,
    /// Tree of the last scan, which lets the next scan read only changed files.
    scanned: Option<ContentId>,
}

/// Circumstances of a snapshot.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SnapshotContext {
    pub(crate) cause: SnapshotCause,
    /// Start and duration of the pause of a running program.
    pub(crate) pause: Option<(Wall, Duration)>,
    /// `true` if a client has reached the instance.
    pub(crate) has_served: bool,
    /// See [`covey_types::agent::Capture::is_incidental`].
    pub(crate) is_incidental: bool,
}

impl SnapshotContext {
    /// Returns the context of a snapshot that is taken while no instance runs.
    pub(crate) fn without_instance(cause: SnapshotCause) -> Self {
        Self { cause, pause: None, has_served: false, is_incidental: false }
    }
}

/// Name of the data folder itself, in the directory of its agent.
const FILES: &str = "files";
/// Name of the files that are ready to become the folder.
const STAGED: &str = "staged";
/// Name of a folder that is being deleted.
const DISCARDED: &str = "discarded";
/// Name of the folder in which the files of a program wait for their installation.
const SENT: &str = "sent";
const CATALOG: &str = "catalog.json";
/// The content store keeps trees on behalf of named owners. This prefix and an agent's name form
/// the owner of that agent's snapshots.
const OWNER_PREFIX: &str = "data/";

impl DataFolders {
    /// Reads the catalogs below `root`.
    pub(crate) fn new(
        node: NodeId,
        wall: fn() -> Wall,
        root: &Path,
        content: ContentStore,
        proxy: Option<Box<dyn ProxySource>>,
        container_check: ContainerCheck,
    ) -> Self {
        // The path must be absolute, because programs have other working folders.
        let root = std::path::absolute(root).unwrap_or_else(|_| root.to_owned());
        let folders = Self {
            disks: Disks::load(&root, &content),
            root,
            content,
            node,
            wall,
            proxy,
            container_check,
            agents: Mutex::default(),
            shed_counts: Mutex::default(),
            missing: Mutex::default(),
        };

        folders.load_catalogs();
        folders
    }

    /// Returns the path of an agent's data folder.
    pub(crate) fn path(&self, name: &Name) -> PathBuf {
        self.files_parent(name).join(FILES)
    }

    /// Returns the node's own folder.
    #[cfg(target_os = "linux")]
    pub(crate) fn node_folder(&self) -> &Path {
        self.root.parent().unwrap_or(&self.root)
    }

    /// Returns the folders and files to which an agent writes its data.
    #[cfg(target_os = "linux")]
    pub(crate) fn written_paths(&self, name: &Name) -> Vec<PathBuf> {
        let grants = self.grants(name).unwrap_or_default();
        let places = grants
            .into_iter()
            .filter(PlaceGrant::is_writable)
            .map(|grant| grant.path);
        places.chain([self.path(name)]).collect()
    }

    /// Returns the node that has these folders.
    pub(crate) fn node(&self) -> NodeId {
        self.node
    }

    /// Returns the path of a temporary folder for the files of a program, beside its data folder.
    pub(crate) fn sent_path(&self, name: &Name) -> PathBuf {
        self.files_parent(name).join(SENT)
    }

    /// Returns the catalog of an agent, which is empty if this node has nothing of it.
    pub(crate) fn catalog(&self, name: &Name) -> Arc<Catalog> {
        let Some(agent_entry) = self.agents.lock().get(name).cloned() else {
            return Arc::default();
        };
        Arc::clone(&agent_entry.catalog.read())
    }

    /// Returns the catalogs of all agents.
    pub(crate) fn catalogs(&self) -> Vec<(Name, Arc<Catalog>)> {
        let agents = self.agents.lock();
        agents
            .iter()
            .map(|(name, entry)| (name.clone(), Arc::clone(&entry.catalog.read())))
            .collect()
    }

    /// Returns the current wall-clock time, for dating a snapshot.
    pub(crate) fn now(&self) -> Wall {
        (self.wall)()
    }

    /// Protects newly stored objects from eviction, until the result is dropped.
    pub(crate) fn guard(&self) -> EvictionGuard {
        self.content.guard()
    }

    /// Returns `true` if an instance that starts from `start` can use the existing folder
    /// unchanged.
    pub(crate) fn has_folder_for(&self, name: &Name, start: &DataStart) -> bool {
        self.catalog(name).has_folder_for(start) && self.path(name).is_dir()
    }

    /// Prepares the folder for an instance.
    ///
    /// If the folder already has the snapshot in `start`, or a later state of it, it is used as it
    /// is. Otherwise it is snapshotted, and replaced by that snapshot, which must be in the store.
    ///
    /// # Errors
    ///
    /// The former files cannot be snapshotted, or the new ones cannot be written. No file is lost.
    pub(crate) fn open(
        &self,
        name: &Name,
        start: &DataStart,
        exclude: &[String],
        project: Option<&Project>,
    ) -> io::Result<DataOutcome> {
        let owners = if project.is_some() {
            FileOwners::Containers
        } else {
            FileOwners::Node
        };
        self.open_as(name, FolderRequest::new(start, exclude, owners), project)
    }

    fn open_as(
        &self,
        name: &Name,
        request: FolderRequest<'_>,
        project: Option<&Project>,
    ) -> io::Result<DataOutcome> {
        // If the agent's disk was mounted only now, the start was chosen without knowing its data.
        let has_appeared = self.load_if_missing(name)?;
        if has_appeared {
            return Err(io::Error::other("it has appeared since this start was planned"));
        }

        let agent_entry = self.agent_entry(name);
        let mut folder = agent_entry.folder.lock();
        self.expect_owners(name, request.owners)?;

        // A plain program mounts nothing, which is what an empty project says.
        self.select_places(name, &mut folder, request, project.unwrap_or(&Project::default()))?;
        let outcome = self.open_folder(name, &mut folder, request)?;
        folder.has_instance = true;
        Ok(outcome)
    }

    /// Brings the folder to the requested snapshot, and marks it as open in the catalog. Unlike
    /// [`Self::open`], this neither changes the set of places nor registers an instance.
    fn open_folder(
        &self,
        name: &Name,
        folder: &mut FolderUse,
        request: FolderRequest<'_>,
    ) -> io::Result<DataOutcome> {
        let FolderRequest { start, exclude, .. } = request;
        let has_files = self.folder_exists(name)? && self.path(name).is_dir();

        // The catalog must first agree with the disk on whether the folder exists.
        self.update(name, |catalog| match (&catalog.folder, has_files) {
            (Some(_), false) => catalog.folder = None,
            (None, true) => {
                catalog.adopt_folder(self.node, start.set);
                catalog.exclude = exclude.to_vec();
            }
            (Some(_), true) | (None, false) => {}
        })?;

        if has_files && !self.catalog(name).has_folder_for(start) {
            // Changes that this snapshot finds may turn the folder into a descendant of `start`.
            self.snapshot_stopped(name, folder)?;
        }

        let old_catalog = self.catalog(name);
        let open = |catalog: &mut Catalog| {
            catalog.open(self.node, start);
            catalog.exclude = exclude.to_vec();
            catalog.holds_state = request.holds_state;
        };
        if !old_catalog.has_folder_for(start) {
            self.check_unedited(name)?;
            self.replace_folder(name, folder, request, open)?;
            self.unstash(name, start.set)?;
            return Ok(DataOutcome::Verified);
        }

        if start.adopts_since.is_some() {
            // The folder was just made from the files that the program wrote before it had a data
            // folder. Saving them now is best effort: if it fails, the catalog records that, and
            // the program still has its files.
            if let Err(error) = self.snapshot_stopped(name, folder) {
                tracing::debug!(agent = %name, %error, "cannot snapshot an adopted folder");
            }
        } else if start.trial.is_some() {
            // An update begins, and is rolled back to the last snapshot if it fails. Take a fresh
            // one, in case the user has changed files by hand.
            self.snapshot_stopped(name, folder)?;
        }

        // If the stored catalog already marks the folder as open, the instance can start even if
        // the catalog cannot be written now, for example on a full disk.
        let was_open = old_catalog.folder.as_ref().is_some_and(|folder| folder.is_open());
        let result = self.update(name, open);
        if !was_open {
            result?;
        }

        self.unstash(name, start.set)?;
        // A folder that was left open may have changes that no snapshot contains.
        Ok(if was_open {
            DataOutcome::Done
        } else {
            DataOutcome::Verified
        })
    }

    /// Snapshots a folder that no instance uses.
    fn snapshot_stopped(&self, name: &Name, folder: &mut FolderUse) -> io::Result<()> {
        self.snapshot(name, folder, SnapshotContext::without_instance(SnapshotCause::Stopped))
    }

    /// Replaces the files of a freshly snapshotted folder. `commit` records that in the catalog.
    fn replace_folder(
        &self,
        name: &Name,
        folder: &mut FolderUse,
        request: FolderRequest<'_>,
        commit: impl FnOnce(&mut Catalog),
    ) -> io::Result<()> {
        let FolderRequest { start, exclude, owners, .. } = request;
        let agent_entry = self.agent_entry(name);
        self.check_replaceable(name)?;

        // The new files are written completely before the folder is touched.
        let _guard = self.guard();
        let staging = agent_entry.staging.lock();
        let content = start.snapshot.as_ref().map(|snapshot| snapshot.files.content);
        // Data that begins on this computer does not depend on the disk of the snapshots.
        self.settle(name, content.and(self.disks.store()).as_deref())?;
        let path = self.files_parent(name);
        self.write_staged(name, content)?;
        self.restore_owners(name, content, owners)?;

        if path.join(FILES).is_dir() {
            self.check_saved(name, folder)?;
        }
        if let Some(snapshot) = &start.snapshot {
            self.write_places(name, folder, snapshot, exclude)?;
        }

        // After a crash between the two renames, the catalog names a missing folder.
        // `load_catalogs` or `repair_places` repairs that.
        self.stash_unsaved(name, exclude)?;
        self.remove(&path.join(DISCARDED))?;
        rename_away(&path, FILES)?;
        self.update(name, commit)?;
        fs::rename(path.join(STAGED), path.join(FILES))?;
        covey_os::folder::sync(&path)?;
        folder.scanned = content;
        drop(staging);
        tracing::debug!(agent = %name, "replaced the data folder");

        self.repair_places(name)?;
        self.remove(&path.join(DISCARDED))?;
        self.reset_owners(name, owners)
    }

    /// Checks that nothing has written to the folder since its last snapshot, or still does.
    ///
    /// Staging can take minutes, in which a person may copy files in.
    fn check_saved(&self, name: &Name, folder: &mut FolderUse) -> io::Result<()> {
        self.check_unused(name)?;

        let _guard = self.guard();
        let files = self.scan_folder(name, folder)?;
        if self.catalog(name).is_unchanged(&files) {
            Ok(())
        } else {
            Err(io::Error::other("another program is changing its files"))
        }
    }

    /// Gives up a closed data folder, and keeps its files only as staged files. Does nothing if the
    /// folder is no longer at `version`, or if a program is using it.
    ///
    /// Places belong to the user, so they are left alone, and only their grants end.
    pub(crate) fn retire(&self, name: &Name, version: &Version) -> io::Result<()> {
        let agent_entry = self.agent_entry(name);
        let mut folder = agent_entry.folder.lock();
        let path = self.files_parent(name);

        if folder.has_instance
            || !self.can_retire(name, version)
            || self.check_unused(name).is_err()
        {
            return Ok(());
        }
        if self.has_grants(name) {
            return self.end_grants(name, &mut folder);
        }

        // The snapshot may find changes and advance the version, so the check is repeated.
        self.snapshot_stopped(name, &mut folder)?;
        if !self.can_retire(name, version) {
            return Ok(());
        }

        let _staging = agent_entry.staging.lock();
        let staged_path = path.join(STAGED);
        let no_extra_patterns = &[];
        self.stash_unsaved(name, no_extra_patterns)?;
        self.remove(&staged_path)?;
        fs::rename(path.join(FILES), &staged_path)?;
        covey_os::folder::sync(&path)?;
        self.update(name, |catalog| catalog.folder = None)?;
        tracing::info!(agent = %name, "retired the data folder");

        // A user's shell that was inside the data folder is now inside the staged files. Whatever
        // it wrote there would be erased by the next staging, so delete them to make writes fail.
        if writers::is_entered(&staged_path) {
            self.remove(&staged_path)?;
        }
        Ok(())
    }

    /// Returns `true` if the folder has `version`, and is closed or has places.
    fn can_retire(&self, name: &Name, version: &Version) -> bool {
        let catalog = self.catalog(name);
        let Some(folder) = &catalog.folder else { return false };

        (!folder.is_open() || self.has_grants(name)) && folder.version == *version
    }

    /// Adds a snapshot of another node, all of whose files are in the store.
    pub(crate) fn add(&self, name: &Name, snapshot: DataSnapshot) -> io::Result<()> {
        self.update_journal(name, |catalog| {
            catalog.add(snapshot);
            Ok(())
        })
    }

    /// Rolls back a failed update by recording the files from before it as a new snapshot. The
    /// changes made during the update's first run, its *trial*, are kept as a conflict.
    ///
    /// Returns a `DataStart` for the new snapshot, or `start` itself if it asks for no rollback.
    pub(crate) fn undo_trial(&self, name: &Name, mut start: DataStart) -> io::Result<DataStart> {
        let Some(trial) = start.trial_to_undo() else {
            return Ok(start);
        };

        let _guard = self.guard();
        let files = match trial.before {
            Some(files) => files,
            None => self.store_empty_folder(name)?,
        };

        // If only the program's own files have changed, a conflict would bother the user for
        // nothing. Branching off at the latest snapshot leaves no changes to conflict with.
        if let Some(last) = &start.snapshot {
            let only_program_differs = self
                .content
                .differs_only_in_program(files.content, last.files.content);
            if only_program_differs.unwrap_or(false) {
                start.fork = Some(last.version.position());
            }
        }

        let context = SnapshotContext::without_instance(SnapshotCause::Restored);
        let capture = self.capture(files, context)?;
        self.update(name, |catalog| start = catalog.undo_trial(self.node, &start, &capture))?;

        tracing::info!(agent = %name, "undid the data changes of a failed update");
        Ok(start)
    }

    /// Stores a tree without files, and empties the staged files to do so.
    fn store_empty_folder(&self, name: &Name) -> io::Result<SnapshotFiles> {
        let agent_entry = self.agent_entry(name);
        let _staging = agent_entry.staging.lock();
        self.write_staged(name, None)?;

        let path = self.files_parent(name).join(STAGED);
        let (exclude, previous_tree) = (&[], None);
        self.content
            .put_data(name, &path, exclude, previous_tree)
            .map(files_of)
            .map_err(io::Error::other)
    }

    /// Keeps the files of a snapshot ready, so that a start writes only later changes. Does nothing
    /// while the folder is in use, or if the files would leave the disk almost full.
    pub(crate) fn stage(&self, name: &Name, files: SnapshotFiles) -> io::Result<()> {
        let agent_entry = self.agent_entry(name);
        let _staging = agent_entry.staging.lock();
        self.settle(name, self.disks.store().as_deref())?;
        let staged_path = self.files_parent(name).join(STAGED);

        if self
            .catalog(name)
            .folder
            .as_ref()
            .is_some_and(|folder| folder.is_open())
        {
            return Ok(());
        }

        // Existing staged files are only updated, and places are not staged at all. In both cases
        // the snapshot's size says little, so we rely on the check after the writing.
        let needed_bytes = if staged_path.is_dir() || self.has_grants(name) {
            0
        } else {
            files.size
        };
        self.stage_with_room(name, files.content, needed_bytes)
    }

    /// Stages a tree, unless that leaves the disk almost full. The caller holds the staging lock.
    fn stage_with_room(
        &self,
        name: &Name,
        content: ContentId,
        needed_bytes: u64,
    ) -> io::Result<()> {
        let result = if self.has_room(name, needed_bytes) {
            self.write_staged(name, Some(content))
        } else {
            Ok(())
        };

        // `needed_bytes` is only an estimate, so the room is checked again afterwards.
        if result.is_err() || !self.has_room(name, 0) {
            self.remove(&self.files_parent(name).join(STAGED))?;
        }
        result
    }

    /// Returns `true` if the disk would still have its minimum of free space after `needed_bytes`
    /// more are written. Also returns `true` if the free space is unknown.
    fn has_room(&self, name: &Name, needed_bytes: u64) -> bool {
        let Some((free, total)) = volume::usable_room(&self.files_root(name)) else {
            return true;
        };
        free.saturating_sub(needed_bytes) > volume::reserve(total)
    }

    /// Deletes the staged files.
    pub(crate) fn unstage(&self, name: &Name) -> io::Result<()> {
        let agent_entry = self.agent_entry(name);
        let _staging = agent_entry.staging.lock();
        self.remove(&self.files_parent(name).join(STAGED))
    }

    /// Changes the catalog of an agent durably, and empties its journal.
    pub(crate) fn update(
        &self,
        name: &Name,
        change: impl FnOnce(&mut Catalog),
    ) -> io::Result<Arc<Catalog>> {
        self.load_if_missing(name)?;
        let agent_entry = self.agent_entry(name);
        let mut writing = agent_entry.writing.lock();
        let journal = writing.get_or_insert_with(|| self.new_journal(name));

        let old_catalog = Arc::clone(&agent_entry.catalog.read());
        let mut catalog = Catalog::clone(&old_catalog);
        change(&mut catalog);
        let is_unchanged = catalog == *old_catalog;
        if is_unchanged && journal.checkpoint.is_none() {
            return Ok(old_catalog);
        }

        catalog.revision += 1;
        match self.write_checkpoint(name, journal, catalog) {
            // The journal still has all that the caller asks for.
            Err(_) if is_unchanged => Ok(old_catalog),
            result => result,
        }
    }

    /// Writes the catalog's own file, and empties the journal.
    ///
    /// New trees are kept in the store before the catalog is written, and dropped trees are
    /// released afterwards. After a crash, the catalog therefore never names a tree that the store
    /// has released.
    fn write_checkpoint(
        &self,
        name: &Name,
        journal: &mut CatalogJournal,
        mut catalog: Catalog,
    ) -> io::Result<Arc<Catalog>> {
        let agent_entry = self.agent_entry(name);
        let path = self.agent_path(name);
        let old_catalog = journal.checkpoint.clone().unwrap_or_else(|| self.catalog(name));
        journal.file.begin_checkpoint().map_err(io::Error::other)?;

        catalog.has_originals = self.has_grants(name);
        self.name_links(name, &old_catalog, &mut catalog);

        let owner = owner_of(name);
        let old_trees = snapshot_trees(&old_catalog);
        let new_trees = snapshot_trees(&catalog);
        let mut all_trees = old_trees.clone();
        all_trees.extend(new_trees.iter().filter(|tree| !old_trees.contains(tree)));

        create_private(&path)?;
        if old_catalog.revision == 0 {
            // This is the agent's first catalog. If we crashed after keeping its trees below, the
            // next start would find trees without a catalog, and conclude that the catalog was
            // lost. So an empty catalog is written first.
            volume::replace(&path.join(CATALOG), &serde_json::to_vec(&*old_catalog)?)?;
            self.sync_root()?;
        }

        if all_trees != old_trees {
            self.content.keep(&owner, &all_trees).map_err(io::Error::other)?;
        }

        crash_point();
        volume::replace(&path.join(CATALOG), &serde_json::to_vec(&catalog)?)?;
        crash_point();

        let catalog = Arc::new(catalog);
        *agent_entry.catalog.write() = Arc::clone(&catalog);

        journal.checkpoint = None;
        if let Err(error) = journal.file.clear() {
            tracing::warn!(agent = %name, %error, "cannot empty the journal of a data folder");
        }

        let has_dropped_trees = all_trees.iter().any(|tree| !new_trees.contains(tree));
        if has_dropped_trees && let Err(error) = self.content.keep(&owner, &new_trees) {
            tracing::warn!(agent = %name, %error, "files of a deleted snapshot stay until the next one");
        }

        Ok(catalog)
    }

    /// Makes the new directory of an agent durable, and the root, which may be new as well.
    fn sync_root(&self) -> io::Result<()> {
        for directory in self.root.ancestors().take(2) {
            covey_os::folder::sync(directory)?;
        }
        Ok(())
    }

    /// Unpacks the tree `content` as the staged files, leaving out its places. With `None`, the
    /// staged files become an empty folder.
    fn write_staged(&self, name: &Name, content: Option<ContentId>) -> io::Result<()> {
        self.check_disk(name)?;
        let staged_path = self.files_parent(name).join(STAGED);
        if content.is_none() {
            self.remove(&staged_path)?;
        }
        create_private(&staged_path)?;
        let Some(content) = content else { return Ok(()) };

        let _guard = self.guard();
        let content = self.own_part(name, content)?;

        // Two kinds of errors matter to callers: `InvalidData` makes a start fetch its snapshot
        // again, and `PermissionDenied` makes `reclaiming` retry.
        self.reclaiming(&staged_path, || match self.content.update_folder(content, &staged_path) {
            Err(error @ ContentError::Missing(_)) => {
                Err(io::Error::new(io::ErrorKind::InvalidData, error))
            }
            Err(ContentError::Io(error)) if error.kind() == io::ErrorKind::PermissionDenied => {
                Err(error)
            }
            result => result.map_err(io::Error::other),
        })
    }

    fn agent_entry(&self, name: &Name) -> Arc<AgentEntry> {
        Arc::clone(self.agents.lock().entry(name.clone()).or_default())
    }

    /// Returns the directory that has the catalog of an agent.
    fn agent_path(&self, name: &Name) -> PathBuf {
        self.root.join(directory_name(name))
    }
}

fn directory_name(name: &Name) -> String {
    name.as_str().replace('/', "+")
}

/// Returns the owner of an agent's snapshots in the content store.
fn owner_of(name: &Name) -> String {
    format!("{OWNER_PREFIX}{name}")
}

/// Returns the trees that the store must keep for a catalog, without duplicates.
fn snapshot_trees(catalog: &Catalog) -> Vec<ContentId> {
    let of_snapshots = catalog.snapshots.iter().flat_map(DataSnapshot::trees);
    let before_trial = catalog
        .trial
        .and_then(|trial| trial.before)
        .map(|files| files.content);
    let prepared = catalog.replacement.and_then(|stage| stage.prepared_tree());

    let mut trees: Vec<ContentId> = Vec::new();
    for tree in of_snapshots.chain(before_trial).chain(prepared) {
        if !trees.contains(&tree) {
            trees.push(tree);
        }
    }
    trees
}

/// Describes a stored folder for the catalog.
pub(crate) fn files_of(summary: StoredFolder) -> SnapshotFiles {
    let StoredFolder { content, digest, size, files } = summary;
    SnapshotFiles { content, digest, size, count: files }
}

/// Durably renames `folder` to `DISCARDED`, if it exists. That name must be free.
fn rename_away(agent_dir: &Path, folder: &str) -> io::Result<()> {
    match fs::rename(agent_dir.join(folder), agent_dir.join(DISCARDED)) {
        Ok(()) => covey_os::folder::sync(agent_dir),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(error),
    }
}
