//! Queries for the metrics of a node.
//!
//! These are the messages by which one member reads the metrics of another. A node also keeps
//! copies of the histories of some other members, and answers for them while they are down. A long
//! time series is returned in pages.

use std::{ops::Range, time::Duration};

use covey_node_logic::metrics::{Metric, MetricRecord, MetricSource};
use covey_types::{Name, NodeId, Wall, alert::Subject, certificate::Role};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::ContainerList;
use crate::rpc::PeerQuery;

/// Query for metrics.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum MetricQuery {
    /// Time series.
    Series(SeriesQuery),
    /// Latest value of each metric for every subject, that is, for the node and each of its agents.
    Latest,
    /// Average of each metric for every subject over a number of seconds.
    Averages(u32),
    /// Time up to which the responding node has copied this member's history.
    CopyEnd(NodeId),
    /// Containers that Covey does not run.
    Containers,
}

impl PeerQuery for MetricQuery {
    const NAME: &'static str = "metrics";
    const ROLE: Role = Role::Observer;
    /// Time for another node to read a month of metrics.
    const TIMEOUT: Duration = Duration::from_secs(5);
    type Response = MetricResponse;
}

/// Query for the history of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SeriesQuery {
    /// Node whose metrics are wanted. If another node gets the query, it answers from its copy.
    pub node: NodeId,
    pub sources: SeriesSources,
    pub window: MetricsWindow,
    pub metrics: Vec<Metric>,
    /// `true` to add every custom metric that an agent reported itself.
    pub own: bool,
    /// Start of the first step to return, in seconds since the Unix epoch.
    pub page_from: u64,
}

/// Time range of a query, divided into equal steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MetricsWindow {
    /// Start, in seconds since the Unix epoch.
    pub from: u64,
    /// Length of a step in seconds.
    pub step: u32,
    /// Number of steps.
    pub count: u32,
}

impl MetricsWindow {
    /// Returns the range that the window covers, in seconds since the Unix epoch.
    pub(crate) fn span(self) -> Range<u64> {
        self.from..self.from.saturating_add(u64::from(self.step) * u64::from(self.count))
    }

    /// Returns the first second of the step that contains `second`.
    pub(crate) fn start_of_step(self, second: u64) -> u64 {
        let seconds_into_step = second.saturating_sub(self.from) % u64::from(self.step.max(1));
        second - seconds_into_step
    }

    /// Iterates over the start times of the steps.
    pub(crate) fn steps(self) -> impl Iterator<Item = u64> {
        (0..u64::from(self.count)).map(move |index| self.from + index * u64::from(self.step))
    }

    pub(crate) fn start_time(self) -> Wall {
        Wall(self.from.saturating_mul(1_000))
    }
}

/// Sources that a query selects.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SeriesSources {
    /// The node.
    Node,
    /// One agent and its replicas, for the time they ran on the node.
    Agent(Name),
    /// All agents that ran on the node.
    Agents,
    /// The node, its disks, and its busiest workloads, and the sum of the other workloads.
    Load,
}

impl SeriesSources {
    /// Returns `true` if `source` is always selected. For `Load`, the store adds the workloads
    /// separately.
    pub(super) fn has(&self, source: &MetricSource) -> bool {
        match self {
            Self::Node => *source == MetricSource::Node,
            Self::Agent(name) => replica_number(source, name).is_some(),
            Self::Agents => matches!(source, MetricSource::Agent(_)),
            Self::Load => matches!(source, MetricSource::Node | MetricSource::Disk(_)),
        }
    }
}

/// Returns which replica of `service` a source is: 2 for `web.2`, and 1 for a plain `web` without
/// replicas. Returns `None` if the source does not belong to the service.
pub(crate) fn replica_number(source: &MetricSource, service: &Name) -> Option<u32> {
    let MetricSource::Agent(name) = source else { return None };

    match name.as_str().strip_prefix(service.as_str())? {
        "" => Some(1),
        suffix => suffix.strip_prefix('.')?.parse().ok(),
    }
}

/// Response to a metric query.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum MetricResponse {
    /// One record for each step with measurements, oldest first.
    Series {
        records: Vec<MetricRecord>,
        /// [`SeriesQuery::page_from`] for the remaining steps; `None` if there are none.
        next: Option<u64>,
    },
    /// The requested points exceed the maximum for a query.
    TooMuch {
        points: u64,
        /// Maximum number of points.
        max: u64,
    },
    /// Latest values.
    Latest(Vec<(Subject, Vec<(Metric, f32)>)>),
    /// Averages.
    Averages(Vec<(Subject, Vec<MetricValue>)>),
    /// End of a copy, in seconds since the Unix epoch; `None` without a copy.
    CopyEnd(Option<u64>),
    /// Containers that Covey does not run.
    Containers(ContainerList),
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
    /// Maximum number of data points in a query, limited because they are all held in memory. With
    /// the default steps, this is enough for all metrics of about 150 agents.
    pub const MAX_POINTS: u64 = 500_000;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn metric_query_keeps_its_encoding() {
        crate::rpc::check_corpus::<MetricQuery>();
    }

    #[test]
    fn mirror_query_keeps_its_encoding() {
        crate::rpc::check_corpus::<crate::observe::metrics::MirrorQuery>();
    }
}
