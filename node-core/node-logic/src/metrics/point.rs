//! Summary of one metric over a time span.

use serde::{Deserialize, Serialize};

/// Summary of the values of a time span, one value per measured second.
///
/// Points merge in any order and grouping to the same result, so no figure depends on the
/// resolution at which a series is read.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(from = "PackedPoint", into = "PackedPoint")]
pub struct Point {
    pub min: f32,
    pub max: f32,
    /// Sum of the values. For a rate, this is the number of events or bytes.
    pub sum: f64,
    /// Number of measured seconds.
    pub seconds: u32,
    /// Seconds from the start of the span to the first occurrence of `max`.
    pub peak_after_s: u32,
}

/// Serialised point. Most series are constant most of the time, and then need only one value.
#[derive(Serialize, Deserialize)]
struct PackedPoint {
    seconds: u32,
    peak_after_s: u32,
    /// Maximum; `None` for zero.
    max: Option<f32>,
    /// Minimum and sum; `None` if all values equal the maximum.
    spread: Option<(f32, f64)>,
}

impl Point {
    /// Returns the summary of a single value at the start of a span.
    #[must_use]
    pub fn of(value: f32) -> Self {
        Self { min: value, max: value, sum: value.into(), seconds: 1, peak_after_s: 0 }
    }

    /// Returns this point with its peak time measured from a start that lies `seconds` earlier.
    #[must_use]
    pub fn after(self, seconds: u64) -> Self {
        let seconds = u32::try_from(seconds).unwrap_or(u32::MAX);
        Self { peak_after_s: self.peak_after_s.saturating_add(seconds), ..self }
    }

    /// Merges the points of different seconds of the same span.
    #[must_use]
    pub fn merge(self, other: Self) -> Self {
        // The higher maximum supplies the peak. Of two equal maxima, the earlier one does.
        let order = self
            .max
            .total_cmp(&other.max)
            .then(other.peak_after_s.cmp(&self.peak_after_s));
        let higher = if order.is_ge() { self } else { other };

        Self {
            min: self.min.min(other.min),
            sum: self.sum + other.sum,
            seconds: self.seconds.saturating_add(other.seconds),
            ..higher
        }
    }

    /// Returns the mean of the measured seconds.
    #[must_use]
    pub fn mean(self) -> f32 {
        narrow(self.sum / f64::from(self.seconds.max(1)))
    }
}

impl From<Point> for PackedPoint {
    fn from(point: Point) -> Self {
        let Point { min, max, sum, seconds, peak_after_s } = point;
        let is_zero = max.to_bits() == 0;
        let is_constant = min.to_bits() == max.to_bits();

        Self {
            seconds,
            peak_after_s,
            max: if is_zero { None } else { Some(max) },
            spread: if is_constant { None } else { Some((min, sum)) },
        }
    }
}

impl From<PackedPoint> for Point {
    fn from(packed: PackedPoint) -> Self {
        let PackedPoint { seconds, peak_after_s, max, spread } = packed;
        let max = max.unwrap_or(0.0);
        let (min, sum) = spread.unwrap_or((max, f64::from(max) * f64::from(seconds)));

        Self { min, max, sum, seconds, peak_after_s }
    }
}

/// Rounds to the precision of samples: seven digits.
#[must_use]
#[expect(clippy::cast_possible_truncation, reason = "samples have seven significant digits")]
pub fn narrow(value: f64) -> f32 {
    value as f32
}
