//! A month of metrics on disk: torn writes, compaction, size, and copies.

use std::{collections::BTreeMap, fs, path::Path};

use covey_node_logic::metrics::{
    Metric, MetricKind, MetricRecord, MetricSource, Point, SourceSummary,
};
use covey_types::{alert::MetricSubject, wire};
use tempfile::TempDir;

use crate::observe::metrics::history::MetricHistory;

const HOUR: u64 = 3_600;
/// Start of an hour, in seconds since the Unix epoch.
const START: u64 = 472_000 * HOUR;
/// Name of the file with the slices from [`START`] on.
const FIRST_FILE: &str = "2832000.recent";

#[test]
fn slice_after_a_torn_tail_or_another_format_is_read() {
    let (history, folder) = history_with([0, 10], 3);
    let path = folder.path().join(FIRST_FILE);
    let intact = fs::read(&path).unwrap();
    let mut flipped = intact.clone();
    flipped[intact.len() - 20] ^= 1;
    let cases = [
        (intact[..intact.len() - 9].to_vec(), vec![0]),
        (flipped, vec![0]),
        ([intact.as_slice(), &[0; 64]].concat(), vec![0, 10]),
        (intact[..3].to_vec(), vec![]),
        (Vec::new(), vec![]),
        ([b"covey-m9", &intact[8..]].concat(), vec![]),
    ];

    for (content, mut expected) in cases {
        fs::write(&path, content).unwrap();
        assert_eq!(times(&history), expected);

        history.append(&slice(20, 3)).unwrap();

        expected.push(20);
        assert_eq!(times(&history), expected);
    }
}

#[test]
fn slices_behind_a_damaged_one_are_read_and_survive_an_append() {
    let (history, folder) = history_with([0, 10, 20], 3);
    let path = folder.path().join(FIRST_FILE);
    let mut bytes = fs::read(&path).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle] ^= 0xff;
    fs::write(&path, bytes).unwrap();

    history.append(&slice(30, 3)).unwrap();

    assert_eq!(times(&history), [0, 20, 30]);
}

#[test]
fn wrong_clock_deletes_nothing() {
    let mut seconds = [50, 51, 52, 53, 9_000, 0, 50, 54, 55, 56].map(|hour| hour * HOUR);
    seconds[6] += 10;

    let (history, _folder) = history_with(seconds, 0);

    assert_eq!(times(&history).len(), seconds.len());
}

#[test]
fn crash_during_a_compaction_counts_nothing_twice() {
    let (history, folder) = history_with([0, 600, 1_200], 0);
    let path = folder.path().join(FIRST_FILE);
    let compacted = fs::read(&path).unwrap();
    history.append(&slice(1_800, 0)).unwrap();
    assert!(!path.exists());

    fs::write(&path, compacted).unwrap();
    assert_eq!(times(&history), [0, 600, 1_200, 1_800]);

    history.append(&slice(2_400, 0)).unwrap();
    assert_eq!(times(&history), [0, 600, 1_200, 1_800, 2_400]);
}

#[test]
fn files_are_deleted_after_a_month_or_above_the_size_limit() {
    let end = 40 * 24;
    let (history, folder) = history_with((0..end).map(|hour| hour * HOUR), 0);
    let days = (end - times(&history)[0] / HOUR) / 24;
    assert!((31..=34).contains(&days), "{days}");

    history.with_max_len(4_000).append(&slice(end * HOUR, 0)).unwrap();

    // The newest file of each tier may exceed the limit.
    assert!(size(folder.path()) <= 30_000, "{}", size(folder.path()));
}

#[test]
fn month_of_20_busy_agents_stays_within_80_mb() {
    /// Slices of half an hour, minutes of two days, and quarters of 32 days.
    const RECORDS: usize = 180 + 49 * 60 + 32 * 96;

    let (_, folder) = history_with([0], 20);

    let month = size(folder.path()) * RECORDS;
    assert!(month <= 80_000_000, "{month}");
}

#[test]
fn copy_catches_up_after_an_absence_and_then_gets_only_the_new_slice() {
    let (original, folder) = history_with([0, 10], 1);
    let (copy, copy_folder) = history_with([], 0);
    mirror(&original, &copy, false);

    for hour in 1..60 {
        original.append(&slice(hour * HOUR, 20)).unwrap();
    }
    assert!(mirror(&original, &copy, true) > 256 << 10, "more than one response");
    assert!(contents(copy_folder.path()) == contents(folder.path()));

    original.append(&slice(59 * HOUR + 10, 0)).unwrap();
    assert!(mirror(&original, &copy, true) < 1_000);
    assert_eq!(copy.end(), Some(START + 59 * HOUR + 20));
}

#[test]
fn copy_follows_an_original_that_lost_its_tail() {
    let (original, folder) = history_with([0], 0);
    let path = folder.path().join(FIRST_FILE);
    let synced = fs::read(&path).unwrap();
    original.append(&slice(10, 0)).unwrap();
    let (copy, _copy_folder) = history_with([], 0);
    mirror(&original, &copy, false);

    fs::write(&path, synced).unwrap();
    original.append(&slice(90, 0)).unwrap();
    mirror(&original, &copy, true);

    assert_eq!(times(&copy), [0, 90]);
}

#[test]
fn copy_stops_growing_at_the_size_limit() {
    let (original, _folder) = history_with([0, 600], 0);
    let (copy, _copy_folder) = history_with([], 0);
    let update = original.mirror_update(&copy.mirror_query(false).unwrap()).unwrap();

    assert!(copy.with_max_len(10).apply(&update).is_err());
}

/// Updates a copy until it is complete, and returns the bytes of all queries and responses.
fn mirror(original: &MetricHistory, copy: &MetricHistory, was_complete: bool) -> usize {
    let mut len = 0;
    for round in 0..10 {
        let query = copy.mirror_query(was_complete && round == 0).unwrap();
        let update = original.mirror_update(&query).unwrap();
        copy.apply(&update).unwrap();

        len += wire::to_bytes(&(query, &update)).unwrap().len();
        if update.is_complete {
            return len;
        }
    }
    panic!("the copy does not become complete");
}

fn history_with(seconds: impl IntoIterator<Item = u64>, agents: u16) -> (MetricHistory, TempDir) {
    let folder = tempfile::tempdir().unwrap();
    let history = MetricHistory::new(folder.path().to_owned());
    let mut record = slice(0, agents);
    for second in seconds {
        record.at = START + second;
        history.append(&record).unwrap();
    }
    (history, folder)
}

/// Returns the starts of all records in order, in seconds after [`START`].
fn times(history: &MetricHistory) -> Vec<u64> {
    let mut times = Vec::new();
    history
        .visit(&(0..u64::MAX), |record| times.push(record.at - START))
        .unwrap();
    times.sort_unstable();
    times
}

fn contents(folder: &Path) -> BTreeMap<String, Vec<u8>> {
    let read = |entry: fs::DirEntry| {
        (entry.file_name().into_string().unwrap(), fs::read(entry.path()).unwrap())
    };
    fs::read_dir(folder).unwrap().flatten().map(read).collect()
}

fn size(folder: &Path) -> usize {
    contents(folder).values().map(Vec::len).sum()
}

/// Returns a slice in which every metric changed, and each agent handled messages of 1 to 3 ms.
fn slice(second: u64, agents: u16) -> MetricRecord {
    let summary = |kind: MetricSubject| {
        let metrics = Metric::ALL.iter().copied().filter(|metric| {
            let is_of_services = (Metric::AgentRequests..=Metric::AgentTokens).contains(metric);
            metric.subject_kind() == kind && metric.kind() == MetricKind::Value && !is_of_services
        });
        let points = metrics
            .map(|metric| (metric, Point::of(1.0).merge(Point::of(9.0))))
            .collect();
        let mut summary = SourceSummary { points, ..SourceSummary::default() };
        (0..600).for_each(|call| summary.latency.record(1_000_000 + call * 3_333));
        summary
    };

    let mut record = MetricRecord::new(START + second);
    record
        .sources
        .insert(MetricSource::Node, summary(MetricSubject::Node));
    let of_agent = summary(MetricSubject::Agent);
    for agent in 0..agents {
        let name = format!("shop.order-worker-{agent}").parse().unwrap();
        record.sources.insert(MetricSource::Agent(name), of_agent.clone());
    }
    record
}
