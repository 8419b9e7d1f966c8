//! Queries of series: seconds from memory, minutes from disk, and at most one frame per response.

use covey_core::monitor::{Metric, Sample, SeriesQuery};
use covey_types::{NodeId, alert::Subject};

use crate::observe::monitor::{MetricQuery, MetricResponse, Monitor, SeriesSubjects, WorkloadKind};

const ME: NodeId = NodeId([1; 32]);
/// Unix time in seconds, at the start of a minute.
const START: u64 = 1_700_000_040;

#[tokio::test]
async fn last_15_minutes_are_read_by_the_second() {
    let (monitor, _folder) = monitor_with_samples(1_200);

    let steps = count_points(&monitor, SeriesSubjects::Node, cpu_query(START + 300, 5, 180)).await;

    assert_eq!(steps, 180);
}

#[tokio::test]
async fn minutes_come_from_disk_also_after_a_restart() {
    let (monitor, folder) = monitor_with_samples(600);
    assert_eq!(count_points(&monitor, SeriesSubjects::Node, cpu_query(START, 60, 9)).await, 9);

    let restarted = Monitor::new(ME, folder.path().to_owned());

    assert_eq!(count_points(&restarted, SeriesSubjects::Node, cpu_query(START, 60, 9)).await, 9);
    assert_eq!(
        count_points(&restarted, SeriesSubjects::Node, cpu_query(START, 5, 9)).await,
        0,
        "memory is empty"
    );
}

#[tokio::test]
async fn agents_that_are_gone_are_found_in_the_minutes() {
    let (monitor, folder) = monitor_with_samples(180);
    drop(monitor);
    let restarted = Monitor::new(ME, folder.path().to_owned());
    let query = SeriesQuery { metrics: vec![Metric::AgentMailbox], ..cpu_query(START, 60, 2) };

    assert_eq!(count_points(&restarted, SeriesSubjects::Agents, query.clone()).await, 2);
    assert_eq!(
        count_points(&restarted, SeriesSubjects::Agent("adder".parse().unwrap()), query).await,
        2
    );
}

#[tokio::test]
async fn response_larger_than_a_frame_is_refused() {
    let (monitor, _folder) = monitor_with_samples(2);
    let query = MetricQuery::Series(SeriesSubjects::Node, cpu_query(START, 1, 60_000));

    let response = monitor.answer(query).await.unwrap();

    assert_eq!(
        response,
        MetricResponse::TooMuch { points: 60_000, max: MetricResponse::MAX_POINTS }
    );
}

#[tokio::test]
async fn average_includes_its_change_from_the_previous_minute() {
    let (monitor, _folder) = monitor_with_samples(90);
    for second in START + 90..START + 150 {
        let values = vec![(Metric::Cpu, 30.0)];
        let sample = Sample { subject: Subject::Node(ME), values, latency: None };
        monitor.record(second, vec![sample]);
    }

    let response = monitor.answer(MetricQuery::Averages(60)).await.unwrap();

    // The agent has no recent samples, so only the node is listed.
    let MetricResponse::Averages(rows) = response else { panic!("{response:?}") };
    let [(subject, values)] = &rows[..] else { panic!("{rows:?}") };
    assert_eq!(*subject, Subject::Node(ME));
    assert_eq!((values[0].value, values[0].change), (30.0, Some(18.0)));
}

#[tokio::test]
async fn workloads_are_ranked_by_their_cpu_time_also_after_a_restart() {
    let folder = tempfile::tempdir().unwrap();
    let monitor = Monitor::new(ME, folder.path().to_owned());
    let sample = |subject: Subject, metric: Metric, value: f32| Sample {
        subject,
        values: vec![(metric, value)],
        latency: None,
    };
    let film = |cpu: f32| sample(Subject::Agent("film".parse().unwrap()), Metric::AgentCpu, cpu);
    // An agent works steadily, and a job of the same name for a tenth of the time.
    for second in 0..=120 {
        let node = sample(Subject::Node(ME), Metric::Cpu, 50.0);
        monitor.record(START + second, vec![node, film(5.0)]);
        monitor
            .record_jobs(START + second, (second < 12).then(|| film(200.0)).into_iter().collect());
    }
    let restarted = Monitor::new(ME, folder.path().to_owned());

    for (monitor, range) in
        [(monitor, cpu_query(START, 5, 24)), (restarted, cpu_query(START, 60, 2))]
    {
        let response = monitor.answer(MetricQuery::Workloads(range)).await.unwrap();

        let MetricResponse::Workloads(ranking) = response else { panic!("{response:?}") };
        let usages: Vec<_> = ranking.iter().map(|entry| (entry.kind, entry.cpu_percent)).collect();
        assert_eq!(usages, [(WorkloadKind::Job, Some(20.0)), (WorkloadKind::Agent, Some(5.0))]);
    }
}

#[tokio::test]
async fn minute_in_progress_is_included() {
    let (monitor, _folder) = monitor_with_samples(70);

    assert_eq!(count_points(&monitor, SeriesSubjects::Node, cpu_query(START, 60, 3)).await, 2);
}

fn monitor_with_samples(seconds: u64) -> (Monitor, tempfile::TempDir) {
    let folder = tempfile::tempdir().unwrap();
    let monitor = Monitor::new(ME, folder.path().to_owned());
    for second in START..START + seconds {
        let node = (Subject::Node(ME), vec![(Metric::Cpu, 12.0)]);
        let agent = (Subject::Agent("adder".parse().unwrap()), vec![(Metric::AgentMailbox, 3.0)]);
        let sample = |(subject, values)| Sample { subject, values, latency: None };
        monitor.record(second, [node, agent].map(sample).into());
    }
    (monitor, folder)
}

/// Returns the number of steps with a sample.
async fn count_points(monitor: &Monitor, selection: SeriesSubjects, query: SeriesQuery) -> usize {
    let response = monitor.answer(MetricQuery::Series(selection, query)).await.unwrap();
    let MetricResponse::Series(series) = response else { panic!("{response:?}") };
    series.iter().flat_map(|entry| &entry.series).flat_map(|(_, points)| points).flatten().count()
}

fn cpu_query(from: u64, step: u32, count: u32) -> SeriesQuery {
    SeriesQuery { from, step, count, metrics: vec![Metric::Cpu], own: false }
}
