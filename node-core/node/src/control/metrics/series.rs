//! Builds time series from the stored records of one or more nodes.
//!
//! An agent may have moved between nodes, and may have several replicas. `SeriesSum` first joins
//! the measurements of each replica across nodes, and then adds up the replicas. A `Point` holds
//! the minimum, the maximum and the sum of one metric over some seconds.

use std::{
    borrow::Borrow,
    collections::{BTreeMap, BTreeSet},
};

use covey_node_logic::metrics::{
    Metric, MetricKind, MetricRecord, MetricSource, Point, SourceSummary,
};
use covey_types::Wall;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::observe::metrics::MetricsWindow;

/// Time series with one value for each step; `null` marks steps without a measurement.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
pub struct SeriesView {
    pub metric: Metric,
    /// Mean of each step.
    pub mean: Vec<Option<f32>>,
    /// Maximum of each step. For a sum of several replicas, the true maximum may be higher.
    pub max: Vec<Option<f32>>,
    /// Figures of the whole range; `None` without a measurement.
    pub summary: Option<SeriesSummary>,
}

/// Figures of a time range, which do not depend on the length of its steps.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, TS)]
pub struct SeriesSummary {
    /// Mean over the measured seconds. For a percentile metric, the percentile over the whole
    /// range.
    pub mean: f32,
    /// Number of measured seconds.
    pub seconds: u32,
    /// Number of events or bytes; `None` unless the metric is a rate.
    pub total: Option<f64>,
    /// Highest value of any single second; `None` for a percentile metric.
    pub peak: Option<SeriesPeak>,
}

/// Highest value of a series.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, TS)]
pub struct SeriesPeak {
    pub value: f32,
    /// First second with this value.
    pub at: Wall,
    /// `true` if the series is a sum of replicas, and the value is that of the busiest one.
    pub is_of_one_replica: bool,
}

/// Measurements of one subject in a window.
pub(super) struct SeriesSum {
    window: MetricsWindow,
    /// Steps by their first second.
    steps: BTreeMap<u64, ReplicaSummaries>,
    /// All steps merged into one span.
    whole: ReplicaSummaries,
}

/// Measurements in one span of time, kept apart by replica number because they combine in two ways.
/// The records of one replica follow each other in time, even if it moved between nodes. Different
/// replicas run at the same time, so their values add up.
#[derive(Default)]
struct ReplicaSummaries {
    by_replica: BTreeMap<u32, SourceSummary>,
}

impl SeriesSum {
    /// Sums `records`, which may come from several nodes.
    ///
    /// `replica_of` returns the replica number of a source, or `None` if the source does not belong
    /// to the subject.
    pub(super) fn new(
        window: MetricsWindow,
        records: impl IntoIterator<Item = impl Borrow<MetricRecord>>,
        replica_of: impl Fn(&MetricSource) -> Option<u32>,
    ) -> Self {
        let mut sum = Self { window, steps: BTreeMap::new(), whole: ReplicaSummaries::default() };

        for record in records {
            let record: &MetricRecord = record.borrow();
            if !window.span().contains(&record.at) {
                continue;
            }

            for (source, summary) in &record.sources {
                let Some(replica) = replica_of(source) else { continue };
                // A record covers exactly one step, so it begins where its step begins.
                let offset_in_step = 0;
                let offset_in_window = record.at - window.from;
                sum.steps
                    .entry(record.at)
                    .or_default()
                    .add(replica, summary, offset_in_step);
                sum.whole.add(replica, summary, offset_in_window);
            }
        }

        sum
    }

    /// Sums the steps of a single source, by treating it as replica 1 and ignoring all others.
    pub(super) fn of(
        window: MetricsWindow,
        records: &[MetricRecord],
        source: &MetricSource,
    ) -> Self {
        Self::new(window, records, |other| if other == source { Some(1) } else { None })
    }

    /// Returns the measured metrics, except for percentiles.
    pub(super) fn metrics(&self) -> BTreeSet<Metric> {
        self.whole
            .by_replica
            .values()
            .flat_map(|summary| summary.points.keys().copied())
            .collect()
    }

    /// Returns the series of `metric`, with one entry for each step of the window.
    pub(super) fn view(&self, metric: Metric) -> SeriesView {
        let mut mean = Vec::new();
        let mut max = Vec::new();
        for start in self.window.steps() {
            let point = self.step_point(start, metric);
            mean.push(point.map(Point::mean));
            // The mean is summed over the replicas, so it can exceed the peak of any single one.
            max.push(point.map(|point| point.max.max(point.mean())));
        }

        SeriesView { metric, mean, max, summary: self.summary(metric) }
    }

    /// Returns the point of the step that begins at the second `start`.
    fn step_point(&self, start: u64, metric: Metric) -> Option<Point> {
        let mut point = self.steps.get(&start)?.point(metric)?;

        // While an agent moves, the old and the new node both measure the same seconds, but each
        // request is counted only once. The doubled seconds would make the rate look too low, so
        // cap them.
        if metric.is_rate() {
            point.seconds = point.seconds.min(self.window.step);
        }
        Some(point)
    }

    fn summary(&self, metric: Metric) -> Option<SeriesSummary> {
        let point = self.whole.point(metric)?;
        let peak = SeriesPeak {
            value: point.max,
            at: peak_time(self.window.from, point),
            is_of_one_replica: self.whole.by_replica.len() > 1,
        };

        Some(SeriesSummary {
            mean: point.mean(),
            seconds: point.seconds,
            total: if metric.is_rate() { Some(point.sum) } else { None },
            peak: if metric.kind() == MetricKind::Value {
                Some(peak)
            } else {
                None
            },
        })
    }
}

impl ReplicaSummaries {
    /// Adds a summary of `replica` that begins `offset_s` seconds into this span.
    fn add(&mut self, replica: u32, summary: &SourceSummary, offset_s: u64) {
        self.by_replica.entry(replica).or_default().add(summary, offset_s);
    }

    /// Combines the measurements of `metric` over all replicas.
    fn point(&self, metric: Metric) -> Option<Point> {
        let summaries = self.by_replica.values();
        if metric.kind() == MetricKind::Value {
            return summaries
                .filter_map(|summary| summary.point(metric))
                .reduce(merge_concurrent);
        }

        // Percentiles cannot be added up, so they are computed from the merged histograms.
        let mut merged = SourceSummary::default();
        for summary in summaries {
            merged.latency.merge(&summary.latency);
        }
        merged.point(metric)
    }
}

/// Merges the points of replicas that ran at the same time: their values add up, but their seconds
/// do not.
fn merge_concurrent(left: Point, right: Point) -> Point {
    Point { seconds: left.seconds.max(right.seconds), ..left.merge(right) }
}

/// Returns the time of the maximum of a point whose span starts at the second `from`.
pub(super) fn peak_time(from: u64, point: Point) -> Wall {
    Wall(from.saturating_add(point.peak_after_s.into()).saturating_mul(1_000))
}
