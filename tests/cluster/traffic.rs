//! Known traffic through real nodes appears, exactly, in the figures of every node.

use std::{io::Write as _, net::TcpStream, path::Path};

use covey_cluster::{Cluster, Node, eventually};
use serde_json::{Value, json};

use crate::services::{Address, ECHO_PORT, TIMEOUT, get, photos, read_to_end};

/// Status and number of the requests that enter by each node.
const REQUESTS: [(u16, u32); 4] = [(200, 5), (302, 1), (404, 2), (500, 2)];

#[test]
fn every_request_is_counted_once_on_every_node() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [host, other] = &cluster.nodes[..] else { panic!("the cluster has two nodes") };
    host.cli_ok(&["setting", "set", "alerts.after=1s"]);
    host.get("agent.start", &json!({ "spec": photos(), "pin": host.id() }));
    eventually("the agent runs", TIMEOUT, || {
        let agent = other.agent("photos");
        if agent["phase"] == "running" { Ok(()) } else { Err(agent.to_string()) }
    });
    assert_eq!(host.agent("photos")["kind"], "web");
    // Health checks have passed by now.
    await_traffic(&cluster, &traffic(0, 0, 0));

    for node in &cluster.nodes {
        for (status, count) in REQUESTS {
            (0..count).for_each(|_| request(node, status));
        }
        assert_eq!(get(node, "videos").unwrap().0, 404);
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

    host.get("agent.stop", &json!({ "name": "photos" }));
    eventually("the agent has stopped", TIMEOUT, || {
        let agent = other.agent("photos");
        let has_stopped = agent["phase"] != "running" && agent["phase"] != "stopping";
        if has_stopped { Ok(()) } else { Err(agent.to_string()) }
    });
    assert_eq!(get(other, "photos").unwrap().0, 503);
    await_traffic(&cluster, &traffic(21, 5, 0));
    check_scrape(other);
}

/// A single node serves the counters of both gateways to Prometheus.
fn check_scrape(node: &Node) {
    let access = node.get("metrics.token", &json!({}));
    let curl =
        format!("curl -s --noproxy '*' --oauth2-bearer {} {}", access["token"], access["url"]);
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
    let metrics = ["agent_requests", "agent_server_errors", "agent_latency_p95", "agent_messages"];
    let query =
        json!({ "subject": { "agent": "photos" }, "metrics": metrics, "span_s": 60, "step_s": 1 });
    eventually("the series have the traffic", TIMEOUT, || {
        let response = node.get("metrics.get", &query);
        let means = |index: usize| response["series"][index]["mean"].as_array().unwrap().iter();
        let has_traffic = |index| means(index).filter_map(Value::as_f64).any(|mean| mean > 0.0);
        assert!(means(3).all(Value::is_null), "{response}");
        if (0..3).all(has_traffic) { Ok(()) } else { Err(response.to_string()) }
    });
    eventually("the alert is raised", TIMEOUT, || {
        let alerts = node.get("alert.list", &json!({})).to_string();
        if alerts.contains(r#""rule":"errors""#) { Ok(()) } else { Err(alerts) }
    });
}

fn request(node: &Node, status: u16) {
    let head = format!("GET /status/{status} HTTP/1.1\r\nConnection: close\r\n");
    let response = Address::of(node, "photos").exchange(&head, read_to_end).unwrap();
    assert!(response.starts_with(&format!("HTTP/1.1 {status} ")), "{response}");
}

fn traffic(requests: u32, errors: u32, connections: u32) -> Value {
    json!({ "requests_per_min": requests, "errors_per_min": errors, "connections": connections })
}

fn await_traffic(cluster: &Cluster, expected: &Value) {
    for node in &cluster.nodes {
        eventually("the node shows the traffic", TIMEOUT, || {
            let agent = node.agent("photos");
            if agent["traffic"] == *expected { Ok(()) } else { Err(agent["traffic"].to_string()) }
        });
    }
}
