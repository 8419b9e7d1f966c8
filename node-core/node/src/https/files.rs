//! Private keys for HTTPS on the disk.
//!
//! Every node stores its issued certificate together with the key. An admin also stores the key of
//! the cluster's authority, in a file that is named after the cluster and the authority. An
//! empty file notes that another program uses port 80 or 443.

use std::{
    fs, io,
    path::{Path, PathBuf},
    sync::Arc,
};

use covey_os::{folder, task::spawn_blocking, volume};
use covey_types::{ids::ClusterId, wire};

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

    /// Returns `true` if another program had the port `number` when the node last looked.
    pub(super) async fn was_port_taken(&self, number: u16) -> bool {
        tokio::fs::metadata(self.folder.join(taken_port_file(number)))
            .await
            .is_ok()
    }

    /// Stores the result of [`Self::was_port_taken`]. Writes only if it changes.
    pub(super) async fn set_port_taken(&self, number: u16, is_taken: bool) {
        let name = taken_port_file(number);
        let result = match (self.was_port_taken(number).await, is_taken) {
            (false, true) => self.write(name, Vec::new()).await,
            (true, false) => tokio::fs::remove_file(self.folder.join(name)).await,
            _ => Ok(()),
        };
        if let Err(error) = result {
            tracing::debug!(%error, number, "cannot store whether another program has a port");
        }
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

fn taken_port_file(number: u16) -> String {
    format!("port-{number}-taken")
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

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn taken_port_is_remembered_until_it_is_free() {
        let folder = tempfile::tempdir().unwrap();
        let files = || TlsFiles::new(folder.path().join("tls"));

        files().set_port_taken(443, true).await;
        files().delete_keys(None).await.unwrap();
        assert!(files().was_port_taken(443).await && !files().was_port_taken(80).await);

        files().set_port_taken(443, false).await;
        assert!(!files().was_port_taken(443).await);
    }
}
