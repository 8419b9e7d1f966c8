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
        "{what} is damaged or missing in the backup. Run `covey backup check` to see which \
         backups are affected, and choose a different one"
    )]
    Damaged { what: String },
    /// Missing or altered `config` or key file, without which nothing can be opened.
    #[error(
        "the backup can't be opened, because its {0} file is damaged or missing. Put that file \
         back from a copy, or set up a new backup in another folder"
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

    pub(crate) fn internal(error: impl fmt::Display) -> Self {
        Self::Internal(error.to_string())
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
