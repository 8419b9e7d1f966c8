//! Summary of a time span: minimum, mean, maximum and last value.

use serde::{Deserialize, Serialize};

/// Summary of the values of a time span.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Point {
    /// Minimum.
    pub min: f32,
    /// Mean of all values, with equal weights.
    pub mean: f32,
    /// Maximum.
    pub max: f32,
    pub last: f32,
}

impl Point {
    /// Returns the summary of a single value.
    #[must_use]
    pub fn of(value: f32) -> Self {
        Self { min: value, mean: value, max: value, last: value }
    }

    /// Combines consecutive points with equal weights; `None` without points.
    #[must_use]
    pub fn combine(points: impl IntoIterator<Item = Self>) -> Option<Self> {
        Self::combine_weighted(points.into_iter().map(|point| (point, 1)))
    }

    /// Combines consecutive points, each with its positive weight; `None` without points.
    #[must_use]
    pub fn combine_weighted(points: impl IntoIterator<Item = (Self, u32)>) -> Option<Self> {
        let mut points = points.into_iter();
        let (mut combined, first_weight) = points.next()?;
        let mut total_weight = f64::from(first_weight);
        let mut sum = f64::from(combined.mean) * total_weight;
        for (point, weight) in points {
            combined.min = combined.min.min(point.min);
            combined.max = combined.max.max(point.max);
            combined.last = point.last;
            sum += f64::from(point.mean) * f64::from(weight);
            total_weight += f64::from(weight);
        }
        combined.mean = narrow(sum / total_weight);
        Some(combined)
    }
}

/// Rounds to the stored precision of seven digits.
#[must_use]
#[expect(
    clippy::cast_possible_truncation,
    reason = "samples are stored with seven significant digits"
)]
pub(super) fn narrow(value: f64) -> f32 {
    value as f32
}
