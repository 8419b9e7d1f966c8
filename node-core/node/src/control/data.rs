//! Commands about the data folders of agents: history, download, restore.
//!
//! The handlers only unpack their requests; `operations::backup` does the work.
//!
//! A *conflict* is a snapshot that has diverged from the agent's current data. A stack's *original
//! folders* are the ones it mounts on the computer where it was set up. A person may edit files
//! there even while the stack runs elsewhere.
//!
//! Folders in requests are paths on this node's computer, where every client of the control
//! interface also runs. The node reads and writes these folders itself, which preserves all file
//! names and attributes.

mod disk;
mod folder;
mod state;

use std::collections::BTreeMap;

use covey_node_logic::Command;
pub use covey_node_logic::data_folders::UnattendedTarget;
use covey_types::{
    Name, NodeId,
    agent::AgentSpec,
    secret::{SecretName, SecretValue},
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

pub use self::disk::{
    GetSnapshotDisk, RoomierDisk, SetSnapshotDisk, SnapshotDiskView, SnapshotMoveView,
};
pub(super) use self::disk::{disk, set_disk};
pub(super) use self::folder::list_folder;
pub use self::folder::{FolderEntry, FolderListing, ListFolder};
pub(super) use self::state::state;
pub use self::state::{AgentStateText, GetAgentState};
use super::{ApiResult, Control, dispatch::up_to, requests::requests_with};
pub use crate::operations::data::{SnapshotError, view::*};
use crate::operations::data::{
    edits, files,
    history::{self, History},
    replace,
};

/// Maximum number of files in a reply. With paths of 100 bytes, such a reply takes 8 MiB.
pub const MAX_LISTED_FILES: u32 = 50_000;
/// Default number of files in a reply: more than a person scrolls through.
const DEFAULT_LIMIT: u32 = 1_000;

requests_with! {
    {}
    /// Lists the agents that have data, even removed ones, with the newest snapshot and conflicts.
    ListData
}

requests_with! {
    {
        /// Name of the agent.
        pub name: Name,
    }
    /// Lists the snapshots of an agent on all reachable members.
    GetDataHistory
    /// Starts an agent that is waiting for unreachable data, or takes it off a computer whose disk or
    /// snapshots fail. It uses the best snapshot elsewhere, and so lacks any later changes.
    AcceptDataLoss
    /// Lists the edits in the original folders of a stack that have not reached the stack yet.
    ListEdits
    /// Restarts a stack with the files that were edited in its original folders.
    SendEdits
}

/// Starts several agents that are waiting for unreachable data, each from its best snapshot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ContinueAnyway {
    /// Names of the agents. Those that no longer wait are skipped.
    pub names: Vec<Name>,
}

/// Lets agents continue without asking, even if the last changes may be missing.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct SetUnattended {
    pub target: UnattendedTarget,
    /// `false` lets them wait again.
    pub on: bool,
}

/// Replaces the files of an agent by a copy of a folder, or its state by that in a JSON file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct PutData {
    pub name: Name,
    /// Folder of this computer: an absolute path, or a path that begins with `~`.
    pub folder: String,
}

/// Lists one folder of a snapshot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct ListDataFiles {
    pub name: Name,
    /// `newest`, the first digits of an id, a time or an age; default `newest`.
    pub snapshot: Option<String>,
    /// Folder in the snapshot; default: its root.
    pub path: Option<String>,
    /// Maximum number of files: default 1,000, at most [`MAX_LISTED_FILES`].
    pub limit: Option<u32>,
}

/// Lists the differences between two snapshots.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct DiffData {
    pub name: Name,
    /// First snapshot: `newest`, the first digits of an id, a time or an age.
    pub from: String,
    /// Second snapshot; default `newest`.
    pub to: Option<String>,
    /// Maximum number of paths: default 1,000, at most [`MAX_LISTED_FILES`].
    pub limit: Option<u32>,
}

/// Writes the intact files of a snapshot to a folder of this computer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct DownloadData {
    pub name: Name,
    /// `newest`, the first digits of an id, a time or an age; default `newest`.
    pub snapshot: Option<String>,
    /// File or folder in the snapshot; default: all.
    pub path: Option<String>,
    /// New or empty folder: an absolute path, or a path that begins with `~`.
    pub folder: String,
}

/// Restores the files of a snapshot. The result is a new snapshot on top of the current state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct RestoreData {
    pub name: Name,
    /// `newest`, the first digits of an id, a time or an age.
    pub snapshot: String,
    /// File or folder to restore, while all other files stay as they are; default: everything.
    pub path: Option<String>,
    /// `true` restores even while snapshots fail. The changes that no snapshot has are then lost.
    pub discard_unsaved: Option<bool>,
}

/// Deletes a conflicting snapshot, the data of a removed agent, or a snapshot that Covey keeps even
/// without room. The last kind takes all earlier snapshots along.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct DiscardData {
    pub name: Name,
    /// Id of the snapshot, or its first digits.
    pub id: String,
}

/// Starts a new agent whose data begins as a copy of a folder.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct StartWithData {
    #[ts(type = "SpecDraft")]
    pub spec: AgentSpec,
    /// Preferred node: the agent runs there while the node is up.
    pub pin: Option<NodeId>,
    /// Folder of this computer: an absolute path, or a path that begins with `~`.
    pub folder: String,
    /// Values for the secrets of the agent, which are set only if the start is accepted. Covey
    /// removes a secret that is created this way once nothing uses it.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    #[ts(optional, type = "Record<string, string>")]
    pub secrets: BTreeMap<SecretName, SecretValue>,
}

pub(super) async fn list(control: &Control, _: ListData) -> ApiResult<Vec<DataHistory>> {
    let histories = History::all_tips(&control.node).await?;
    Ok(histories.into_iter().map(|history| history.view).collect())
}

pub(super) async fn history(control: &Control, request: GetDataHistory) -> ApiResult<DataHistory> {
    let mut history = History::collect(&control.node, &request.name).await?;
    if !history.view.has_agent
        && let Ok(last) = history.select(History::NEWEST)
    {
        history.view.holds_state = history.is_state(&control.node, &last).await;
    }
    Ok(history.view)
}

pub(super) async fn discard(control: &Control, request: DiscardData) -> ApiResult<()> {
    let DiscardData { name, id } = request;
    Ok(history::discard(&control.node, name, id).await?)
}

pub(super) async fn accept_loss(
    control: &Control,
    request: AcceptDataLoss,
) -> ApiResult<DataWaitView> {
    Ok(history::accept_loss(&control.node, request.name).await?)
}

pub(super) async fn continue_anyway(
    control: &Control,
    request: ContinueAnyway,
) -> ApiResult<Vec<Name>> {
    let mut continued = Vec::new();
    for name in request.names {
        let history = History::tips(&control.node, &name).await?;
        if history.view.wait.is_some() {
            control
                .execute(Command::AcceptDataLoss { name: name.clone() })
                .await?;
            continued.push(name);
        }
    }

    Ok(continued)
}

pub(super) async fn set_unattended(control: &Control, request: SetUnattended) -> ApiResult<()> {
    let SetUnattended { target, on } = request;
    control.execute(Command::SetUnattended { target, on }).await
}

pub(super) async fn edits(control: &Control, request: ListEdits) -> ApiResult<Option<EditedFiles>> {
    Ok(edits::list(&control.node, &request.name).await?)
}

pub(super) async fn send(control: &Control, request: SendEdits) -> ApiResult<EditedFiles> {
    Ok(edits::send(&control.node, &control.data, request.name).await?)
}

pub(super) async fn files(control: &Control, request: ListDataFiles) -> ApiResult<FileListing> {
    let ListDataFiles { name, snapshot, path, limit } = request;
    let limit = checked_limit(limit)?;
    Ok(files::list(&control.node, name, snapshot, path, limit).await?)
}

pub(super) async fn diff(control: &Control, request: DiffData) -> ApiResult<FileChanges> {
    let DiffData { name, from, to, limit } = request;
    let limit = checked_limit(limit)?;
    Ok(files::diff(&control.node, name, from, to, limit).await?)
}

pub(super) async fn download(
    control: &Control,
    request: DownloadData,
) -> ApiResult<WrittenSnapshot> {
    let DownloadData { name, snapshot, path, folder } = request;
    Ok(files::download(&control.node, name, snapshot, path, &folder).await?)
}

pub(super) async fn put(control: &Control, request: PutData) -> ApiResult<SnapshotView> {
    let PutData { name, folder } = request;
    Ok(replace::put(&control.node, &control.data, name, &folder).await?)
}

pub(super) async fn restore(control: &Control, request: RestoreData) -> ApiResult<SnapshotView> {
    let RestoreData { name, snapshot, path, discard_unsaved } = request;
    let discards = discard_unsaved.unwrap_or(false);
    let restore = replace::restore(&control.node, &control.data, name, snapshot, path, discards);
    Ok(Box::pin(restore).await?)
}

pub(super) async fn start(control: &Control, request: StartWithData) -> ApiResult<()> {
    let StartWithData { spec, pin, folder, secrets } = request;
    Ok(replace::start(&control.node, &control.data, spec, pin, &folder, secrets).await?)
}

/// Validates the argument `limit`, and fills in its default.
fn checked_limit(limit: Option<u32>) -> ApiResult<usize> {
    let limit = up_to("limit", limit.unwrap_or(DEFAULT_LIMIT), MAX_LISTED_FILES)?;
    Ok(limit as usize)
}
