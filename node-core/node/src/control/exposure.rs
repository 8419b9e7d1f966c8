//! Report on a member that was lost or stolen, before and after its removal.

use covey_cluster_logic::cluster_state::ClusterState;
use covey_import::{ExistingAgent, PlainPasswords};
use covey_node_logic::{Node, node::Exposure};
use covey_types::{Name, NodeId};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiResult, Control, ErrorCode, import::blocking};
use crate::{observe::inspect::RemovalQuery, operations::apply::contents};

/// Lists what a present or former member held, and the members that have not heard of its removal.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct GetExposure {
    pub node: NodeId,
}

/// Consequences of the loss of a member's disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ExposureView {
    pub held: Exposure,
    /// Unencrypted fields of agents and schedules that seem to hold a password, also in earlier
    /// versions, such as `shop: cache.command`.
    pub passwords: Vec<String>,
    /// Schedules that the member added. They stay after its removal.
    pub schedules: Vec<Name>,
    /// Members that have not confirmed that they know of the removal, and may still accept
    /// the member. Empty before the removal.
    pub uninformed: Vec<NodeId>,
}

pub(super) async fn get(control: &Control, request: GetExposure) -> ApiResult<ExposureView> {
    let id = request.node;
    let held = control.node.read(move |node| node.exposure(id)).await?;
    let mut held = held.ok_or(ErrorCode::UnknownNode { node: id })?;

    let PlainPasswords { mut secrets, places } = plain_passwords(control).await?;
    secrets.extend(held.secrets);
    held.secrets = secrets.into_iter().collect();
    let passwords = places.into_iter().collect();

    let own_schedules = |state: &ClusterState| {
        let schedules = state.schedules().iter().filter(|(_, schedule)| schedule.owner == id);
        schedules.map(|(name, _)| name.clone()).collect::<Vec<Name>>()
    };
    // The report must not wait for the Raft group, whose majority may be lost with the member.
    let group = control.node.parts.consensus.group();
    let schedules = group.map(|group| group.read_tasks(own_schedules)).unwrap_or_default();
    let uninformed = if held.is_removed { uninformed(control, id).await? } else { Vec::new() };
    Ok(ExposureView { held, passwords, schedules, uninformed })
}

async fn plain_passwords(control: &Control) -> ApiResult<PlainPasswords> {
    let mut contents = contents::read_all(&control.node).await?;
    let versions = control.node.read(Node::spec_history).await?.into_iter();
    contents.agents.extend(versions.map(|spec| ExistingAgent {
        spec,
        on: None,
        is_stopped: false,
    }));
    blocking(move || Ok(contents.plain_passwords())).await
}

async fn uninformed(control: &Control, removed: NodeId) -> ApiResult<Vec<NodeId>> {
    let members: Vec<NodeId> = control.view_now().await?.nodes.iter().map(|node| node.id).collect();
    let query = RemovalQuery { node: removed };
    let responses = control.node.parts.rpc.query_all(&members, &query).await;
    let silent = responses.into_iter().filter(|(_, knows)| *knows != Some(true));
    Ok(silent.map(|(member, _)| member).collect())
}
