//! Known traffic through real nodes appears, exactly, in the figures of every node.

use std::{io::Write as _, net::TcpStream, path::Path};

use covey_cluster::{
    Address, Cluster, Node, TIMEOUT,
    api::{
        AgentKind, AgentPhase, AgentTraffic, AlertRule, GetMetrics, GetMetricsToken, ListAlerts,
        Metric, MetricsToken, SeriesView, StopAgent, Subject,
    },
    await_state, eventually, named, read_to_end, until,
};

use crate::services::{ECHO_PORT, photos};

/// Status and number of the requests that enter by each node.
const REQUESTS: [(u16, u32); 4] = [(200, 5), (302, 1), (404, 2), (500, 2)];

#[test]
fn every_request_is_counted_once_on_every_node() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [host, other] = &cluster.nodes[..] else { panic!("the cluster has two nodes") };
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
        other.lan().inside(other.host(), connect).map_err(|error| error.to_string())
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
        if lines.iter().all(|line| page.contains(line)) { Ok(()) } else { Err(page) }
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

    until("the alert is raised", || {
        node.request(&ListAlerts {}).iter().any(|row| row.alert.rule == AlertRule::Errors)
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
