//! Access keys for this node's clients, such as AI assistants. A key's *scope* says what it allows.
//!
//! A client gets its secret once, when the key is created, and presents it with each request. The
//! file holds only the digests of the secrets. A damaged file admits no client, and is never
//! overwritten.

use std::{
    fs, io,
    path::{Path, PathBuf},
    sync::Arc,
};

use covey_os::{
    clock,
    entropy::{self, EntropyError},
    volume,
};
use covey_types::{Name, Wall, ids::hex};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use tokio::sync::watch;

/// Rights that a key gives.
pub trait KeyScope: Clone + PartialEq + Serialize + DeserializeOwned {
    /// Kind of client that holds such a key, as a noun for messages.
    const OWNER: &'static str;
}

/// Keys of this node; cheap to clone. The methods that return a result block on the disk.
#[derive(Clone, Debug)]
pub struct KeyFile<S> {
    /// Path of the file. The lock is held during each update, so that updates cannot interleave.
    file: Arc<Mutex<PathBuf>>,
    /// Keys as of the last read or write of the file, so that a lookup needs no disk access.
    valid: Arc<watch::Sender<Vec<ClientKey<S>>>>,
}

/// Stored form of a key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClientKey<S> {
    /// Name of the client.
    pub name: Name,
    pub scope: S,
    pub created: Wall,
    /// BLAKE3 hash of the key, in hexadecimal.
    digest: String,
}

/// Reason why the keys were not read or changed.
#[derive(Debug, thiserror::Error)]
pub enum KeyFileError {
    /// The name is in use: replace that key, or choose a different name.
    #[error("the {0} {1} has a key already")]
    Exists(&'static str, Name),
    /// No key has this name: check the list.
    #[error("no {0} named {1} has a key on this computer")]
    Unknown(&'static str, Name),
    /// The file cannot be read: restore the file, or delete it and create new keys.
    #[error("the keys cannot be read ({reason}): restore or delete {}", .path.display())]
    Unreadable { path: PathBuf, reason: String },
    /// The file cannot be written: free some space.
    #[error("the keys cannot be written: {0}")]
    Write(#[from] io::Error),
    /// The operating system provides no random numbers: restart the computer.
    #[error(transparent)]
    Entropy(#[from] EntropyError),
}

impl<S: KeyScope> KeyFile<S> {
    /// Loads the keys in the file at `path`, which need not exist.
    pub fn open(path: PathBuf) -> Self {
        let valid = Arc::new(watch::Sender::new(Vec::new()));
        let keys = Self { file: Arc::new(Mutex::new(path)), valid };

        // Reading the file also fills `valid`.
        if let Err(error) = keys.list() {
            tracing::warn!(%error, owner = S::OWNER, "no key is valid");
        }

        keys
    }

    /// Returns the entry of a key that a client presents, if the key is valid.
    pub fn find(&self, secret: &str) -> Option<ClientKey<S>> {
        // The comparison need not take constant time, because its timing reveals only a digest.
        let digest = digest_of(secret);
        self.valid.borrow().iter().find(|key| key.digest == digest).cloned()
    }

    /// Returns `true` if any key is valid.
    pub(crate) fn has_keys(&self) -> bool {
        !self.valid.borrow().is_empty()
    }

    /// Waits until `key` is replaced or revoked.
    pub async fn wait_for_revocation(self, key: ClientKey<S>) {
        let mut valid = self.valid.subscribe();
        // The error cannot occur, because `self` owns the sender.
        let _ = valid.wait_for(|keys| !keys.contains(&key)).await;
    }

    /// Reads the keys from the file, sorted by name.
    ///
    /// # Errors
    ///
    /// See [`KeyFileError`].
    pub fn list(&self) -> Result<Vec<ClientKey<S>>, KeyFileError> {
        self.update(|keys| Ok(keys.clone()))
    }

    /// Creates a key, and returns its secret.
    ///
    /// # Errors
    ///
    /// See [`KeyFileError`].
    pub fn add(&self, name: Name, scope: S) -> Result<String, KeyFileError> {
        let secret = new_secret()?;

        self.update(|keys| {
            let Err(index) = keys.binary_search_by(|key| key.name.cmp(&name)) else {
                return Err(KeyFileError::Exists(S::OWNER, name));
            };

            let digest = digest_of(&secret);
            keys.insert(index, ClientKey { name, scope, created: clock::wall(), digest });
            Ok(secret)
        })
    }

    /// Replaces a key by a new key with the same scope, and returns the new secret.
    ///
    /// # Errors
    ///
    /// See [`KeyFileError`].
    pub fn replace(&self, name: &Name) -> Result<String, KeyFileError> {
        let secret = new_secret()?;

        self.update(|keys| {
            let Some(key) = keys.iter_mut().find(|key| key.name == *name) else {
                return Err(KeyFileError::Unknown(S::OWNER, name.clone()));
            };

            key.digest = digest_of(&secret);
            key.created = clock::wall();
            Ok(secret)
        })
    }

    /// Deletes a key.
    ///
    /// # Errors
    ///
    /// See [`KeyFileError`].
    pub fn revoke(&self, name: &Name) -> Result<(), KeyFileError> {
        self.update(|keys| {
            let Some(index) = keys.iter().position(|key| key.name == *name) else {
                return Err(KeyFileError::Unknown(S::OWNER, name.clone()));
            };

            keys.remove(index);
            Ok(())
        })
    }

    /// Applies `change` to the keys in the file. The change takes effect once it is on the disk.
    fn update<T>(
        &self,
        change: impl FnOnce(&mut Vec<ClientKey<S>>) -> Result<T, KeyFileError>,
    ) -> Result<T, KeyFileError> {
        let path = self.file.lock();
        let stored = match read_keys::<S>(&path) {
            Ok(stored) => stored,
            Err(error) => {
                // Without a readable file no key can be revoked, so stop accepting all of them.
                self.valid.send_replace(Vec::new());
                return Err(KeyFileError::Unreadable {
                    path: path.to_path_buf(),
                    reason: error.to_string(),
                });
            }
        };

        let mut keys = stored.clone();
        let reply = change(&mut keys)?;
        if keys != stored {
            let bytes = serde_json::to_vec_pretty(&keys).map_err(io::Error::from)?;
            volume::replace_private(&path, &bytes)?;
        }

        self.valid.send_replace(keys);
        Ok(reply)
    }
}

/// Reads a file of keys. A missing file counts as empty.
fn read_keys<S: KeyScope>(path: &Path) -> io::Result<Vec<ClientKey<S>>> {
    match fs::read(path) {
        Ok(bytes) => serde_json::from_slice(&bytes).map_err(io::Error::from),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        Err(error) => Err(error),
    }
}

/// Returns 256 random bits in hexadecimal.
pub(crate) fn new_secret() -> Result<String, EntropyError> {
    Ok(hex(&entropy::bytes::<32>()?))
}

fn digest_of(secret: &str) -> String {
    hex(blake3::hash(secret.as_bytes()).as_bytes())
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;

    use super::*;

    #[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
    struct Level(u8);

    impl KeyScope for Level {
        const OWNER: &'static str = "client";
    }

    #[test]
    fn keys_and_revocations_survive_a_restart_and_the_file_has_no_key() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("keys.json");
        let keys = KeyFile::open(path.clone());
        let scope = Level(3);
        let replaced = keys.add(name("editor"), scope.clone()).unwrap();
        let revoked = keys.add(name("chat"), scope.clone()).unwrap();
        let current = keys.replace(&name("editor")).unwrap();
        keys.revoke(&name("chat")).unwrap();

        assert!(!fs::read_to_string(&path).unwrap().contains(&current));
        let keys = KeyFile::<Level>::open(path);

        assert_eq!(keys.find(&current).unwrap().scope, scope);
        assert_eq!([keys.find(&replaced), keys.find(&revoked), keys.find("")], [None, None, None]);
        assert!(matches!(keys.add(name("editor"), scope), Err(KeyFileError::Exists(..))));
    }

    #[test]
    fn revocation_is_reported_for_its_key_alone() {
        let folder = tempfile::tempdir().unwrap();
        let keys = KeyFile::open(folder.path().join("keys.json"));
        let [first, second] =
            ["a", "b"].map(|text| keys.find(&keys.add(name(text), Level(0)).unwrap()).unwrap());

        keys.revoke(&first.name).unwrap();

        assert_eq!(keys.clone().wait_for_revocation(first).now_or_never(), Some(()));
        assert_eq!(keys.wait_for_revocation(second).now_or_never(), None);
    }

    #[test]
    fn damaged_file_is_reported_and_kept() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("keys.json");
        fs::write(&path, "[{").unwrap();

        let result = KeyFile::open(path.clone()).add(name("editor"), Level(0));

        assert!(matches!(result, Err(KeyFileError::Unreadable { .. })), "{result:?}");
        assert_eq!(fs::read_to_string(&path).unwrap(), "[{");
    }

    fn name(text: &str) -> Name {
        Name::new(text).unwrap()
    }
}
