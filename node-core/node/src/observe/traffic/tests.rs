//! Tests of meters and of the table.

use std::time::{Duration, Instant};

use covey_types::{Name, NodeId, agent::AgentKind};

use super::{AgentLoad, TrafficEntry, TrafficMeters, TrafficReport, TrafficTable};

const ME: NodeId = NodeId([1; 32]);
const OTHER: NodeId = NodeId([2; 32]);

#[test]
fn each_request_is_counted_once_in_its_class() {
    let meters = TrafficMeters::default();
    let agent = photos();
    let meter = meters.meter(&agent);
    for status in [101, 200, 304, 404, 503] {
        let mut count = meters.begin(Some(&agent));
        count.finish_in(&meter, status);
        count.finish(status);
    }
    drop(meters.begin(Some(&agent)));
    meters.begin(Some(&agent)).assign(None);

    let entry = meters.take().remove(&agent).unwrap();

    assert_eq!(entry.counts.responses, [2, 1, 1, 1], "a client that left at once is not counted");
    assert_eq!(entry.latency.iter().map(|(_, count)| count).sum::<u32>(), 5);
    assert!(meters.take().is_empty());
    meter.count(200, Duration::ZERO);
    assert_eq!(meters.take().len(), 1, "the meter of an open connection is still read");
}

#[test]
fn reports_of_all_nodes_add_up_for_a_minute() {
    let table = TrafficTable::new(ME);
    let start = Instant::now();
    let after = |seconds| start + Duration::from_secs(seconds);
    table.apply(ME, report([3, 0, 0, 1], 0), start);
    table.apply(OTHER, report([5, 0, 1, 0], 0), after(10));

    let load = table.loads(after(12))[&photos()];

    assert_eq!((load.minute.requests(), load.minute.errors()), (10, 1));
    assert_eq!(table.totals()[&photos()].requests(), 4, "only the requests that entered here");
    assert_eq!(table.loads(after(60))[&photos()].minute.requests(), 6);
    assert!(table.loads(after(70)).is_empty());
}

#[test]
fn only_the_recorder_adds_a_report_to_its_history_and_only_once() {
    let mut report = report([3, 0, 0, 1], 0);
    report.agents[0].1.recorder = Some(OTHER);
    let [mine, other] = [ME, OTHER].map(TrafficTable::new);
    let recorded = |table: &TrafficTable| {
        table
            .take_unrecorded()
            .get(&photos())
            .map(|traffic| traffic.counts.requests())
    };

    for table in [&mine, &other, &other] {
        table.apply(ME, report.clone(), Instant::now());
    }

    assert_eq!([&mine, &other, &other].map(recorded), [None, Some(4), None]);
    mine.record_for(OTHER, &report);
    assert_eq!(recorded(&mine), Some(4));
}

#[test]
fn connections_end_with_the_next_report_or_with_its_absence() {
    let table = TrafficTable::new(ME);
    let start = Instant::now();
    table.apply(ME, report([0; 4], 2), start);
    table.apply(OTHER, report([0; 4], 3), start);
    assert_eq!(table.loads(start)[&photos()].connections, 5);

    table.apply(ME, TrafficReport::default(), start);

    assert_eq!(table.loads(start)[&photos()].connections, 3);
    assert!(table.loads(start + Duration::from_secs(3)).is_empty());
}

#[test]
fn view_has_only_the_figures_of_the_kind() {
    let mut load = AgentLoad::default();
    assert_eq!(load.view(AgentKind::Program, None), None);
    let tcp = load.view(AgentKind::Tcp, None).unwrap();
    assert_eq!((tcp.requests_per_min, tcp.connections), (None, Some(0)));
    assert_eq!(load.view(AgentKind::Model, None).unwrap().tokens_per_s, None);

    (load.minute.tokens, load.minute.tokens_ms) = (62, 2_000);

    assert_eq!(load.view(AgentKind::Model, None).unwrap().tokens_per_s, Some(31));
}

#[test]
fn traffic_report_keeps_its_encoding() {
    crate::rpc::check_corpus::<TrafficReport>();
}

fn photos() -> Name {
    Name::new("photos").unwrap()
}

fn report(responses: [u64; 4], connections: u32) -> TrafficReport {
    let mut entry = TrafficEntry { connections, ..TrafficEntry::default() };
    entry.counts.responses = responses;
    TrafficReport { agents: vec![(photos(), entry)], id: 1 }
}
