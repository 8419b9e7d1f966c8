//! Summary of all series of a node over a minute, as stored for a day.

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
}

/// Serialised point. Most series are constant during most minutes, and then need only one value.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
enum PackedPoint {
    /// Constant value.
    Constant(f32),
    /// Minimum, mean, maximum and last value.
    Varying([f32; 4]),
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
        Self { subject, points: points.into_iter().map(pack).collect(), latency }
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

/// Returns the quantile `parts` / 10,000 in milliseconds. The point has a single value, because a
/// histogram has no time axis.
pub(super) fn quantile(histogram: &Histogram, parts: u32) -> Option<Point> {
    histogram.quantile(parts).map(|ns| Point::of(millis(ns)))
}

#[expect(clippy::cast_precision_loss, reason = "73 minutes in nanoseconds fit 52 binary digits")]
fn millis(ns: u64) -> f32 {
    narrow(ns as f64 / 1e6)
}
