//! P1: percentiles, compared with the exact ones of the recorded values.

use covey_types::wire;
use rand_chacha::{
    ChaCha8Rng,
    rand_core::{Rng as _, SeedableRng as _},
};

use crate::metrics::Histogram;

const PARTS: [u32; 9] = [1, 100, 1_000, 2_500, 5_000, 9_000, 9_500, 9_900, 10_000];

#[test]
fn percentiles_are_within_one_percent_of_recorded_values() {
    for seed in 0..200 {
        let mut values = random_latencies(seed);
        let mut histogram = Histogram::default();
        values.iter().for_each(|value| histogram.record(*value));
        values.sort_unstable();

        for parts in PARTS {
            let exact = nearest_rank(&values, parts);
            let estimate = histogram.quantile(parts).unwrap();
            let error = estimate.abs_diff(exact);
            assert!(error * 100 <= exact, "seed {seed}: p{parts} is {estimate}, exactly {exact}");
        }
    }
}

#[test]
fn merging_is_commutative_associative_and_loses_nothing() {
    for seed in 0..100 {
        let [a, b, c] = [0, 1, 2].map(|part| histogram_of(&random_latencies(seed * 3 + part)));

        let left = merged(&merged(&a, &b), &c);
        let right = merged(&a, &merged(&c, &b));

        assert_eq!(left, right, "seed {seed}");
        assert_eq!(left.count(), a.count() + b.count() + c.count());
        assert_eq!(left.sum(), a.sum().saturating_add(b.sum()).saturating_add(c.sum()));
    }
}

#[test]
fn merged_parts_equal_the_whole() {
    let values = random_latencies(7);
    let (first, second) = values.split_at(values.len() / 3);

    assert_eq!(merged(&histogram_of(first), &histogram_of(second)), histogram_of(&values));
}

#[test]
fn number_of_buckets_is_bounded_for_any_values() {
    let mut histogram = Histogram::default();
    for shift in 0..64 {
        for offset in 0..200 {
            histogram.record((1_u64 << shift).wrapping_add(offset));
        }
    }
    histogram.record(u64::MAX);

    let bytes = wire::to_bytes(&histogram).unwrap();

    assert!(bytes.len() <= Histogram::BUCKETS * 12 + 12);
    assert_eq!(histogram.quantile(10_000), histogram.quantile(9_999));
}

#[test]
fn encoding_is_compact_and_round_trips() {
    for seed in 0..100 {
        let histogram = histogram_of(&random_latencies(seed));

        let bytes = wire::to_bytes(&histogram).unwrap();

        assert_eq!(wire::from_bytes::<Histogram>(&bytes).unwrap(), histogram, "seed {seed}");
    }
}

#[test]
fn minute_of_one_agent_encodes_in_few_bytes() {
    // One call per second of about 2 ms, with a spread of 10 %.
    let values: Vec<u64> = (0..60).map(|second| 2_000_000 + second * 3_333).collect();

    let bytes = wire::to_bytes(&histogram_of(&values)).unwrap();

    assert!(bytes.len() < 40, "{}", bytes.len());
}

#[test]
fn any_bytes_decode_or_are_refused() {
    let mut rng = ChaCha8Rng::from_seed([3; 32]);
    for _ in 0..20_000 {
        let mut bytes = [0; 24];
        rng.fill_bytes(&mut bytes);
        if let Ok(histogram) = wire::from_bytes::<Histogram>(&bytes) {
            assert!(histogram.quantile(5_000).is_none_or(|value| value <= Histogram::MAX));
        }
    }
}

#[test]
fn empty_histogram_has_no_percentile() {
    assert_eq!(Histogram::default().quantile(5_000), None);
}

#[test]
fn at_most_counts_the_values_up_to_a_limit() {
    let histogram = histogram_of(&[1, 10, 100, 1_000, 10_000]);

    assert_eq!(histogram.at_most(100), 3);
    assert_eq!(histogram.at_most(0), 0);
    assert_eq!(histogram.at_most(u64::MAX), 5);
}

/// Returns realistic latencies: from a microsecond to minutes, with a long tail.
fn random_latencies(seed: u64) -> Vec<u64> {
    let mut rng = ChaCha8Rng::from_seed([u8::try_from(seed % 251).unwrap(); 32]);
    let count = 1 + rng.next_u64() % 3_000;
    (0..count)
        .map(|_| {
            let magnitude = rng.next_u64() % 36;
            rng.next_u64() % (1 << (magnitude + 1))
        })
        .collect()
}

fn histogram_of(values: &[u64]) -> Histogram {
    let mut histogram = Histogram::default();
    values.iter().for_each(|value| histogram.record(*value));
    histogram
}

fn merged(a: &Histogram, b: &Histogram) -> Histogram {
    let mut merged = a.clone();
    merged.merge(b);
    merged
}

fn nearest_rank(sorted: &[u64], parts: u32) -> u64 {
    let rank = (sorted.len() * usize::try_from(parts).unwrap())
        .div_ceil(10_000)
        .max(1);
    sorted[rank - 1]
}
