//! Creating and opening a repository, and its passwords.

use std::{fmt, sync::Arc};

use bytes::Bytes;
use parking_lot::Mutex;
use rustic_core::{
    ConfigOptions, Credentials, FileType, KeyOptions, OpenStatus,
    repofile::{ConfigFile, KeyFile, MasterKey},
};

use crate::{
    backend::Backend,
    error::{RepositoryError, Result},
    files::{Cipher, Fetched, Files, describe, hash},
    lock::LockPolicy,
    storage::{FileKind, Storage, StorageError},
};

/// Size of a pack. A backup holds about seven in memory, and a lost connection repeats one.
const PACK_BYTES: u32 = 8 << 20;
/// Level of zstd. Higher levels need several megabytes for each core.
const COMPRESSION_LEVEL: i32 = 1;

/// Master key of one repository. It opens the repository without the second and the 128 MiB that
/// a password costs.
#[derive(Clone)]
pub struct RepositoryKey {
    id: String,
    master: MasterKey,
    /// Key file of the current password, to replace the stored file if that is damaged.
    file: Arc<Mutex<Bytes>>,
}

impl fmt::Debug for RepositoryKey {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "RepositoryKey({})", self.id)
    }
}

/// An open repository. It holds no lock, thread or index.
#[derive(Clone, Debug)]
pub struct Repository {
    pub(crate) files: Files,
    config: Arc<ConfigFile>,
    pub(crate) lock_policy: LockPolicy,
    key: RepositoryKey,
}

impl Repository {
    /// Creates a repository.
    ///
    /// # Errors
    ///
    /// Returns an error if the target fails, or holds a repository or the remains of one.
    pub fn create(storage: Arc<dyn Storage>, password: &str) -> Result<Self> {
        if !storage.list(FileKind::Config)?.is_empty() {
            return Err(RepositoryError::AlreadyExists);
        }
        storage.create()?;
        if !storage.list(FileKind::Pack)?.is_empty() {
            return Err(RepositoryError::DamagedSetup("config"));
        }

        // Restic gives up at a key that an interrupted set-up has left with the same password.
        for leftover in storage.list(FileKind::Key)? {
            storage.remove(FileKind::Key, &leftover.name)?;
        }

        let backend = Arc::new(Backend::default());
        let created = backend.rustic()?.init(
            &Credentials::password(password),
            &KeyOptions::default(),
            &ConfigOptions::default(),
        )?;
        let key_file = backend.written(FileType::Key)?;
        let repository =
            Self::new(storage, created.key(), key_file.clone(), created.config().clone());
        repository.files.write(FileKind::Key, &key_file)?;
        repository
            .files
            .write(FileKind::Config, &backend.written(FileType::Config)?)?;
        Ok(repository)
    }

    /// Opens a repository with a password, and writes nothing.
    ///
    /// # Errors
    ///
    /// Returns an error if the password is wrong, or the repository is missing or not the pinned one.
    pub fn open(
        storage: Arc<dyn Storage>,
        password: &str,
        pinned_id: Option<&str>,
    ) -> Result<Self> {
        let config = match read_config(&*storage) {
            Err(RepositoryError::Storage(StorageError::Other(_)))
                if storage.list(FileKind::Config).is_ok_and(|files| !files.is_empty()) =>
            {
                return Err(RepositoryError::DamagedSetup("config"));
            }
            config => config?,
        };
        let mut read_failure = None;
        let mut failure = RepositoryError::DamagedSetup("key");

        for listed in storage.list(FileKind::Key)? {
            // An unreadable key may be that of another password.
            let file = match storage.read(FileKind::Key, &listed.name) {
                Ok(file) if hash(&file).to_hex().as_str() == listed.name => file,
                Ok(_) => continue,
                Err(StorageError::Other(_)) => {
                    read_failure = Some(RepositoryError::DamagedSetup("key"));
                    continue;
                }
                Err(StorageError::Denied) => {
                    read_failure.get_or_insert(RepositoryError::Storage(StorageError::Denied));
                    continue;
                }
                Err(error) => return Err(error.into()),
            };
            let Some(master) = unlock(&file, password) else {
                failure = RepositoryError::WrongPassword;
                continue;
            };
            let config = Cipher::new(&master)
                .decode(&config)
                .ok_or(RepositoryError::DamagedSetup("config"))?;
            let repository = Self::new(storage, master, file, config);
            if pinned_id.is_some_and(|id| id != repository.id()) {
                return Err(RepositoryError::OtherRepository);
            }
            return Ok(repository);
        }
        Err(read_failure.unwrap_or(failure))
    }

    /// Opens the repository that `key` belongs to, and writes nothing.
    ///
    /// # Errors
    ///
    /// Returns an error if the target fails or does not hold that repository.
    pub fn open_with_key(storage: Arc<dyn Storage>, key: &RepositoryKey) -> Result<Self> {
        let files = Files::new(storage, &key.master);
        let Some(config) = files.cipher.decode::<ConfigFile>(&read_config(&*files.storage)?) else {
            if files.list(FileKind::Key)?.contains_key(&hash(&key.file.lock())) {
                return Err(RepositoryError::DamagedSetup("config"));
            }
            return Err(RepositoryError::OtherRepository);
        };
        if config.id.to_hex().as_str() != key.id {
            return Err(RepositoryError::OtherRepository);
        }
        Ok(Self {
            files,
            config: Arc::new(config),
            lock_policy: LockPolicy::default(),
            key: key.clone(),
        })
    }

    fn new(
        storage: Arc<dyn Storage>,
        master: MasterKey,
        key_file: Bytes,
        config: ConfigFile,
    ) -> Self {
        let files = Files::new(storage, &master);
        let id = config.id.to_hex().to_string();
        let key = RepositoryKey { id, master, file: Arc::new(Mutex::new(key_file)) };
        Self { files, config: Arc::new(config), lock_policy: LockPolicy::default(), key }
    }

    /// Marks locks as those of `owner`, who runs one operation at a time. Any earlier lock of the
    /// same owner is therefore stale, and is removed without waiting.
    #[must_use]
    pub fn with_lock_owner(mut self, owner: &str) -> Self {
        self.lock_policy.owner = Some(hash(owner.as_bytes()));
        self
    }

    /// Returns the id of the repository.
    pub fn id(&self) -> &str {
        &self.key.id
    }

    /// Returns the key for [`Self::open_with_key`].
    pub fn key(&self) -> RepositoryKey {
        self.key.clone()
    }

    /// Adds a password. The earlier passwords stay valid.
    ///
    /// # Errors
    ///
    /// Returns an error if the target fails.
    pub fn add_password(&self, password: &str) -> Result<()> {
        let backend = Arc::new(Backend::default());
        self.open_rustic(&backend)?
            .add_key(password, &KeyOptions::default())?;
        let file = backend.written(FileType::Key)?;
        self.files.write(FileKind::Key, &file)?;
        *self.key.file.lock() = file;
        Ok(())
    }

    /// Removes a password.
    ///
    /// # Errors
    ///
    /// Returns an error if the target fails, or if no other password would remain.
    pub fn remove_password(&self, password: &str) -> Result<()> {
        let (matching, others): (Vec<_>, Vec<_>) = read_key_files(&*self.files.storage)?
            .into_iter()
            .partition(|file| unlock(file, password).is_some());
        let Some(other) = others.first() else {
            return Err(RepositoryError::internal("the only password cannot be removed"));
        };

        if matching.contains(&self.key.file.lock()) {
            *self.key.file.lock() = other.clone();
        }
        matching
            .iter()
            .try_for_each(|file| self.files.remove(FileKind::Key, hash(file)))
    }

    /// Replaces a damaged key file, and returns its name. Backups with the key in memory would
    /// otherwise succeed while the password opens nothing.
    pub(crate) fn repair_key(&self) -> Result<Option<String>> {
        let file = self.key.file.lock().clone();
        let id = hash(&file);
        match self.files.fetch(FileKind::Key, id)? {
            Fetched::Intact(_) => return Ok(None),
            // The password was changed elsewhere, and the old password must not return.
            Fetched::Missing if !self.files.list(FileKind::Key)?.is_empty() => return Ok(None),
            Fetched::Missing => {}
            Fetched::Altered(_) => self.files.remove(FileKind::Key, id)?,
        }
        self.files.write(FileKind::Key, &file)?;
        Ok(Some(describe(FileKind::Key, id)))
    }

    /// Runs `read` for one file; `None` if it fails twice although the repository is in place.
    pub(crate) fn if_readable<T>(&self, read: impl Fn() -> Result<T>) -> Result<Option<T>> {
        for _attempt in 0..2 {
            match read() {
                Err(error) if error.may_concern_one_file() => {}
                result => return result.map(Some),
            }
            // A dead or swapped disk must not pass for a set of unreadable files.
            self.ensure_present()?;
        }
        Ok(None)
    }

    /// Fails unless the target works, and still holds this repository.
    pub(crate) fn ensure_present(&self) -> Result<()> {
        Self::open_with_key(Arc::clone(&self.files.storage), &self.key).map(drop)
    }

    /// Opens the repository in `rustic_core`, with settings that bound its memory.
    pub(crate) fn open_rustic(
        &self,
        backend: &Arc<Backend>,
    ) -> Result<rustic_core::Repository<OpenStatus>> {
        let config = ConfigFile {
            compression: Some(COMPRESSION_LEVEL),
            datapack_size_limit: Some(PACK_BYTES),
            treepack_size_limit: Some(PACK_BYTES),
            ..ConfigFile::clone(&self.config)
        };
        backend.insert(FileType::Config, self.files.cipher.encode(&config)?);
        Ok(backend
            .rustic()?
            .open(&Credentials::Masterkey(self.key.master.clone()))?)
    }
}

fn read_config(storage: &dyn Storage) -> Result<Bytes> {
    if storage.list(FileKind::Config)?.is_empty() {
        return Err(RepositoryError::NoRepository);
    }
    Ok(storage.read(FileKind::Config, "config")?)
}

/// Returns the intact key files.
fn read_key_files(storage: &dyn Storage) -> Result<Vec<Bytes>> {
    let mut files = Vec::new();
    for file in storage.list(FileKind::Key)? {
        let bytes = storage.read(FileKind::Key, &file.name)?;
        if hash(&bytes).to_hex().as_str() == file.name {
            files.push(bytes);
        }
    }
    Ok(files)
}

/// Returns the master key in a key file; `None` if the file is for another password.
fn unlock(file: &[u8], password: &str) -> Option<MasterKey> {
    const MAX_SCRYPT_BYTES: u128 = 1 << 30;

    // Key files are not authenticated, so a hostile target could ask for any amount of memory.
    let file: KeyFile = serde_json::from_slice(file).ok()?;
    let memory = 128 * u128::from(file.r) * (u128::from(file.n) + u128::from(file.p));
    if file.n == 0 || memory > MAX_SCRYPT_BYTES {
        return None;
    }

    let mut master = MasterKey::new();
    (master.encrypt, master.mac.k, master.mac.r) =
        file.key_from_password(&password).ok()?.to_keys();
    Some(master)
}
