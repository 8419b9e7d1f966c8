//! Files of a repository in restic's layout: in a folder, on SFTP, on S3 or behind rclone.
//!
//! Every function blocks, so call it outside the threads of an asynchronous runtime. An adapter
//! makes one attempt at an operation. The modules `layout` and `retry` hold what all adapters share.

mod adapter;
mod error;
mod folder;
mod layout;
mod rclone;
mod retry;
mod s3;
mod sftp;

use std::{
    fmt,
    sync::{Arc, atomic::AtomicBool},
};

use bytes::Bytes;
use covey_types::backup::target::{BackupTarget, RepositoryAddress};
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

pub use self::{error::StorageError, retry::Retrier, sftp::generate_ssh_key};
use self::{folder::Folder, rclone::Rclone, s3::Bucket, sftp::Sftp};

type Result<T, E = StorageError> = std::result::Result<T, E>;

/// Kind of file in a repository. Each kind has its own folder.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum FileKind {
    /// The single file `config`. Its name is ignored, and is listed as `config`.
    Config,
    /// Master key, encrypted with a password.
    Key,
    /// Snapshot.
    Snapshot,
    /// Index of packs.
    Index,
    /// Pack of blobs.
    Pack,
    /// Lock of a program that uses the repository.
    Lock,
}

/// File in a listing.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct StoredFile {
    /// Id of the file, as 64 hexadecimal digits.
    pub name: String,
    /// Length in bytes.
    pub size: u64,
}

/// Files of one repository. Several threads may use it at once.
#[expect(clippy::missing_errors_doc, reason = "each operation can fail with any `StorageError`")]
pub trait Storage: fmt::Debug + Send + Sync {
    /// Creates the folders of a new repository. No other operation creates its root. A place that
    /// holds other files is refused.
    fn create(&self) -> Result<()>;

    /// Lists all files of a kind. The list of [`FileKind::Config`] is empty if there is no
    /// repository. For the other kinds, a repository that has disappeared is an error.
    fn list(&self, kind: FileKind) -> Result<Vec<StoredFile>>;

    /// Reads a whole file. A missing file gives [`StorageError::NotFound`].
    fn read(&self, kind: FileKind, name: &str) -> Result<Bytes>;

    /// Reads exactly `length` bytes at `offset`.
    fn read_range(&self, kind: FileKind, name: &str, offset: u64, length: u64) -> Result<Bytes>;

    /// Writes a file atomically and durably.
    fn write(&self, kind: FileKind, name: &str, content: Bytes) -> Result<()>;

    /// Removes a file, if it exists. A lock can be removed even after cancellation. The removal of
    /// a pack or an index file is not retried, because the caller must confirm its lock first.
    fn remove(&self, kind: FileKind, name: &str) -> Result<()>;

    /// Removes the temporary files that interrupted writes have left.
    fn remove_leftovers(&self) -> Result<()> {
        Ok(())
    }

    /// Returns the target with the credentials to store from now on, if they differ from those it
    /// was opened with. rclone renews OAuth tokens, and some providers then reject the old ones.
    fn renewed_target(&self) -> Option<BackupTarget> {
        None
    }
}

/// Time for which an operation is retried when the target cannot be reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Patience {
    /// A person waits for the answer, so a failure is reported within seconds.
    Interactive,
    /// A backup or restore, which outlasts a restart of the router once it has reached the target.
    Background,
}

/// Opens a target, without contacting it yet. Once `cancelled` is set, operations end with
/// [`StorageError::Cancelled`].
///
/// # Errors
///
/// Returns an error if the credentials are incomplete or do not fit the address.
pub fn open(
    target: &BackupTarget,
    patience: Patience,
    cancelled: Arc<AtomicBool>,
) -> Result<Arc<dyn Storage>> {
    open_renewing(&watch::Sender::new(target.clone()), patience, cancelled)
}

/// Opens the target in `latest` as [`open`] does, and replaces it there whenever the storage has
/// renewed its credentials.
///
/// # Errors
///
/// Returns an error if the credentials are incomplete or do not fit the address.
pub fn open_renewing(
    latest: &watch::Sender<BackupTarget>,
    patience: Patience,
    cancelled: Arc<AtomicBool>,
) -> Result<Arc<dyn Storage>> {
    let target = &BackupTarget::clone(&latest.borrow());
    target.validate()?;

    let retrier = Retrier::new(patience, cancelled)?;
    Ok(match &target.repository {
        RepositoryAddress::Folder(path) => layout::over(Folder::new(path)?, target, retrier),
        RepositoryAddress::Sftp(address) => {
            layout::over(Sftp::new(address, target), target, retrier)
        }
        RepositoryAddress::S3(address) => {
            layout::over(Bucket::new(address, target)?, target, retrier)
        }
        RepositoryAddress::Rclone(address) => {
            layout::over(Rclone::new(address, target, latest.clone())?, target, retrier)
        }
    })
}

/// Completes a target that a person has entered, so that it works on any computer: pins the host
/// key of an SFTP server, finds the region of a bucket, or copies the settings of an rclone remote.
/// Nothing is written to the target.
///
/// # Errors
///
/// Returns an error if the target is invalid or cannot be reached.
pub fn complete(target: &BackupTarget) -> Result<BackupTarget> {
    target.validate()?;

    let retrier = Retrier::new(Patience::Interactive, Arc::default())?;
    match &target.repository {
        RepositoryAddress::Folder(_) => Ok(target.clone()),
        RepositoryAddress::Sftp(address) => retrier.run(|| sftp::complete(address, target)),
        RepositoryAddress::S3(address) => retrier.run(|| s3::complete(address, target)),
        RepositoryAddress::Rclone(address) => retrier.run(|| rclone::complete(address, target)),
    }
}
