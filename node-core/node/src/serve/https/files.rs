//! Private keys on the disk: that of the authority on an admin, and that of this node's certificate.

use std::{
    fs, io,
    path::{Path, PathBuf},
    sync::Arc,
};

use covey_os::{folder, volume};
use covey_types::{ids::ClusterId, wire};
use tokio::task::spawn_blocking;

use super::authority::IssuedCertificate;

/// File with the certificate of this node, which lets the node start while no admin is up.
const ISSUED: &str = "certificate";
/// Extension of the files with the keys of authorities.
const KEY_EXTENSION: &str = "key";

/// Folder of the keys; cheap to clone.
#[derive(Clone, Debug)]
pub(super) struct TlsFiles(Arc<Path>);

/// Identifies the key of an authority.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct KeyName {
    pub(super) cluster: ClusterId,
    pub(super) authority: u64,
}

impl KeyName {
    pub(super) fn file_name(self) -> String {
        format!("{}-{:016x}.{KEY_EXTENSION}", self.cluster, self.authority)
    }
}

impl TlsFiles {
    pub(super) fn new(folder: PathBuf) -> Self {
        Self(folder.into())
    }

    /// Returns the key of an authority; `None` if this node cannot read one.
    pub(super) async fn read_key(&self, name: KeyName) -> Option<Vec<u8>> {
        tokio::fs::read(self.0.join(name.file_name())).await.ok()
    }

    pub(super) async fn write_key(&self, name: KeyName, key: Vec<u8>) -> io::Result<()> {
        self.write(name.file_name(), key).await
    }

    /// Deletes the keys of authorities, except the files whose names begin with `kept_prefix`.
    pub(super) async fn delete_keys(&self, kept_prefix: Option<String>) -> io::Result<()> {
        let folder = Arc::clone(&self.0);
        let delete = move || -> io::Result<()> {
            let entries = match fs::read_dir(&folder) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
                result => result?,
            };
            for entry in entries {
                let entry = entry?;
                let name = entry.file_name().to_string_lossy().into_owned();
                let is_kept = kept_prefix.as_deref().is_some_and(|prefix| name.starts_with(prefix));
                if name.ends_with(KEY_EXTENSION) && !is_kept {
                    fs::remove_file(entry.path())?;
                }
            }
            Ok(())
        };
        spawn_blocking(delete).await?
    }

    /// Returns the stored certificate; `None` if there is none, or a damaged one.
    pub(super) async fn read_issued(&self) -> Option<IssuedCertificate> {
        wire::from_bytes(&tokio::fs::read(self.0.join(ISSUED)).await.ok()?).ok()
    }

    pub(super) async fn write_issued(&self, issued: &IssuedCertificate) -> io::Result<()> {
        let bytes = wire::to_bytes(issued).map_err(|error| io::Error::other(error.to_string()))?;
        self.write(ISSUED.to_owned(), bytes).await
    }

    async fn write(&self, name: String, bytes: Vec<u8>) -> io::Result<()> {
        let path = Arc::clone(&self.0);
        let write = move || {
            folder::create_private(&path)?;
            volume::replace_private(&path.join(name), &bytes)
        };
        spawn_blocking(write).await?
    }
}
