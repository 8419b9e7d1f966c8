//! Set-up and changes of the backup. A target is stored only after it has passed a test.

use std::sync::Arc;

use covey_node::{NodeHandle, base::requests::AskError};
use covey_node_logic::{
    Node,
    node::BackupCommand,
    records::{BackupConfig, BackupPlan, BackupWork},
};
use covey_os::{clock, entropy};
use covey_restic::{
    Progress, Repository, RepositoryError,
    storage::{self, FileKind, Patience, Storage, StorageError},
};
use covey_types::{
    Wall,
    backup::{
        BackupOptions,
        target::{BackupTarget, RecoveryCode, RepositoryAddress, SheetField},
    },
    secret::SecretValue,
};
use serde::{Deserialize, Serialize};
use tokio::sync::{Mutex, oneshot};
use ts_rs::TS;

use super::{
    BackupError, access, blocking, first_password, folder_checks,
    own_backup::{OwnBackup, REPLACED_DISK_ADVICE, random_id},
    own_storage, remote, requests, schedule, spare_files,
};

/// Held while the target changes, because a double click must not create a repository twice.
static CHANGING: Mutex<()> = Mutex::const_new(());

/// Everything that a person needs to restore the cluster, with or without Covey.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct RecoverySheet {
    /// Name of the cluster.
    pub cluster: String,
    /// Time since which this sheet is valid.
    pub created: Wall,
    /// Address in restic's notation.
    pub repository: String,
    pub password: SecretValue,
    /// Address and credentials of the target, and the computer of a folder.
    pub fields: Vec<SheetField>,
    /// Target and password as one text to paste.
    pub code: SecretValue,
    /// Shell commands that restore files with restic. They may contain credentials.
    pub restic_commands: Vec<String>,
    /// Weaknesses of the target, as sentences.
    pub warnings: Vec<String>,
}

impl std::fmt::Debug for RecoverySheet {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("RecoverySheet")
            .field("repository", &self.repository)
            .finish_non_exhaustive()
    }
}

/// Change of the target or the password.
#[derive(Clone)]
struct TargetChange {
    target: BackupTarget,
    /// Password that the person has entered.
    password: Option<SecretValue>,
    options: BackupOptions,
    /// `false` if a missing repository is an error, because its disk is probably not mounted.
    may_create: bool,
}

/// Repository that a [`TargetChange`] has opened or created.
struct TestedRepository {
    repository: Repository,
    password: SecretValue,
    /// Former password, to be removed once the new one is stored.
    replaced_password: Option<SecretValue>,
}

/// Returns the stored options, or else the defaults.
pub(crate) async fn options(node: &NodeHandle) -> Result<BackupOptions, BackupError> {
    Ok(node
        .read(Node::backup_options)
        .await?
        .unwrap_or_else(schedule::default_options))
}

/// Turns backups on, and starts the first one.
pub(crate) async fn set_up(
    node: &NodeHandle,
    target: BackupTarget,
    password: Option<SecretValue>,
    options: BackupOptions,
) -> Result<RecoverySheet, BackupError> {
    if let Some(config) = node.read(Node::backup_config).await? {
        return Err(BackupError::Refused(format!(
            "this cluster already backs up to {}. Change that on the Backup page, or with `covey \
             backup edit`",
            config.address
        )));
    }

    check_options(node, &options).await?;
    change_target(node, TargetChange { target, password, options, may_create: true }).await?;
    sheet(node).await
}

/// Continues the backups of a restored cluster under a new identity, unless this cluster has a
/// backup already.
pub(crate) async fn resume(
    node: &NodeHandle,
    access: RecoveryCode,
    options: BackupOptions,
) -> Result<(), BackupError> {
    if node.read(Node::backup_config).await?.is_some() {
        return Ok(());
    }

    schedule::calendar(&options)?;
    let RecoveryCode { target, password } = access;
    change_target(
        node,
        TargetChange { target, password: Some(password), options, may_create: false },
    )
    .await
}

/// Changes the backup. Returns a new sheet if the former one may no longer be valid.
pub(crate) async fn edit(
    node: &NodeHandle,
    target: Option<BackupTarget>,
    password: Option<SecretValue>,
    options: BackupOptions,
) -> Result<Option<RecoverySheet>, BackupError> {
    let config = node.read(Node::backup_config).await?.ok_or(BackupError::Off)?;
    check_options(node, &options).await?;

    if target.is_none() && password.is_none() {
        access::execute(node, BackupCommand::SetPlan(BackupPlan { is_on: true, options })).await?;
        return Ok(None);
    }

    let target = match target {
        Some(target) => target,
        None => access::own_access(node).await?.target,
    };
    let may_create = target.repository.to_string() != config.address;
    change_target(node, TargetChange { target, password, options, may_create }).await?;
    Ok(Some(sheet(node).await?))
}

/// Ends the nightly backups, and the work that is running.
pub(crate) async fn turn_off(node: &NodeHandle) -> Result<(), BackupError> {
    node.read(Node::backup_config).await?.ok_or(BackupError::Off)?;
    let plan = BackupPlan { is_on: false, options: options(node).await? };
    access::execute(node, BackupCommand::SetPlan(plan)).await?;

    // An admin that does not answer cancels its work when it learns of the change.
    let _ = requests::cancel(node).await;
    Ok(())
}

/// Returns the recovery sheet, even after backups were turned off.
pub(crate) async fn sheet(node: &NodeHandle) -> Result<RecoverySheet, BackupError> {
    let OwnBackup { config, access } = node.read(OwnBackup::of).await??;

    // The sheet may be printed at any computer, so a path alone would not lead to the disk.
    let mut fields = access.target.sheet_fields();
    if matches!(access.target.repository, RepositoryAddress::Folder(_)) {
        let computer = access::computer_name(node, config.node).await?;
        fields.push(SheetField { label: "Set up on".to_owned(), value: computer });
    }

    Ok(RecoverySheet {
        cluster: node.view_now().await?.status.cluster_name.clone(),
        created: config.tested,
        repository: config.address.clone(),
        fields,
        code: secret(access.encode())?,
        restic_commands: access.target.restic_commands(),
        password: access.password,
        warnings: config.warnings.clone(),
    })
}

async fn check_options(node: &NodeHandle, new: &BackupOptions) -> Result<(), BackupError> {
    schedule::calendar(new)?;
    if new.retention.daily == 0 {
        return Err(BackupError::Refused("keep at least one daily backup".to_owned()));
    }

    // An earlier choice stays valid while its agent is removed, because the agent may be restored.
    let old = options(node).await?;
    let choices = node.read(Node::backup_mount_choices).await?;
    match new
        .mounts
        .difference(&old.mounts)
        .find(|mount| !choices.contains(mount))
    {
        Some(mount) => Err(BackupError::Refused(format!(
            "{} isn't a mount without snapshots of {}. The Backup page and `covey backup` list \
             those that you can add",
            mount.source, mount.agent
        ))),
        None => Ok(()),
    }
}

/// Applies a change in a task of its own. If it ended with its client, the repository could keep a
/// password that the person has replaced.
async fn change_target(node: &NodeHandle, change: TargetChange) -> Result<(), BackupError> {
    let (reply, result) = oneshot::channel();
    let handle = node.clone();
    node.tasks().spawn(Box::pin(async move {
        let _changing = CHANGING.lock().await;
        let _ = reply.send(apply(&handle, change).await);
    }));
    result.await.map_err(|_| AskError::Stopped)??;

    // If the backup cannot start now, the schedule starts it.
    if let Err(error) = requests::start(node, BackupWork::Backup).await {
        tracing::info!(%error, "first backup is postponed");
    }
    Ok(())
}

async fn apply(node: &NodeHandle, mut change: TargetChange) -> Result<(), BackupError> {
    if !node.view_now().await?.status.writable {
        let reason = "this computer can't store the backup's password. Fix its disk first";
        return Err(BackupError::Refused(reason.to_owned()));
    }

    let former = node.read(OwnBackup::of).await?.ok();
    let mut config = BackupConfig {
        repository: String::new(),
        writer: String::new(),
        address: change.target.repository.to_string(),
        folder_hash: None,
        version: u64::from_be_bytes(entropy::bytes()?),
        node: node.id(),
        tested: clock::wall(),
        warnings: Vec::new(),
    };
    let storage = connect(node, &mut change, former.as_ref(), &mut config).await?;

    // A new target keeps the password, so that one password also opens the backups left behind.
    let password = match (change.password.clone(), &former) {
        (Some(password), _) => password,
        (None, Some(former)) => former.access.password.clone(),
        (None, None) => first_password::load_or_generate(node).await?,
    };

    let host = access::computer_name(node, node.id()).await?;
    let TargetChange { target, options, .. } = change.clone();
    let tested_storage = Arc::clone(&storage);
    let tested = blocking(move || {
        let tested = open_or_create(tested_storage, password, &change, former)?;
        check_writable(&tested.repository, &host)?;
        Ok::<_, BackupError>(tested)
    });
    let TestedRepository { repository, password, replaced_password } = tested.await?;

    repository.id().clone_into(&mut config.repository);
    let last = node.read(Node::last_backup_config).await?;
    config.writer = writer_in(&config.repository, last.as_ref().map(|last| last.writer.as_str()))?;

    let target = storage.renewed_target().unwrap_or(target);
    let spare_files = blocking(move || spare_files::copy(&*storage)).await?;
    if matches!(target.repository, RepositoryAddress::Folder(_)) {
        config.folder_hash = Some(remote::folder_hash(&spare_files.config));
    }

    // Running work uses the former target. If its admin does not answer, that work ends by itself.
    let _ = requests::cancel(node).await;
    let access = Box::new(RecoveryCode { target, password });
    // Credentials that do not fit on a sheet would not fit into a gossip message either.
    secret(access.encode())?;
    access::execute(node, BackupCommand::Configure { config, access, spare_files, options })
        .await?;
    first_password::discard(node).await;

    let Some(replaced) = replaced_password else {
        return Ok(());
    };
    let removal = blocking(move || repository.remove_password(replaced.reveal())).await;
    removal.map_err(|error| {
        BackupError::Refused(format!(
            "Covey now uses the new password, so print the recovery sheet again. The old password \
             still works, and `restic key remove` removes it. Covey couldn't, because {error}"
        ))
    })
}

/// Returns the cluster's identity in a repository. Its random part outlasts a change of the target,
/// so that retention covers the earlier backups on a disk that comes back.
fn writer_in(repository: &str, last_writer: Option<&str>) -> Result<String, BackupError> {
    let cluster = match last_writer.and_then(|writer| writer.split_once('-')) {
        Some((cluster, _)) => cluster.to_owned(),
        None => random_id()?,
    };
    Ok(format!("{cluster}-{repository:.16}"))
}

/// Completes the target of `change`, and opens its storage. Notes its weaknesses in `config`.
async fn connect(
    node: &NodeHandle,
    change: &mut TargetChange,
    former: Option<&OwnBackup>,
    config: &mut BackupConfig,
) -> Result<Arc<dyn Storage>, BackupError> {
    if let Some(former) = former.filter(|former| former.config.address == config.address) {
        // An address without credentials stands for the stored ones.
        if change.target == BackupTarget::new(change.target.repository.clone()) {
            let stored = former.access.target.clone();
            change.target = working_login(node, stored).await?;
        }

        change.target.validate().map_err(StorageError::from)?;
        if let Some(admin) = access::find_folder(node).await? {
            config.node = admin;
            config.warnings.clone_from(&former.config.warnings);
            return own_storage(node, Patience::Interactive, Arc::default()).await;
        }
    }

    if let RepositoryAddress::Folder(path) = &change.target.repository {
        config.warnings = folder_checks::check(node, path).await?;
    }

    if let Some(former) = former {
        keep_host_key(&mut change.target, &former.access.target);
    }

    let entered = change.target.clone();
    change.target = blocking(move || storage::complete(&entered)).await?;
    config.address = change.target.repository.to_string();

    let target = change.target.clone();
    blocking(move || storage::open(&target, Patience::Interactive, Arc::default())).await
}

/// Keeps new credentials from going to a server that has taken the place of the known one.
fn keep_host_key(target: &mut BackupTarget, former: &BackupTarget) {
    if let RepositoryAddress::Sftp(new) = &target.repository
        && let RepositoryAddress::Sftp(old) = &former.repository
        && new.host == old.host
        && new.port == old.port
        && target.host_key.is_none()
    {
        target.host_key.clone_from(&former.host_key);
    }
}

/// Returns the `stored` target. If that is an rclone remote that no longer works, prefers the
/// settings of the user's rclone, in which the person may have signed in again.
async fn working_login(
    node: &NodeHandle,
    stored: BackupTarget,
) -> Result<BackupTarget, BackupError> {
    if stored.rclone_config.is_none() {
        return Ok(stored);
    }

    let opened = own_storage(node, Patience::Interactive, Arc::default()).await;
    blocking(move || {
        let newer = match opened {
            Ok(storage) if storage.list(FileKind::Config).is_ok() => storage.renewed_target(),
            _ => storage::complete(&BackupTarget::new(stored.repository.clone())).ok(),
        };
        Ok::<_, BackupError>(newer.unwrap_or(stored))
    })
    .await
}

/// Refuses a new password that is easy to guess. Anyone with a copy of the backup can try passwords
/// without a limit.
fn check_length(password: &SecretValue) -> Result<(), BackupError> {
    const MIN_CHARS: usize = 12;

    if password.reveal().chars().count() < MIN_CHARS {
        return Err(BackupError::Refused(format!(
            "a new backup password needs at least {MIN_CHARS} characters, because it protects all \
             your data and secrets. Use a few random words, or let Covey generate one at set-up"
        )));
    }
    Ok(())
}

/// Opens the repository in `storage`, gives it a new password, or creates it. Blocks.
fn open_or_create(
    storage: Arc<dyn Storage>,
    password: SecretValue,
    change: &TargetChange,
    former: Option<OwnBackup>,
) -> Result<TestedRepository, BackupError> {
    let may_create = change.may_create;
    let opened = Repository::open(Arc::clone(&storage), password.reveal(), None);
    let repository = match (opened, &former) {
        (Err(RepositoryError::NoRepository), _) if may_create => {
            // A new target keeps the password that is in use, whatever its length.
            if former
                .as_ref()
                .is_none_or(|former| former.access.password != password)
            {
                check_length(&password)?;
            }
            Repository::create(storage, password.reveal())?
        }
        (Err(error @ RepositoryError::NoRepository), Some(_)) => {
            return Err(BackupError::Refused(format!("{error}. {REPLACED_DISK_ADVICE}")));
        }
        (Err(RepositoryError::WrongPassword), _) if change.password.is_none() => {
            let reason = "there is a backup at this address already. To continue it, enter the \
                          password from its recovery sheet under \"Backup password\", or with \
                          `--password-file -`. Otherwise, choose an empty folder";
            return Err(BackupError::Refused(reason.to_owned()));
        }
        // Only an edit that keeps the address changes the password. Elsewhere, it is a typo.
        (Err(RepositoryError::WrongPassword), Some(OwnBackup { config, access }))
            if !may_create =>
        {
            check_length(&password)?;
            let repository =
                Repository::open(storage, access.password.reveal(), Some(&config.repository))?;
            repository.add_password(password.reveal())?;
            repository
        }
        (result, _) => result?,
    };

    // An interrupted change may have added the new password already, and left the old one.
    let replaced_password = former
        .filter(|former| !may_create && former.config.repository == repository.id())
        .map(|former| former.access.password)
        .filter(|old| *old != password);
    Ok(TestedRepository { repository, password, replaced_password })
}

/// Writes and removes a lock, so that read-only credentials are refused at once. Blocks.
fn check_writable(repository: &Repository, host: &str) -> Result<(), RepositoryError> {
    match repository.writer(host, &Progress::default()) {
        Ok(_) | Err(RepositoryError::Locked { .. }) => Ok(()),
        Err(error) => Err(error),
    }
}

fn secret(text: String) -> Result<SecretValue, BackupError> {
    SecretValue::new(text).map_err(|_| {
        BackupError::Refused(
            "the password and the credentials are too long for a recovery sheet".to_owned(),
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn disk_that_comes_back_has_its_former_writer() {
        let first = writer_in("a", None).unwrap();
        let second = writer_in("b", Some(&first)).unwrap();

        assert_ne!(second, first);
        assert_eq!(writer_in("a", Some(&second)).unwrap(), first);
        assert_ne!(writer_in("a", None).unwrap(), first);
    }

    #[test]
    fn host_key_stays_pinned_for_another_folder_of_its_server() {
        let mut former = BackupTarget::new("sftp:ann@nas:old".parse().unwrap());
        former.host_key = Some("key".to_owned());

        for (address, key) in [("sftp:bob@nas:new", Some("key")), ("sftp:ann@other:old", None)] {
            let mut target = BackupTarget::new(address.parse().unwrap());
            keep_host_key(&mut target, &former);
            assert_eq!(target.host_key.as_deref(), key);
        }
    }
}
