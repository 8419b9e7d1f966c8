//! A repository in `rustic_core`, with an index that agrees with the packs that exist.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Weak},
};

use bytes::Bytes;
use parking_lot::Mutex;
use rustic_core::{
    Credentials, DataId, FileType, Id, IndexedFullStatus, OpenStatus, RepairIndexOptions, TreeId,
    repofile::{BlobType, IndexFile, IndexPack},
};

use crate::{
    Repository, SnapshotList,
    backend::Backend,
    error::{RepositoryError, Result},
    files::{Fetched, Files, describe, hash},
    lock::Lock,
    storage::{FileKind, Storage, StorageError},
};

/// Size of a pack without blobs. `rustic_core` panics at some shorter files.
const MIN_PACK_BYTES: u32 = 36;

/// Identifies a blob. A tree and a piece of a file with equal bytes are different blobs.
pub(crate) type BlobKey = (BlobType, Id);
pub(crate) type Indexed = rustic_core::Repository<IndexedFullStatus>;

/// Place of a blob.
pub(crate) struct Location {
    pack: Id,
    offset: u32,
    length: u32,
    pub content_length: u32,
}

/// Irregular files that were found.
#[derive(Default)]
pub(crate) struct Findings {
    /// Packs that had no index, a wrong size, or a blob that could not be read.
    pub suspects: BTreeSet<Id>,
    /// Packs that had no index, but a readable header.
    pub adopted: BTreeSet<Id>,
    /// Packs outside the index that cannot be read in full. They are hidden from `rustic_core`.
    pub strays: BTreeSet<Id>,
    /// Names of the files that are altered or missing.
    pub damaged_files: BTreeSet<String>,
    /// Index files that may be intact, but cannot be read. The headers of the packs replace them.
    pub unreadable_index: BTreeSet<Id>,
}

/// The blobs of a repository.
pub(crate) struct Blobs {
    pub backend: Arc<Backend>,
    pub rustic: rustic_core::Repository<OpenStatus>,
    pub findings: Mutex<Findings>,
    indexed: Mutex<Option<Arc<Indexed>>>,
}

impl Blobs {
    /// Returns a view without packs and index files.
    fn empty(repository: &Repository, lock: Weak<Lock>) -> Result<Self> {
        let backend = Arc::new(Backend::new(Arc::clone(&repository.files.storage), lock));
        let rustic = repository.open_rustic(&backend)?;
        Ok(Self { backend, rustic, findings: Mutex::default(), indexed: Mutex::default() })
    }

    /// Returns a view that has only one pack.
    pub(crate) fn of_pack(
        repository: &Repository,
        lock: Weak<Lock>,
        pack: &IndexPack,
    ) -> Result<Self> {
        let blobs = Self::empty(repository, lock)?;
        let index = IndexFile { packs: vec![pack.clone()], ..IndexFile::default() };
        blobs
            .backend
            .insert(FileType::Index, repository.files.cipher.encode(&index)?);
        blobs.backend.view.lock().packs.insert(*pack.id, pack.pack_size());
        Ok(blobs)
    }

    /// Reads the index and repairs it in memory, and writes nothing.
    pub(crate) fn load(repository: &Repository, lock: Weak<Lock>) -> Result<Self> {
        let is_reader = lock.strong_count() == 0;
        let blobs = Self::empty(repository, lock)?;
        let files = &repository.files;

        // Packs are written before their index, so this order shows no new pack as missing.
        let index_files = files.list(FileKind::Index)?;
        let packs = files.list(FileKind::Pack)?;

        for id in index_files.into_keys() {
            match repository.if_readable(|| fetch_index(files, id))? {
                Some(Fetched::Intact(bytes)) => {
                    blobs.backend.insert(FileType::Index, bytes);
                }
                Some(Fetched::Altered(_)) => blobs.report_damage(FileKind::Index, id),
                Some(Fetched::Missing) => continue,
                None => {
                    blobs.findings.lock().unreadable_index.insert(id);
                    // A commit would remove a file that counts as stored.
                    if !is_reader {
                        continue;
                    }
                }
            }
            blobs.backend.stored_index.lock().insert(id);
        }
        blobs.reconcile(&*files.storage, packs)?;
        Ok(blobs)
    }

    /// Shows the stored packs to `rustic_core`, and lets it drop missing packs and adopt new ones.
    fn reconcile(&self, storage: &dyn Storage, stored: BTreeMap<Id, u64>) -> Result<()> {
        let mut listed = BTreeMap::new();
        let mut marked = BTreeSet::new();
        for id in self.backend.ids(FileType::Index) {
            let file: IndexFile = self.rustic.get_file(&id.into())?;
            // A mark with blobs comes from the program rustic, which may still recover that pack.
            if file.packs.is_empty()
                && file.packs_to_delete.iter().all(|pack| pack.blobs.is_empty())
            {
                marked.extend(file.packs_to_delete.iter().map(|pack| *pack.id));
                self.backend.view.lock().memory.remove(&id);
            }
            listed.extend(file.packs.iter().map(|pack| (*pack.id, pack.pack_size())));
        }

        let mut unlisted = BTreeSet::new();
        for (id, size) in stored {
            let size = u32::try_from(size).unwrap_or_default();
            let mut view = self.backend.view.lock();
            if let Some(expected) = listed.remove(&id) {
                // With the expected size, the intact part of a truncated pack stays readable.
                view.packs.insert(id, expected);
                self.findings.lock().suspects.extend((size != expected).then_some(id));
            } else if marked.contains(&id) {
                view.discarded.insert(id);
            } else {
                view.packs.extend((size >= MIN_PACK_BYTES).then_some((id, size)));
                unlisted.insert(id);
            }
        }

        // Network shares and cloud drives sometimes leave an existing file out of a listing.
        for (&id, &size) in &listed {
            match storage.read_range(FileKind::Pack, &id.to_hex(), 0, 1) {
                Ok(_) => {
                    self.backend.view.lock().packs.insert(id, size);
                }
                Err(
                    StorageError::NotFound(_) | StorageError::Truncated(_) | StorageError::Other(_),
                ) => self.report_damage(FileKind::Pack, id),
                Err(error) => return Err(error.into()),
            }
        }
        if listed.is_empty() && unlisted.is_empty() {
            return Ok(());
        }

        let strays = self.repair_index()?;
        let mut findings = self.findings.lock();
        let packs = &self.backend.view.lock().packs;
        let (adopted, unusable): (BTreeSet<_>, _) =
            unlisted.into_iter().partition(|id| packs.contains_key(id));
        findings.suspects.extend(&adopted);
        findings.adopted = adopted;
        findings.strays = &unusable | &strays;
        Ok(())
    }

    /// Makes the index agree with the packs of the view. Returns the packs whose header cannot be
    /// read, and hides them, because pruning would delete them.
    pub(crate) fn repair_index(&self) -> Result<BTreeSet<Id>> {
        self.unload_index();
        self.backend
            .run(|| self.rustic.repair_index(&RepairIndexOptions::default(), false))?;

        let mut strays: BTreeSet<_> = self.backend.view.lock().packs.keys().copied().collect();
        self.for_each_pack(|pack| {
            strays.remove(&*pack.id);
        })?;
        self.backend.view.lock().packs.retain(|id, _| !strays.contains(id));
        Ok(strays)
    }

    pub(crate) fn report_damage(&self, kind: FileKind, id: Id) {
        self.findings.lock().damaged_files.insert(describe(kind, id));
    }

    /// Returns the paths of the snapshot and index files whose content is unknown.
    pub(crate) fn unreadable_files(&self, list: &SnapshotList) -> Vec<String> {
        let mut paths: Vec<_> = list.damaged.iter().map(|id| format!("snapshots/{id}")).collect();
        let index = self.findings.lock().unreadable_index.clone();
        paths.extend(index.into_iter().map(|id| format!("index/{}", id.to_hex().as_str())));
        paths
    }

    /// Visits the entry of each indexed pack once.
    pub(crate) fn for_each_pack(&self, mut visit: impl FnMut(IndexPack)) -> Result<()> {
        let mut seen = BTreeSet::new();
        for id in self.backend.ids(FileType::Index) {
            let file: IndexFile = self.rustic.get_file(&id.into())?;
            file.packs
                .into_iter()
                .filter(|pack| seen.insert(pack.id))
                .for_each(&mut visit);
        }
        Ok(())
    }

    /// Returns the repository with its index loaded.
    pub(crate) fn indexed(&self) -> Result<Arc<Indexed>> {
        let mut indexed = self.indexed.lock();
        if let Some(loaded) = &*indexed {
            return Ok(Arc::clone(loaded));
        }
        let opened = self
            .backend
            .rustic()?
            .open(&Credentials::Masterkey(self.rustic.key()))?;
        let loaded = self.backend.run(|| opened.to_indexed())?;
        Ok(Arc::clone(indexed.insert(Arc::new(loaded))))
    }

    /// Drops the loaded index, which is necessary whenever the index files change.
    pub(crate) fn unload_index(&self) {
        *self.indexed.lock() = None;
    }

    /// Returns the place of a blob; `None` if no existing pack has it.
    pub(crate) fn locate(&self, (kind, id): BlobKey) -> Result<Option<Location>> {
        let indexed = self.indexed()?;
        let entry = match kind {
            BlobType::Tree => indexed.get_index_entry(&TreeId::from(id)),
            BlobType::Data => indexed.get_index_entry(&DataId::from(id)),
        };
        let location = entry.ok().map(|entry| Location {
            pack: *entry.pack,
            offset: entry.location.offset,
            length: entry.location.length,
            content_length: entry.data_length(),
        });
        Ok(location.filter(|location| self.backend.view.lock().packs.contains_key(&location.pack)))
    }

    /// Returns the content of a blob; `None` if it is missing or damaged.
    pub(crate) fn read(&self, (kind, id): BlobKey) -> Result<Option<Bytes>> {
        let Some(location) = self.locate((kind, id))? else {
            return Ok(None);
        };

        // One faulty transfer must not count as damage.
        for _attempt in 0..2 {
            // This fills the cache, and reports a failure of the target, which the error of
            // `rustic_core` would not tell from damage.
            self.backend
                .read_pack(location.pack, location.offset, location.length)?;
            let content = self.indexed()?.cat_blob(kind, &id.to_hex()).ok();
            if let Some(content) = content.filter(|content| hash(content) == id) {
                return Ok(Some(content));
            }
            self.backend.cache.clear();
        }
        self.findings.lock().suspects.insert(location.pack);
        Ok(None)
    }

    /// Reads a blob from any pack that has it. The loaded index names only one, which may be the
    /// damaged pack whose data a backup has stored again.
    pub(crate) fn read_any_copy(
        &self,
        repository: &Repository,
        key: BlobKey,
    ) -> Result<Option<Bytes>> {
        let Some(first) = self.locate(key)? else {
            return Ok(None);
        };
        if let Some(content) = self.read(key)? {
            return Ok(Some(content));
        }

        let mut others = Vec::new();
        self.for_each_pack(|pack| {
            if *pack.id != first.pack && pack.blobs.iter().any(|blob| (blob.tpe, *blob.id) == key) {
                others.push(pack);
            }
        })?;
        for pack in others {
            if let Some(content) = Self::of_pack(repository, Weak::new(), &pack)?.read(key)? {
                return Ok(Some(content));
            }
        }
        Ok(None)
    }
}

/// Reads an index file, and fails as [`Files::fetch_json`] does if it cannot be decoded.
fn fetch_index(files: &Files, id: Id) -> Result<Fetched<Bytes>> {
    match files.fetch(FileKind::Index, id)? {
        Fetched::Intact(bytes) if files.cipher.decode::<IndexFile>(&bytes).is_none() => {
            Err(RepositoryError::OtherRepository)
        }
        fetched => Ok(fetched),
    }
}
