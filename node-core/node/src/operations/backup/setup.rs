//! Set-up and changes of the backup. A target is stored only after it has passed a test.

use std::sync::Arc;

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
    BackupError,
    access::{self, OwnBackup},
    blocking, folder_checks, own_storage, remote, requests, schedule, spare_files,
};
use crate::{NodeHandle, base::requests::AskError};

/// Characters of generated passwords, without those that look alike on paper: `0`, `1`, `l`, `o`.
const PASSWORD_ALPHABET: &str = "abcdefghijkmnpqrstuvwxyz23456789";

/// Way out for a repository that is gone for good, because only a set-up creates it again.
pub(super) const REPLACED_DISK_ADVICE: &str =
    "If you have replaced or erased the disk, turn backups off, and set them up again";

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
    /// Address and credentials of the target.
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

pub(super) fn default_options() -> BackupOptions {
    let zone = iana_time_zone::get_timezone()
        .ok()
        .filter(|zone| zone.parse::<chrono_tz::Tz>().is_ok());
    BackupOptions::new(zone.unwrap_or_else(|| "UTC".to_owned()))
}

/// Returns the stored options, or else the defaults.
pub(crate) async fn options(node: &NodeHandle) -> Result<BackupOptions, BackupError> {
    Ok(node.read(Node::backup_options).await?.unwrap_or_else(default_options))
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

    Ok(RecoverySheet {
        cluster: node.view_now().await?.status.cluster_name.clone(),
        created: config.tested,
        repository: config.address.clone(),
        fields: access.target.sheet_fields(),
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
            "{} isn't a mount without snapshots of {}. `covey backup` lists those that you can add",
            mount.source, mount.agent
        ))),
        None => Ok(()),
    }
}

/// Applies a change in a task of its own. If it ended with its client, it could leave a repository
/// whose generated password is stored nowhere.
async fn change_target(node: &NodeHandle, change: TargetChange) -> Result<(), BackupError> {
    let (reply, result) = oneshot::channel();
    let handle = node.clone();
    node.parts.tasks.spawn(Box::pin(async move {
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
        writer: random_id()?,
        address: change.target.repository.to_string(),
        folder_hash: None,
        version: u64::from_be_bytes(entropy::bytes()?),
        node: node.id(),
        tested: clock::wall(),
        warnings: Vec::new(),
    };
    let storage = connect(node, &mut change, former.as_ref(), &mut config).await?;
    let TargetChange { target, password, options, may_create } = change;

    let host = access::computer_name(node, node.id()).await?;
    let tested_storage = Arc::clone(&storage);
    let tested = blocking(move || {
        let tested = open_or_create(tested_storage, password.as_ref(), former, may_create)?;
        check_writable(&tested.repository, &host)?;
        Ok::<_, BackupError>(tested)
    });
    let TestedRepository { repository, password, replaced_password } = tested.await?;

    // The cluster keeps its identity in its repository, so that retention covers earlier backups.
    repository.id().clone_into(&mut config.repository);
    if let Some(last) = node.read(Node::last_backup_config).await?
        && last.repository == config.repository
    {
        config.writer.clone_from(&last.writer);
    }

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
            change.target = blocking(move || Ok::<_, BackupError>(working_login(stored))).await?;
        }

        // New credentials must not go to a server that has taken the place of the known one.
        if change.target.host_key.is_none() {
            change.target.host_key.clone_from(&former.access.target.host_key);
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

    let entered = change.target.clone();
    change.target = blocking(move || storage::complete(&entered)).await?;
    config.address = change.target.repository.to_string();

    let target = change.target.clone();
    blocking(move || storage::open(&target, Patience::Interactive, Arc::default())).await
}

/// Returns the `stored` target. If that is an rclone remote that no longer works, prefers the
/// settings of the user's rclone, in which the person may have signed in again. Blocks.
fn working_login(stored: BackupTarget) -> BackupTarget {
    if stored.rclone_config.is_none() {
        return stored;
    }

    if let Ok(storage) = storage::open(&stored, Patience::Interactive, Arc::default())
        && storage.list(FileKind::Config).is_ok()
    {
        return storage.renewed_target().unwrap_or(stored);
    }
    storage::complete(&BackupTarget::new(stored.repository.clone())).unwrap_or(stored)
}

/// Opens the repository in `storage` with the `entered` password, or else with the former one, or
/// creates a repository. Blocks.
fn open_or_create(
    storage: Arc<dyn Storage>,
    entered: Option<&SecretValue>,
    former: Option<OwnBackup>,
    may_create: bool,
) -> Result<TestedRepository, BackupError> {
    // A new target keeps the password, so that one password also opens the backups left behind.
    let password = match (entered, &former) {
        (Some(password), _) => password.clone(),
        (None, Some(former)) => former.access.password.clone(),
        (None, None) => generate_password()?,
    };

    let repository =
        match (Repository::open(Arc::clone(&storage), password.reveal(), None), former) {
            (Err(RepositoryError::NoRepository), _) if may_create => {
                Repository::create(storage, password.reveal())?
            }
            (Err(error @ RepositoryError::NoRepository), Some(_)) => {
                return Err(BackupError::Refused(format!("{error}. {REPLACED_DISK_ADVICE}")));
            }
            (Err(RepositoryError::WrongPassword), _) if entered.is_none() => {
                return Err(BackupError::Refused(
                "there is a backup at this address already. Enter its password from the recovery \
                 sheet to continue it (`--password-file -`), or choose an empty folder".to_owned(),
            ));
            }
            // Only an edit that keeps the address changes the password. Elsewhere, it is a typo.
            (Err(RepositoryError::WrongPassword), Some(OwnBackup { config, access }))
                if !may_create =>
            {
                let repository =
                    Repository::open(storage, access.password.reveal(), Some(&config.repository))?;
                repository.add_password(password.reveal())?;
                return Ok(TestedRepository {
                    repository,
                    password,
                    replaced_password: Some(access.password),
                });
            }
            (result, _) => result?,
        };
    Ok(TestedRepository { repository, password, replaced_password: None })
}

/// Writes and removes a lock, so that read-only credentials are refused at once. Blocks.
fn check_writable(repository: &Repository, host: &str) -> Result<(), RepositoryError> {
    match repository.writer(host, &Progress::default()) {
        Ok(_) | Err(RepositoryError::Locked { .. }) => Ok(()),
        Err(error) => Err(error),
    }
}

/// Returns 120 random bits, as six groups of four characters.
fn generate_password() -> Result<SecretValue, BackupError> {
    let mut password = String::new();
    for (index, byte) in entropy::bytes::<24>()?.into_iter().enumerate() {
        if index > 0 && index % 4 == 0 {
            password.push('-');
        }
        password.extend(
            PASSWORD_ALPHABET
                .chars()
                .nth(usize::from(byte) % PASSWORD_ALPHABET.len()),
        );
    }
    secret(password)
}

fn secret(text: String) -> Result<SecretValue, BackupError> {
    SecretValue::new(text).map_err(|_| {
        BackupError::Refused(
            "the password and the credentials are too long for a recovery sheet".to_owned(),
        )
    })
}

/// Returns a random id for a writer or a run.
pub(super) fn random_id() -> Result<String, BackupError> {
    Ok(format!("{:016x}", u64::from_be_bytes(entropy::bytes()?)))
}
