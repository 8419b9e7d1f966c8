//! Commands about the disk on which this computer keeps its snapshots.

use std::path::{Path, PathBuf};

use covey_os::volume;
use covey_types::{
    Name,
    agent::{AgentSpec, Confinement, Runtime},
};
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
    let mut roomier = parts.host.roomier_disk().await;
    if let Some((folder, _)) = roomier.clone() {
        let shared = shared_paths(control).await?;
        if parts.host.check_unshared(folder, shared).await.is_err() {
            roomier = None;
        }
    }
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
    if let Some(folder) = &folder {
        let shared = shared_paths(control).await?;
        let result = control.node.parts.host.check_unshared(folder.clone(), shared).await;
        result.map_err(|error| unusable_folder(folder, error))?;
    }

    let result = control
        .node
        .parts
        .host
        .choose_snapshot_disk(folder.clone(), is_lost)
        .await;
    let folder = folder.as_deref().unwrap_or(control.node.data_dir());
    Ok(result.map_err(|error| unusable_folder(folder, error))?)
}

/// Returns the paths of this computer to which its agents have access, each with its agent.
async fn shared_paths(control: &Control) -> ApiResult<Vec<(Name, PathBuf)>> {
    let me = control.node.parts.host.node();
    let shared = control.node.read(move |node| {
        let mut shared = Vec::new();
        for spec in node.specs() {
            let paths = paths_of(spec);
            if paths.is_empty() {
                continue;
            }

            // An agent with neither a home nor a computer may start here.
            let home = spec.compose_project().and_then(|project| project.home);
            let computer = node.agent(&spec.name).and_then(|agent| agent.node);
            if home == Some(me) || computer.or(home).is_none_or(|id| id == me) {
                shared.extend(paths.into_iter().map(|path| (spec.name.clone(), path)));
            }
        }
        shared
    });
    Ok(shared.await?)
}

/// Returns the writable bind mounts of a stack, or the stated paths of a program.
fn paths_of(spec: &AgentSpec) -> Vec<PathBuf> {
    match &spec.runtime {
        Runtime::Program(program) => {
            let allowed = program.confinement.iter().flat_map(Confinement::paths);
            allowed.chain(&program.folder).map(PathBuf::from).collect()
        }
        Runtime::Project(project) => project
            .service_mounts()
            .filter(|mount| !mount.is_read_only && mount.source.starts_with('/'))
            .map(|mount| PathBuf::from(mount.source))
            .collect(),
        Runtime::Builtin { .. } | Runtime::Endpoint { .. } => Vec::new(),
    }
}
