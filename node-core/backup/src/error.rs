//! Errors of backups.

use covey_node::{
    base::requests::AskError,
    control::{ApiError, ErrorCode},
};
use covey_os::entropy::EntropyError;
use covey_restic::{RepositoryError, storage::StorageError};

/// Failure of an operation on the backup. The text includes the remedy, and no secret.
#[derive(Debug, thiserror::Error)]
pub(crate) enum BackupError {
    #[error("backups are off. Set them up on the Backup page, or with `covey backup setup`")]
    Off,
    #[error(
        "this computer doesn't have the backup's password yet. Switch on another admin's computer, \
         which passes it on. If all of them are lost, enter the storage and the password from your \
         recovery sheet: click \"Edit…\" on the Backup page, or run `covey backup edit`"
    )]
    NoAccess,
    #[error(
        "a backup or a check is running. Wait for it, or stop it with \"Cancel\" on the Backup \
         page or with `covey backup cancel`"
    )]
    Busy,
    /// Name of the admin that has the folder, or that should do the work.
    #[error("{0} makes the backups, and doesn't answer. Switch it on, and try again")]
    Offline(String),
    /// Any other refusal.
    #[error("{0}")]
    Refused(String),
    #[error(transparent)]
    Repository(#[from] RepositoryError),
    #[error(transparent)]
    Entropy(#[from] EntropyError),
    #[error(transparent)]
    Ask(#[from] AskError),
}

impl From<StorageError> for BackupError {
    fn from(error: StorageError) -> Self {
        Self::Repository(error.into())
    }
}

impl From<BackupError> for ApiError {
    fn from(error: BackupError) -> Self {
        match error {
            BackupError::Ask(error) => error.into(),
            error => ErrorCode::BackupRejected { reason: error.to_string() }.into(),
        }
    }
}
