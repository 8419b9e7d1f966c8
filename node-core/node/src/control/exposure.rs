//! Report on a member that was lost or stolen, before and after its removal.
//!
//! The *exposure* of a member is everything that someone with its disk could read or still do. The
//! report tells a person which secrets and passwords to replace.

use covey_cluster_logic::cluster_state::ClusterState;
use covey_node_logic::node::Exposure;
use covey_types::{Name, NodeId};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiResult, Control, ErrorCode};
use crate::observe::inspect::RemovalQuery;

/// Lists what a current or former member had access to, and which members don't know yet that it
/// was removed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct GetExposure {
    pub node: NodeId,
}

/// Consequences of the loss of a member's disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ExposureView {
    /// What the member had access to, such as secrets.
    pub held: Exposure,
    /// Schedules that the member added. They stay after its removal.
    pub schedules: Vec<Name>,
    /// Members that have not confirmed that they know of the removal, and may still accept
    /// the member. Empty before the removal.
    pub uninformed: Vec<NodeId>,
}

pub(super) async fn get(control: &Control, request: GetExposure) -> ApiResult<ExposureView> {
    let id = request.node;
    let Some(held) = control.node.read(move |node| node.exposure(id)).await? else {
        return Err(ErrorCode::UnknownNode { node: id }.into());
    };

    // Losing the member may have cost the Raft group its majority. The report is still needed then,
    // so read the schedules from the local replica instead of waiting for the group.
    let group = control.node.parts.consensus.group();
    let schedules = match group {
        Some(group) => group.read_tasks(|state| schedules_owned_by(state, id)),
        None => Vec::new(),
    };

    let uninformed = if held.is_removed {
        uninformed_members(control, id).await?
    } else {
        Vec::new()
    };
    Ok(ExposureView { held, schedules, uninformed })
}

fn schedules_owned_by(state: &ClusterState, owner: NodeId) -> Vec<Name> {
    state
        .schedules()
        .iter()
        .filter(|(_, schedule)| schedule.owner == owner)
        .map(|(name, _)| name.clone())
        .collect()
}

/// Returns the members that do not know of the removal of `removed`, or that do not respond.
async fn uninformed_members(control: &Control, removed: NodeId) -> ApiResult<Vec<NodeId>> {
    let members: Vec<NodeId> = control.view_now().await?.nodes.iter().map(|node| node.id).collect();
    let query = RemovalQuery { node: removed };
    let responses = control.node.parts.rpc.query_all(&members, &query).await;

    let uninformed = responses
        .into_iter()
        .filter(|(_, knows_of_removal)| *knows_of_removal != Some(true))
        .map(|(member, _)| member)
        .collect();
    Ok(uninformed)
}
