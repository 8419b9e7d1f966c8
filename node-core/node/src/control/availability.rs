//! Command that reports the availability of agents.
//!
//! The handler only selects the agents and the time span. `observe::availability` records the
//! history, and computes the report from it.

use std::{collections::BTreeMap, time::Duration};

use covey_node_logic::{
    Node,
    records::{SharedKey, SharedValue},
};
use covey_types::{Name, agent::AgentSpec};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiResult, Control, ErrorCode};
pub use crate::observe::availability::{
    AgentAvailability, AvailabilityReport, AvailabilityTotals, Outage, OutageData,
};
use crate::observe::availability::{MAX_SPAN, ReportScope, ReportedAgent};

/// Reports when agents were up, and their outages.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct GetAvailability {
    /// Agent to report in detail. Naming a replica reports the whole replicated agent. By default,
    /// all agents are reported in brief.
    pub name: Option<Name>,
    /// Time span that the report covers, in seconds before now; at most and by default 30 days.
    pub span_s: Option<u64>,
}

pub(super) async fn report(
    control: &Control,
    request: GetAvailability,
) -> ApiResult<AvailabilityReport> {
    let span = request.span_s.map_or(MAX_SPAN, Duration::from_secs);
    if span.is_zero() || span > MAX_SPAN {
        return Err(ErrorCode::out_of_range("span_s", span.as_secs(), 1, MAX_SPAN.as_secs()).into());
    }

    let name = request.name.clone();
    let scope = control
        .node
        .read(move |node: &Node| scope(node, name.as_ref(), span))
        .await?;
    if scope.agents.is_empty()
        && let Some(name) = request.name
    {
        return Err(ErrorCode::UnknownAgent { name }.into());
    }

    Ok(control.node.parts.availability.report(&scope).await)
}

/// Collects what the report needs from the node's state, for the agent `name` or for all agents.
fn scope(node: &Node, name: Option<&Name>, span: Duration) -> ReportScope {
    let mut agents = Vec::new();
    match name {
        Some(name) => agents.extend(node.spec(name).map(|spec| reported_agent(spec))),
        None => agents.extend(node.specs().map(|spec| reported_agent(spec))),
    }

    // An outage may involve a former member. `node.nodes()` no longer lists it, but its name is
    // still in the gossiped state.
    let mut node_names = BTreeMap::new();
    for entry in node.shared().without_crdts() {
        if let (SharedKey::NodeName(id), SharedValue::NodeName(node_name)) = entry {
            node_names.insert(*id, node_name.clone());
        }
    }
    for member in node.nodes() {
        node_names.insert(member.id, member.name);
    }

    ReportScope { agents, span, is_detailed: name.is_some(), node_names }
}

fn reported_agent(spec: &AgentSpec) -> ReportedAgent {
    ReportedAgent {
        name: spec.name.clone(),
        instances: spec.instances().collect(),
        has_data: spec.keeps_state(),
    }
}
