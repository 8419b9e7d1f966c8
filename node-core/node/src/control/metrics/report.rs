//! Metrics that agents report themselves.

use covey_node_logic::metrics::Metric;
use covey_runner::AgentIdentity;
use covey_types::{Name, alert::MetricSubject};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiResult, ErrorCode};
use crate::control::caller::Caller;

/// Reports a value of a metric that an agent defines itself. The last value within a second counts,
/// and stays valid for at most a minute.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ReportMetric {
    /// Name of lower-case letters, digits and hyphens, at most 32; no name of a measured metric. An
    /// agent has at most 16 metrics of its own.
    pub name: String,
    /// Finite number, of which seven digits are kept.
    pub value: f32,
    /// Name of an agent of this node; agents that report for themselves may omit the name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub agent: Option<Name>,
}

pub(crate) async fn report(caller: &Caller, request: ReportMetric) -> ApiResult<()> {
    let ReportMetric { name, value, agent } = request;
    let AgentIdentity { name: agent, epoch, .. } = caller.local_agent(agent)?;

    // The name must be valid, and must not belong to a metric that Covey measures.
    let Some(Metric::Own(name)) = Metric::find(&name, MetricSubject::Agent) else {
        return Err(ErrorCode::bad_value("name", name).into());
    };
    if !value.is_finite() {
        return Err(ErrorCode::bad_value("value", value.to_string()).into());
    }

    caller
        .monitor
        .report(&agent, epoch, name, value)
        .map_err(|error| ErrorCode::TooManyRequests { reason: error.to_string() }.into())
}
