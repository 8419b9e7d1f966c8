//! Summary of all series of a node over a minute, or over several merged minutes.

use std::{
    borrow::Borrow,
    collections::{BTreeMap, BTreeSet},
};

use covey_types::alert::Subject;
use serde::{Deserialize, Serialize};

use super::{Histogram, Metric, Point, point::narrow};

/// Minute of one node.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NodeMinute {
    /// Minutes since the Unix epoch.
    pub at: u64,
    /// Summary of each subject.
    pub subjects: Vec<SubjectMinute>,
}

/// Minute of one subject.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SubjectMinute {
    pub subject: Subject,
    /// Measured values.
    points: Vec<(Metric, PackedPoint)>,
    /// Response times in nanoseconds, if any message was answered.
    pub latency: Option<Histogram>,
    /// Number of seconds in which the subject was measured.
    #[serde(default = "whole_minute")]
    pub seconds: u32,
}

/// Serialised point. Most series are constant during most minutes, and then need only one value.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
enum PackedPoint {
    /// Constant value.
    Constant(f32),
    /// Minimum, mean, maximum and last value.
    Varying([f32; 4]),
}

impl NodeMinute {
    /// Merges consecutive minutes into one summary that begins at the minute `at`.
    #[must_use]
    pub fn merge(at: u64, minutes: &[Self]) -> Self {
        let mut by_subject: BTreeMap<&Subject, Vec<&SubjectMinute>> = BTreeMap::new();
        for summary in minutes.iter().flat_map(|minute| &minute.subjects) {
            by_subject.entry(&summary.subject).or_default().push(summary);
        }
        let subjects = by_subject.into_iter().map(|(subject, parts)| {
            let metrics: BTreeSet<Metric> = parts.iter().flat_map(|part| part.metrics()).collect();
            let points = metrics.into_iter().filter_map(|metric| {
                let weighted = parts.iter().filter_map(|part| part.weighted_point(metric));
                Some((metric, Point::combine_weighted(weighted)?))
            });
            let latency = merged(parts.iter().filter_map(|part| part.latency.as_ref()));
            let seconds = parts.iter().map(|part| part.seconds).sum();
            SubjectMinute::new(subject.clone(), points, latency).with_seconds(seconds)
        });
        Self { at, subjects: subjects.collect() }
    }
}

impl SubjectMinute {
    /// Length of a minute in seconds.
    pub const SECONDS: u64 = 60;

    /// Creates a minute from points and response times.
    #[must_use]
    pub fn new(
        subject: Subject,
        points: impl IntoIterator<Item = (Metric, Point)>,
        latency: Option<Histogram>,
    ) -> Self {
        let pack = |(metric, point): (Metric, Point)| {
            let Point { min, mean, max, last } = point;
            // Minimum and maximum are compared, because rounding may change the mean of equal
            // values.
            let is_constant = min.to_bits() == max.to_bits();
            (
                metric,
                if is_constant {
                    PackedPoint::Constant(last)
                } else {
                    PackedPoint::Varying([min, mean, max, last])
                },
            )
        };
        let points = points.into_iter().map(pack).collect();
        Self { subject, points, latency, seconds: whole_minute() }
    }

    /// Sets the number of seconds in which the subject was measured.
    #[must_use]
    pub fn with_seconds(self, seconds: u32) -> Self {
        Self { seconds, ..self }
    }

    /// Returns the point of a metric, if measured, with its weight among other summaries.
    pub(super) fn weighted_point(&self, metric: Metric) -> Option<(Point, u32)> {
        Some((self.point(metric)?, self.seconds.max(1)))
    }

    /// Iterates over the measured metrics.
    pub fn metrics(&self) -> impl Iterator<Item = Metric> {
        self.points.iter().map(|(metric, _)| *metric)
    }

    /// Returns the point of a metric, if measured.
    #[must_use]
    pub fn point(&self, metric: Metric) -> Option<Point> {
        let (_, packed) = self.points.iter().find(|(stored_metric, _)| *stored_metric == metric)?;
        Some(match *packed {
            PackedPoint::Constant(value) => Point::of(value),
            PackedPoint::Varying([min, mean, max, last]) => Point { min, mean, max, last },
        })
    }
}

fn whole_minute() -> u32 {
    60
}

/// Merges histograms; `None` without histograms.
pub(super) fn merged(
    histograms: impl IntoIterator<Item = impl Borrow<Histogram>>,
) -> Option<Histogram> {
    let mut histograms = histograms.into_iter();
    let mut total = histograms.next()?.borrow().clone();
    histograms.for_each(|next| total.merge(next.borrow()));
    Some(total)
}

/// Returns the quantile `parts` / 10,000 in milliseconds. The point has a single value, because a
/// histogram has no time axis.
pub(super) fn quantile(histogram: &Histogram, parts: u32) -> Option<Point> {
    histogram.quantile(parts).map(|ns| Point::of(millis(ns)))
}

#[expect(clippy::cast_precision_loss, reason = "73 minutes in nanoseconds fit 52 binary digits")]
fn millis(ns: u64) -> f32 {
    narrow(ns as f64 / 1e6)
}
