//! A month of metrics on disk: reading, torn writes, and size.

use std::{fs, path::Path};

use covey_core::monitor::{Histogram, Metric, MetricKind, NodeMinute, Point, SubjectMinute};
use covey_types::{
    NodeId,
    alert::{MetricSubject, Subject},
};

use crate::observe::monitor::history::MetricHistory;

const HOUR: u64 = 472_000;

#[test]
fn minutes_are_read_in_order_and_within_the_range() {
    let folder = tempfile::tempdir().unwrap();
    let history = MetricHistory::new(folder.path().to_owned());
    for at in HOUR * 60 - 3..HOUR * 60 + 3 {
        history.append(&minute(at, 2)).unwrap();
    }

    let minutes = history.read(HOUR * 60 - 2, HOUR * 60 + 1, |_| true).unwrap();

    let times: Vec<u64> = minutes.iter().map(|minute| minute.at).collect();
    assert_eq!(times, [HOUR * 60 - 2, HOUR * 60 - 1, HOUR * 60]);
    assert_eq!(minutes[0], minute(HOUR * 60 - 2, 2));
}

#[test]
fn only_requested_series_are_loaded() {
    let folder = tempfile::tempdir().unwrap();
    let history = MetricHistory::new(folder.path().to_owned());
    history.append(&minute(HOUR * 60, 20)).unwrap();

    let minutes = history.read(0, u64::MAX, |subject| subject.node().is_some()).unwrap();

    assert_eq!(minutes[0].subjects.len(), 1);
}

#[test]
fn torn_tail_hides_no_earlier_minute() {
    let folder = tempfile::tempdir().unwrap();
    let history = MetricHistory::new(folder.path().to_owned());
    history.append(&minute(HOUR * 60, 3)).unwrap();
    history.append(&minute(HOUR * 60 + 1, 3)).unwrap();
    let path = folder.path().join(format!("{HOUR}.hour"));
    let intact = fs::read(&path).unwrap();

    for cut in [1, 9, 200] {
        fs::write(&path, &intact[..intact.len() - cut]).unwrap();
        assert_eq!(history.read(0, u64::MAX, |_| true).unwrap().len(), 1, "{cut}");
    }
    let mut flipped = intact;
    *flipped.last_mut().unwrap() ^= 1;
    fs::write(&path, flipped).unwrap();
    assert_eq!(history.read(0, u64::MAX, |_| true).unwrap().len(), 1);
}

#[test]
fn minute_after_a_torn_tail_or_another_format_is_read() {
    let folder = tempfile::tempdir().unwrap();
    let history = MetricHistory::new(folder.path().to_owned());
    history.append(&minute(HOUR * 60, 3)).unwrap();
    history.append(&minute(HOUR * 60 + 1, 3)).unwrap();
    let path = folder.path().join(format!("{HOUR}.hour"));
    let intact = fs::read(&path).unwrap();
    let cases = [
        (intact[..intact.len() - 9].to_vec(), vec![0, 2]),
        ([intact.as_slice(), &[0; 64]].concat(), vec![0, 1, 2]),
        (intact[..3].to_vec(), vec![2]),
        (Vec::new(), vec![2]),
        (b"covey-m2 and more".to_vec(), vec![2]),
    ];

    for (content, expected) in cases {
        fs::write(&path, content).unwrap();
        let restarted = MetricHistory::new(folder.path().to_owned());
        restarted.append(&minute(HOUR * 60 + 2, 3)).unwrap();

        let minutes = restarted.read(0, u64::MAX, |_| true).unwrap();
        let offsets: Vec<u64> = minutes.iter().map(|minute| minute.at - HOUR * 60).collect();
        assert_eq!(offsets, expected);
    }
}

#[test]
fn wrong_clock_deletes_no_hour() {
    let folder = tempfile::tempdir().unwrap();
    let history = MetricHistory::new(folder.path().to_owned());

    for hour in [HOUR, HOUR + 1, HOUR + 9_000, 0, HOUR + 2] {
        history.append(&minute(hour * 60, 1)).unwrap();
    }

    assert_eq!(history.read(HOUR * 60, (HOUR + 3) * 60, |_| true).unwrap().len(), 3);
}

#[test]
fn another_format_is_not_read() {
    let folder = tempfile::tempdir().unwrap();
    let history = MetricHistory::new(folder.path().to_owned());
    fs::write(folder.path().join(format!("{HOUR}.hour")), b"covey-m9 and more").unwrap();

    assert_eq!(history.read(0, u64::MAX, |_| true).unwrap(), []);
}

#[test]
fn hours_older_than_two_days_become_quarters() {
    let folder = tempfile::tempdir().unwrap();
    let history = MetricHistory::new(folder.path().to_owned());
    let cpu = |at: u64, value: f32, seconds: u32| {
        let points = [(Metric::Cpu, Point::of(value))];
        let node = SubjectMinute::new(Subject::Node(NodeId([1; 32])), points, None);
        NodeMinute { at, subjects: vec![node.with_seconds(seconds)] }
    };
    history.append(&cpu(HOUR * 60 + 16, 10.0, 60)).unwrap();
    history.append(&cpu(HOUR * 60 + 17, 90.0, 20)).unwrap();
    let path = folder.path().join(format!("{HOUR}.hour"));
    let hour_file = fs::read(&path).unwrap();

    for hour in HOUR + 1..HOUR + 50 {
        history.append(&minute(hour * 60, 0)).unwrap();
    }

    let first_hour = || history.read(HOUR * 60, (HOUR + 1) * 60, |_| true).unwrap();
    let [quarter] = &first_hour()[..] else { panic!("{:?}", first_hour()) };
    let expected = Point { min: 10.0, mean: 30.0, max: 90.0, last: 90.0 };
    assert_eq!((quarter.at, quarter.subjects[0].seconds), (HOUR * 60 + 15, 80));
    assert_eq!(quarter.subjects[0].point(Metric::Cpu), Some(expected));
    // A crash before the deletion leaves the hour in both tiers.
    fs::write(&path, hour_file).unwrap();
    assert_eq!(first_hour().len(), 2);
}

#[test]
fn files_are_deleted_after_a_month_or_above_the_size_limit() {
    let folder = tempfile::tempdir().unwrap();
    let history = MetricHistory::new(folder.path().to_owned());
    let end = HOUR + 40 * 24;
    for hour in HOUR..end {
        history.append(&minute(hour * 60, 0)).unwrap();
    }
    let oldest = history.read(0, u64::MAX, |_| true).unwrap()[0].at;
    let days = (end * 60 - oldest) / (24 * 60);
    assert!((31..=34).contains(&days), "{days}");

    let small_history = history.with_max_len(4_000);
    small_history.append(&minute(end * 60, 0)).unwrap();

    // The newest file of each tier may exceed the limit.
    let remaining_size = size(folder.path());
    assert!(remaining_size <= 30_000, "{remaining_size}");
}

/// Disk usage of a node with 20 agents, of which every metric changes every minute.
#[test]
fn month_of_20_busy_agents_stays_within_80_mb() {
    /// Records of two days by the minute, and of 32 days by the quarter.
    const RECORDS: u64 = 49 * 60 + 32 * 96;
    let folder = tempfile::tempdir().unwrap();
    let history = MetricHistory::new(folder.path().to_owned());

    history.append(&minute(HOUR * 60, 20)).unwrap();

    let month = size(folder.path()) * RECORDS;
    assert!(month <= 80_000_000, "{month}");
}

fn size(folder: &Path) -> u64 {
    fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().metadata().unwrap().len()).sum()
}

/// Returns a minute in which every metric changed, and each agent handled 600 messages of 1 to 3
/// ms.
fn minute(at: u64, agents: u16) -> NodeMinute {
    let points = |subject: Subject| {
        let kind =
            if subject.node().is_some() { MetricSubject::Node } else { MetricSubject::Agent };
        let metrics = Metric::ALL.iter().copied().filter(move |metric| {
            let is_of_services = (Metric::AgentRequests..=Metric::AgentTokens).contains(metric);
            metric.subject_kind() == kind && metric.kind() == MetricKind::Value && !is_of_services
        });
        let points = metrics.enumerate().map(|(index, metric)| {
            let base = f32::from(u16::try_from(index).unwrap());
            (metric, Point { min: base, mean: base + 1.5, max: base + 9.0, last: base + 2.0 })
        });
        let mut latency = Histogram::default();
        (0..600).for_each(|call| latency.record(1_000_000 + call * 3_333));
        SubjectMinute::new(subject, points, Some(latency))
    };
    let names = (0..agents).map(|agent| format!("shop.order-worker-{agent}").parse().unwrap());
    let subjects = names.map(Subject::Agent).chain([Subject::Node(NodeId([1; 32]))]);
    NodeMinute { at, subjects: subjects.map(points).collect() }
}
