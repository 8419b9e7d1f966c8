//! Metrics that agents report themselves.

use covey_node_logic::metrics::Metric;
use covey_runner::AgentIdentity;
use covey_types::{Name, alert::MetricSubject};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiResult, ErrorCode};
use crate::{control::caller::Caller, observe::metrics::TooManyMetrics};

/// Reports the value of a metric of an agent's own. The newest value of a second counts, for a minute
/// at most.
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
    let Some(Metric::Own(name)) = Metric::find(&name, MetricSubject::Agent) else {
        return Err(ErrorCode::bad_value("name", name).into());
    };
    if !value.is_finite() {
        return Err(ErrorCode::bad_value("value", value.to_string()).into());
    }
    let to_error = |error: TooManyMetrics| ErrorCode::TooManyRequests { reason: error.to_string() };
    caller.monitor.report(&agent, epoch, name, value).map_err(|error| to_error(error).into())
}
