//! Known traffic through real nodes appears, exactly, in the figures of every node.

use std::{fs, io::Write as _, net::TcpStream, path::Path};

use covey_cluster::{
    Address, Cluster, Node, TIMEOUT,
    api::{
        AgentKind, AgentPhase, AgentTraffic, AlertRule, GetHeat, GetLoad, GetMetrics,
        GetMetricsToken, ListModels, Metric, MetricsToken, Port, SeriesView, StopAgent, Subject,
    },
    await_eq, await_state, eventually, named, read_to_end, site, until,
};

use crate::services::{ECHO_PORT, photos};

/// Status and number of the requests that enter by each node.
const REQUESTS: [(u16, u32); 4] = [(200, 5), (302, 1), (404, 2), (500, 2)];

#[test]
fn every_request_is_counted_once_on_every_node() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [host, other] = &cluster.nodes[..] else {
        panic!("the cluster has two nodes")
    };
    host.cli_ok(&["setting", "set", "alerts.after=1s"]);
    host.start_agent(photos().on(host));
    assert_eq!(other.await_running("photos").kind, AgentKind::Web);
    // Health checks have passed by now.
    await_traffic(&cluster, &traffic(0, 0, 0));

    for node in &cluster.nodes {
        for (status, count) in REQUESTS {
            (0..count).for_each(|_| request(node, status));
        }
        assert_eq!(node.http_get("videos").unwrap().0, 404);
    }
    let connect = || TcpStream::connect(("127.0.0.1", ECHO_PORT));
    let (mut connection, _) = eventually("the other node listens", TIMEOUT, || {
        other
            .lan()
            .inside(other.host(), connect)
            .map_err(|error| error.to_string())
    });
    connection.write_all(b"ping").unwrap();

    await_traffic(&cluster, &traffic(20, 4, 1));
    drop(connection);
    await_traffic(&cluster, &traffic(20, 4, 0));
    check_metrics_and_alert(other);

    host.request(&StopAgent { name: named("photos") });
    other.await_agent("photos", "has stopped", |agent| {
        !matches!(agent.phase, Some(AgentPhase::Running | AgentPhase::Stopping))
    });
    assert_eq!(other.http_get("photos").unwrap().0, 503);
    await_traffic(&cluster, &traffic(21, 5, 0));
    check_scrape(other);
}

#[test]
fn totals_are_equal_in_every_range_also_while_their_computer_is_off() {
    let Some(mut cluster) = Cluster::new(2, 0) else { return };
    let [other, host] = &mut cluster.nodes[..] else {
        panic!("the cluster has two nodes")
    };
    let port = Port { published: Some(8_080), ..Port::default() };
    other.start_agent(site("photos").ports([port]).on(host));
    other.await_running("photos");
    until("the port is published", || {
        other
            .lan()
            .inside(other.host(), || TcpStream::connect(("127.0.0.1", 8_080)))
            .is_ok()
    });
    // The search for model servers must not count as a visitor.
    other.request(&ListModels {});

    (0..10).for_each(|_| request(other, 200));
    other.request(&StopAgent { name: named("photos") });
    other.await_agent("photos", "has stopped", |agent| {
        !matches!(agent.phase, Some(AgentPhase::Running | AgentPhase::Stopping))
    });
    (0..40).for_each(|_| assert_eq!(other.http_get("photos").unwrap().0, 503));
    other.cli_ok(&["restart", "photos"]);
    other.await_running("photos");
    (0..10).for_each(|_| request(other, 200));

    let expected = [[Some(60.0), Some(40.0)]; 5];
    await_eq("every range has all requests", || totals_by_range(other), expected);
    await_copy(host, other);
    host.kill();

    await_eq("the copy has all requests", || totals_by_range(other), expected);
    let heat = other.request(&GetHeat { metric: Metric::Cpu, span_s: None, step_s: None });
    let is_measured = heat.rows.iter().map(|row| row.values.iter().any(Option::is_some));
    assert_eq!(Vec::from_iter(is_measured), [true, true]);

    let load = other.request(&GetLoad { node: Some(host.id()), span_s: None, until: None });
    let computer = &load.computers[0];
    assert!(!computer.answered && computer.copy_until.is_some(), "{computer:?}");
    assert_eq!(computer.series[0].metric, Metric::Cpu);
    assert!(computer.workloads.iter().any(|workload| workload.name == "photos"), "{computer:?}");
}

/// Returns the numbers of all requests and of the failed ones, for each range of the panel.
fn totals_by_range(node: &Node) -> [[Option<f64>; 2]; 5] {
    [900, 3_600, 86_400, 7 * 86_400, 30 * 86_400].map(|span_s| {
        let read = node.request(&GetMetrics {
            subject: Subject::Agent(named("photos")),
            metrics: Some(vec![Metric::AgentRequests, Metric::AgentServerErrors]),
            span_s: Some(span_s),
            step_s: None,
        });
        [0, 1].map(|index| read.series[index].summary?.total)
    })
}

/// Waits until `keeper` has a copy of everything that `owner` has measured so far.
fn await_copy(owner: &Node, keeper: &Node) {
    let size = |folder: &Path| -> u64 {
        let entries = fs::read_dir(folder).into_iter().flatten().flatten();
        let files = entries.filter_map(|entry| entry.metadata().ok().filter(fs::Metadata::is_file));
        files.map(|file| file.len()).sum()
    };
    let original = owner.data().join("measures");
    let copy = keeper.data().join(format!("measures/copies/{}", owner.id()));

    // The first write may be that of an earlier slice.
    let mut written = size(&original);
    for _ in 0..2 {
        written = await_state("a slice is written", || size(&original), |now| *now > written);
    }
    until("the slice is copied", || size(&copy) >= written);
}

/// A single node serves the counters of both gateways to Prometheus.
fn check_scrape(node: &Node) {
    let MetricsToken { url, token } = node.request(&GetMetricsToken {});
    let curl = format!("curl -s --noproxy '*' --oauth2-bearer '{token}' '{url}'");
    let lines = [
        r#"covey_gateway_responses_total{node="a",agent="photos",class="2xx"} 5"#,
        r#"covey_gateway_responses_total{node="b",agent="photos",class="5xx"} 3"#,
        r#"covey_service_desired_replicas{service="photos"} 0"#,
    ];
    eventually("the page has the metrics of both nodes", TIMEOUT, || {
        let (_, page) = node.shell(Path::new("/"), &curl);
        if lines.iter().all(|line| page.contains(line)) {
            Ok(())
        } else {
            Err(page)
        }
    });
}

/// The requests have series, messages have none, and a fifth of failures raises the alert.
fn check_metrics_and_alert(node: &Node) {
    let metrics = vec![
        Metric::AgentRequests,
        Metric::AgentServerErrors,
        Metric::AgentLatencyP95,
        Metric::AgentMessages,
    ];
    let query = GetMetrics {
        subject: Subject::Agent(named("photos")),
        metrics: Some(metrics),
        span_s: Some(60),
        step_s: Some(1),
    };
    let has_traffic = |series: &SeriesView| series.mean.iter().flatten().any(|mean| *mean > 0.0);
    let series = await_state(
        "the series have the traffic",
        || node.request(&query).series,
        |series| series[..3].iter().all(has_traffic),
    );
    assert!(series[3].mean.iter().all(Option::is_none), "{series:?}");

    until("the failures are a problem", || {
        node.status()
            .problems
            .iter()
            .any(|problem| problem.rule == Some(AlertRule::Errors))
    });
}

fn request(node: &Node, status: u16) {
    let head = format!("GET /status/{status} HTTP/1.1\r\nConnection: close\r\n");
    let response = Address::of(node, "photos").exchange(&head, read_to_end).unwrap();
    assert!(response.starts_with(&format!("HTTP/1.1 {status} ")), "{response}");
}

fn traffic(requests: u32, errors: u32, connections: u32) -> AgentTraffic {
    AgentTraffic {
        requests_per_min: Some(requests),
        errors_per_min: Some(errors),
        connections: Some(connections),
        ..AgentTraffic::default()
    }
}

fn await_traffic(cluster: &Cluster, expected: &AgentTraffic) {
    for node in &cluster.nodes {
        node.await_agent("photos", &format!("has {expected:?}"), |agent| {
            agent.traffic.as_ref() == Some(expected)
        });
    }
}
