//! The [`ContentStore`]: objects on the disk.
//!
//! An *object* is a chunk of a file or a page of a tree. Each object is one file that is named by
//! its hash, in a subfolder (a *shard*) that is named by the first byte of the hash. This module
//! reads, verifies and writes single objects; the other modules build trees on top of it.
//!
//! A tree (a stored folder) is *kept* while an *owner* lists it; see the module `owners`. Objects
//! that belong to no kept tree may be evicted, and their `Class` decides how soon.

mod write_buffer;

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    fs::{self, File},
    io::{self, ErrorKind, Write as _},
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use covey_os::folder;
use covey_types::content::ObjectId;
use parking_lot::{Mutex, MutexGuard, RwLock};

use self::write_buffer::WriteBuffer;
use crate::{
    ContentError, DamagedJournal, StoreLocation, disk,
    index::{Class, Index, SHARD_LEN},
    record::FolderRecord,
};

/// Name of the temporary file to which an object is written before it gets its final name.
pub(crate) const DRAFT: &str = "draft";

/// Content store in a folder; cheap to clone. All methods may block.
#[derive(Clone, Debug)]
pub struct ContentStore(pub(crate) Arc<StoreInner>, ReadEffect);

/// Whether reading an object counts as a use, which a guard then protects from eviction.
#[derive(Clone, Copy, Debug)]
enum ReadEffect {
    Use,
    None,
}

/// State that the clones of a store share.
#[derive(Debug)]
pub(crate) struct StoreInner {
    /// A move changes the location under the locks `owner_change` and `index`.
    pub(crate) location: RwLock<StoreLocation>,
    /// Maximum size of all objects, in bytes; 0 means half of the volume.
    pub(crate) quota: AtomicU64,
    index: Mutex<Index>,
    /// Objects of the index that have no file yet. It changes only under the lock of the index.
    pub(crate) buffer: Mutex<WriteBuffer>,
    /// Serializes changes of owners. The lock of the index cannot do that, because it is released
    /// during a sync.
    pub(crate) owner_change: Mutex<()>,
    /// Logical clock that advances with each use of an object, and orders objects for eviction.
    next_use: AtomicU64,
    /// Size of the objects that were added since the store was opened, in bytes.
    written_bytes: AtomicU64,
    /// Values of `next_use` at the last calls of `trim` and of `trim_cache`.
    pub(crate) last_trim: AtomicU64,
    pub(crate) last_cache_trim: AtomicU64,
    /// Value of `next_use` at the creation of each live `EvictionGuard`.
    guards: Mutex<BTreeSet<u64>>,
    /// Last known state of each folder that was scanned or updated, the most recent first.
    pub(crate) records: Mutex<VecDeque<Arc<FolderRecord>>>,
    /// Damaged journals by owner. They are not in the index, whose lock can be held for long.
    pub(crate) damaged_journals: Mutex<BTreeMap<String, DamagedJournal>>,
}

/// Guard of an operation in progress. Eviction spares all objects that were used since the guard
/// was created.
#[derive(Debug)]
pub struct EvictionGuard {
    store: ContentStore,
    first_use: u64,
}

impl Drop for EvictionGuard {
    fn drop(&mut self) {
        self.store.0.guards.lock().remove(&self.first_use);
    }
}

impl ContentStore {
    /// Maximum length of an object in bytes.
    pub const MAX_OBJECT_LEN: usize = 256 << 10;

    /// Opens the store in `folder` with a quota in bytes; 0 stands for half of the volume. The
    /// index of objects is loaded later, by the first operation that needs it.
    ///
    /// # Errors
    ///
    /// The folder cannot be created.
    pub fn open(folder: PathBuf, quota: u64) -> io::Result<Self> {
        folder::create_private(&folder)?;

        let inner = StoreInner {
            location: RwLock::new(StoreLocation::new(folder)),
            quota: AtomicU64::new(quota),
            index: Mutex::default(),
            buffer: Mutex::default(),
            owner_change: Mutex::default(),
            next_use: AtomicU64::new(Index::FIRST_USE),
            written_bytes: AtomicU64::default(),
            last_trim: AtomicU64::default(),
            last_cache_trim: AtomicU64::default(),
            guards: Mutex::default(),
            records: Mutex::default(),
            damaged_journals: Mutex::default(),
        };
        Ok(Self(Arc::new(inner), ReadEffect::Use))
    }

    /// Returns a handle whose reads protect nothing. It is for looking at kept trees that the
    /// caller may want to delete next, while it holds a guard.
    pub(crate) fn observer(&self) -> Self {
        Self(Arc::clone(&self.0), ReadEffect::None)
    }

    /// Protects all objects that are used from now on from eviction, until the result is dropped.
    #[must_use]
    pub fn guard(&self) -> EvictionGuard {
        let first_use = self.next_use();
        self.0.guards.lock().insert(first_use);
        EvictionGuard { store: self.clone(), first_use }
    }

    /// Returns the size of all objects that were added since the store was opened. Never blocks.
    #[must_use]
    pub fn written_bytes(&self) -> u64 {
        self.0.written_bytes.load(Ordering::Relaxed)
    }

    /// Returns the bytes of an object; `None` if it is missing here, or does not match its hash.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn object(&self, id: &ObjectId) -> Result<Option<Vec<u8>>, ContentError> {
        let is_here = match self.1 {
            ReadEffect::Use => self.index()?.touch(id, self.next_use(), Class::Unknown).is_some(),
            ReadEffect::None => self.index()?.has(id),
        };
        if !is_here {
            return Ok(None);
        }

        self.read_verified(id)
    }

    /// Adds an object.
    ///
    /// # Errors
    ///
    /// [`ContentError::Corrupt`] if the bytes have another hash, [`ContentError::is_full`], and I/O
    /// errors.
    pub fn put_object(&self, id: &ObjectId, bytes: &[u8]) -> Result<(), ContentError> {
        if hash(bytes) != *id {
            return Err(ContentError::Corrupt(*id));
        }

        self.add(*id, bytes, Class::Unknown)
    }

    /// Stores bytes, and returns their hash.
    pub(crate) fn put(&self, bytes: &[u8], class: Class) -> Result<ObjectId, ContentError> {
        let id = hash(bytes);
        self.add(id, bytes, class)?;
        Ok(id)
    }

    /// Returns `true` if the object is here and intact, and marks it as used.
    pub(crate) fn contains(&self, id: &ObjectId, class: Class) -> Result<bool, ContentError> {
        let is_verified = self.index()?.touch(id, self.next_use(), class);
        match is_verified {
            // The index does not know the object.
            None => Ok(false),
            Some(true) => Ok(true),
            // The file exists, but has yet to be checked against its hash.
            Some(false) => Ok(self.read_verified(id)?.is_some()),
        }
    }

    /// Reads an object as [`object`](Self::object) does, without counting that as a use.
    pub(crate) fn read_verified(&self, id: &ObjectId) -> Result<Option<Vec<u8>>, ContentError> {
        if let Ok(Some(bytes)) = self.read(id) {
            self.index()?.mark_verified(id);
            return Ok(Some(bytes));
        }

        let mut index = self.index()?;
        if !index.has(id) {
            return Ok(None);
        }

        // Reads again under the lock, because another thread may have rewritten the object
        // meanwhile.
        match self.read(id) {
            Ok(Some(bytes)) => return Ok(Some(bytes)),
            Ok(None) => {
                tracing::warn!(object = %id, "object of the content store is damaged, and deleted");
                // A read-only disk keeps the file, which must not block a move off that disk.
                if let Err(error) = self.delete(&mut index, id) {
                    tracing::warn!(object = %id, %error, "cannot delete a damaged object");
                    index.remove(id);
                }
            }
            // We do not delete the file, because it may become readable again: a loose cable causes
            // the same error as a bad sector.
            Err(error) if disk::is_media_error(&error) => {
                tracing::warn!(object = %id, %error, "object of the content store cannot be read");
                index.remove(id);
            }
            Err(error) => return Err(error.into()),
        }

        // One damaged object suggests that the disk has damaged others.
        index.mark_all_unverified();
        Ok(None)
    }

    /// Stores an object whose hash is known to be `id`, unless it is here already.
    fn add(&self, id: ObjectId, bytes: &[u8], class: Class) -> Result<(), ContentError> {
        if self.contains(&id, class)? {
            return Ok(());
        }

        let size = bytes.len() as u64;
        let mut index = self.index()?;

        // Another thread may have added and synced it meanwhile, which a second write would undo.
        if index.touch(&id, self.next_use(), class).is_some() {
            return Ok(());
        }

        // Replacing an object that a kept tree has lost is a repair, which may exceed the quota.
        let is_repair = index.is_needed_but_missing(&id);
        if !(is_repair && self.has_room_for_repair(size)) {
            self.make_room(&mut index, size)?;
        }

        // New objects are synced when their tree becomes kept. For a repair that has happened
        // already, so we must sync now (invariant O5 in the crate docs).
        let is_buffered = !is_repair && class != Class::Cached && self.buffer(id, bytes)?;
        if !is_buffered {
            self.write(&self.path(&id), bytes, is_repair)?;
        }
        self.register(&mut index, id, size, class);
        Ok(())
    }

    /// Adds an object that is on the disk to the index. If it is a page that a kept tree lacked,
    /// its children become kept too.
    pub(crate) fn register(&self, index: &mut Index, id: ObjectId, size: u64, class: Class) {
        index.add(id, size, self.next_use(), class);
        self.0.written_bytes.fetch_add(size, Ordering::Relaxed);

        let children = index.expand(&id, |page| self.references(page));
        index.retain(children, class, |page| self.references(page));
    }

    /// Deletes an object.
    pub(crate) fn delete(&self, index: &mut Index, id: &ObjectId) -> io::Result<()> {
        remove(&self.path(id))?;
        self.0.buffer.lock().remove(id);
        index.remove(id);
        Ok(())
    }

    /// Reads an object; `None` if the file is missing or damaged.
    pub(crate) fn read(&self, id: &ObjectId) -> io::Result<Option<Vec<u8>>> {
        if let Some(bytes) = self.0.buffer.lock().get(id) {
            return Ok(Some(bytes.to_vec()));
        }

        match fs::read(self.path(id)) {
            Ok(bytes) if hash(&bytes) == *id => Ok(Some(bytes)),
            Ok(_) => Ok(None),
            Err(error) if error.kind() == ErrorKind::NotFound => self.check_disk().map(|()| None),
            Err(error) => Err(error),
        }
    }

    /// Writes the draft file and renames it to `path`, so that no reader sees a partial object.
    /// Syncs it if `sync` is set. The caller must hold the index lock, because all writes share one
    /// draft file.
    pub(crate) fn write(&self, path: &Path, bytes: &[u8], sync: bool) -> io::Result<()> {
        let draft = self.folder().join(DRAFT);

        let result = self.write_and_rename(&draft, path, bytes, sync);
        if result.is_err() {
            // A partial draft would take the last space of a full disk.
            let _ = fs::remove_file(&draft);
            self.check_disk()?;
        }

        result
    }

    fn write_and_rename(
        &self,
        draft: &Path,
        path: &Path,
        bytes: &[u8],
        sync: bool,
    ) -> io::Result<()> {
        let mut file = File::create(draft)?;
        file.write_all(bytes)?;
        if sync {
            file.sync_all()?;
        }

        // A shard is created only when its first object arrives.
        let shard = path.parent().unwrap_or(path);
        if fs::rename(draft, path).is_err() {
            folder::create_private(shard)?;
            fs::rename(draft, path)?;
        }

        if sync {
            disk::sync_paths(&self.folder(), &[shard.to_owned()])?;
        }
        Ok(())
    }

    /// Locks the index, and loads it from the disk on the first call. Fails while the disk is
    /// missing (invariant O7 in the crate docs).
    pub(crate) fn index(&self) -> io::Result<MutexGuard<'_, Index>> {
        let mut index = self.lock_index();
        self.check_disk()?;
        if !index.is_loaded {
            let mut loaded = Index::load(&self.folder())?;
            self.load_owners(&mut loaded)?;
            self.check_disk()?;
            *index = loaded;
        }

        Ok(index)
    }

    /// Locks the index as it is, for a change that needs no disk.
    pub(crate) fn lock_index(&self) -> MutexGuard<'_, Index> {
        self.0.index.lock()
    }

    /// Returns the use counter's value when the oldest live guard was created; `u64::MAX` if there
    /// is no guard. Objects that were used since then must not be evicted.
    pub(crate) fn first_guarded_use(&self) -> u64 {
        self.0.guards.lock().first().copied().unwrap_or(u64::MAX)
    }

    /// Advances the use counter, and returns its previous value.
    pub(crate) fn next_use(&self) -> u64 {
        self.0.next_use.fetch_add(1, Ordering::Relaxed)
    }

    /// Returns the path of an object.
    pub(crate) fn path(&self, id: &ObjectId) -> PathBuf {
        object_path(&self.folder(), id)
    }
}

/// Returns the path of an object in the store at `folder`, below the shard of its hash.
pub(crate) fn object_path(folder: &Path, id: &ObjectId) -> PathBuf {
    let name = blake3::Hash::from(id.0).to_hex();
    let shard = name.get(..SHARD_LEN).unwrap_or_default();
    folder.join(shard).join(name.as_str())
}

/// Returns the id of an object with these bytes.
pub(crate) fn hash(bytes: &[u8]) -> ObjectId {
    ObjectId(*blake3::hash(bytes).as_bytes())
}

/// Deletes a file unless it is gone.
pub(crate) fn remove(path: &Path) -> io::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        result => result,
    }
}
