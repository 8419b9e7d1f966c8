//! Commands about the disk on which this computer keeps its snapshots.

use std::path::Path;

use covey_os::volume;
use covey_types::Name;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    control::{ApiResult, Control},
    operations::data::paths::{local_folder, unusable_folder},
};

/// Returns the place of this computer's snapshots.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct GetSnapshotDisk {}

/// Chooses the place of this computer's snapshots. They move there in the background.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct SetSnapshotDisk {
    /// Existing folder, in which Covey creates one of its own; default: Covey's data folder.
    pub folder: Option<String>,
    /// `true` gives up the snapshots and data folders that are on a missing disk.
    pub lost: Option<bool>,
}

/// Place of a computer's snapshots.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct SnapshotDiskView {
    /// Folder that has the snapshots.
    pub folder: String,
    /// `true` if that is Covey's data folder.
    pub is_default: bool,
    /// Free space of its disk in bytes; `None` if unknown.
    pub free_bytes: Option<u64>,
    /// Folders with snapshots or data whose disks are not mounted.
    pub missing: Vec<String>,
    pub moving: Option<SnapshotMoveView>,
    /// Another disk with more free space.
    pub roomier: Option<RoomierDisk>,
    /// Agents whose files are still on a disk that was chosen earlier, each with its folder.
    pub stragglers: Vec<(Name, String)>,
}

/// Move of the snapshots to another disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct SnapshotMoveView {
    /// Folder to which they move.
    pub folder: String,
    /// Copied share in percent.
    pub percent: u64,
    /// Cause of the failure of the last attempt. Covey tries again.
    pub failure: Option<String>,
}

/// Disk that could take the snapshots.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct RoomierDisk {
    /// Mount point.
    pub folder: String,
    pub free_bytes: u64,
}

pub(in crate::control) async fn disk(
    control: &Control,
    _request: GetSnapshotDisk,
) -> ApiResult<SnapshotDiskView> {
    let parts = &control.node.parts;
    let roomier = parts.host.roomier_disk().await;
    let room = parts
        .content
        .run(|store| Ok(volume::usable_room(&store.folder())))
        .await;
    let disk = parts.host.snapshot_disk();

    let text = |path: &Path| path.display().to_string();
    let moving = disk.target.as_deref().map(|target| SnapshotMoveView {
        folder: text(target),
        percent: disk.percent,
        failure: disk.failure.clone(),
    });
    Ok(SnapshotDiskView {
        folder: text(&disk.folder),
        is_default: disk.is_default,
        free_bytes: room.ok().flatten().map(|(free, _)| free),
        missing: disk.missing.iter().map(|folder| text(folder)).collect(),
        moving,
        roomier: roomier
            .map(|(folder, free_bytes)| RoomierDisk { folder: text(&folder), free_bytes }),
        stragglers: disk
            .stragglers
            .iter()
            .map(|(name, folder)| (name.clone(), text(folder)))
            .collect(),
    })
}

pub(in crate::control) async fn set_disk(
    control: &Control,
    request: SetSnapshotDisk,
) -> ApiResult<()> {
    let folder = request.folder.as_deref().map(local_folder).transpose()?;
    let is_lost = request.lost.unwrap_or(false);

    let result = control
        .node
        .parts
        .host
        .choose_snapshot_disk(folder.clone(), is_lost)
        .await;
    let folder = folder.as_deref().unwrap_or(control.node.data_dir());
    Ok(result.map_err(|error| unusable_folder(folder, error))?)
}
