//! Encrypted files of a repository, named by their hashes.

use std::{
    collections::BTreeMap,
    fmt,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use aes256ctr_poly1305aes::{Aes256CtrPoly1305Aes, Key, Nonce, aead::Aead as _};
use bytes::Bytes;
use rustic_core::{Id, repofile::MasterKey};
use serde::{Serialize, de::DeserializeOwned};
use sha2::{Digest as _, Sha256};

use crate::{
    error::{RepositoryError, Result},
    storage::{FileKind, Storage, StorageError},
};

const NONCE_BYTES: usize = 16;
/// First byte of a file that holds compressed JSON.
const COMPRESSED: u8 = 2;

/// Returns the id of a file or blob.
pub(crate) fn hash(bytes: &[u8]) -> Id {
    Id::new(Sha256::digest(bytes).into())
}

/// Returns a short name of a file for reports.
pub(crate) fn describe(kind: FileKind, id: Id) -> String {
    format!("{kind:?} {id}").to_lowercase()
}

/// Restic's cipher with the master key of a repository.
#[derive(Clone)]
pub(crate) struct Cipher(Aes256CtrPoly1305Aes);

impl Cipher {
    pub(crate) fn new(key: &MasterKey) -> Self {
        let parts = key.encrypt.iter().chain(&key.mac.k).chain(&key.mac.r);
        Self(Aes256CtrPoly1305Aes::new(&parts.copied().collect::<Key>()))
    }

    pub(crate) fn encrypt(&self, plain: &[u8]) -> Result<Bytes> {
        let mut nonce = [0; NONCE_BYTES];
        getrandom::fill(&mut nonce).map_err(RepositoryError::internal)?;
        let sealed = self
            .0
            .encrypt(&Nonce::from(nonce), plain)
            .map_err(RepositoryError::internal)?;
        Ok([nonce.as_slice(), &sealed].concat().into())
    }

    /// Returns `None` if the bytes were altered, or were encrypted with another key.
    fn decrypt(&self, bytes: &[u8]) -> Option<Vec<u8>> {
        let (nonce, sealed) = bytes.split_first_chunk::<NONCE_BYTES>()?;
        self.0.decrypt(&Nonce::from(*nonce), sealed).ok()
    }

    pub(crate) fn encode(&self, value: &impl Serialize) -> Result<Bytes> {
        self.encrypt(&serde_json::to_vec(value).map_err(RepositoryError::internal)?)
    }

    pub(crate) fn decode<T: DeserializeOwned>(&self, bytes: &[u8]) -> Option<T> {
        let plain = self.decrypt(bytes)?;
        match plain.split_first()? {
            (&COMPRESSED, packed) => serde_json::from_slice(&zstd::decode_all(packed).ok()?).ok(),
            _ => serde_json::from_slice(&plain).ok(),
        }
    }
}

impl fmt::Debug for Cipher {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Cipher")
    }
}

/// Outcome of reading a file.
pub(crate) enum Fetched<T> {
    Intact(T),
    /// Content that does not match the name of the file.
    Altered(Bytes),
    Missing,
}

/// Target and cipher of an open repository.
#[derive(Clone, Debug)]
pub(crate) struct Files {
    pub storage: Arc<dyn Storage>,
    pub cipher: Cipher,
    /// Set when a write fails for lack of space, so that the next prune makes room.
    pub ran_full: Arc<AtomicBool>,
}

impl Files {
    pub(crate) fn new(storage: Arc<dyn Storage>, key: &MasterKey) -> Self {
        Self { storage, cipher: Cipher::new(key), ran_full: Arc::default() }
    }

    /// Returns the size of each file of a kind.
    pub(crate) fn list(&self, kind: FileKind) -> Result<BTreeMap<Id, u64>> {
        let files = self.storage.list(kind)?.into_iter();
        Ok(files
            .filter_map(|file| Some((file.name.parse().ok()?, file.size)))
            .collect())
    }

    pub(crate) fn fetch(&self, kind: FileKind, id: Id) -> Result<Fetched<Bytes>> {
        let bytes = match self.storage.read(kind, &id.to_hex()) {
            Err(StorageError::NotFound(_)) => return Ok(Fetched::Missing),
            result => result?,
        };
        if hash(&bytes) == id {
            return Ok(Fetched::Intact(bytes));
        }

        // Altered files are replaced and deleted, which one faulty transfer must not cause.
        if self.storage.read(kind, &id.to_hex())? != bytes {
            return Err(RepositoryError::Unreliable);
        }
        Ok(Fetched::Altered(bytes))
    }

    pub(crate) fn fetch_json<T: DeserializeOwned>(
        &self,
        kind: FileKind,
        id: Id,
    ) -> Result<Fetched<T>> {
        let bytes = match self.fetch(kind, id)? {
            Fetched::Intact(bytes) => bytes,
            Fetched::Altered(bytes) => return Ok(Fetched::Altered(bytes)),
            Fetched::Missing => return Ok(Fetched::Missing),
        };

        // An intact file that cannot be decoded is not ours to repair: the disk may be swapped.
        let value = self.cipher.decode(&bytes).ok_or(RepositoryError::OtherRepository)?;
        Ok(Fetched::Intact(value))
    }

    /// Writes a file under its hash, and reads it back.
    pub(crate) fn write(&self, kind: FileKind, bytes: &Bytes) -> Result<Id> {
        let id = hash(bytes);
        self.write_as(kind, id, bytes, || self.remove(kind, id))?;
        Ok(id)
    }

    /// Writes a file whose hash is known, reads it back, and calls `remove` if it differs.
    pub(crate) fn write_as(
        &self,
        kind: FileKind,
        id: Id,
        bytes: &Bytes,
        remove: impl FnOnce() -> Result<()>,
    ) -> Result<()> {
        let written = self.storage.write(kind, &id.to_hex(), bytes.clone());
        if written == Err(StorageError::Full) {
            self.ran_full.store(true, Ordering::Relaxed);
        }
        written?;

        if self.storage.read(kind, &id.to_hex())? != bytes {
            remove()?;
            return Err(RepositoryError::Unreliable);
        }
        Ok(())
    }

    pub(crate) fn remove(&self, kind: FileKind, id: Id) -> Result<()> {
        Ok(self.storage.remove(kind, &id.to_hex())?)
    }
}
