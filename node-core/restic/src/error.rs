//! Failures of a repository, each with its remedy.

use std::{fmt, path::PathBuf};

use rustic_core::RusticError;

use crate::storage::StorageError;

pub(crate) type Result<T> = std::result::Result<T, RepositoryError>;

/// Failure of an operation on a repository. The text contains no secrets.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RepositoryError {
    /// Failure of the target.
    #[error(transparent)]
    Storage(StorageError),
    /// Target without a repository.
    #[error(
        "there is no backup at this address. Check the address, and that the disk or network \
         share is connected and mounted"
    )]
    NoRepository,
    /// Target for a new repository that already has one.
    #[error("this address already has a backup. Enter its password, or choose an empty folder")]
    AlreadyExists,
    /// Repository with another id than the pinned one.
    #[error(
        "this address holds a different backup than the one that was set up. Connect the right \
         disk, or set up the backup again"
    )]
    OtherRepository,
    /// Password that opens no key.
    #[error("wrong password for this backup. You can find the password on the recovery sheet")]
    WrongPassword,
    /// Conflicting lock of a running program.
    #[error("the backup is in use by {holder}. Try again when it has finished")]
    Locked { holder: String },
    /// Lock that another program has removed as stale.
    #[error(
        "another program took over the backup while this computer was asleep or offline, so \
         Covey stopped. Try again"
    )]
    LockLost,
    /// Cancellation by the caller.
    #[error("the operation was cancelled")]
    Cancelled,
    /// Failure to list or read the files to back up.
    #[error("can't read the files to back up: {reason}")]
    Source { reason: String },
    /// Path that a snapshot does not contain.
    #[error("{} is not in this backup", path.display())]
    NotFound { path: PathBuf },
    /// Missing or altered data.
    #[error(
        "{what} is damaged or missing in the backup. Choose a different backup. To see which are \
         affected, click \"Check…\" on the Backup page, or run `covey backup check`"
    )]
    Damaged { what: String },
    /// Paths of files whose content is unknown, and which thus prevent pruning.
    #[error(
        "Covey can't read {} in the backup's storage. New backups continue, but no old ones are \
         deleted. Check the disk and the permissions there, update Covey, and click \"Check…\" on \
         the Backup page, or run `covey backup check`. If that doesn't help, set up a new backup \
         elsewhere, or delete what can't be read and check again. Deleting a file in `snapshots` \
         or `data` gives up earlier backups, which may be another program's",
        name_some(.0)
    )]
    Unreadable(Vec<String>),
    /// Missing, altered or unreadable `config` or key file, without which nothing can be opened.
    #[error(
        "the backup can't be opened, because its {0} file is damaged or missing. Check the disk. \
         If this cluster made the backup, click \"Check…\" on the Backup page, or run `covey backup \
         check`, to repair the file. Otherwise put it back from a copy, or set up a new backup in \
         another folder"
    )]
    DamagedSetup(&'static str),
    /// Target that returns other bytes than it was given, or different bytes each time.
    #[error(
        "the backup's storage returned different data than Covey wrote. Its disk or cable may be \
         failing. Check them, or choose another storage"
    )]
    Unreliable,
    /// Fault of Covey or of a library.
    #[error("unexpected error in the backup ({0}). Try again, and report it if it happens again")]
    Internal(String),
}

impl RepositoryError {
    /// Returns `true` if the target has no space left.
    pub fn is_full(&self) -> bool {
        matches!(self, Self::Storage(StorageError::Full))
    }

    /// Returns `true` if a failed read may be due to the file alone: a bad sector, another owner,
    /// or an unknown format.
    pub(crate) fn may_concern_one_file(&self) -> bool {
        matches!(
            self,
            Self::Storage(StorageError::Other(_) | StorageError::Denied) | Self::OtherRepository
        )
    }

    pub(crate) fn internal(error: impl fmt::Display) -> Self {
        Self::Internal(error.to_string())
    }
}

/// Names only a few files, so that the advice after them is not cut off.
fn name_some(paths: &[String]) -> String {
    match paths.split_at_checked(3) {
        Some((named, rest)) if !rest.is_empty() => {
            format!("{} and {} more", named.join(", "), rest.len())
        }
        _ => paths.join(", "),
    }
}

impl From<StorageError> for RepositoryError {
    fn from(error: StorageError) -> Self {
        match error {
            StorageError::Cancelled => Self::Cancelled,
            error => Self::Storage(error),
        }
    }
}

impl From<Box<RusticError>> for RepositoryError {
    fn from(error: Box<RusticError>) -> Self {
        Self::Internal(error.display_log())
    }
}
