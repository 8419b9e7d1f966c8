//! Repository on an SFTP server.

mod login;
mod session;

use std::{ops::Range, sync::Arc};

use bytes::Bytes;
use covey_types::backup::target::{BackupTarget, SftpAddress};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use tokio::sync::Mutex;

pub(super) use self::login::complete;
pub use self::login::generate_ssh_key;
use self::session::{Session, is_over_quota};
use super::{
    Result, StorageError, StoredFile,
    adapter::{Adapter, FOLDERS, KEYS, PACKS, folders_above, is_hex, parent, temporary_path},
};

/// Number of folders that are listed at once. With all operations, fewer than 128 handles are open:
/// `russh-sftp` stores handles as UTF-8, which would garble OpenSSH's higher ones.
const PARALLEL_LISTINGS: usize = 12;

/// Adapter for SFTP. It connects on first use, and again after a lost connection.
pub(super) struct Sftp {
    address: SftpAddress,
    target: BackupTarget,
    /// Current session, or the refusal of the login. A refused login is not repeated, because many
    /// servers would then block this computer.
    session: Mutex<Option<Result<Arc<Session>>>>,
}

impl Sftp {
    /// Creates the adapter.
    pub(super) fn new(address: &SftpAddress, target: &BackupTarget) -> Self {
        Self { address: address.clone(), target: target.clone(), session: Mutex::new(None) }
    }

    async fn session(&self) -> Result<Arc<Session>> {
        let mut current = self.session.lock().await;
        match &*current {
            Some(Ok(session)) if !session.is_lost() => return Ok(Arc::clone(session)),
            Some(Err(refusal @ StorageError::LoginRefused(_))) => return Err(refusal.clone()),
            _ => {}
        }

        let session = Box::pin(Session::open(&self.address, &self.target)).await;
        current.insert(session.map(Arc::new)).clone()
    }
}

impl Adapter for Sftp {
    async fn create(&self) -> Result<()> {
        let session = self.session().await?;

        session.create_root().await?;
        for folder in FOLDERS {
            session.create_folder(folder).await?;
        }
        Ok(())
    }

    async fn list(&self, folder: &str) -> Result<Vec<StoredFile>> {
        let session = self.session().await?;
        let entries = session.list(folder).await?;
        if folder != PACKS {
            return Ok(entries);
        }

        let subfolders: Vec<String> = entries
            .iter()
            .filter(|entry| is_hex(&entry.name, 2))
            .map(|entry| format!("{PACKS}/{}", entry.name))
            .collect();
        let listings = stream::iter(&subfolders).map(|subfolder| session.list(subfolder));
        listings.buffer_unordered(PARALLEL_LISTINGS).try_concat().await
    }

    async fn read(&self, path: &str, range: Option<Range<u64>>) -> Result<Bytes> {
        let session = self.session().await?;
        if let Some(range) = range {
            return session.read(path, range).await;
        }

        // A transfer that ends early must not pass for a truncated file, which healing deletes.
        let size = session.size(path).await?;
        let content = session.read(path, 0..size).await?;
        if content.len() as u64 != size {
            return Err(StorageError::Other(format!(
                "only a part of {path} could be read. Check the server's disk"
            )));
        }
        Ok(content)
    }

    async fn write(&self, path: &str, content: Bytes) -> Result<()> {
        let session = self.session().await?;
        let temporary = temporary_path()?;

        let mut result = upload(&session, &temporary, path, &content).await;
        let is_uploaded = result.is_ok();
        if is_uploaded {
            result = publish(&session, &temporary, path, &content).await;
        }
        let Err(error) = result else {
            return Ok(());
        };

        // SFTP has no code for a full or read-only disk, so the server is asked about its disk.
        let error = match error {
            StorageError::Other(_) => {
                session.disk_fault(content.len() as u64).await.unwrap_or(error)
            }
            error => error,
        };
        let removal = session.remove(&temporary).await;
        if !is_uploaded && is_over_quota(&error, &removal) {
            return Err(StorageError::Full);
        }
        Err(error)
    }

    async fn remove(&self, path: &str) -> Result<()> {
        let session = self.session().await?;
        session.remove(path).await?;
        session.sync_folder(parent(path)).await
    }
}

/// Writes the temporary file, and creates the folder for `path`.
async fn upload(session: &Session, temporary: &str, path: &str, content: &[u8]) -> Result<()> {
    let has_folders =
        tokio::try_join!(session.exists(parent(temporary)), session.exists(parent(path)))?;
    if has_folders != (true, true) {
        // Without its disk, a mount point is an empty folder, in which nothing must be created.
        if !session.exists(KEYS).await? {
            return Err(StorageError::NotFound(KEYS.to_owned()));
        }
        for folder in folders_above(temporary).chain(folders_above(path)) {
            session.create_folder(folder).await?;
        }
    }

    session.write(temporary, content).await
}

/// Gives the temporary file its final name.
async fn publish(session: &Session, temporary: &str, path: &str, content: &[u8]) -> Result<()> {
    if let Err(error) = session.rename(temporary, path).await {
        // An earlier attempt may have succeeded unseen, and some servers never replace a file.
        let existing = session.read(path, 0..content.len() as u64 + 1).await;
        if !existing.is_ok_and(|existing| existing == content) {
            return Err(error);
        }
        session.remove(temporary).await?;
    }

    session.sync_folder(parent(path)).await
}
