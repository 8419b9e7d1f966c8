//! The view that `rustic_core` has of a repository.
//!
//! New packs go straight to the target. All other changes stay in memory until a session commits
//! them, so that damaged files can be hidden, and an outcome can be verified before it counts.

use std::{
    collections::{BTreeMap, BTreeSet},
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{
        Arc, Weak,
        atomic::{AtomicBool, Ordering},
    },
};

use bytes::Bytes;
use parking_lot::Mutex;
use rustic_core::{
    BytesList, ErrorKind, FileType, Id, ReadBackend, RepositoryBackends, RepositoryOptions,
    RusticError, RusticResult, WriteBackend,
};

use crate::{
    cache::{ReadCache, slice},
    error::{RepositoryError, Result},
    files::hash,
    lock::Lock,
    storage::{FileKind, Storage},
};

const POOL_THREADS: usize = 6;

/// Runs `work` in a thread pool of its own, because the threads of rayon's global pool never end.
/// A panic becomes an error.
pub(crate) fn in_pool<T: Send>(work: impl FnOnce() -> Result<T> + Send) -> Result<T> {
    let builder = rayon::ThreadPoolBuilder::new().num_threads(POOL_THREADS);
    // Without a handler, a panic in a detached job aborts the process.
    let pool = builder
        .panic_handler(drop)
        .build()
        .map_err(RepositoryError::internal)?;
    catch_unwind(AssertUnwindSafe(|| pool.install(work)))
        .unwrap_or_else(|_| Err(RepositoryError::internal("a thread panicked")))
}

/// The files that `rustic_core` sees.
#[derive(Clone, Default)]
pub(crate) struct View {
    pub memory: BTreeMap<Id, (FileType, Bytes)>,
    /// Packs, with their sizes.
    pub packs: BTreeMap<Id, u32>,
    /// Packs to delete once no index file lists them.
    pub discarded: BTreeSet<Id>,
}

/// Backend for `rustic_core`. The default has no target, and serves to create keys.
#[derive(Default)]
pub(crate) struct Backend {
    pub view: Mutex<View>,
    /// The index files on the target.
    pub stored_index: Mutex<BTreeSet<Id>>,
    /// Set during a backup, whose index files are stored at once so that it can resume from them.
    pub stores_index: AtomicBool,
    pub cache: ReadCache,
    storage: Option<Arc<dyn Storage>>,
    /// Weak, so that a detached thread of `rustic_core` cannot delay the release of the lock.
    lock: Weak<Lock>,
    is_running: AtomicBool,
    failure: Mutex<Option<RepositoryError>>,
}

impl Backend {
    pub(crate) fn new(storage: Arc<dyn Storage>, lock: Weak<Lock>) -> Self {
        Self { storage: Some(storage), lock, ..Self::default() }
    }

    pub(crate) fn rustic(self: &Arc<Self>) -> Result<rustic_core::Repository<()>> {
        let backends = RepositoryBackends::new(self.clone(), None);
        Ok(rustic_core::Repository::new(&RepositoryOptions::default().no_cache(true), &backends)?)
    }

    pub(crate) fn insert(&self, kind: FileType, bytes: Bytes) -> Id {
        let id = hash(&bytes);
        self.view.lock().memory.insert(id, (kind, bytes));
        id
    }

    /// Returns the file that `rustic_core` has written of a kind.
    pub(crate) fn written(&self, kind: FileType) -> Result<Bytes> {
        let id = self.list(kind)?.pop().unwrap_or_default();
        Ok(self.read_full(kind, &id)?)
    }

    /// Returns the files of a kind that are in memory.
    pub(crate) fn ids(&self, kind: FileType) -> BTreeSet<Id> {
        let view = self.view.lock();
        view.memory
            .iter()
            .filter(|(_, (stored, _))| *stored == kind)
            .map(|(id, _)| *id)
            .collect()
    }

    pub(crate) fn clear_snapshots(&self) {
        self.view
            .lock()
            .memory
            .retain(|_, (kind, _)| *kind != FileType::Snapshot);
    }

    pub(crate) fn pack_bytes(&self) -> u64 {
        self.view.lock().packs.values().copied().map(u64::from).sum()
    }

    /// Runs a command of `rustic_core`, and fails if the target has failed meanwhile.
    pub(crate) fn run<T: Send>(
        &self,
        command: impl FnOnce() -> RusticResult<T> + Send,
    ) -> Result<T> {
        *self.failure.lock() = None;
        self.is_running.store(true, Ordering::Relaxed);
        let outcome = in_pool(|| Ok(command()?));
        self.is_running.store(false, Ordering::Relaxed);

        self.status()?;
        outcome
    }

    /// Reads a part of a pack; `None` if the pack is missing, too short, or unreadable there.
    pub(crate) fn read_pack(&self, id: Id, offset: u32, length: u32) -> Result<Option<Bytes>> {
        let view = self.view.lock();
        if let Some((_, bytes)) = view.memory.get(&id) {
            return Ok(slice(bytes, offset, length));
        }
        let (Some(storage), Some(&size)) = (&self.storage, view.packs.get(&id)) else {
            return Ok(None);
        };
        drop(view);
        self.cache.read(&**storage, id, size, offset, length)
    }

    pub(crate) fn store_index(&self, id: Id, bytes: &Bytes) -> Result<()> {
        self.store(FileKind::Index, id, bytes)?;
        self.stored_index.lock().insert(id);
        Ok(())
    }

    /// Returns the first failure of the target, which `rustic_core` would ignore or mask.
    pub(crate) fn status(&self) -> Result<()> {
        self.failure.lock().clone().map_or(Ok(()), Err)
    }

    fn fail(&self, error: RepositoryError) {
        self.failure.lock().get_or_insert(error);
    }

    fn store(&self, kind: FileKind, id: Id, bytes: &Bytes) -> Result<()> {
        self.lock
            .upgrade()
            .ok_or(RepositoryError::LockLost)?
            .write(kind, id, bytes)
    }

    fn write(&self, kind: FileType, id: Id, bytes: Bytes) -> Result<()> {
        self.status()?;
        if kind == FileType::Pack {
            let size = bytes.len().try_into().map_err(RepositoryError::internal)?;
            self.store(FileKind::Pack, id, &bytes)?;
            self.view.lock().packs.insert(id, size);
            return Ok(());
        }

        if kind == FileType::Index && self.stores_index.load(Ordering::Relaxed) {
            self.store_index(id, &bytes)?;
        }
        self.insert(kind, bytes);
        Ok(())
    }
}

fn unavailable() -> Box<RusticError> {
    RusticError::new(ErrorKind::Backend, "The file is not available.")
}

impl ReadBackend for Backend {
    fn location(&self) -> String {
        "covey".to_owned()
    }

    fn list_with_size(&self, kind: FileType) -> RusticResult<Vec<(Id, u32)>> {
        if kind == FileType::Pack {
            return Ok(self.view.lock().packs.clone().into_iter().collect());
        }
        // Only the sizes of packs are used.
        Ok(self.ids(kind).into_iter().map(|id| (id, 0)).collect())
    }

    fn read_full(&self, _: FileType, id: &Id) -> RusticResult<Bytes> {
        self.view
            .lock()
            .memory
            .get(id)
            .map(|(_, bytes)| bytes.clone())
            .ok_or_else(unavailable)
    }

    fn read_partial(
        &self,
        _: FileType,
        id: &Id,
        _: bool,
        offset: u32,
        length: u32,
    ) -> RusticResult<Bytes> {
        // After a failed write, pruning would otherwise download all remaining packs.
        if self.is_running.load(Ordering::Relaxed) {
            self.status().map_err(|_| unavailable())?;
        }

        let bytes = self.read_pack(*id, offset, length).map_err(|error| self.fail(error));
        bytes.ok().flatten().ok_or_else(unavailable)
    }

    fn warmup_path(&self, _: FileType, _: &Id) -> String {
        String::new()
    }
}

impl WriteBackend for Backend {
    /// Never fails, because the threads of `rustic_core` end in order only after a success. A
    /// recorded failure ends all further changes, and `run` reports it.
    fn write_bytes(
        &self,
        kind: FileType,
        id: &Id,
        _: bool,
        content: BytesList,
    ) -> RusticResult<()> {
        let bytes = Bytes::from(content.into_vec().concat());
        if let Err(error) = self.write(kind, *id, bytes) {
            self.fail(error);
        }
        Ok(())
    }

    fn remove(&self, _: FileType, id: &Id, _: bool) -> RusticResult<()> {
        self.status().map_err(|_| unavailable())?;
        let mut view = self.view.lock();
        view.memory.remove(id);
        if view.packs.remove(id).is_some() {
            view.discarded.insert(*id);
        }
        Ok(())
    }
}
