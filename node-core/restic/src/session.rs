//! Work under a lock: applying the changes of `rustic_core` to the target, and healing.

use std::{
    collections::BTreeSet,
    io::{Cursor, Write as _},
    sync::Arc,
};

use bytes::Bytes;
use rustic_core::{
    FileType, Id, LimitOption, ReadBackend as _,
    repofile::{IndexFile, IndexPack},
};

use crate::{
    Progress, Repository, SnapshotList,
    blobs::Blobs,
    cache::read_exactly,
    error::{RepositoryError, Result},
    files::{Fetched, hash},
    lock::{Lock, LockMode},
    repack::{self, Roots},
    storage::{FileKind, StorageError},
};

/// A locked repository with its index.
pub(crate) struct Session {
    pub repository: Repository,
    pub blobs: Blobs,
    /// The snapshots that existed when the lock was taken.
    pub snapshots: SnapshotList,
    pub progress: Progress,
    pub lock: Arc<Lock>,
}

impl Session {
    pub(crate) fn begin(
        repository: &Repository,
        host: &str,
        mode: LockMode,
        progress: &Progress,
    ) -> Result<Self> {
        let lock = Arc::new(Lock::acquire(
            &repository.files,
            &repository.lock_policy,
            host,
            mode,
            progress,
        )?);
        let damaged_key = repository.repair_key()?;

        // A snapshot is written after its index, so this order shows no new snapshot as damaged.
        let snapshots = repository.snapshots()?;
        let blobs = Blobs::load(repository, Arc::downgrade(&lock))?;
        blobs.findings.lock().damaged_files.extend(damaged_key);

        Ok(Self {
            repository: repository.clone(),
            blobs,
            snapshots,
            progress: progress.clone(),
            lock,
        })
    }

    pub(crate) fn damaged_files(&self) -> Vec<String> {
        self.blobs.findings.lock().damaged_files.iter().cloned().collect()
    }

    /// Writes the new index files, then removes the old ones, then deletes the discarded packs.
    /// This order is safe at every interruption.
    pub(crate) fn commit(&self) -> Result<()> {
        let backend = &self.blobs.backend;
        let wanted = backend.ids(FileType::Index);
        let stored = backend.stored_index.lock().clone();
        for id in wanted.difference(&stored) {
            backend.store_index(*id, &backend.read_full(FileType::Index, id)?)?;
        }

        let discarded = backend.view.lock().discarded.clone();
        let marks = self.mark_for_deletion(&discarded)?;
        for id in stored.difference(&wanted) {
            self.lock.remove(FileKind::Index, *id)?;
            backend.stored_index.lock().remove(id);
        }

        for id in discarded {
            self.delete_pack(id)?;
        }
        marks.map_or(Ok(()), |id| self.lock.remove(FileKind::Index, id))
    }

    /// Writes an index file that keeps other writers from adopting `packs`. A deletion that was
    /// under way when this computer fell asleep then hits no pack that is in use again.
    fn mark_for_deletion(&self, packs: &BTreeSet<Id>) -> Result<Option<Id>> {
        if packs.is_empty() {
            return Ok(None);
        }

        let marks = packs
            .iter()
            .map(|id| IndexPack { id: (*id).into(), ..IndexPack::default() });
        let file = IndexFile { packs_to_delete: marks.collect(), ..IndexFile::default() };
        let bytes = self.repository.files.cipher.encode(&file)?;
        let id = hash(&bytes);
        self.lock.write(FileKind::Index, id, &bytes)?;
        Ok(Some(id))
    }

    pub(crate) fn delete_pack(&self, id: Id) -> Result<()> {
        self.lock.remove(FileKind::Pack, id)?;
        self.blobs.backend.view.lock().discarded.remove(&id);
        Ok(())
    }

    pub(crate) fn has_suspects(&self) -> bool {
        !self.blobs.findings.lock().suspects.is_empty()
    }

    /// Verifies all suspect packs. A full target is reported only at the end.
    pub(crate) fn heal(&self) -> Result<()> {
        let suspects = self.blobs.findings.lock().suspects.clone();
        let mut outcome = Ok(());
        for id in suspects {
            match self.verify_pack(id).map(drop) {
                Err(error) if error.is_full() => outcome = Err(error),
                result => result?,
            }
        }
        outcome
    }

    /// Reads a pack, and returns its size if it is intact.
    ///
    /// A damaged pack is replaced by a pack of its intact blobs. The other blobs thus leave the
    /// index, and the next backup that contains them stores them again.
    pub(crate) fn verify_pack(&self, id: Id) -> Result<Option<u64>> {
        self.progress.ensure_active()?;
        let size = match self.fetch_pack(id)? {
            Some(Fetched::Intact(bytes)) => Some(bytes.len() as u64),
            Some(Fetched::Altered(remains)) => {
                self.blobs.report_damage(FileKind::Pack, id);
                self.salvage(id, Some(remains))?;
                self.drop_pack(id)?;
                self.blobs.backend.view.lock().discarded.insert(id);
                None
            }
            None => {
                self.set_aside(id)?;
                None
            }
            Some(Fetched::Missing) => {
                self.blobs.report_damage(FileKind::Pack, id);
                self.drop_pack(id)?;
                None
            }
        };
        self.blobs.findings.lock().suspects.remove(&id);
        Ok(size)
    }

    /// Reads a pack; `None` if it lies on a bad sector.
    pub(crate) fn fetch_pack(&self, id: Id) -> Result<Option<Fetched<Bytes>>> {
        let files = &self.repository.files;
        match files.fetch(FileKind::Pack, id) {
            Err(RepositoryError::Storage(StorageError::Other(_))) => {
                self.repository.if_readable(|| files.fetch(FileKind::Pack, id))
            }
            // A pack that is only denied stays in the index, because its owner still reads it.
            result => result.map(Some),
        }
    }

    /// Takes an unreadable pack out of the index, but keeps its file, because the error may pass.
    /// Each later session tries to adopt it.
    fn set_aside(&self, id: Id) -> Result<()> {
        let was_indexed = !self.blobs.findings.lock().adopted.contains(&id);
        if was_indexed {
            self.blobs.report_damage(FileKind::Pack, id);
            self.salvage(id, None)?;
        }
        self.blobs.findings.lock().strays.insert(id);
        self.drop_pack(id)
    }

    /// Reads a pack blob by blob, with zeros in place of what cannot be read.
    fn read_remains(&self, pack: &IndexPack) -> Result<Bytes> {
        let storage = &*self.repository.files.storage;
        let mut remains = Cursor::new(vec![0_u8; pack.pack_size() as usize]);
        for place in pack.blobs.iter().map(|blob| &blob.location) {
            self.progress.ensure_active()?;
            if let Some(bytes) = read_exactly(storage, *pack.id, place.offset, place.length.into())?
            {
                remains.set_position(place.offset.into());
                remains.write_all(&bytes).map_err(RepositoryError::internal)?;
            }
        }
        Ok(remains.into_inner().into())
    }

    fn drop_pack(&self, id: Id) -> Result<()> {
        self.blobs.backend.view.lock().packs.remove(&id);
        if !self.blobs.repair_index()?.is_empty() {
            return Err(RepositoryError::Unreliable);
        }
        Ok(())
    }

    /// Copies the intact blobs of a damaged pack, by pruning a view that has only this pack.
    /// Without `remains`, they are read one by one.
    fn salvage(&self, id: Id, remains: Option<Bytes>) -> Result<()> {
        let mut index = IndexFile::default();
        self.blobs
            .for_each_pack(|pack| index.packs.extend((*pack.id == id).then_some(pack)))?;
        let Some(pack) = index.packs.first() else {
            return Ok(());
        };

        let cipher = &self.repository.files.cipher;
        let remains = remains.map_or_else(|| self.read_remains(pack), Ok)?;
        let single = Blobs::of_pack(&self.repository, Arc::downgrade(&self.lock), pack)?;
        single
            .backend
            .view
            .lock()
            .memory
            .insert(id, (FileType::Pack, remains));

        let mut roots = Roots::default();
        for blob in &pack.blobs {
            roots
                .pinned
                .extend(single.read((blob.tpe, *blob.id))?.map(|_| *blob.id));
        }
        repack::prune(
            &single,
            cipher,
            &roots,
            &repack::options(LimitOption::Unlimited).repack_all(true),
        )?;

        let salvaged = single.backend.view.lock().clone();
        if salvaged.packs.contains_key(&id) {
            return Err(RepositoryError::internal("a damaged pack was not repacked"));
        }
        let mut view = self.blobs.backend.view.lock();
        view.packs.extend(salvaged.packs);
        view.memory.extend(
            salvaged
                .memory
                .into_iter()
                .filter(|(_, (kind, _))| *kind == FileType::Index),
        );
        Ok(())
    }
}
