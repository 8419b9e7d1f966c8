//! Series: recorded by the second, and emitted by the slice.

use covey_types::wire;

use crate::metrics::{Histogram, Metric, MetricRecord, MetricSource, Point, Recorder, Sample};

const NODE: MetricSource = MetricSource::Node;
/// First second of a minute, since the Unix epoch.
const START: u64 = 1_700_000_040;

#[test]
fn slice_is_emitted_when_complete() {
    let slices = record(Metric::Cpu, (0..25_u16).map(|second| (second.into(), second.into())));

    let times: Vec<u64> = slices.iter().map(|slice| slice.at - START).collect();
    assert_eq!(times, [0, 10, 20]);
    let expected = Point { min: 10.0, max: 19.0, sum: 145.0, seconds: 10, peak_after_s: 9 };
    assert_eq!(slices[1].point(&NODE, Metric::Cpu), Some(expected));
}

#[test]
fn seconds_without_a_measurement_are_absent_and_not_zero() {
    let whole = merge(&record(Metric::Cpu, [(0, 50.0), (5, 70.0)]));

    assert_eq!(whole.point(&NODE, Metric::Cpu).map(Point::mean), Some(60.0));
    assert_eq!(whole.point(&NODE, Metric::Memory), None);
}

#[test]
fn second_that_is_measured_twice_keeps_its_first_value() {
    let whole = merge(&record(Metric::Cpu, [(0, 20.0), (0, 90.0)]));

    assert_eq!(whole.point(&NODE, Metric::Cpu), Some(Point::of(20.0)));
}

#[test]
fn late_sample_makes_no_peak() {
    let whole = merge(&record(Metric::Messages, [(0, 4.0), (25, 100.0)]));

    let expected = Point { min: 4.0, max: 4.0, sum: 104.0, seconds: 26, peak_after_s: 0 };
    assert_eq!(whole.point(&NODE, Metric::Messages), Some(expected));
}

#[test]
fn stall_makes_no_peak_and_loses_no_count_also_beside_a_sleep() {
    for second in [120, 5_000] {
        let mut recorder = Recorder::new(1);
        let mut slices = recorder.record(START, 1, vec![sample(Metric::Messages, 4.0)]);
        slices.extend(recorder.record(START + second, 120, vec![sample(Metric::Messages, 480.0)]));
        slices.extend(recorder.finish());

        let expected = Point { min: 4.0, max: 4.0, sum: 484.0, seconds: 121, peak_after_s: 0 };
        assert_eq!(merge(&slices).point(&NODE, Metric::Messages), Some(expected));
    }
}

#[test]
fn steps_of_the_clock_lose_no_count_and_no_response_time() {
    let seconds = [300, 300, 303, 301, 0, 1, 5_000, 5_001];

    let whole = merge(&record(Metric::Messages, seconds.map(|second| (second, 7.0))));

    assert_eq!(whole.point(&NODE, Metric::Messages).map(|point| point.sum), Some(56.0));
    assert_eq!(whole.sources[&NODE].latency.count(), 8);
}

#[test]
fn samples_older_than_15_minutes_are_dropped() {
    let mut recorder = Recorder::new(1);
    recorder.record(START, 1, vec![sample(Metric::Cpu, 1.0)]);
    recorder.record(START + Recorder::LIVE_SECONDS, 1, Vec::new());
    assert_eq!(recorder.sources().count(), 1);
    assert_eq!(recorder.latest(&NODE, Metric::Cpu), None);

    recorder.record(START + Recorder::LIVE_SECONDS + Recorder::SLICE_SECONDS, 1, Vec::new());

    assert_eq!(recorder.sources().count(), 0);
}

#[test]
fn constant_point_has_a_shorter_encoding() {
    let encoded_len = |[first, second]: [f32; 2]| {
        let point = Point::of(first).merge(Point::of(second).after(1));
        let bytes = wire::to_bytes(&point).unwrap();
        assert_eq!(wire::from_bytes::<Point>(&bytes).unwrap(), point);
        bytes.len()
    };

    assert_eq!([[0.0, 0.0], [3.0, 3.0], [3.0, 4.0]].map(encoded_len), [5, 9, 21]);
}

/// Records values at their seconds after [`START`], and returns all slices.
fn record(metric: Metric, values: impl IntoIterator<Item = (u64, f32)>) -> Vec<MetricRecord> {
    let mut recorder = Recorder::new(1);
    let mut slices = Vec::new();
    for (second, value) in values {
        slices.extend(recorder.record(START + second, 1, vec![sample(metric, value)]));
    }
    slices.extend(recorder.finish());
    slices
}

fn merge(slices: &[MetricRecord]) -> MetricRecord {
    let mut whole = MetricRecord::new(START);
    slices.iter().for_each(|slice| whole.add(slice));
    whole
}

fn sample(metric: Metric, value: f32) -> Sample {
    let mut latency = Histogram::default();
    latency.record(1_000_000);
    Sample { source: NODE, values: vec![(metric, value)], latency: Some(latency) }
}
