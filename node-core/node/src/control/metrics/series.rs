//! Series and their figures, summed over nodes and replicas.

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
    /// Maximum of each step. For several replicas, a lower bound.
    pub max: Vec<Option<f32>>,
    /// Figures of the whole range; `None` without a measurement.
    pub summary: Option<SeriesSummary>,
}

/// Figures of a time range, which do not depend on the length of its steps.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, TS)]
pub struct SeriesSummary {
    /// Mean of the measured seconds. For a percentile, that of all responses in the range.
    pub mean: f32,
    /// Number of measured seconds.
    pub seconds: u32,
    /// Number of events or bytes; `None` unless the metric is a rate.
    pub total: Option<f64>,
    /// Highest second; `None` for a percentile.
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
    whole: ReplicaSummaries,
}

/// Summaries of one span by the number of the replica. A replica runs on one node after another,
/// whereas different replicas run at the same time.
#[derive(Default)]
struct ReplicaSummaries(BTreeMap<u32, SourceSummary>);

impl SeriesSum {
    /// Sums the steps of any nodes. `replica_of` numbers the sources that belong to the subject.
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
                let step = sum.steps.entry(record.at).or_default();
                step.0.entry(replica).or_default().add(summary, 0);
                sum.whole.0.entry(replica).or_default().add(summary, record.at - window.from);
            }
        }
        sum
    }

    /// Sums the steps of a single source.
    pub(super) fn of(
        window: MetricsWindow,
        records: &[MetricRecord],
        source: &MetricSource,
    ) -> Self {
        Self::new(window, records, |other| (other == source).then_some(1))
    }

    /// Returns the measured metrics, except for percentiles.
    pub(super) fn metrics(&self) -> BTreeSet<Metric> {
        self.whole.0.values().flat_map(|summary| summary.points.keys().copied()).collect()
    }

    pub(super) fn view(&self, metric: Metric) -> SeriesView {
        let point_at = |start: u64| {
            let mut point = self.steps.get(&start)?.point(metric)?;
            // During a move, two nodes measure the same seconds, and only one counts each request.
            if metric.is_rate() {
                point.seconds = point.seconds.min(self.window.step);
            }
            Some(point)
        };
        let points: Vec<Option<Point>> = self.window.steps().map(point_at).collect();
        let column =
            |value_of: fn(Point) -> f32| points.iter().map(|point| point.map(value_of)).collect();

        SeriesView {
            metric,
            mean: column(Point::mean),
            max: column(|point| point.max.max(point.mean())),
            summary: self.summary(metric),
        }
    }

    fn summary(&self, metric: Metric) -> Option<SeriesSummary> {
        let point = self.whole.point(metric)?;
        let peak = SeriesPeak {
            value: point.max,
            at: peak_time(self.window.from, point),
            is_of_one_replica: self.whole.0.len() > 1,
        };
        Some(SeriesSummary {
            mean: point.mean(),
            seconds: point.seconds,
            total: metric.is_rate().then_some(point.sum),
            peak: (metric.kind() == MetricKind::Value).then_some(peak),
        })
    }
}

impl ReplicaSummaries {
    fn point(&self, metric: Metric) -> Option<Point> {
        if metric.kind() == MetricKind::Value {
            let side_by_side = |left: Point, right: Point| Point {
                seconds: left.seconds.max(right.seconds),
                ..left.merge(right)
            };
            return self
                .0
                .values()
                .filter_map(|summary| summary.point(metric))
                .reduce(side_by_side);
        }

        let mut all = SourceSummary::default();
        self.0.values().for_each(|summary| all.latency.merge(&summary.latency));
        all.point(metric)
    }
}

/// Returns the time of the maximum of a point whose span starts at the second `from`.
pub(super) fn peak_time(from: u64, point: Point) -> Wall {
    Wall(from.saturating_add(point.peak_after_s.into()).saturating_mul(1_000))
}
