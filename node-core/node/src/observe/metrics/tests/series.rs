//! Queries of series: from memory and from disk, in pages, and within a limit.

use std::{fs, path::Path};

use covey_node_logic::metrics::{Metric, MetricRecord, MetricSource, Sample};
use covey_types::NodeId;

use crate::observe::metrics::{
    MetricResponse, MetricStore, MetricsWindow, SeriesQuery, SeriesSources, machine::averages,
};

const ME: NodeId = NodeId([1; 32]);
/// Unix time in seconds, at the start of a minute.
const START: u64 = 1_700_000_040;

#[test]
fn power_cut_loses_only_the_open_slice_at_any_step() {
    let folder = tempfile::tempdir().unwrap();
    drop(store_with(folder.path(), 0..45));

    let restarted = store_with(folder.path(), 53..75);

    for step in [1, 7, 10, 60] {
        assert_eq!(measured_seconds(&restarted, step), 40 + 22, "{step}");
    }
}

#[test]
fn idle_computer_writes_in_batches_and_at_its_stop() {
    let folder = tempfile::tempdir().unwrap();
    let store = store_with(folder.path(), 0..0);
    let seconds_on_disk = || measured_seconds(&store_with(folder.path(), 0..0), 10);

    (0..115).for_each(|second| store.record(START + second, vec![cpu(1.0)]));

    assert_eq!((measured_seconds(&store, 10), seconds_on_disk()), (115, 90));
    store.close();
    assert_eq!(seconds_on_disk(), 115);
}

#[test]
fn slices_wait_in_memory_while_the_disk_refuses_them() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join(format!("{}.recent", START / 600));
    fs::create_dir(&path).unwrap();
    let store = store_with(folder.path(), 0..45);
    fs::remove_dir(&path).unwrap();
    assert_eq!(measured_seconds(&store, 10), 45);

    store.close();

    assert_eq!(measured_seconds(&store_with(folder.path(), 0..0), 10), 45);
}

#[test]
fn large_response_comes_in_pages() {
    let folder = tempfile::tempdir().unwrap();
    let store = store_with(folder.path(), 0..0);
    let disk = Sample { source: MetricSource::Disk("x".repeat(200_000)), ..cpu(1.0) };
    (0..3).for_each(|second| store.record(START + second, vec![disk.clone()]));
    let page = |page_from| {
        let query = SeriesQuery { sources: SeriesSources::Load, page_from, ..query(1, 3) };
        let Ok(MetricResponse::Series { records, next }) = store.read(&query) else {
            panic!()
        };
        (records.len(), next)
    };

    assert_eq!(page(0), (2, Some(START + 2)));
    assert_eq!(page(START + 2), (1, None));
}

#[test]
fn query_for_too_many_points_is_refused() {
    let folder = tempfile::tempdir().unwrap();

    let response = store_with(folder.path(), 0..2).read(&query(1, 600_000)).unwrap();

    assert_eq!(response, MetricResponse::TooMuch { points: 600_000, max: 500_000 });
}

#[test]
fn average_includes_its_change_from_the_previous_minute() {
    let folder = tempfile::tempdir().unwrap();
    let store = store_with(folder.path(), 0..90);
    (90..150).for_each(|second| store.record(START + second, vec![cpu(60.0)]));

    let rows = averages(ME, &store.recorder(), 60);

    let [(_, values)] = &rows[..] else { panic!("{rows:?}") };
    assert_eq!((values[0].value, values[0].change), (60.0, Some(18.0)));
}

fn store_with(folder: &Path, seconds: impl Iterator<Item = u64>) -> MetricStore {
    let store = MetricStore::new(ME, 1, folder.to_owned());
    seconds.for_each(|second| store.record(START + second, vec![cpu(42.0)]));
    store
}

fn measured_seconds(store: &MetricStore, step: u32) -> u32 {
    let response = store.read(&query(step, 120 / step)).unwrap();
    let MetricResponse::Series { records, .. } = response else {
        panic!("{response:?}")
    };
    let seconds =
        |record: &MetricRecord| record.point(&MetricSource::Node, Metric::Cpu).unwrap().seconds;
    records.iter().map(seconds).sum()
}

fn cpu(value: f32) -> Sample {
    Sample { source: MetricSource::Node, values: vec![(Metric::Cpu, value)], latency: None }
}

fn query(step: u32, count: u32) -> SeriesQuery {
    let window = MetricsWindow { from: START, step, count };
    SeriesQuery {
        node: ME,
        sources: SeriesSources::Node,
        window,
        metrics: vec![Metric::Cpu],
        own: false,
        page_from: 0,
    }
}
