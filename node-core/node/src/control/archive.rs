//! Commands about joining another cluster, and archives of former clusters.
//!
//! Two Raft logs cannot be merged. A node that joins another cluster therefore saves its old state
//! in an archive, which the user can later replay into the new cluster.

use covey_types::Wall;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiResult, Control, GetJoinPlan, ListArchives};
use crate::{
    former_cluster::{Archive, ArchiveRow, JoinPlan},
    handle::Replayed,
};

/// Reads an archive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct GetArchive {
    /// Id of the archive, as listed by `archive.list`.
    pub id: Wall,
}

/// Replays an archive: creates the archived items that the cluster lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ReplayArchive {
    /// Id of the archive, as listed by `archive.list`.
    pub id: Wall,
}

pub(super) async fn plan(control: &Control, _: GetJoinPlan) -> ApiResult<JoinPlan> {
    Ok(control.node.join_plan().await?)
}

pub(super) async fn list(control: &Control, _: ListArchives) -> ApiResult<Vec<ArchiveRow>> {
    Ok(control.node.parts.archives.list()?)
}

pub(super) async fn get(control: &Control, request: GetArchive) -> ApiResult<Archive> {
    Ok(control.node.parts.archives.read(request.id)?)
}

pub(super) async fn replay(control: &Control, request: ReplayArchive) -> ApiResult<Replayed> {
    Ok(control.node.replay_archive(request.id).await?)
}
