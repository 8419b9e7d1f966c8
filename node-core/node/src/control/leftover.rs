//! Commands about leftovers: files that agents and jobs wrote, and that no snapshot has.

use std::cmp::Reverse;

use covey_types::{Name, NodeId};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiResult, Control};
pub use crate::work::leftovers::LeftoverView;
use crate::{
    operations::backup::{
        BackupError,
        files::check_empty,
        paths::{local_folder, unusable_folder},
    },
    work::leftovers::{LeftoversQuery, RemoveLeftoverQuery, StoreLeftoverQuery},
};

/// Lists the leftovers on the reachable computers, newest first, and at most 500 of each computer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct ListLeftovers {
    /// Only those of this agent and of its replicas.
    pub agent: Option<Name>,
    /// Only those of this job.
    pub job: Option<u64>,
    /// Only those on this node.
    pub node: Option<NodeId>,
}

/// Writes the files of a leftover to a folder of this computer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct DownloadLeftover {
    pub id: String,
    /// New or empty folder: an absolute path, or a path that begins with `~`.
    pub folder: String,
}

/// Deletes the files of a leftover.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct RemoveLeftover {
    pub id: String,
}

pub(super) async fn list(
    control: &Control,
    request: ListLeftovers,
) -> ApiResult<Vec<LeftoverView>> {
    let ListLeftovers { agent, job, node } = request;
    Ok(collect(control, node, &LeftoversQuery { agent, job, id: None }).await)
}

pub(super) async fn download(control: &Control, request: DownloadLeftover) -> ApiResult<()> {
    let parts = &control.node.parts;
    let folder = local_folder(&request.folder)?;
    let target = folder.clone();
    let check_result = parts.content.run(move |_| Ok(check_empty(&target)?)).await;
    check_result.map_err(|error| unusable_folder(&folder, error))?;

    let leftover = find(control, &request.id).await?;
    let response = parts.rpc.query(leftover.node, &StoreLeftoverQuery(request.id)).await;
    let tree = outcome(&leftover, response)?;
    Ok(parts.content.restore(tree, &[leftover.node], folder).await?)
}

pub(super) async fn remove(control: &Control, request: RemoveLeftover) -> ApiResult<()> {
    let leftover = find(control, &request.id).await?;
    let query = RemoveLeftoverQuery(request.id);
    Ok(outcome(&leftover, control.node.parts.rpc.query(leftover.node, &query).await)?)
}

/// Asks `node`, or else all reachable members.
async fn collect(
    control: &Control,
    node: Option<NodeId>,
    query: &LeftoversQuery,
) -> Vec<LeftoverView> {
    let rpc = &control.node.parts.rpc;
    let mut nodes = rpc.peers();
    nodes.push(control.node.id());
    nodes.retain(|member| node.is_none_or(|node| node == *member));

    let mut leftovers = Vec::new();
    for (node, views) in rpc.query_all(&nodes, query).await {
        leftovers.extend(views.into_iter().flatten().map(|view| LeftoverView { node, ..view }));
    }
    leftovers.sort_by_key(|leftover| Reverse(leftover.at));
    leftovers
}

/// Returns the leftover with an id. If two members claim the id, neither is believed.
async fn find(control: &Control, id: &str) -> Result<LeftoverView, BackupError> {
    let query = LeftoversQuery { id: Some(id.to_owned()), ..LeftoversQuery::default() };
    match &collect(control, None, &query).await[..] {
        [leftover] => Ok(leftover.clone()),
        _ => Err(BackupError::NoLeftover { id: id.to_owned() }),
    }
}

fn outcome<T>(
    leftover: &LeftoverView,
    response: Option<Result<T, String>>,
) -> Result<T, BackupError> {
    let result = response.unwrap_or_else(|| Err("their computer does not respond".to_owned()));
    result.map_err(|reason| BackupError::Leftover { folder: leftover.folder.clone(), reason })
}
