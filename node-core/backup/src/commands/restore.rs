//! Commands that read a backup: browse it, and restore files, agents or a whole cluster.
//!
//! The handlers only unpack their requests, and the other modules do the work. Commands that
//! transfer files return at once, and clients follow them with `backup.restore_status`.

pub use crate::restore::view::*;
use covey_node::{
    control::{ApiResult, Control, FileListing, MAX_LISTED_FILES},
    requests_with,
};
use covey_types::{Name, backup::target::BackupTarget, secret::SecretValue};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::restore::{
    Restores,
    browse::{self, ReadableBackup, files::ChosenFiles},
    confirmation, execution, journal,
    plan::prepare,
};

requests_with! {
    {}
    /// Reads the progress of a restore, and the restore that waits for its confirmation.
    GetRestoreStatus
    /// Cancels the running transfer from a backup.
    CancelRestore
    /// Starts the restored agents that ran before, and turns on everything else.
    ConfirmRestore
    /// Removes the agents and secrets of an unconfirmed restore.
    DiscardRestore
}

/// Opens a backup for reading.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct OpenBackup {
    /// Recovery code, or the whole text of the sheet; default: the backup of this cluster.
    pub recovery: Option<SecretValue>,
    /// Location of the repository, if it has moved or there is no recovery code.
    pub target: Option<BackupTarget>,
    /// Password of the repository, if there is no recovery code.
    pub password: Option<SecretValue>,
}

/// Lists the agents in a backup, including removed ones.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct ListBackupAgents {
    /// Result of `backup.open`.
    pub backup: String,
    /// Id of a run, or its first digits; default: the newest.
    pub run: Option<String>,
}

requests_with! {
    {
        /// Result of `backup.open`.
        pub backup: String,
        /// Snapshot of an agent, from `backup.agents`.
        pub snapshot: String,
        /// File or folder in the snapshot; empty for everything.
        pub path: String,
    }
    /// Lists one folder of an agent's backup.
    ListBackupFiles
    /// Puts files of a backup back into their agent. Its present files stay as a snapshot.
    PutBackupFiles
}

/// Writes files of a backup to a folder of this computer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct GetBackupFiles {
    /// Result of `backup.open`.
    pub backup: String,
    /// Snapshot of an agent, from `backup.agents`.
    pub snapshot: String,
    /// File or folder in the snapshot; empty for everything.
    pub path: String,
    /// New or empty folder: an absolute path, or a path that begins with `~`.
    pub folder: String,
}

/// Shows what a restore would do, and changes nothing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct PlanRestore {
    /// Result of `backup.open`.
    pub backup: String,
    /// Id of a run, or its first digits; default: the newest.
    pub run: Option<String>,
    /// Agents, also removed ones; default: the whole cluster, as it was at the run.
    pub names: Option<Vec<Name>>,
    /// Folder for the files of stacks; default: their former paths, or else `~/covey-restored`.
    pub folder: Option<String>,
}

/// Carries out a plan. The agents stay stopped until `backup.confirm`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct StartRestore {
    /// Id of the plan.
    pub plan: String,
}

pub(super) async fn open(control: &Control, request: OpenBackup) -> ApiResult<OpenedBackup> {
    let OpenBackup { recovery, target, password } = request;
    let access = browse::access_from(recovery, target, password).await?;
    let backup = Box::pin(ReadableBackup::open(control.node(), access)).await?;

    let view = backup.view.clone();
    restores(control)?.keep_backup(backup);
    Ok(view)
}

pub(super) async fn agents(
    control: &Control,
    request: ListBackupAgents,
) -> ApiResult<Vec<StoredAgent>> {
    let backup = restores(control)?.backup(&request.backup)?;
    Ok(backup
        .contents(control.node(), request.run.as_deref())
        .await?
        .agents())
}

pub(super) async fn files(control: &Control, request: ListBackupFiles) -> ApiResult<FileListing> {
    let files = choose(control, &request.backup, &request.snapshot, &request.path).await?;
    Ok(files.list(control.node(), MAX_LISTED_FILES as usize).await?)
}

pub(super) async fn get(control: &Control, request: GetBackupFiles) -> ApiResult<u32> {
    let files = choose(control, &request.backup, &request.snapshot, &request.path).await?;
    Ok(files.get(control.node(), restores(control)?, &request.folder).await?)
}

pub(super) async fn put(control: &Control, request: PutBackupFiles) -> ApiResult<u32> {
    let files = choose(control, &request.backup, &request.snapshot, &request.path).await?;
    Ok(files
        .put(control.node(), restores(control)?, control.data_operations().clone())
        .await?)
}

async fn choose(
    control: &Control,
    backup: &str,
    snapshot: &str,
    path: &str,
) -> ApiResult<ChosenFiles> {
    Ok(ChosenFiles::find(control.node(), restores(control)?.backup(backup)?, snapshot, path)
        .await?)
}

pub(super) async fn plan(control: &Control, request: PlanRestore) -> ApiResult<RestorePlan> {
    let PlanRestore { backup, run, names, folder } = request;
    let backup = restores(control)?.backup(&backup)?;
    let plan = Box::pin(prepare(
        control.node(),
        backup,
        run.as_deref(),
        names.as_deref(),
        folder.as_deref(),
    ))
    .await?;

    let view = plan.view.clone();
    restores(control)?.keep_plan(plan);
    Ok(control.addressed_to_caller(view).await)
}

pub(super) async fn restore(control: &Control, request: StartRestore) -> ApiResult<u32> {
    Ok(execution::start(control.node(), restores(control)?, &request.plan)?)
}

pub(super) async fn status(control: &Control, _: GetRestoreStatus) -> ApiResult<RestoreStatus> {
    // The transfer is read first, so that a finished one comes with all that it has created.
    let transfer = restores(control)?.transfer();
    let status = RestoreStatus { transfer, pending: journal::pending(control.node()).await? };
    Ok(control.addressed_to_caller(status).await)
}

pub(super) async fn cancel(control: &Control, _: CancelRestore) -> ApiResult<()> {
    restores(control)?.cancel();
    Ok(())
}

pub(super) async fn confirm(control: &Control, _: ConfirmRestore) -> ApiResult<RestoreOutcome> {
    let outcome = Box::pin(confirmation::confirm(control, restores(control)?)).await?;
    Ok(control.addressed_to_caller(outcome).await)
}

pub(super) async fn discard(control: &Control, _: DiscardRestore) -> ApiResult<RestoreOutcome> {
    Ok(Box::pin(confirmation::discard(control.node(), restores(control)?)).await?)
}

fn restores(control: &Control) -> ApiResult<&Restores> {
    control.state()
}
