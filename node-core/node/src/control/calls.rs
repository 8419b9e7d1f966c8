//! Commands that show how agents work together: their calls, and the locks that they share.

use std::collections::BTreeMap;

use covey_cluster_logic::coordination::LockView;
use covey_os::clock;
use covey_types::Name;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiResult, Control, ErrorCode, metrics::query_live_members};
use crate::observe::calls::{CallGraph, CallsQuery, KnownAgent, merge};

/// Reads the graph of the calls to agents from all computers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct GetCalls {
    /// Selects the calls from and to this agent, or its replicas; default: all calls.
    pub name: Option<Name>,
}

/// Lists the locks, elections and semaphores that an agent holds or awaits. Needs no majority, and
/// may therefore be stale.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct GetAgentLocks {
    /// Name of the agent, or of one replica.
    pub name: Name,
}

pub(super) async fn graph(control: &Control, request: GetCalls) -> ApiResult<CallGraph> {
    let responses = query_live_members(control, &CallsQuery).await?;
    let views = control.view_now().await?;

    // Members that are down were not asked, but their calls are missing just the same.
    let mut reports: BTreeMap<_, _> = views.nodes.iter().map(|node| (node.id, None)).collect();
    reports.extend(responses);

    let agents = views.agents.iter().map(|agent| {
        (agent.id.clone(), KnownAgent { node: agent.node, replica_of: agent.replica_of.clone() })
    });
    let mut graph = merge(&reports, &agents.collect(), clock::wall());

    if let Some(name) = request.name {
        graph.narrow_to(&name);
        // An unknown name is an error only if nobody calls it either.
        if graph.edges.is_empty() {
            instances(control, name).await?;
        }
    }

    Ok(graph)
}

pub(super) async fn locks(control: &Control, request: GetAgentLocks) -> ApiResult<Vec<LockView>> {
    let agents = instances(control, request.name).await?;
    Ok(control.caller.primitives.consensus.locks_of(&agents).await?)
}

/// Returns the name of an agent, or the names of its replicas; fails if there is no such agent.
async fn instances(control: &Control, name: Name) -> ApiResult<Vec<Name>> {
    let views = control.view_now().await?;
    let names: Vec<Name> = views
        .agents
        .iter()
        .filter(|agent| agent.id == name || agent.replica_of.as_ref() == Some(&name))
        .map(|agent| agent.id.clone())
        .collect();

    if names.is_empty() {
        return Err(ErrorCode::UnknownAgent { name }.into());
    }
    Ok(names)
}
