//! Reads latest values and short averages of all metrics.
//!
//! The values come from the members that are up. A member that does not respond is left out.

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
    /// Maximum of `average_s`. An average is compared with the one before it, so it needs
    /// per-second values for twice this time, and nodes keep those only briefly.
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

pub(crate) async fn read_latest(
    control: &Control,
    request: GetMetricsNow,
) -> ApiResult<Vec<MetricsNow>> {
    let query = match request.average_s {
        None => MetricQuery::Latest,
        Some(seconds @ 1..=GetMetricsNow::MAX_AVERAGE_S) => MetricQuery::Averages(seconds),
        Some(invalid_seconds) => {
            return Err(ErrorCode::bad_value("average_s", invalid_seconds.to_string()).into());
        }
    };

    let mut nodes = live_members(control).await?;
    if let Some(chosen) = request.node {
        nodes.retain(|node| *node == chosen);
    }

    let mut rows = Vec::new();
    for (node, response) in control.node.parts.rpc.query_all(&nodes, &query).await {
        rows.extend(rows_of(node, response));
    }
    Ok(rows)
}

/// Converts the response of `node` to one row for each subject.
fn rows_of(node: NodeId, response: Option<MetricResponse>) -> Vec<MetricsNow> {
    let mut rows = Vec::new();

    match response {
        Some(MetricResponse::Averages(averages)) => {
            for (subject, values) in averages {
                rows.push(MetricsNow { node, subject, values });
            }
        }
        Some(MetricResponse::Latest(latest)) => {
            for (subject, readings) in latest {
                let values = readings
                    .into_iter()
                    .map(|(metric, value)| MetricValue { metric, value, change: None })
                    .collect();
                rows.push(MetricsNow { node, subject, values });
            }
        }
        _ => {}
    }

    rows
}
