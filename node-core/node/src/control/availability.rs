//! Command that reports the availability of agents.

use std::{sync::Arc, time::Duration};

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
    /// Agent to report in detail; a replica stands for its service. By default all agents, in brief.
    pub name: Option<Name>,
    /// Range of the strip and the outages, in seconds before now; at most and by default 30 days.
    pub span_s: Option<u64>,
}

pub(super) async fn report(
    control: &Control,
    request: GetAvailability,
) -> ApiResult<AvailabilityReport> {
    let span = request.span_s.map_or(MAX_SPAN, Duration::from_secs);
    if span.is_zero() || span > MAX_SPAN {
        return Err(ErrorCode::bad_value("span_s", span.as_secs().to_string()).into());
    }

    let name = request.name.clone();
    let scope = control.node.read(move |node: &Node| scope(node, name.as_ref(), span)).await?;
    if let Some(name) = request.name.filter(|_| scope.agents.is_empty()) {
        return Err(ErrorCode::UnknownAgent { name }.into());
    }

    Ok(control.node.parts.availability.report(&scope).await)
}

fn scope(node: &Node, name: Option<&Name>, span: Duration) -> ReportScope {
    let reported = |spec: &Arc<AgentSpec>| ReportedAgent {
        name: spec.name.clone(),
        instances: spec.instances().collect(),
        has_data: spec.data.is_some(),
    };
    let agents = match name {
        Some(name) => node.spec(name).into_iter().map(reported).collect(),
        None => node.specs().map(reported).collect(),
    };

    // The stored names include those of former members.
    let stored_names = node.shared().iter().filter_map(|entry| match entry {
        (SharedKey::NodeName(id), SharedValue::NodeName(name)) => Some((*id, name.clone())),
        _ => None,
    });
    let current_names = node.nodes().into_iter().map(|member| (member.id, member.name));
    let node_names = stored_names.chain(current_names).collect();

    ReportScope { agents, span, is_detailed: name.is_some(), node_names }
}
