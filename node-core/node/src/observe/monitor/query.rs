//! Queries for the metrics of a node.

use std::time::Duration;

use covey_core::monitor::{Metric, Point, SeriesQuery, SubjectSeries};
use covey_types::{Name, alert::Subject, certificate::Role};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::Workload;
use crate::rpc::{MAX_BODY_LEN, PeerQuery};

/// Query for metrics.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MetricQuery {
    /// Time series.
    Series(SeriesSubjects, SeriesQuery),
    /// Latest value of each metric for every subject.
    Latest,
    /// Average of each metric for every subject over a number of seconds.
    Averages(u32),
    /// Agents and jobs with the highest usage in the range of a query for series.
    Workloads(SeriesQuery),
}

impl PeerQuery for MetricQuery {
    const NAME: &'static str = "metrics";
    const ROLE: Role = Role::Observer;
    /// Time for another node to read a month of metrics.
    const TIMEOUT: Duration = Duration::from_secs(5);
    type Response = MetricResponse;
}

/// Subjects of a time-series query.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SeriesSubjects {
    /// The node.
    Node,
    /// One agent, for the time it ran on the node.
    Agent(Name),
    /// All agents that ran on the node.
    Agents,
}

/// Response to a metric query.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum MetricResponse {
    /// Time series; subjects without data are omitted.
    Series(Vec<SubjectSeries>),
    /// The requested points exceed the maximum for a response.
    TooMuch {
        points: u64,
        /// Maximum number of points.
        max: u64,
    },
    /// Latest values.
    Latest(Vec<(Subject, Vec<(Metric, f32)>)>),
    /// Averages.
    Averages(Vec<(Subject, Vec<MetricValue>)>),
    /// Agents and jobs, the busiest first.
    Workloads(Vec<Workload>),
}

/// Value of a metric.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, TS)]
pub struct MetricValue {
    pub metric: Metric,
    /// Value in the unit of the metric.
    pub value: f32,
    /// Change of an average since the preceding time span of equal length; `None` for latest values
    /// and without an earlier measurement.
    pub change: Option<f32>,
}

impl MetricResponse {
    /// Maximum number of points in a response: seventeen bytes each, in a frame of one mebibyte.
    pub const MAX_POINTS: u64 = 50_000;
    /// Maximum encoded size of a point.
    const MAX_POINT_LEN: usize = size_of::<Point>() + 1;
}

const _: () = assert!(
    MetricResponse::MAX_POINT_LEN as u64 * MetricResponse::MAX_POINTS < MAX_BODY_LEN as u64
);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn metric_query_keeps_its_encoding() {
        crate::rpc::check_corpus::<MetricQuery>();
    }
}
