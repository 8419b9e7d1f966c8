//! Access to the cluster's own repository, from any admin.

use std::sync::{Arc, atomic::AtomicBool};

use covey_node::{NodeHandle, base::requests::AskError, handle::WeakNodeHandle};
use covey_node_logic::{Command, Node, node::BackupCommand};
use covey_restic::{
    Repository,
    storage::{self, Patience, Retrier, Storage},
};
use covey_types::{
    NodeId,
    alert::Subject,
    backup::target::{BackupTarget, RecoveryCode},
};
use tokio::sync::watch;

use super::{
    BackupError, blocking,
    own_backup::OwnBackup,
    remote::{FolderQuery, RemoteFolder},
};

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
            let retrier = Retrier::new(patience, cancelled)?;
            return Ok(Arc::new(RemoteFolder::new(node, admin, &config, retrier)));
        }
    }

    open_target(node, watch::Sender::new(access.target), patience, cancelled).await
}

/// Opens a target from this computer, and keeps `target` up to date with renewed credentials. Those
/// of the cluster's own login are also stored, even if it was entered from the recovery sheet.
pub(super) async fn open_target(
    node: &NodeHandle,
    target: watch::Sender<BackupTarget>,
    patience: Patience,
    cancelled: Arc<AtomicBool>,
) -> Result<Arc<dyn Storage>, BackupError> {
    let own = node.read(OwnBackup::of).await?.ok();
    if let Some(own) = own.filter(|own| own.access.target == *target.borrow()) {
        let storing = store_renewals(node.downgrade(), own.config.version, target.subscribe());
        node.tasks().spawn(storing);
    }

    blocking(move || storage::open_renewing(&target, patience, cancelled)).await
}

/// Shares each renewal of the access of `version` with the admins, until its storage is closed.
async fn store_renewals(
    node: WeakNodeHandle,
    version: u64,
    mut renewals: watch::Receiver<BackupTarget>,
) {
    while renewals.changed().await.is_ok() {
        let target = Box::new(renewals.borrow_and_update().clone());
        let Some(node) = node.upgrade() else { return };

        if let Err(error) = execute(&node, BackupCommand::Renew { version, target }).await {
            tracing::warn!(%error, "renewed login of the backup was not stored");
        }
    }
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
        if node.rpc().query(admin, &FolderQuery {}).await == Some(true) {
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
