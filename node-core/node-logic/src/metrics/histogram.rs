//! Mergeable histogram with a bounded error of its percentiles.
//!
//! The buckets are log-linear, as in Gil Tene's `HdrHistogram`: each doubling has 64 buckets of
//! equal width. A bucket's width is thus at most 1/64 of its lowest value, and its midpoint differs
//! by at most 1/128 (0.79 %) from any value in it.
//!
//! Histograms are merged on other machines, so they use only integer arithmetic, whereas `DDSketch`
//! (Masson, Rim, Lee, VLDB 2019) takes logarithms of floats. They are also stored for a day per
//! agent, so they keep only the few of the 2,368 buckets that are used, whereas `hdrhistogram`
//! stores every bucket of its range.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// Distribution of values, such as response times in nanoseconds.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "PackedBucket", into = "PackedBucket")]
pub struct Histogram {
    /// Number of values in each bucket that is not empty.
    counts: BTreeMap<u16, u64>,
    sum: u64,
}

/// Number of bits below the highest set bit that determine the bucket of a value.
const PRECISION_BITS: u32 = 6;
/// Number of buckets for each doubling of the value.
const SUB_BUCKETS: u64 = 1 << PRECISION_BITS;

/// Returns the bucket of a value, below [`Histogram::BUCKETS`]; for callers that count in an array.
#[must_use]
pub fn bucket_of(value: u64) -> u16 {
    let value = value.min(Histogram::MAX);

    // The shift selects the doubling, and the bits that remain select the bucket within it.
    let shift = value.max(1).ilog2().saturating_sub(PRECISION_BITS);
    let bucket = u64::from(shift) * SUB_BUCKETS + (value >> shift);
    u16::try_from(bucket).unwrap_or(u16::MAX)
}

/// Returns the lowest value of a bucket, and its width.
fn bucket_range(bucket: u16) -> (u64, u64) {
    let bucket = u64::from(bucket);
    let shift = (bucket / SUB_BUCKETS).saturating_sub(1);

    let lowest = (bucket - shift * SUB_BUCKETS) << shift;
    let width = 1 << shift;
    (lowest, width)
}

impl Histogram {
    /// Highest distinguishable value: 73 minutes in nanoseconds. Higher values count as this one.
    pub const MAX: u64 = (1 << 42) - 1;
    /// Number of buckets: 64 exact ones, and 64 for each doubling up to [`Self::MAX`].
    pub const BUCKETS: usize = 64 * 37;

    /// Counts a value.
    pub fn record(&mut self, value: u64) {
        self.add(bucket_of(value), 1);
        self.sum = self.sum.saturating_add(value);
    }

    /// Adds values counted elsewhere to a bucket.
    pub fn add(&mut self, bucket: u16, count: u64) {
        if count > 0 && usize::from(bucket) < Self::BUCKETS {
            let bucket_count = self.counts.entry(bucket).or_default();
            *bucket_count = bucket_count.saturating_add(count);
        }
    }

    /// Adds the sum of values counted elsewhere.
    pub fn add_sum(&mut self, sum: u64) {
        self.sum = self.sum.saturating_add(sum);
    }

    /// Adds a histogram; the order of merges does not matter.
    pub fn merge(&mut self, other: &Self) {
        for (bucket, count) in &other.counts {
            self.add(*bucket, *count);
        }
        self.add_sum(other.sum);
    }

    /// Returns the number of values.
    #[must_use]
    pub fn count(&self) -> u64 {
        self.counts
            .values()
            .fold(0, |total, count| total.saturating_add(*count))
    }

    /// Returns the exact sum of all values.
    #[must_use]
    pub fn sum(&self) -> u64 {
        self.sum
    }

    /// Returns `true` if no value was counted.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.counts.is_empty()
    }

    /// Returns the quantile `parts` / 10,000 (nearest rank), within 0.79 %; `None` without values.
    /// For example, `quantile(9_900)` is the 99th percentile.
    #[must_use]
    pub fn quantile(&self, parts: u32) -> Option<u64> {
        let count = u128::from(self.count());
        let rank = (count * u128::from(parts.min(10_000))).div_ceil(10_000).max(1);

        let mut cumulative_count = 0_u128;
        for (bucket, bucket_count) in &self.counts {
            cumulative_count += u128::from(*bucket_count);
            if cumulative_count >= rank {
                // The midpoint of the bucket keeps the error smallest.
                let (lowest, width) = bucket_range(*bucket);
                return Some(lowest + (width - 1) / 2);
            }
        }

        None
    }

    /// Returns the number of values up to `limit`; a bucket that contains `limit` counts as above.
    #[must_use]
    pub fn at_most(&self, limit: u64) -> u64 {
        let mut total = 0_u64;
        for (&bucket, &count) in &self.counts {
            let (lowest, width) = bucket_range(bucket);
            let highest = lowest + (width - 1);
            if highest > limit {
                break;
            }
            total = total.saturating_add(count);
        }

        total
    }
}

/// Serialised form of a histogram: for each used bucket, its distance to the previous one and its
/// count.
#[derive(Serialize, Deserialize)]
struct PackedBucket {
    counts: Vec<(u16, u64)>,
    sum: u64,
}

impl From<Histogram> for PackedBucket {
    fn from(histogram: Histogram) -> Self {
        let mut counts = Vec::with_capacity(histogram.counts.len());
        let mut previous_bucket = 0;

        for (bucket, count) in histogram.counts {
            counts.push((bucket - previous_bucket, count));
            previous_bucket = bucket;
        }

        Self { counts, sum: histogram.sum }
    }
}

impl TryFrom<PackedBucket> for Histogram {
    type Error = HistogramError;

    fn try_from(packed: PackedBucket) -> Result<Self, Self::Error> {
        let mut counts = BTreeMap::new();
        let mut bucket = 0_u16;

        for (index, (gap, count)) in packed.counts.into_iter().enumerate() {
            bucket = bucket.checked_add(gap).ok_or(HistogramError)?;
            let is_ordered = index == 0 || gap > 0;
            if !is_ordered || count == 0 || usize::from(bucket) >= Self::BUCKETS {
                return Err(HistogramError);
            }
            counts.insert(bucket, count);
        }

        Ok(Self { counts, sum: packed.sum })
    }
}

/// Error for serialised data that is not a valid histogram.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the histogram's buckets are out of order or out of range")]
struct HistogramError;
