//! Private keys for HTTPS on the disk.
//!
//! Every node stores its issued certificate together with the key. An admin also stores the key of
//! the cluster's authority, in a file that is named after the cluster and the authority.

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
pub(super) struct TlsFiles {
    folder: Arc<Path>,
}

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
        Self { folder: folder.into() }
    }

    /// Returns the key of an authority; `None` if this node cannot read one.
    pub(super) async fn read_key(&self, name: KeyName) -> Option<Vec<u8>> {
        tokio::fs::read(self.folder.join(name.file_name())).await.ok()
    }

    pub(super) async fn write_key(&self, name: KeyName, key: Vec<u8>) -> io::Result<()> {
        self.write(name.file_name(), key).await
    }

    /// Deletes the authority keys whose file names do not begin with `kept_prefix`; all for `None`.
    pub(super) async fn delete_keys(&self, kept_prefix: Option<String>) -> io::Result<()> {
        let folder = Arc::clone(&self.folder);
        spawn_blocking(move || delete_key_files(&folder, kept_prefix.as_deref())).await?
    }

    /// Returns the stored certificate; `None` if the file is missing or damaged.
    pub(super) async fn read_issued(&self) -> Option<IssuedCertificate> {
        let bytes = tokio::fs::read(self.folder.join(ISSUED)).await.ok()?;
        wire::from_bytes(&bytes).ok()
    }

    pub(super) async fn write_issued(&self, issued: &IssuedCertificate) -> io::Result<()> {
        let bytes = wire::to_bytes(issued).map_err(|error| io::Error::other(error.to_string()))?;
        self.write(ISSUED.to_owned(), bytes).await
    }

    /// Replaces a file that only this user can read, and creates the folder if necessary.
    async fn write(&self, name: String, bytes: Vec<u8>) -> io::Result<()> {
        let path = Arc::clone(&self.folder);
        spawn_blocking(move || {
            folder::create_private(&path)?;
            volume::replace_private(&path.join(name), &bytes)
        })
        .await?
    }
}

/// Blocking part of `TlsFiles::delete_keys`.
fn delete_key_files(folder: &Path, kept_prefix: Option<&str>) -> io::Result<()> {
    let entries = match fs::read_dir(folder) {
        Ok(entries) => entries,
        // The folder is created only with its first file.
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        Err(error) => return Err(error),
    };

    for entry in entries {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        let is_kept = kept_prefix.is_some_and(|prefix| name.starts_with(prefix));
        if name.ends_with(KEY_EXTENSION) && !is_kept {
            fs::remove_file(entry.path())?;
            tracing::info!("key of a certificate authority deleted");
        }
    }

    Ok(())
}
