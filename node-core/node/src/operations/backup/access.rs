//! Access to the cluster's own repository, from any admin.

use std::sync::{Arc, atomic::AtomicBool};

use covey_node_logic::{Command, Node, node::BackupCommand, records::BackupConfig};
use covey_os::task::propagate_panic;
use covey_restic::{
    Repository,
    storage::{self, Patience, Storage},
};
use covey_types::{NodeId, alert::Subject, backup::target::RecoveryCode};
use tokio::task::spawn_blocking;

use super::{
    BackupError,
    remote::{FolderQuery, RemoteFolder},
};
use crate::{NodeHandle, base::requests::AskError};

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

/// Returns the target and the password of the cluster's repository.
pub(crate) async fn own_access(node: &NodeHandle) -> Result<RecoveryCode, BackupError> {
    Ok(node.read(OwnBackup::of).await??.access)
}

/// Opens the cluster's repository for a person who waits.
pub(crate) async fn open_own(node: &NodeHandle) -> Result<Repository, BackupError> {
    let storage = own_storage(node, Patience::Interactive, Arc::default()).await?;
    node.read(OwnBackup::of).await??.open(storage).await
}

/// Opens the storage of the cluster's repository, which may be a folder of another admin.
pub(crate) async fn own_storage(
    node: &NodeHandle,
    patience: Patience,
    cancelled: Arc<AtomicBool>,
) -> Result<Arc<dyn Storage>, BackupError> {
    let OwnBackup { config, access } = node.read(OwnBackup::of).await??;
    if config.folder_hash.is_some() {
        let admin = folder_admin(node).await?;
        if admin != node.id() {
            return Ok(Arc::new(RemoteFolder::new(node, admin, &config, cancelled)));
        }
    }

    blocking(move || storage::open(&access.target, patience, cancelled)).await
}

/// Returns the admin that has the repository's folder. If none has it, returns the one that had it
/// last, because its error tells what is wrong.
pub(super) async fn folder_admin(node: &NodeHandle) -> Result<NodeId, BackupError> {
    if let Some(admin) = find_folder(node).await? {
        return Ok(admin);
    }

    let admins = node.read(Node::backup_admins).await?;
    match node.read(Node::backup_home).await? {
        Some(home) if admins.contains(&home) => Ok(home),
        Some(home) => Err(offline(node, home).await),
        None => admins.first().copied().ok_or(BackupError::NoAccess),
    }
}

/// Returns the first admin that finds the repository at the path of the target.
pub(super) async fn find_folder(node: &NodeHandle) -> Result<Option<NodeId>, AskError> {
    for admin in node.read(Node::backup_admins).await? {
        if node.parts.rpc.query(admin, &FolderQuery {}).await == Some(true) {
            return Ok(Some(admin));
        }
    }
    Ok(None)
}

/// Returns the error for an admin that does not answer.
pub(super) async fn offline(node: &NodeHandle, admin: NodeId) -> BackupError {
    match computer_name(node, admin).await {
        Ok(name) => BackupError::Offline(name),
        Err(error) => error.into(),
    }
}

pub(super) async fn computer_name(node: &NodeHandle, member: NodeId) -> Result<String, AskError> {
    node.read(move |node| node.subject_name(&Subject::Node(member))).await
}

/// Changes the shared values of the backup.
pub(super) async fn execute(node: &NodeHandle, command: BackupCommand) -> Result<(), AskError> {
    node.execute(Command::Backup(Box::new(command))).await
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
