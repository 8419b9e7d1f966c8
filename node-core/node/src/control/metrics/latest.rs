//! Reads latest values and short averages of all metrics.

use covey_node_logic::metrics::Metric;
use covey_types::{NodeId, alert::Subject};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiResult, Control, ErrorCode, live_members};
use crate::observe::metrics::{MetricQuery, MetricResponse, MetricValue};

/// Reads the latest value of every metric of every node and agent.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct GetMetricsNow {
    /// Node whose values are read; default: all members that are up.
    pub node: Option<NodeId>,
    /// Reads averages over this many seconds instead, with their change since the preceding time
    /// span of equal length; at most 450.
    pub average_s: Option<u32>,
}

impl GetMetricsNow {
    /// Maximum of `average_s`. Two such spans must fit in the time for which nodes keep a value for
    /// every second.
    const MAX_AVERAGE_S: u32 = 450;
}

/// Latest values of a subject, as measured by a node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
pub struct MetricsNow {
    /// Node that measured the values.
    pub node: NodeId,
    /// Node or agent that the values describe.
    pub subject: Subject,
    /// Measured values; metrics without a measurement are absent.
    pub values: Vec<MetricValue>,
}

pub(crate) async fn now(control: &Control, request: GetMetricsNow) -> ApiResult<Vec<MetricsNow>> {
    let query = match request.average_s {
        None => MetricQuery::Latest,
        Some(seconds @ 1..=GetMetricsNow::MAX_AVERAGE_S) => MetricQuery::Averages(seconds),
        Some(invalid_seconds) => {
            return Err(ErrorCode::bad_value("average_s", invalid_seconds.to_string()).into());
        }
    };
    let members = live_members(control).await?.into_iter().map(|(node, _)| node);
    let nodes: Vec<NodeId> =
        members.filter(|node| request.node.is_none_or(|chosen| chosen == *node)).collect();
    let responses = control.node.parts.rpc.query_all(&nodes, &query).await;
    let rows = responses.into_iter().flat_map(|(node, response)| {
        let row = move |(subject, values)| MetricsNow { node, subject, values };
        subjects_in(response).into_iter().map(row)
    });
    Ok(rows.collect())
}

fn subjects_in(response: Option<MetricResponse>) -> Vec<(Subject, Vec<MetricValue>)> {
    let latest = match response {
        Some(MetricResponse::Averages(averages)) => return averages,
        Some(MetricResponse::Latest(latest)) => latest,
        Some(_) | None => return Vec::new(),
    };
    let value = |(metric, value): (Metric, f32)| MetricValue { metric, value, change: None };
    let row = |(subject, values): (Subject, Vec<(Metric, f32)>)| {
        (subject, values.into_iter().map(value).collect())
    };
    latest.into_iter().map(row).collect()
}
