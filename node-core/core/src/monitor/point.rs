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
        let mut points = points.into_iter();
        let first = points.next()?;
        let mut sum = f64::from(first.mean);
        let mut count = 1_u32;
        let mut combined = first;
        for point in points {
            combined.min = combined.min.min(point.min);
            combined.max = combined.max.max(point.max);
            combined.last = point.last;
            sum += f64::from(point.mean);
            count += 1;
        }
        combined.mean = narrow(sum / f64::from(count));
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
