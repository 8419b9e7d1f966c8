//! Summary of everything that a node measured in a time span.
//!
//! The recorder yields a record every ten seconds, which the node stores. Records of short spans
//! add up to the record of a longer span, so the history can be read at any coarser resolution.

use std::collections::BTreeMap;

use covey_types::{Name, NodeId, alert::Subject};
use serde::{Deserialize, Serialize};

use super::{Histogram, Metric, MetricKind, Point, narrow};

/// Thing that a node measures.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum MetricSource {
    /// The node and its machine.
    Node,
    /// Agent or replica.
    Agent(Name),
    /// All jobs with this name. They have the same metrics as agents.
    Job(Name),
    /// All processes with this name that belong to no agent or job; measured like agents.
    Program(String),
    /// Disk that does not hold the data folder, by its mount point.
    Disk(String),
    /// All containers of a Compose project that Covey does not run; measured like agents.
    Stack(String),
    /// Container that belongs to no agent and no Compose project; measured like agents.
    Container(String),
    /// Sum of this many sources that a response does not list one by one. It is never stored.
    Rest(u32),
}

/// Metrics of one node in a time span.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct MetricRecord {
    /// Start of the span, in seconds since the Unix epoch.
    pub at: u64,
    /// Logical CPUs of the machine.
    pub cpus: u16,
    pub sources: BTreeMap<MetricSource, SourceSummary>,
}

/// Metrics of one source in a time span.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct SourceSummary {
    pub points: BTreeMap<Metric, Point>,
    /// Response times in nanoseconds.
    pub latency: Histogram,
}

impl MetricSource {
    /// Returns the subject of alerts about this source of `node`; `None` if it has no alerts.
    #[must_use]
    pub fn subject(&self, node: NodeId) -> Option<Subject> {
        match self {
            Self::Node => Some(Subject::Node(node)),
            Self::Agent(name) => Some(Subject::Agent(name.clone())),
            Self::Job(_)
            | Self::Program(_)
            | Self::Disk(_)
            | Self::Stack(_)
            | Self::Container(_)
            | Self::Rest(_) => None,
        }
    }
}

impl MetricRecord {
    /// Creates an empty record of a span that starts at the second `at`.
    #[must_use]
    pub fn new(at: u64) -> Self {
        Self { at, ..Self::default() }
    }

    /// Adds the record of a part of this span.
    pub fn add(&mut self, part: &Self) {
        self.cpus = self.cpus.max(part.cpus);

        let after_s = part.at.saturating_sub(self.at);
        for (source, summary) in &part.sources {
            self.sources.entry(source.clone()).or_default().add(summary, after_s);
        }
    }

    /// Returns the point of a metric of a source, if measured.
    #[must_use]
    pub fn point(&self, source: &MetricSource, metric: Metric) -> Option<Point> {
        self.sources.get(source)?.point(metric)
    }
}

impl SourceSummary {
    /// Adds the summary of a part that starts `after_s` seconds into this span.
    pub fn add(&mut self, part: &Self, after_s: u64) {
        for (metric, point) in &part.points {
            let point = point.after(after_s);
            self.points
                .entry(*metric)
                .and_modify(|sum| *sum = sum.merge(point))
                .or_insert(point);
        }

        self.latency.merge(&part.latency);
    }

    /// Returns the point of a metric, if measured. A percentile is a single value in milliseconds,
    /// computed from all response times of the span.
    #[must_use]
    #[expect(clippy::cast_precision_loss, reason = "73 minutes in nanoseconds fit 52 bits")]
    pub fn point(&self, metric: Metric) -> Option<Point> {
        match metric.kind() {
            MetricKind::Value => self.points.get(&metric).copied(),
            MetricKind::Quantile(parts) => {
                let nanos = self.latency.quantile(parts)?;
                let millis = narrow(nanos as f64 / 1e6);
                Some(Point::of(millis))
            }
        }
    }

    /// Returns `true` if nothing was measured.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.points.is_empty() && self.latency.is_empty()
    }
}
