//! Makes a folder equal to a tree by writing the differences.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File},
    io, mem,
    path::{Path, PathBuf},
    thread,
    time::Duration,
};

use covey_os::{clock, folder};
use covey_types::ContentId;

use crate::{
    ContentError, ContentStore, builder,
    disk::{self, Stat, StatKind},
    page::{Attributes, Child, Entry, EntryKind, FileContent, Root},
    path::{PathCheck, TreePath},
    record::{FolderRecord, KnownLeaf, Totals},
    record_cache::RecordReader,
    restore::set_attributes,
    version::still_there,
    walk::{self, Found},
};

/// Time after which a write is sure to get a new change time, on file systems with sub-second
/// times. This is two ticks of the slowest kernel clock.
const TICKS: Duration = Duration::from_millis(20);

/// Update in progress.
#[derive(Debug)]
struct Update<'a> {
    store: &'a ContentStore,
    tree: ContentId,
    folder: &'a Path,
    /// Files on the disk that are yet to be compared.
    found: &'a [Found],
    earlier: RecordReader<'a>,
    check: PathCheck,
    /// Folders of the tree so far, with the root.
    folders: BTreeMap<TreePath, OpenFolder>,
    /// Entries that were written, or were not known to be durable, each with the first path of its file.
    unsynced: BTreeMap<TreePath, Option<TreePath>>,
    leaves: Vec<KnownLeaf>,
    /// Places of the folders and of the unsynced entries: number of the leaf, and number in the leaf.
    places: BTreeMap<TreePath, (usize, usize)>,
}

/// Attributes that a folder gets after its files.
#[derive(Clone, Copy, Debug)]
struct OpenFolder {
    mode: u32,
    modified: Option<i64>,
}

impl ContentStore {
    /// Makes `folder`, which may be missing, equal to a tree, and durable. Everything else in it is deleted.
    /// No program may use the folder meanwhile. After an error it is a mixture, which another call completes.
    ///
    /// Only differences are written. A file is read only if something else has changed it since the last
    /// call for this folder, and in the first call after a start or after [`put_data`](Self::put_data). Each
    /// call lists the whole folder.
    ///
    /// # Errors
    ///
    /// [`ContentError::Missing`] if a part of the tree is not here, or was damaged and is deleted;
    /// [`ContentError::is_full`]; I/O errors.
    pub fn update_folder(&self, id: ContentId, folder: &Path) -> Result<(), ContentError> {
        let _guard = self.guard();
        let root = self.complete(id)?;
        self.update(id, &root, folder).map_err(|error| self.explain(id, error))
    }

    fn update(&self, tree: ContentId, root: &Root, folder: &Path) -> Result<(), ContentError> {
        folder::create_private(folder)?;
        let folder = &fs::canonicalize(folder)?;
        let stat = Stat::at(folder)?;
        let record = self.record(stat.id()).filter(|record| record.is_written).unwrap_or_default();
        let found = walk::walk(folder, &[])?;
        let mode = root.folder.as_ref().map_or(stat.mode, |attributes| attributes.mode);
        let mut update = Update {
            store: self,
            tree,
            folder,
            found: &found,
            earlier: RecordReader::new(self, &record),
            check: PathCheck::default(),
            folders: BTreeMap::from([(TreePath::default(), OpenFolder { mode, modified: None })]),
            unsynced: BTreeMap::new(),
            leaves: Vec::new(),
            places: BTreeMap::new(),
        };
        for leaf in self.leaves(root)? {
            update.remove_before(Some(&leaf.first))?;
            match record.unchanged_leaf(update.found).filter(|known| known.child == leaf) {
                Some(known) => update.pass_leaf(known)?,
                None => update.write_leaf(leaf)?,
            }
        }
        update.remove_before(None)?;
        if let Some(attributes) = &root.folder {
            set_attributes(folder, attributes)?;
        }
        let changed = |stat: Stat| stat.inode.map(|inode| inode.changed);
        if !record.is_written || changed(Stat::at(folder)?) != changed(stat) {
            update.unsynced.insert(TreePath::default(), None);
        }
        let leaves = update.finish()?;
        self.remember(FolderRecord { folder: stat.id(), is_written: true, leaves });
        Ok(())
    }

    /// Writes the differing chunks into a file with the state `stat` and, if known, the content `before`.
    /// Returns `false` if the file has to be replaced.
    fn patch_file(
        &self,
        path: &Path,
        stat: &Stat,
        before: Option<&FileContent>,
        content: &FileContent,
    ) -> Result<bool, ContentError> {
        if before == Some(content) {
            return Ok(true);
        }
        let list = match content {
            FileContent::Parts(list) => list,
            FileContent::Inline(bytes) => {
                let has_bytes = || fs::read(path).is_ok_and(|found| found == bytes.0);
                return Ok(before.is_none() && stat.size == content.size() && has_bytes());
            }
        };
        let mut chunks = self.chunks(list)?;
        let known = match before {
            Some(FileContent::Parts(before)) => self.chunks(before).ok(),
            Some(FileContent::Inline(_)) | None => None,
        };
        let compare = || still_there(&disk::open_file(path).ok()?, &chunks).ok();
        let Some(present) = known.or_else(compare) else { return Ok(false) };
        let present: BTreeSet<_> = present.into_iter().collect();
        chunks.retain(|chunk| !present.contains(chunk));
        if chunks.is_empty() && stat.size == list.size() {
            return Ok(true);
        }
        // Other names of the file may be outside of the folder.
        let file = (!stat.has_hard_links()).then(|| File::options().write(true).open(path));
        let Some(Ok(file)) = file else { return Ok(false) };
        self.write_chunks(&chunks, &file, path)?;
        file.set_len(list.size())?;
        Ok(true)
    }
}

impl Update<'_> {
    /// Passes the files of a leaf that the folder has.
    fn pass_leaf(&mut self, leaf: &KnownLeaf) -> Result<(), ContentError> {
        let files = self.found.split_off(..leaf.stamps.len()).unwrap_or_default();
        for (place, Found { path, stat, .. }) in files.iter().enumerate() {
            self.check.admit(path, stat.kind == StatKind::Folder)?;
            if stat.kind == StatKind::Folder {
                let folder = OpenFolder { mode: stat.mode, modified: Some(stat.modified) };
                self.folders.insert(path.clone(), folder);
                self.places.insert(path.clone(), (self.leaves.len(), place));
            }
        }
        self.leaves.push(leaf.clone());
        Ok(())
    }

    fn write_leaf(&mut self, child: Child) -> Result<(), ContentError> {
        let entries = self.store.entries(&child)?.ok_or(ContentError::Missing(self.tree))?;
        let mut stamps = Vec::new();
        for entry in &entries {
            self.remove_before(Some(&entry.path))?;
            // The tree has no path through a link, and each of its folders is one on the disk by now (O4).
            self.check.admit(&entry.path, entry.kind == EntryKind::Folder)?;
            let file = self.found.first().filter(|file| file.path == entry.path);
            self.found = self.found.get(usize::from(file.is_some())..).unwrap_or_default();
            let before = file.map(|file| self.earlier.entry(file)).transpose()?.flatten();
            let before = before.filter(|before| before.is_current).map(|before| before.entry);
            if entry.kind == EntryKind::Folder {
                let Attributes { mode, modified, .. } = entry.attributes;
                self.folders.insert(entry.path.clone(), OpenFolder { mode, modified });
            }
            if before.as_ref() != Some(entry) {
                let written = self.write_entry(entry, file, before.as_ref());
                written.map_err(|error| error.at(&self.on_disk(&entry.path)))?;
            }
            self.places.insert(entry.path.clone(), (self.leaves.len(), stamps.len()));
            stamps.push(file.and_then(|file| file.stamp));
        }
        let totals = Totals::of(&entries);
        let is_closed = builder::is_closed(&entries);
        self.leaves.push(KnownLeaf { child, totals, is_closed, stamps, entries: None });
        Ok(())
    }

    /// Makes `file`, which equals the entry `before` if that is known, equal to `entry`.
    fn write_entry(
        &mut self,
        entry: &Entry,
        file: Option<&Found>,
        before: Option<&Entry>,
    ) -> Result<(), ContentError> {
        let path = self.on_disk(&entry.path);
        let of_kind = |kind| file.filter(|file| file.stat.kind == kind);
        let mut first = None;
        match &entry.kind {
            EntryKind::Folder => {
                if of_kind(StatKind::Folder).is_none() {
                    self.make_way(&entry.path, file)?;
                    fs::create_dir(&path)?;
                }
                disk::set_owner_and_extended(&path, &entry.attributes)?;
                disk::set_mode_and_time(&path, entry.attributes.mode | 0o700, None)?;
            }
            EntryKind::Link { target } => {
                let present = of_kind(StatKind::Link).and_then(|_| fs::read_link(&path).ok());
                if present.is_none_or(|to| to.as_os_str().as_encoded_bytes() != target.0) {
                    self.make_way(&entry.path, file)?;
                    disk::link(target, &path)?;
                }
                disk::set_owner_and_extended(&path, &entry.attributes)?;
            }
            EntryKind::File { content, same_as } => {
                let linked =
                    same_as.as_ref().and_then(|first| self.earlier_file(first, &entry.path));
                let own = of_kind(StatKind::File).filter(|file| file.same_as.is_none());
                let before = before.and_then(Entry::content);
                let patch = |own: &Found| self.store.patch_file(&path, &own.stat, before, content);
                if let Some((other, stat)) = linked {
                    first.clone_from(same_as);
                    if file.is_none_or(|file| stat.id().is_none() || file.stat.id() != stat.id()) {
                        self.make_way(&entry.path, file)?;
                        fs::hard_link(other, &path)?;
                    }
                } else if !own.map_or(Ok(false), patch)? {
                    self.make_way(&entry.path, file)?;
                    self.store.create_file(content, &path)?;
                }
                set_attributes(&path, &entry.attributes)?;
            }
        }
        self.unsynced.insert(entry.path.clone(), first);
        Ok(())
    }

    /// Returns the place and the state of a file of the tree that comes before the path `next`.
    fn earlier_file(&self, path: &TreePath, next: &TreePath) -> Option<(PathBuf, Stat)> {
        let is_inside = path < next && path.is_valid() && self.folders.contains_key(&path.parent());
        let path = Some(self.on_disk(path)).filter(|_| is_inside)?;
        let stat = Stat::at(&path).ok().filter(|stat| stat.kind == StatKind::File)?;
        Some((path, stat))
    }

    /// Deletes the files on the disk up to the path `next` of the tree, or to the end.
    fn remove_before(&mut self, next: Option<&TreePath>) -> Result<(), ContentError> {
        while let [file, others @ ..] = self.found
            && next.is_none_or(|next| file.path < *next)
        {
            self.found = others;
            let removed = self.make_way(&file.path, Some(file));
            removed.map_err(|error| ContentError::from(error).at(&self.on_disk(&file.path)))?;
        }
        Ok(())
    }

    /// Opens the folder of a path for changes, and deletes the `file` at the path.
    fn make_way(&mut self, path: &TreePath, file: Option<&Found>) -> io::Result<()> {
        let parent = path.parent();
        if let Some(folder) =
            self.folders.get(&parent).filter(|folder| folder.mode & 0o700 != 0o700)
        {
            disk::set_mode_and_time(&self.on_disk(&parent), folder.mode | 0o700, None)?;
        }
        self.unsynced.insert(parent, None);
        match file {
            Some(file) if file.stat.kind == StatKind::Folder => {
                let inner =
                    self.found.iter().take_while(|inner| path.contains(&inner.path)).count();
                self.found = self.found.get(inner..).unwrap_or_default();
                folder::remove(&self.on_disk(path))
            }
            Some(_) => fs::remove_file(self.on_disk(path)),
            None => Ok(()),
        }
    }

    /// Closes the changed folders, and syncs. Returns the leaves with their new stamps.
    fn finish(mut self) -> Result<Vec<KnownLeaf>, ContentError> {
        if self.unsynced.is_empty() {
            return Ok(self.leaves);
        }
        let mut paths = Vec::new();
        let started = clock::wall();
        paths.extend(self.folder.parent().map(Path::to_owned));
        // From the innermost outwards: a folder may forbid changes to its files.
        for (path, same_as) in mem::take(&mut self.unsynced).into_iter().rev() {
            let on_disk = self.on_disk(&path);
            if let Some(OpenFolder { mode, modified }) = self.folders.get(&path) {
                disk::set_mode_and_time(&on_disk, *mode, *modified)?;
            }
            let place = self.places.get(&path).copied();
            let file = Found::new(path, Stat::at(&on_disk)?, same_as);
            let is_exact = file.stat.inode.is_some_and(|inode| inode.changed % 1_000_000_000 != 0);
            let leaves = &mut self.leaves;
            if let Some(stamp) =
                place.and_then(|(leaf, at)| leaves.get_mut(leaf)?.stamps.get_mut(at))
            {
                *stamp = file.stamp.filter(|_| is_exact || file.is_older_than(started));
            }
            paths.extend(Some(on_disk).filter(|_| file.stat.kind != StatKind::Link));
        }
        disk::sync_paths(self.folder, &paths)?;
        thread::sleep(TICKS);
        Ok(self.leaves)
    }

    fn on_disk(&self, path: &TreePath) -> PathBuf {
        self.folder.join(path.to_path())
    }
}
