//! Series: recorded by the second, emitted by the minute, and read at any step.

use covey_types::{alert::Subject, ids::NodeId, wire};

use crate::monitor::{Histogram, Metric, NodeMinute, Point, Recorder, Sample, SeriesQuery};

const NODE: Subject = Subject::Node(NodeId([1; 32]));
/// First second of a minute, since the Unix epoch.
const START: u64 = 1_700_000_040;

#[test]
fn steps_show_min_mean_max_and_last() {
    let mut recorder = Recorder::default();
    for second in 0..20_u16 {
        recorder.record(START + u64::from(second), vec![cpu(f32::from(second))]);
    }

    let series = recorder.read(&NODE, &cpu_query(START, 10, 2)).unwrap();

    let first = Point { min: 0.0, mean: 4.5, max: 9.0, last: 9.0 };
    let second = Point { min: 10.0, mean: 14.5, max: 19.0, last: 19.0 };
    assert_eq!(series.series, [(Metric::Cpu, vec![Some(first), Some(second)])]);
}

#[test]
fn seconds_without_a_measurement_are_absent_and_not_zero() {
    let mut recorder = Recorder::default();
    recorder.record(START, vec![cpu(50.0)]);
    recorder.record(START + 1, Vec::new());
    recorder.record(START + 5, vec![cpu(70.0)]);

    let series = recorder.read(&NODE, &cpu_query(START, 1, 6)).unwrap();

    let values: Vec<Option<f32>> =
        series.series[0].1.iter().map(|point| point.map(|point| point.last)).collect();
    assert_eq!(values, [Some(50.0), None, None, None, None, Some(70.0)]);
    assert_eq!(recorder.latest(&NODE, Metric::Memory), None);
}

#[test]
fn second_sample_of_a_subject_in_one_second_leaves_its_series_intact() {
    let mut recorder = Recorder::default();
    recorder.record(START, vec![cpu(10.0)]);

    recorder.record(START + 1, vec![cpu(20.0), cpu(90.0)]);

    let series = recorder.read(&NODE, &cpu_query(START, 1, 2)).unwrap();
    assert_eq!(series.series[0].1, [Some(Point::of(10.0)), Some(Point::of(20.0))]);
}

#[test]
fn samples_older_than_15_minutes_are_dropped() {
    let mut recorder = Recorder::default();
    recorder.record(START, vec![cpu(1.0)]);
    recorder.record(START + Recorder::LIVE_SECONDS - 1, Vec::new());
    assert_eq!(recorder.subjects().count(), 1);

    recorder.record(START + Recorder::LIVE_SECONDS, Vec::new());

    assert_eq!(recorder.subjects().count(), 0);
}

#[test]
fn minute_is_emitted_when_complete() {
    let mut recorder = Recorder::default();
    let minutes: Vec<NodeMinute> = (0..130_u16)
        .filter_map(|second| {
            recorder.record(START + u64::from(second), vec![cpu(f32::from(second))])
        })
        .collect();

    assert_eq!(
        minutes.iter().map(|minute| minute.at).collect::<Vec<_>>(),
        [START / 60, START / 60 + 1]
    );
    let point = minutes[0].subjects[0].point(Metric::Cpu).unwrap();
    assert_eq!(point, Point { min: 0.0, mean: 29.5, max: 59.0, last: 59.0 });
}

#[test]
fn minutes_aggregate_their_seconds() {
    let mut recorder = Recorder::default();
    let minutes: Vec<NodeMinute> = (0..600_u16)
        .filter_map(|second| {
            let mut sample = cpu(f32::from(second % 37));
            sample.latency = Some(histogram_of(u64::from(second) * 1_000_000));
            recorder.record(START + u64::from(second), vec![sample])
        })
        .collect();
    let mut request = cpu_query(START, 120, 4);
    request.metrics.push(Metric::LatencyP95);

    let live = recorder.read(&NODE, &request).unwrap();
    let stored = request.from_minutes(&NODE, &minutes).unwrap();

    let is_close = |a: Option<Point>, b: Option<Point>| {
        let a = a.unwrap();
        let b = b.unwrap();
        (a.mean - b.mean).abs() < 1e-3 && a.min.to_bits() == b.min.to_bits()
    };
    for ((_, live), (_, stored)) in live.series.into_iter().zip(stored.series) {
        assert!(live.into_iter().zip(stored).all(|(live, stored)| is_close(live, stored)));
    }
}

#[test]
fn clock_that_is_set_back_repeats_no_second() {
    let mut recorder = Recorder::default();
    recorder.record(START + 10, vec![cpu(1.0)]);

    recorder.record(START + 5, vec![cpu(9.0)]);

    let series = recorder.read(&NODE, &cpu_query(START, 1, 11)).unwrap();
    assert_eq!(series.series[0].1.iter().flatten().count(), 1);
}

#[test]
fn second_measurement_within_a_second_keeps_its_response_times() {
    let mut recorder = Recorder::default();
    recorder.record(START, vec![cpu(1.0)]);

    recorder.record(START, vec![Sample { latency: Some(histogram_of(1_000_000)), ..cpu(9.0) }]);

    let query = SeriesQuery { metrics: vec![Metric::LatencyP95], ..cpu_query(START, 10, 1) };
    assert!(recorder.read(&NODE, &query).unwrap().series[0].1[0].is_some());
}

#[test]
fn clock_that_is_set_back_far_restarts_the_recorder() {
    let mut recorder = Recorder::default();
    recorder.record(START + 300, vec![cpu(1.0)]);

    recorder.record(START, vec![cpu(9.0)]);

    assert_eq!(recorder.latest(&NODE, Metric::Cpu), Some(9.0));
}

#[test]
fn constant_minute_has_a_shorter_encoding() {
    let encoded_len = |varies: bool| {
        let mut recorder = Recorder::default();
        let value = |second: u16| if varies { f32::from(second) } else { 3.0 };
        let completed_minute = (0..61_u16).find_map(|second| {
            recorder.record(START + u64::from(second), vec![cpu(value(second))])
        });
        let summary = completed_minute.unwrap();
        let bytes = wire::to_bytes(&summary).unwrap();
        assert_eq!(wire::from_bytes::<NodeMinute>(&bytes).unwrap(), summary);
        bytes.len()
    };

    assert_eq!(encoded_len(true) - encoded_len(false), 12);
}

fn cpu(value: f32) -> Sample {
    Sample { subject: NODE, values: vec![(Metric::Cpu, value)], latency: None }
}

fn histogram_of(ns: u64) -> Histogram {
    let mut histogram = Histogram::default();
    histogram.record(ns);
    histogram
}

fn cpu_query(from: u64, step: u32, count: u32) -> SeriesQuery {
    SeriesQuery { from, step, count, metrics: vec![Metric::Cpu], own: false }
}
