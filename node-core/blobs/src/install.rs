//! Installs the files that were sent with a program into its data folder.
//!
//! A manifest in the folder has the hash of the last sent version of each file, and is part of
//! every snapshot. A file with any other content is data, and is neither replaced nor deleted.
//! `dpkg` treats configuration files in the same way.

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
    page::Entry,
    path::TreePath,
    stamps::PYTHON_CACHE,
    walk::{self, DiskEntry},
};

/// Name of the manifest in a data folder.
const MANIFEST: &str = ".covey-files";
/// Maximum size of a manifest in bytes, enough for 400,000 files. The program can write to it.
const MAX_MANIFEST_SIZE: u64 = 64 << 20;
/// Number of hashes that the manifest keeps for a file; an agent has ten versions.
const MAX_HASHES: usize = 16;

type Manifest = BTreeMap<TreePath, SentFile>;

/// Hashes of the files that were sent for one path.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
struct SentFile {
    /// All versions, oldest first.
    versions: Vec<ObjectId>,
    /// Version of the last start, unless it sent none. During an installation, also the former one.
    current: Vec<ObjectId>,
    /// `true` if the folder had this content before it was sent, as after a download of data. Such
    /// a file is never deleted, and only a version that was never sent replaces it.
    is_data: bool,
}

/// Changes that give a data folder the sent files of a program.
#[derive(Debug)]
pub struct Installation {
    sent: FolderHandle,
    folder: FolderHandle,
    old_manifest: Manifest,
    manifest: Manifest,
    /// Outermost sent entries that snapshots leave out.
    excluded: Vec<TreePath>,
    /// Unchanged files that are no longer sent, in order.
    obsolete: Vec<TreePath>,
    /// Sent entries to install, in order.
    additions: Vec<(TreePath, Stat)>,
    /// Sent entries whose places are taken by data.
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

        plan.manifest.values_mut().for_each(|file| file.current.clear());
        for (path, _) in plan.old_manifest.iter().filter(|(_, file)| !file.is_data) {
            let index = entries.binary_search_by(|entry| entry.path.cmp(path)).ok();
            let entry = index.and_then(|index| entries.get(index));
            if entry.is_none_or(|entry| entry.stat.kind == StatKind::Folder)
                && plan.is_replaceable(path, hash_of(&plan.folder, path)?)?
            {
                plan.manifest.remove(path);
                plan.obsolete.push(path.clone());
            }
        }

        for entry in entries {
            if !plan.skipped.last().is_some_and(|skipped| skipped.contains(&entry.path)) {
                plan.compare(entry)?;
            }
        }
        Ok(plan)
    }

    /// Returns the sent files that are not installed, because the folder has changed ones.
    pub fn skipped(&self) -> impl Iterator<Item = PathBuf> {
        self.skipped.iter().map(TreePath::to_path)
    }

    /// Returns the first skipped file whose sent version is new, so that both sides have changed, or
    /// would replace data that the last start sent unchanged.
    #[must_use]
    pub fn conflict(&self) -> Option<PathBuf> {
        let is_new = |path: &&TreePath| {
            let [old, new] = [&self.old_manifest, &self.manifest].map(|files| files.get(*path));
            old.map(|file| &file.versions) != new.map(|file| &file.versions)
                || old.zip(new).is_some_and(|(old, new)| {
                    old.is_data && !old.current.is_empty() && old.current != new.current
                })
        };
        self.skipped.iter().find(is_new).map(TreePath::to_path)
    }

    /// Moves the sent files into the folder.
    ///
    /// # Errors
    ///
    /// I/O errors. Another installation completes this one.
    pub fn apply(self) -> io::Result<()> {
        for path in &self.obsolete {
            self.folder.place(path)?.remove_file()?;
        }

        // The manifest and the bytes of a file are durable before the file is in the folder. After
        // a power failure it would otherwise look like data.
        let interim = self.interim_manifest();
        if interim != self.old_manifest {
            self.write_manifest(&interim)?;
        }
        let files = self.additions.iter().filter(|(_, stat)| stat.kind == StatKind::File);
        let paths: Vec<_> = files.map(|(path, _)| self.sent.path().join(path.to_path())).collect();
        if !paths.is_empty() {
            disk::sync_paths(self.sent.path(), &paths)?;
        }

        // Caches such as those of Python notice a new version of a file by its time.
        let now = i64::try_from(clock::wall().0.saturating_mul(1_000_000)).ok();
        for (path, stat) in &self.additions {
            let target = self.folder.place(path)?;
            if stat.kind == StatKind::Folder {
                target.create_folder()?;
                continue;
            }
            let source = self.sent.place(path)?;
            if stat.kind == StatKind::File {
                disk::set_mode_and_time(&source, stat.mode, now)?;
            }
            disk::set_mode_and_time(&self.sent.place(&path.parent())?, 0o700, None)?;
            source.rename(&target)?;
        }

        if interim != self.manifest {
            let parents = self.additions.iter().map(|(path, _)| path.parent().to_path());
            let mut parents: Vec<_> = parents.map(|path| self.folder.path().join(path)).collect();
            parents.dedup();
            disk::sync_paths(self.folder.path(), &parents)?;
            self.write_manifest(&self.manifest)?;
        }
        Ok(())
    }

    /// Returns the manifest for the time in which a file may have its former or its new version.
    fn interim_manifest(&self) -> Manifest {
        let mut manifest = self.manifest.clone();
        for (path, _) in &self.additions {
            if let Some((file, old)) = manifest.get_mut(path).zip(self.old_manifest.get(path)) {
                file.current.retain(|hash| !old.current.contains(hash));
                file.current.extend(&old.current);
            }
        }
        manifest
    }

    fn write_manifest(&self, manifest: &Manifest) -> io::Result<()> {
        let draft = tempfile::NamedTempFile::new_in(self.sent.path())?;
        fs::write(&draft, wire::encode(manifest))?;
        draft.as_file().sync_all()?;
        draft.persist(self.folder.path().join(MANIFEST))?;
        disk::sync_paths(self.folder.path(), &[])
    }

    /// Decides whether a sent entry is installed.
    fn compare(&mut self, DiskEntry { path, stat, .. }: DiskEntry) -> io::Result<()> {
        let hash = hash_of(&self.sent, &path)?;
        if let Some(hash) = hash {
            let SentFile { versions, current, .. } = self.manifest.entry(path.clone()).or_default();
            current.push(hash);
            if !versions.contains(&hash) {
                versions.drain(..versions.len().saturating_sub(MAX_HASHES - 1));
                versions.push(hash);
            }
        }

        let is_obsolete = self.obsolete.binary_search(&path).is_ok();
        let Some(present) = self.folder.find(&path)?.filter(|_| !is_obsolete) else {
            // A journal that the program has deleted would corrupt the later state of its database.
            if !path.database().is_some_and(|database| self.skipped.contains(&database)) {
                self.mark_as_data(&path, false);
                self.additions.push((path, stat));
            }
            return Ok(());
        };

        let present_hash = hash_of(&self.folder, &path)?;
        let old_file = self.old_manifest.get(&path).zip(hash);
        let was_sent = old_file.is_some_and(|(file, hash)| file.versions.contains(&hash));
        let would_revert_data = was_sent && old_file.is_some_and(|(file, _)| file.is_data);
        if present.kind == stat.kind && present_hash == hash {
            if !was_sent {
                self.mark_as_data(&path, true);
            }
            let becomes_executable = stat.mode & !present.mode & 0o100 != 0;
            if stat.kind == StatKind::File && becomes_executable {
                self.additions.push((path, stat));
            }
        } else if !would_revert_data && self.is_replaceable(&path, present_hash)? {
            self.mark_as_data(&path, false);
            self.additions.push((path, stat));
        } else {
            self.skipped.push(path);
        }
        Ok(())
    }

    fn mark_as_data(&mut self, path: &TreePath, is_data: bool) {
        if let Some(file) = self.manifest.get_mut(path) {
            file.is_data = is_data;
        }
    }

    /// Returns `true` if the file of the folder with this hash is as it was installed. A database
    /// with a journal is not, because its changes may be in the journal alone.
    fn is_replaceable(&self, path: &TreePath, hash: Option<ObjectId>) -> io::Result<bool> {
        for journal in path.journals() {
            if self.folder.find(&journal)?.is_some() {
                return Ok(false);
            }
        }
        let Some((file, hash)) = self.old_manifest.get(path).zip(hash) else { return Ok(false) };

        // An excluded file does not travel with the manifest, so it may be of any earlier start.
        let is_excluded = || self.excluded.iter().any(|excluded| excluded.contains(path));
        Ok(file.current.contains(&hash) || file.versions.contains(&hash) && is_excluded())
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
        let open = |tree: ContentId, path: &TreePath| {
            let entries = self.entries_at(tree, path)?;
            self.file(entries.get(path).and_then(Entry::content).ok_or_else(|| path.to_error())?)
        };
        let manifest_of =
            |tree| Ok::<_, ContentError>(decode_manifest(open(tree, &manifest_path())?)?);
        let old_manifest = manifest_of(before).unwrap_or_default();
        let new_manifest = manifest_of(after)?;

        for change in self.diff(before, after)? {
            let (file, tree, manifest) = match change {
                FileChange::Added(file) | FileChange::Changed { after: file, .. } => {
                    (file, after, &new_manifest)
                }
                FileChange::Removed(file) => (file, before, &old_manifest),
            };
            let path = TreePath::from_path(&file.path)?;
            let is_cache = path.parent().to_path().ends_with(PYTHON_CACHE);
            if is_cache || file.kind == FileKind::Folder || path == manifest_path() {
                continue;
            }

            let Some(SentFile { current, .. }) = manifest.get(&path) else { return Ok(false) };
            if file.kind == FileKind::File && !current.contains(&file_hash(open(tree, &path)?)?) {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

fn manifest_path() -> TreePath {
    TreePath::default().join(MANIFEST.as_ref())
}

/// Reads the manifest of a folder. A missing or damaged one is empty, so all files count as data.
fn read_manifest(folder: &FolderHandle) -> io::Result<Manifest> {
    match disk::open_file(&folder.place(&manifest_path())?) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Manifest::new()),
        file => decode_manifest(file?),
    }
}

fn decode_manifest(file: impl Read) -> io::Result<Manifest> {
    let mut bytes = Vec::new();
    file.take(MAX_MANIFEST_SIZE).read_to_end(&mut bytes)?;

    let mut manifest: Manifest = wire::decode(&bytes).unwrap_or_default();
    manifest.retain(|path, _| path.is_valid());
    Ok(manifest)
}

/// Returns the hash of a file or link; `None` if the path has neither.
fn hash_of(folder: &FolderHandle, path: &TreePath) -> io::Result<Option<ObjectId>> {
    match folder.find(path)?.map(|stat| stat.kind) {
        Some(StatKind::File) => file_hash(disk::open_file(&folder.place(path)?)?).map(Some),
        Some(StatKind::Link) => {
            let target = folder.place(path)?.read_link()?;
            Ok(Some(ObjectId(blake3::derive_key("link", target.as_os_str().as_encoded_bytes()))))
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
