//! Commands that set up, run and show the cluster's backup.

use std::collections::BTreeSet;

pub use crate::setup::RecoverySheet;
use crate::{BackupError, requests, setup};
use covey_node::{
    control::{ApiResult, Control},
    requests_with,
};
use covey_node_logic::records::BackupWork;
use covey_restic::storage;
use covey_types::{
    Name,
    backup::{
        BackupMount, BackupOptions, BackupRetention, BackupView,
        target::{BackupTarget, SshKeyPair},
    },
    secret::SecretValue,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Tests a target, creates a repository there or continues an existing one, and starts the first
/// backup.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct SetUpBackup {
    pub target: BackupTarget,
    /// Password of the repository. By default, Covey generates one for a new repository.
    pub password: Option<SecretValue>,
    /// Options that differ from the defaults, or from those before backups were turned off.
    pub options: Option<BackupOptionChanges>,
}

/// Changes the backup. Omitted fields keep their values.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct EditBackup {
    /// Another target, or the same address with other credentials. A former repository is left as
    /// it is.
    pub target: Option<BackupTarget>,
    /// Password from now on. It replaces the current password in the repository.
    pub password: Option<SecretValue>,
    pub options: Option<BackupOptionChanges>,
}

/// Changes of [`BackupOptions`]. Omitted fields keep their values.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct BackupOptionChanges {
    /// Time of day, as `HH:MM`.
    pub time: Option<String>,
    /// Name of the time zone in the IANA database; at first, the zone of this computer.
    pub zone: Option<String>,
    pub retention: Option<BackupRetention>,
    /// All chosen mounts, out of [`BackupView::mount_choices`].
    pub mounts: Option<BTreeSet<BackupMount>>,
}

/// Starts a check of the repository.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct CheckBackup {
    /// `true` to read all data, instead of the part whose turn it is.
    #[serde(default)]
    #[ts(optional, as = "Option<bool>")]
    pub all: bool,
}

/// Deletes the backups of a removed agent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ForgetBackups {
    pub name: Name,
}

requests_with! {
    {}
    /// Reads the state of the backup, with the progress of running work.
    GetBackup
    /// Reads the recovery sheet, which includes the password and the credentials.
    GetRecoverySheet
    /// Ends the nightly backups. The repository stays as it is.
    TurnOffBackup
    /// Starts a backup.
    StartBackup
    /// Cancels the running backup or check.
    CancelBackup
    /// Generates a key pair for an SFTP target, without storing it.
    GenerateBackupSshKey
}

impl BackupOptionChanges {
    fn apply_to(self, options: BackupOptions) -> BackupOptions {
        BackupOptions {
            time: self.time.unwrap_or(options.time),
            zone: self.zone.unwrap_or(options.zone),
            retention: self.retention.unwrap_or(options.retention),
            mounts: self.mounts.unwrap_or(options.mounts),
        }
    }
}

pub(super) async fn status(control: &Control, _: GetBackup) -> ApiResult<BackupView> {
    Ok(requests::status(control.node()).await?)
}

pub(super) async fn set_up(control: &Control, request: SetUpBackup) -> ApiResult<RecoverySheet> {
    let former = setup::options(control.node()).await?;
    let options = request.options.unwrap_or_default().apply_to(former);
    Ok(setup::set_up(control.node(), request.target, request.password, options).await?)
}

pub(super) async fn edit(
    control: &Control,
    request: EditBackup,
) -> ApiResult<Option<RecoverySheet>> {
    let current = setup::options(control.node()).await?;
    let options = request.options.unwrap_or_default().apply_to(current);
    Ok(setup::edit(control.node(), request.target, request.password, options).await?)
}

pub(super) async fn sheet(control: &Control, _: GetRecoverySheet) -> ApiResult<RecoverySheet> {
    Ok(setup::sheet(control.node()).await?)
}

pub(super) async fn turn_off(control: &Control, _: TurnOffBackup) -> ApiResult<()> {
    Ok(setup::turn_off(control.node()).await?)
}

pub(super) async fn start(control: &Control, _: StartBackup) -> ApiResult<()> {
    Ok(requests::start(control.node(), BackupWork::Backup).await?)
}

pub(super) async fn check(control: &Control, request: CheckBackup) -> ApiResult<()> {
    Ok(requests::start(control.node(), BackupWork::Check { all: request.all }).await?)
}

pub(super) async fn cancel(control: &Control, _: CancelBackup) -> ApiResult<()> {
    Ok(requests::cancel(control.node()).await?)
}

pub(super) async fn forget(control: &Control, request: ForgetBackups) -> ApiResult<usize> {
    Ok(requests::forget(control.node(), request.name).await?)
}

pub(super) async fn ssh_key(_: &Control, _: GenerateBackupSshKey) -> ApiResult<SshKeyPair> {
    Ok(storage::generate_ssh_key().map_err(BackupError::from)?)
}
