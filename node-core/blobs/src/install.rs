//! Installs the files that were sent with a program into its data folder.
//!
//! A program's code and its data share one folder. At each start, the *sent* files (those that the
//! user deployed) have to replace their older versions, without destroying anything that the
//! program has written.
//!
//! To tell the two apart, a manifest in the folder records the hashes of the sent files. It is part
//! of every snapshot. A file that still has its recorded hash may be replaced or deleted. Any other
//! file counts as *data*, and is left alone. `dpkg` treats configuration files in the same way.

#[cfg(test)]
mod tests;

use std::{
    collections::BTreeMap,
    fs,
    io::{self, BufRead as _, BufReader, ErrorKind, Read},
    path::{Path, PathBuf},
};

use covey_os::clock;
use covey_types::{ContentId, content::ObjectId, wire};
use serde::{Deserialize, Serialize};

use crate::{
    ContentError, ContentStore, FileChange, FileKind,
    disk::{self, FolderHandle, Stat, StatKind},
    file::FileReader,
    fingerprints::PYTHON_CACHE,
    page::Entry,
    path::TreePath,
    walk::{self, DiskEntry},
};

/// Name of the manifest in a data folder.
const MANIFEST: &str = ".covey-files";
/// Maximum size of a manifest in bytes, enough for 400,000 files. The limit is needed because the
/// program could overwrite the manifest with a huge file.
const MAX_MANIFEST_SIZE: u64 = 64 << 20;
/// Number of hashes that the manifest keeps for a file. This covers the ten versions that are kept
/// of an agent.
const MAX_HASHES: usize = 16;

type Manifest = BTreeMap<TreePath, SentFile>;

/// Hashes of the files that were sent for one path.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct SentFile {
    /// All versions, oldest first.
    versions: Vec<ObjectId>,
    /// Version that was sent for the latest start; empty if none was. During an installation, the
    /// previous version is listed too, because the folder may have either.
    current: Vec<ObjectId>,
    /// `true` if the folder already had this content when it was first sent. That happens when a
    /// user downloads the agent's data, and deploys it along with the code. Such a file is never
    /// deleted, and is replaced only by a version that has not been sent before.
    is_data: bool,
}

/// Plan for installing a program's sent files into its data folder.
#[derive(Debug)]
pub struct Installation {
    /// Folder with the files that were sent.
    sent: FolderHandle,
    /// Data folder into which they are installed.
    folder: FolderHandle,
    /// Manifest that the data folder has now.
    old_manifest: Manifest,
    /// Manifest that the data folder will have after the installation.
    manifest: Manifest,
    /// Sent files and folders that are excluded from snapshots.
    excluded: Vec<TreePath>,
    /// Files to delete, sorted by path: they are no longer sent, and the program left them alone.
    obsolete: Vec<TreePath>,
    /// Sent entries to install, in order.
    additions: Vec<(TreePath, Stat)>,
    /// Sent entries that are not installed, because they would overwrite data.
    skipped: Vec<TreePath>,
}

impl Installation {
    /// Compares the files in `sent` with the data folder `folder`, which is on the same volume.
    /// `exclude` has the patterns of the files that its snapshots leave out.
    ///
    /// # Errors
    ///
    /// I/O errors. Nothing is changed.
    pub fn plan(sent: &Path, folder: &Path, exclude: &[String]) -> Result<Self, ContentError> {
        let sent = FolderHandle::open(sent)?;
        let folder = FolderHandle::open(folder)?;
        let mut entries = walk::walk(&sent, &[])?;
        entries.retain(|entry| !manifest_path().contains(&entry.path));

        let manifest = read_manifest(&folder)?;
        let mut plan = Self {
            excluded: walk::unsaved(&sent, exclude)?,
            sent,
            folder,
            old_manifest: manifest.clone(),
            manifest,
            obsolete: Vec::new(),
            additions: Vec::new(),
            skipped: Vec::new(),
        };

        // The new manifest begins as a copy of the old one. `plan_entry` fills `current` in again,
        // so that it stays empty for files that are no longer sent.
        for file in plan.manifest.values_mut() {
            file.current.clear();
        }
        plan.find_obsolete(&entries)?;

        for entry in entries {
            // A skipped folder is directly followed by its contents, which are skipped with it.
            let is_in_skipped_folder = plan
                .skipped
                .last()
                .is_some_and(|skipped| skipped.contains(&entry.path));
            if !is_in_skipped_folder {
                plan.plan_entry(entry)?;
            }
        }

        Ok(plan)
    }

    /// Returns the sent files that are not installed, because the folder has changed versions of
    /// them.
    pub fn skipped(&self) -> impl Iterator<Item = PathBuf> {
        self.skipped.iter().map(TreePath::to_path)
    }

    /// Returns the first skipped file that the user probably expected to be installed.
    ///
    /// That is the case if its sent version is new, so that both the user and the program have
    /// changed the file. It is also the case if the file counts as data, and the user now sends
    /// another version than for the previous start.
    #[must_use]
    pub fn conflict(&self) -> Option<PathBuf> {
        self.skipped
            .iter()
            .find(|path| self.is_conflict(path))
            .map(TreePath::to_path)
    }

    /// Moves the sent files into the folder.
    ///
    /// # Errors
    ///
    /// I/O errors. Another installation completes this one.
    pub fn apply(self) -> io::Result<()> {
        for path in &self.obsolete {
            self.folder.location(path)?.remove_file()?;
        }

        // Sync the manifest and the files' bytes before moving anything. Otherwise a power failure
        // could leave a file that does not match the manifest, and it would be taken for data.
        let interim = self.interim_manifest();
        if interim != self.old_manifest {
            self.write_manifest(&interim)?;
        }
        self.sync_sent_files()?;

        self.move_additions()?;

        // The manifest may forget the former versions only once the moves are durable.
        if interim != self.manifest {
            self.sync_changed_folders()?;
            self.write_manifest(&self.manifest)?;
        }

        Ok(())
    }

    /// Plans the deletion of installed files that are unchanged, and no longer among the sorted
    /// `sent_entries`.
    fn find_obsolete(&mut self, sent_entries: &[DiskEntry]) -> io::Result<()> {
        for (path, file) in &self.old_manifest {
            let is_still_sent = match sent_entries.binary_search_by(|entry| entry.path.cmp(path)) {
                Ok(index) => sent_entries
                    .get(index)
                    .is_some_and(|entry| entry.stat.kind != StatKind::Folder),
                Err(_) => false,
            };
            if file.is_data || is_still_sent {
                continue;
            }

            if self.is_replaceable(path, hash_of(&self.folder, path)?)? {
                self.manifest.remove(path);
                self.obsolete.push(path.clone());
            }
        }

        Ok(())
    }

    /// Returns `true` if the skipped file at `path` is a conflict, as `conflict` defines it.
    fn is_conflict(&self, path: &TreePath) -> bool {
        match (self.old_manifest.get(path), self.manifest.get(path)) {
            (Some(old), Some(new)) => {
                let is_new_version = old.versions != new.versions;
                let replaces_data =
                    old.is_data && !old.current.is_empty() && old.current != new.current;
                is_new_version || replaces_data
            }
            (Some(_), None) | (None, Some(_)) => true,
            (None, None) => false,
        }
    }

    /// Makes the bytes of the files to install durable.
    fn sync_sent_files(&self) -> io::Result<()> {
        let mut paths = Vec::new();
        for (path, stat) in &self.additions {
            if stat.kind == StatKind::File {
                paths.push(self.sent.path().join(path.to_path()));
            }
        }

        if paths.is_empty() {
            Ok(())
        } else {
            disk::sync_paths(self.sent.path(), &paths)
        }
    }

    /// Creates the new folders, and moves the files and links into the data folder.
    fn move_additions(&self) -> io::Result<()> {
        // Installed files get the current time (in nanoseconds), because caches such as Python's
        // recognize a new version of a file by its modification time.
        let now = i64::try_from(clock::wall().0.saturating_mul(1_000_000)).ok();

        for (path, stat) in &self.additions {
            let target = self.folder.location(path)?;
            if stat.kind == StatKind::Folder {
                target.create_folder()?;
                continue;
            }

            let source = self.sent.location(path)?;
            if stat.kind == StatKind::File {
                disk::set_mode_and_time(&source, stat.mode, now)?;
            }

            // A file can be moved only out of a writable folder.
            disk::set_mode_and_time(&self.sent.location(&path.parent())?, 0o700, None)?;
            source.rename(&target)?;
        }

        Ok(())
    }

    /// Syncs the folders that have received entries.
    fn sync_changed_folders(&self) -> io::Result<()> {
        let mut parents: Vec<_> = self
            .additions
            .iter()
            .map(|(path, _)| self.folder.path().join(path.parent().to_path()))
            .collect();
        parents.dedup();

        disk::sync_paths(self.folder.path(), &parents)
    }

    /// Returns the manifest that applies while files are being moved. It accepts both the old and
    /// the new version of each file, because a crash may leave either one in the folder.
    fn interim_manifest(&self) -> Manifest {
        let mut manifest = self.manifest.clone();
        for (path, _) in &self.additions {
            if let Some(file) = manifest.get_mut(path)
                && let Some(old) = self.old_manifest.get(path)
            {
                file.current.retain(|hash| !old.current.contains(hash));
                file.current.extend(&old.current);
            }
        }

        manifest
    }

    /// Replaces the manifest of the data folder atomically and durably.
    fn write_manifest(&self, manifest: &Manifest) -> io::Result<()> {
        let draft = tempfile::NamedTempFile::new_in(self.sent.path())?;
        fs::write(&draft, wire::encode(manifest))?;
        draft.as_file().sync_all()?;

        draft.persist(self.folder.path().join(MANIFEST))?;
        disk::sync_paths(self.folder.path(), &[])
    }

    /// Decides whether a sent entry is installed, skipped, or up to date already.
    fn plan_entry(&mut self, DiskEntry { path, stat, .. }: DiskEntry) -> io::Result<()> {
        let hash = hash_of(&self.sent, &path)?;
        if let Some(hash) = hash {
            self.record_sent_version(&path, hash);
        }

        // An obsolete file will be deleted first, so its path counts as free.
        let is_obsolete = self.obsolete.binary_search(&path).is_ok();
        let existing = match self.folder.find(&path)? {
            Some(existing) if !is_obsolete => existing,
            _ => {
                self.add_at_free_path(path, stat);
                return Ok(());
            }
        };

        let existing_hash = hash_of(&self.folder, &path)?;
        let old_file = self.old_manifest.get(&path);
        let was_sent = match (old_file, hash) {
            (Some(file), Some(hash)) => file.versions.contains(&hash),
            _ => false,
        };

        // Sending an old copy of a data file again must not roll that data back.
        let would_revert_data = was_sent && old_file.is_some_and(|file| file.is_data);
        // A folder may replace a file only if the file is obsolete, which was handled above.
        let may_replace = stat.kind != StatKind::Folder && !would_revert_data;

        if existing.kind == stat.kind && existing_hash == hash {
            // We never installed this content, so it came from the program, and the user has sent
            // a copy of it back.
            if !was_sent {
                self.set_is_data(&path, true);
            }

            let becomes_executable = stat.mode & !existing.mode & 0o100 != 0;
            if stat.kind == StatKind::File && becomes_executable {
                self.additions.push((path, stat));
            }
        } else if may_replace && self.is_replaceable(&path, existing_hash)? {
            self.set_is_data(&path, false);
            self.additions.push((path, stat));
        } else {
            self.skipped.push(path);
        }

        Ok(())
    }

    /// Records `hash` as the current version of a file, and forgets the oldest versions beyond
    /// `MAX_HASHES`.
    fn record_sent_version(&mut self, path: &TreePath, hash: ObjectId) {
        let file = self.manifest.entry(path.clone()).or_default();
        file.current.push(hash);

        if !file.versions.contains(&hash) {
            let excess = file.versions.len().saturating_sub(MAX_HASHES - 1);
            file.versions.drain(..excess);
            file.versions.push(hash);
        }
    }

    /// Plans the installation of an entry that the data folder lacks.
    fn add_at_free_path(&mut self, path: TreePath, stat: Stat) {
        // If the folder keeps its own version of a database, the sent journal (such as
        // `app.db-wal`) does not belong to that version, and would corrupt it.
        if let Some(database) = path.database()
            && self.skipped.contains(&database)
        {
            return;
        }

        self.set_is_data(&path, false);
        self.additions.push((path, stat));
    }

    fn set_is_data(&mut self, path: &TreePath, is_data: bool) {
        if let Some(file) = self.manifest.get_mut(path) {
            file.is_data = is_data;
        }
    }

    /// Returns `true` if the data folder's file at `path`, which has this `hash`, is unchanged
    /// since we installed it. A database with a journal always counts as changed, because its
    /// latest writes may be only in the journal.
    fn is_replaceable(&self, path: &TreePath, hash: Option<ObjectId>) -> io::Result<bool> {
        for journal in path.journals() {
            if self.folder.find(&journal)?.is_some() {
                return Ok(false);
            }
        }

        let (Some(file), Some(hash)) = (self.old_manifest.get(path), hash) else {
            return Ok(false);
        };
        if file.current.contains(&hash) {
            return Ok(true);
        }

        // Restoring a snapshot replaces the manifest, but not the excluded files. Such a file may
        // thus be left from another start than the manifest, so any version that was sent counts.
        Ok(file.versions.contains(&hash)
            && self.excluded.iter().any(|excluded| excluded.contains(path)))
    }
}

impl ContentStore {
    /// Returns `true` if two snapshots differ only in installed files, and in caches of Python.
    ///
    /// # Errors
    ///
    /// [`ContentError::NoFile`] if `after` has no installed files, a missing part, and I/O errors.
    pub fn differs_only_in_program(
        &self,
        before: ContentId,
        after: ContentId,
    ) -> Result<bool, ContentError> {
        let old_manifest = self.stored_manifest(before).unwrap_or_default();
        let new_manifest = self.stored_manifest(after)?;

        for change in self.diff(before, after)? {
            let file = change.file();
            let path = TreePath::from_path(&file.path)?;
            let is_cache = path.parent().to_path().ends_with(PYTHON_CACHE);
            if is_cache || file.kind == FileKind::Folder || path == manifest_path() {
                continue;
            }

            // The file must be as it was installed, according to the snapshot that contains it.
            let (tree, manifest) = match &change {
                FileChange::Added(_) | FileChange::Changed { .. } => (after, &new_manifest),
                FileChange::Removed(_) => (before, &old_manifest),
            };
            let Some(SentFile { current, .. }) = manifest.get(&path) else {
                return Ok(false);
            };
            if file.kind == FileKind::File
                && !current.contains(&file_hash(self.open_stored_file(tree, &path)?)?)
            {
                return Ok(false);
            }
        }

        Ok(true)
    }

    /// Reads the manifest in a snapshot.
    fn stored_manifest(&self, tree: ContentId) -> Result<Manifest, ContentError> {
        let file = self.open_stored_file(tree, &manifest_path())?;
        Ok(decode_manifest(file)?)
    }

    fn open_stored_file(
        &self,
        tree: ContentId,
        path: &TreePath,
    ) -> Result<FileReader<'_>, ContentError> {
        let entries = self.entries_at(tree, path)?;
        let content = entries
            .get(path)
            .and_then(Entry::content)
            .ok_or_else(|| path.to_error())?;
        self.file(content)
    }
}

fn manifest_path() -> TreePath {
    TreePath::default().join(MANIFEST.as_ref())
}

/// Reads the manifest of a folder. A missing or damaged one is empty, so all files count as data.
fn read_manifest(folder: &FolderHandle) -> io::Result<Manifest> {
    match disk::open_file(&folder.location(&manifest_path())?) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Manifest::new()),
        file => decode_manifest(file?),
    }
}

fn decode_manifest(file: impl Read) -> io::Result<Manifest> {
    let mut bytes = Vec::new();
    file.take(MAX_MANIFEST_SIZE).read_to_end(&mut bytes)?;

    // The program can write to the manifest, so its paths might lead out of the folder.
    let mut manifest: Manifest = wire::decode(&bytes).unwrap_or_default();
    manifest.retain(|path, _| path.is_valid());
    Ok(manifest)
}

/// Returns the hash of a file or link; `None` if the path has neither.
fn hash_of(folder: &FolderHandle, path: &TreePath) -> io::Result<Option<ObjectId>> {
    match folder.find(path)?.map(|stat| stat.kind) {
        Some(StatKind::File) => file_hash(disk::open_file(&folder.location(path)?)?).map(Some),
        Some(StatKind::Link) => {
            let target = folder.location(path)?.read_link()?;
            // A separate kind of hash keeps a link distinct from a file that has the same text.
            let hash = blake3::derive_key("link", target.as_os_str().as_encoded_bytes());
            Ok(Some(ObjectId(hash)))
        }
        Some(StatKind::Folder | StatKind::Special) | None => Ok(None),
    }
}

fn file_hash(file: impl Read) -> io::Result<ObjectId> {
    let mut reader = BufReader::with_capacity(64 << 10, file);
    let mut hasher = blake3::Hasher::new();

    loop {
        let bytes = reader.fill_buf()?;
        let length = bytes.len();
        if length == 0 {
            return Ok(ObjectId(hasher.finalize().into()));
        }

        hasher.update(bytes);
        reader.consume(length);
    }
}
