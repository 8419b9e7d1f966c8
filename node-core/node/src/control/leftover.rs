//! Commands about *leftovers*: files that an agent or a job wrote, but that are in no snapshot.
//!
//! Leftovers are not replicated. They stay on the computer where they were written, so each command
//! asks the reachable members for them.

use std::cmp::Reverse;

use covey_types::{Name, NodeId};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiResult, Control};
pub use crate::data_folders::leftovers::LeftoverView;
use crate::{
    data_folders::leftovers::{LeftoversQuery, RemoveLeftoverQuery, StoreLeftoverQuery},
    operations::data::{
        SnapshotError,
        files::check_empty,
        paths::{local_folder, unusable_folder},
    },
};

/// Lists the leftovers on the reachable computers, newest first, and at most 500 of each computer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct ListLeftovers {
    /// Lists only the leftovers of this agent and of its replicas.
    pub agent: Option<Name>,
    /// Lists only the leftovers of this job.
    pub job: Option<u64>,
    /// Lists only the leftovers on this node.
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
    Ok(query_members(control, node, &LeftoversQuery { agent, job, id: None }).await)
}

pub(super) async fn download(control: &Control, request: DownloadLeftover) -> ApiResult<()> {
    let parts = &control.node.parts;
    let folder = local_folder(&request.folder)?;

    // Check the destination before any files are transferred.
    let target = folder.clone();
    parts
        .content
        .run(move |_| Ok(check_empty(&target)?))
        .await
        .map_err(|error| unusable_folder(&folder, error))?;

    // The member that has the files puts them into its blob store, and this node fetches them.
    let leftover = find(control, &request.id).await?;
    let response = parts.rpc.query(leftover.node, &StoreLeftoverQuery(request.id)).await;
    let tree = check_response(&leftover, response)?;
    Ok(parts.content.restore(tree, &[leftover.node], folder).await?)
}

pub(super) async fn remove(control: &Control, request: RemoveLeftover) -> ApiResult<()> {
    let leftover = find(control, &request.id).await?;
    let query = RemoveLeftoverQuery(request.id);
    let response = control.node.parts.rpc.query(leftover.node, &query).await;
    Ok(check_response(&leftover, response)?)
}

/// Returns the matching leftovers of `node`, or else of all reachable members, newest first.
async fn query_members(
    control: &Control,
    node: Option<NodeId>,
    query: &LeftoversQuery,
) -> Vec<LeftoverView> {
    let rpc = &control.node.parts.rpc;
    let mut nodes = rpc.peers();
    nodes.push(control.node.id());
    if let Some(node) = node {
        nodes.retain(|member| *member == node);
    }

    let mut leftovers = Vec::new();
    for (member, response) in rpc.query_all(&nodes, query).await {
        for view in response.unwrap_or_default() {
            leftovers.push(LeftoverView { node: member, ..view });
        }
    }

    leftovers.sort_by_key(|leftover| Reverse(leftover.at));
    leftovers
}

/// Looks up a leftover by its id on all reachable members. If two members report the same id, we
/// can't tell which one is meant, so it counts as not found.
async fn find(control: &Control, id: &str) -> Result<LeftoverView, SnapshotError> {
    let query = LeftoversQuery { id: Some(id.to_owned()), ..LeftoversQuery::default() };
    let only_on_node = None;
    let matches = query_members(control, only_on_node, &query).await;

    match matches.as_slice() {
        [leftover] => Ok(leftover.clone()),
        _ => Err(SnapshotError::NoLeftover { id: id.to_owned() }),
    }
}

/// Interprets a member's response about `leftover`; `None` means that the member did not respond.
fn check_response<T>(
    leftover: &LeftoverView,
    response: Option<Result<T, String>>,
) -> Result<T, SnapshotError> {
    let reason = match response {
        Some(Ok(value)) => return Ok(value),
        Some(Err(reason)) => reason,
        None => "their computer does not respond".to_owned(),
    };

    Err(SnapshotError::Leftover { folder: leftover.folder.clone(), reason })
}
