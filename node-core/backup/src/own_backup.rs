//! The repository that the cluster backs up to, as the shared values describe it.

use std::sync::Arc;

use covey_node::base::requests::AskError;
use covey_node_logic::{Node, records::BackupConfig};
use covey_os::{
    entropy,
    task::{propagate_panic, spawn_blocking},
};
use covey_restic::{Repository, storage::Storage};
use covey_types::backup::target::RecoveryCode;

use super::BackupError;

/// Way out for a repository that is gone for good, because only a set-up creates it again.
pub(super) const REPLACED_DISK_ADVICE: &str =
    "If you have replaced or erased the disk, turn backups off, and set them up again";

/// Repository of the cluster, with the means to open it.
#[derive(Clone, Debug)]
pub(super) struct OwnBackup {
    pub(super) config: Arc<BackupConfig>,
    pub(super) access: RecoveryCode,
}

impl OwnBackup {
    /// Reads the repository that the cluster uses, or used until backups were turned off.
    pub(super) fn of(node: &Node) -> Result<Self, BackupError> {
        let config = node.last_backup_config().ok_or(BackupError::Off)?;
        let access = node.backup_access().ok_or(BackupError::NoAccess)?;
        Ok(Self { config, access })
    }

    /// Opens the repository with the stored password, which proves that the recovery sheet works.
    pub(super) async fn open(&self, storage: Arc<dyn Storage>) -> Result<Repository, BackupError> {
        let Self { config, access } = self.clone();
        blocking(move || {
            Repository::open(storage, access.password.reveal(), Some(&config.repository))
        })
        .await
    }
}

/// Returns a random id for a writer or a run.
pub(super) fn random_id() -> Result<String, BackupError> {
    Ok(format!("{:016x}", u64::from_be_bytes(entropy::bytes()?)))
}

/// Runs `work` on a thread that may block.
pub(crate) async fn blocking<T, E>(
    work: impl FnOnce() -> Result<T, E> + Send + 'static,
) -> Result<T, BackupError>
where
    T: Send + 'static,
    E: Into<BackupError> + Send + 'static,
{
    let result = propagate_panic(spawn_blocking(work).await).ok_or(AskError::Stopped)?;
    result.map_err(Into::into)
}
