//! Makes a folder equal to a tree by writing the differences.
//!
//! The entries of the tree and the files on the disk are both sorted by path, so an update goes
//! through the two lists side by side, like a merge. It leaves a *record* with a *fingerprint* for
//! each file, which is a hash of the file's metadata. The next update need not read a file whose
//! fingerprint is unchanged.
//!
//! The tree's entries come in pages called *leaves*. If a leaf is the same as in the record, and
//! all its fingerprints match, it is skipped as a whole.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io, mem,
    path::{Path, PathBuf},
    sync::Arc,
    thread,
    time::Duration,
};

use covey_os::{clock, folder};
use covey_types::ContentId;

use crate::{
    ContentError, ContentStore, builder,
    disk::{self, EntryLocation, FolderHandle, Stat, StatKind},
    incremental::matching_chunks,
    page::{Attributes, Child, Entry, EntryKind, FileContent, Root},
    path::{PathCheck, TreePath},
    record::{FolderRecord, RecordedLeaf, Totals},
    record_cache::RecordReader,
    restore::set_attributes,
    walk::{self, DiskEntry},
};

/// Time after which a write is sure to get a new change time, on file systems with sub-second
/// times. This is two ticks of the slowest kernel clock.
const TIME_RESOLUTION: Duration = Duration::from_millis(20);

/// Update in progress.
#[derive(Debug)]
struct Update<'a> {
    store: &'a ContentStore,
    tree: ContentId,
    folder: &'a FolderHandle,
    /// Files on the disk that are yet to be compared.
    disk_entries: &'a [DiskEntry],
    /// Reader of the record of the previous update.
    record_reader: RecordReader<'a>,
    /// Validator that rejects paths which could lead out of the folder.
    check: PathCheck,
    /// Folders of the tree that were visited so far, including the root.
    folders: BTreeMap<TreePath, PendingAttributes>,
    /// Entries that `finish` has to sync. For a hard link, the value is the path that it links to,
    /// which goes into its fingerprint. For all other entries it is `None`.
    unsynced: BTreeMap<TreePath, Option<TreePath>>,
    /// Leaves that were visited so far, which become the record of this update.
    leaves: Vec<Arc<RecordedLeaf>>,
    /// Positions of the visited entries in `leaves`.
    positions: BTreeMap<TreePath, EntryPosition>,
}

/// Position of an entry in the record of an update.
#[derive(Clone, Copy, Debug)]
struct EntryPosition {
    /// Index of the leaf.
    leaf: usize,
    /// Index of the entry within that leaf.
    entry: usize,
}

/// Attributes that are set on a folder once its files are written.
#[derive(Clone, Copy, Debug)]
struct PendingAttributes {
    mode: u32,
    modified: Option<i64>,
}

impl ContentStore {
    /// Makes `folder` equal to a tree, and durable. Creates the folder if necessary, and deletes
    /// everything else in it.
    ///
    /// No program may use the folder meanwhile. After an error the folder is partly updated, and
    /// another call completes the update.
    ///
    /// Only differences are written. The first call after a start or after
    /// [`put_data`](Self::put_data) reads all files; later calls read only those that have changed
    /// since the previous call. Each call lists the whole folder.
    ///
    /// # Errors
    ///
    /// [`ContentError::Missing`] if a part of the tree is not here, or was damaged and is deleted;
    /// [`ContentError::is_full`]; I/O errors.
    pub fn update_folder(&self, id: ContentId, folder: &Path) -> Result<(), ContentError> {
        let _guard = self.guard();
        let root = self.complete_root(id)?;
        self.update(id, &root, folder)
            .map_err(|error| self.attribute_to_damage(id, error))
    }

    fn update(&self, tree: ContentId, root: &Root, folder: &Path) -> Result<(), ContentError> {
        folder::create_private(folder)?;
        let folder = &FolderHandle::open(&fs::canonicalize(folder)?)?;
        covey_os::mount::check_none_in(folder.path())?;

        let stat = folder.root().stat()?;

        // Only a record from an earlier update will do. A scan's record does not show that all
        // files are synced.
        let record = self
            .record(stat.id())
            .filter(|record| record.is_written)
            .unwrap_or_default();
        let disk_entries = walk::walk(folder, &[])?;
        let mode = root.folder.as_ref().map_or(stat.mode, |attributes| attributes.mode);

        let mut update = Update {
            store: self,
            tree,
            folder,
            disk_entries: &disk_entries,
            record_reader: RecordReader::new(self, &record),
            check: PathCheck::default(),
            folders: BTreeMap::from([(
                TreePath::default(),
                PendingAttributes { mode, modified: None },
            )]),
            unsynced: BTreeMap::new(),
            leaves: Vec::new(),
            positions: BTreeMap::new(),
        };

        for leaf in self.leaves(root)? {
            update.remove_before(Some(&leaf.first))?;

            if let Some(recorded_leaf) = record.unchanged_leaf(update.disk_entries)
                && recorded_leaf.child == leaf
            {
                update.skip_leaf(recorded_leaf)?;
            } else {
                update.write_leaf(leaf)?;
            }
        }

        // Whatever remains on the disk sorts after the tree's last entry, and is deleted too.
        update.remove_before(None)?;

        // The folder itself is in no leaf. It needs a sync if it has changed, or if no earlier
        // update has synced it.
        if let Some(attributes) = &root.folder {
            set_attributes(&folder.root(), attributes)?;
        }
        if !record.is_written || change_time(&folder.root().stat()?) != change_time(&stat) {
            update.unsynced.insert(TreePath::default(), None);
        }

        let leaves = update.finish()?;
        self.remember(FolderRecord { folder: stat.id(), is_written: true, leaves });
        Ok(())
    }

    /// Patches the file at `location` by writing only the chunks that differ. `old_content` is
    /// its current content, if known. Returns `false` if the file has to be replaced instead.
    fn patch_file(
        &self,
        location: &EntryLocation,
        stat: &Stat,
        old_content: Option<&FileContent>,
        content: &FileContent,
    ) -> Result<bool, ContentError> {
        if old_content == Some(content) {
            return Ok(true);
        }

        let list = match content {
            FileContent::Parts(list) => list,
            // Inline content has no chunks to patch, so the file stays only if it is equal already.
            FileContent::Inline(bytes) => {
                if old_content.is_some() || stat.size != content.size() {
                    return Ok(false);
                }

                let disk_bytes = location.parent.read(&location.name);
                return Ok(disk_bytes.is_ok_and(|disk_bytes| disk_bytes == bytes.0));
            }
        };

        // The old content shows which chunks the file has. Without it, the file must be read.
        let mut chunks = self.chunks(list)?;
        let mut chunks_on_disk = match old_content {
            Some(FileContent::Parts(old_list)) => self.chunks(old_list).ok(),
            Some(FileContent::Inline(_)) | None => None,
        };
        if chunks_on_disk.is_none()
            && let Ok(file) = disk::open_file(location)
        {
            chunks_on_disk = matching_chunks(&file, &chunks).ok();
        }
        let Some(chunks_on_disk) = chunks_on_disk else {
            return Ok(false);
        };

        let chunks_on_disk = BTreeSet::from_iter(chunks_on_disk);
        chunks.retain(|chunk| !chunks_on_disk.contains(chunk));
        if chunks.is_empty() && stat.size == list.size() {
            return Ok(true);
        }

        // A file with hard links is replaced, because a patch would also change its links outside
        // of the folder.
        if stat.has_hard_links() {
            return Ok(false);
        }
        let Ok(file) = location.open_for_writing() else {
            return Ok(false);
        };

        self.write_chunks(&chunks, &file, Some(&location.path))?;
        file.set_len(list.size())?;
        Ok(true)
    }
}

impl Update<'_> {
    /// Skips a leaf whose files are unchanged on the disk, and records only its folders.
    fn skip_leaf(&mut self, leaf: &Arc<RecordedLeaf>) -> Result<(), ContentError> {
        let files = self
            .disk_entries
            .split_off(..leaf.fingerprints.len())
            .unwrap_or_default();
        for (index, DiskEntry { path, stat, .. }) in files.iter().enumerate() {
            let is_folder = stat.kind == StatKind::Folder;
            self.check.admit(path, is_folder)?;

            if is_folder {
                let folder = PendingAttributes { mode: stat.mode, modified: Some(stat.modified) };
                let position = EntryPosition { leaf: self.leaves.len(), entry: index };
                self.folders.insert(path.clone(), folder);
                self.positions.insert(path.clone(), position);
            }
        }

        self.leaves.push(Arc::clone(leaf));
        Ok(())
    }

    /// Compares each entry of a leaf with the disk, and writes the entries that differ.
    fn write_leaf(&mut self, child: Child) -> Result<(), ContentError> {
        let entries = self.store.entries(&child)?.ok_or(ContentError::Missing(self.tree))?;
        let mut fingerprints = Vec::new();

        for entry in &entries {
            self.remove_before(Some(&entry.path))?;
            // Every parent must be a folder of the tree. We have already made those real folders on
            // the disk, so the write cannot escape through a link (invariant O4 in the crate docs).
            self.check.admit(&entry.path, entry.kind == EntryKind::Folder)?;

            let file = match self.disk_entries {
                [file, rest @ ..] if file.path == entry.path => {
                    self.disk_entries = rest;
                    Some(file)
                }
                _ => None,
            };
            let old_entry = match file {
                Some(file) => self.recorded_entry(file)?,
                None => None,
            };

            if entry.kind == EntryKind::Folder {
                let Attributes { mode, modified, .. } = entry.attributes;
                self.folders
                    .insert(entry.path.clone(), PendingAttributes { mode, modified });
            }
            if old_entry.as_ref() != Some(entry) {
                self.write_entry(entry, file, old_entry.as_ref())
                    .map_err(|error| error.at(&self.on_disk(&entry.path)))?;
            }

            // If the entry was written, `finish` replaces this fingerprint.
            let position = EntryPosition { leaf: self.leaves.len(), entry: fingerprints.len() };
            self.positions.insert(entry.path.clone(), position);
            fingerprints.push(file.and_then(|file| file.fingerprint));
        }

        let totals = Totals::from_entries(&entries);
        let is_closed = builder::is_closed(&entries);
        self.leaves.push(Arc::new(RecordedLeaf {
            child,
            totals,
            is_closed,
            fingerprints,
            entries: None,
        }));
        Ok(())
    }

    /// Returns the entry that the previous update recorded for `file`, unless the file has changed.
    fn recorded_entry(&mut self, file: &DiskEntry) -> Result<Option<Entry>, ContentError> {
        match self.record_reader.entry(file)? {
            Some(recorded) if recorded.is_current => Ok(Some(recorded.entry)),
            _ => Ok(None),
        }
    }

    /// Makes the path of `entry` match `entry`. `file` is what the disk has at that path, and
    /// `old_entry` describes it, if its content is known.
    fn write_entry(
        &mut self,
        entry: &Entry,
        file: Option<&DiskEntry>,
        old_entry: Option<&Entry>,
    ) -> Result<(), ContentError> {
        let location = self.folder.location(&entry.path)?;
        let kind_on_disk = file.map(|file| file.stat.kind);
        let mut first_path = None;

        match &entry.kind {
            EntryKind::Folder => {
                if kind_on_disk != Some(StatKind::Folder) {
                    self.clear_path(&entry.path, file)?;
                    location.create_folder()?;
                }

                disk::set_owner_and_extended(&location, &entry.attributes)?;
                // The folder stays writable until `finish` sets its final mode.
                disk::set_mode_and_time(&location, entry.attributes.mode | 0o700, None)?;
            }
            EntryKind::Link { target } => {
                let has_target = kind_on_disk == Some(StatKind::Link)
                    && location
                        .read_link()
                        .is_ok_and(|to| to.as_os_str().as_encoded_bytes() == target.0);
                if !has_target {
                    self.clear_path(&entry.path, file)?;
                    disk::link(target, &location)?;
                }

                disk::set_owner_and_extended(&location, &entry.attributes)?;
            }
            EntryKind::File { content, same_as } => {
                let link_source = same_as
                    .as_ref()
                    .and_then(|first_path| self.find_link_source(first_path, &entry.path));

                if let Some((source, stat)) = link_source {
                    first_path.clone_from(same_as);
                    let is_linked =
                        stat.id().is_some() && file.is_some_and(|file| file.stat.id() == stat.id());
                    if !is_linked {
                        self.clear_path(&entry.path, file)?;
                        location.create_hard_link(&source)?;
                    }
                } else {
                    let old_content = old_entry.and_then(Entry::content);
                    let is_patched = match file {
                        Some(DiskEntry { stat, same_as: None, .. })
                            if stat.kind == StatKind::File =>
                        {
                            self.store.patch_file(&location, stat, old_content, content)?
                        }
                        _ => false,
                    };
                    if !is_patched {
                        self.clear_path(&entry.path, file)?;
                        self.store.create_file(content, &location)?;
                    }
                }

                set_attributes(&location, &entry.attributes)?;
            }
        }

        self.unsynced.insert(entry.path.clone(), first_path);
        Ok(())
    }

    /// Finds the file at `path`, so that `link` can be made a hard link to it. Returns `None`
    /// unless it is a regular file of the tree that sorts before `link`, and so is up to date.
    fn find_link_source(&self, path: &TreePath, link: &TreePath) -> Option<(EntryLocation, Stat)> {
        let is_inside = path < link && path.is_valid() && self.folders.contains_key(&path.parent());
        if !is_inside {
            return None;
        }

        let location = self.folder.location(path).ok()?;
        let stat = location.stat().ok().filter(|stat| stat.kind == StatKind::File)?;
        Some((location, stat))
    }

    /// Deletes the files on the disk that sort before the path `next` and are not in the tree. With
    /// `None`, deletes all remaining files.
    fn remove_before(&mut self, next: Option<&TreePath>) -> Result<(), ContentError> {
        while let [file, tail @ ..] = self.disk_entries
            && next.is_none_or(|next| file.path < *next)
        {
            self.disk_entries = tail;
            self.clear_path(&file.path, Some(file))
                .map_err(|error| ContentError::from(error).at(&self.on_disk(&file.path)))?;
        }
        Ok(())
    }

    /// Makes the parent folder of `path` writable, and deletes the existing `file` at `path`, if
    /// any.
    fn clear_path(&mut self, path: &TreePath, file: Option<&DiskEntry>) -> io::Result<()> {
        let parent = path.parent();
        if let Some(folder) = self.folders.get(&parent)
            && folder.mode & 0o700 != 0o700
        {
            disk::set_mode_and_time(&self.folder.location(&parent)?, folder.mode | 0o700, None)?;
        }
        self.unsynced.insert(parent, None);

        match file {
            Some(file) if file.stat.kind == StatKind::Folder => {
                // The files in the folder are deleted with it, so they are no longer compared.
                let inner_count = self
                    .disk_entries
                    .iter()
                    .take_while(|inner| path.contains(&inner.path))
                    .count();
                self.disk_entries = self.disk_entries.get(inner_count..).unwrap_or_default();

                let location = self.folder.location(path)?;
                folder::remove(&location.pinned_path())
            }
            Some(_) => self.folder.location(path)?.remove_file(),
            None => Ok(()),
        }
    }

    /// Sets the final modes and times of the changed folders, and syncs all changes. Returns the
    /// leaves with their new fingerprints.
    fn finish(mut self) -> Result<Vec<Arc<RecordedLeaf>>, ContentError> {
        if self.unsynced.is_empty() {
            return Ok(self.leaves);
        }

        let started = clock::wall();
        let mut paths = Vec::new();
        // A newly created folder is durable only once its parent is synced.
        if let Some(parent) = self.folder.path().parent() {
            paths.push(parent.to_owned());
        }

        // Inner entries come first, because the final mode of a folder may forbid changes in it.
        for (path, same_as) in mem::take(&mut self.unsynced).into_iter().rev() {
            let location = self.folder.location(&path)?;
            if let Some(PendingAttributes { mode, modified }) = self.folders.get(&path) {
                disk::set_mode_and_time(&location, *mode, *modified)?;
            }

            let file = DiskEntry::new(path, location.stat()?, same_as);
            if let Some(position) = self.positions.get(&file.path)
                && let Some(leaf) = self.leaves.get_mut(position.leaf)
                && let Some(fingerprint) = Arc::make_mut(leaf).fingerprints.get_mut(position.entry)
            {
                // Some file systems store times in whole seconds. There, a write right after ours
                // could leave the fingerprint unchanged, so we record none for a recently changed
                // file.
                let has_subsecond_time = file
                    .stat
                    .inode
                    .is_some_and(|inode| inode.changed % 1_000_000_000 != 0);
                let is_reliable = has_subsecond_time || file.is_older_than(started);
                *fingerprint = if is_reliable { file.fingerprint } else { None };
            }

            if file.stat.kind != StatKind::Link {
                paths.push(location.path);
            }
        }

        disk::sync_paths(self.folder.path(), &paths)?;
        // Wait for the file system's clock to tick, so that any write after this call gets a later
        // time, and thus changes the file's fingerprint.
        thread::sleep(TIME_RESOLUTION);
        Ok(self.leaves)
    }

    fn on_disk(&self, path: &TreePath) -> PathBuf {
        self.folder.path().join(path.to_path())
    }
}

/// Returns the time at which the inode last changed; `None` on systems without inodes.
fn change_time(stat: &Stat) -> Option<i64> {
    stat.inode.map(|inode| inode.changed)
}
