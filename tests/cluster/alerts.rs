//! The loss of a node raises one alert on every remaining node, and leaves a gap in its metrics. An
//! agent's metric raises the alert of a user's rule, and a webhook is notified when it is raised
//! and cleared.

use std::{
    collections::BTreeSet,
    io::{BufRead as _, BufReader, Read as _, Write as _},
    iter,
    net::TcpListener,
    sync::mpsc::{Receiver, sync_channel},
    thread,
    time::Duration,
};

use covey_cluster::{Cluster, Lan, Node, eventually, messenger};
use serde_json::{Value, json};

/// Time limit for the alert: a few seconds until the node counts as down, ten more until the alert
/// is raised, and a margin for a busy machine.
const RAISED_BOUND: Duration = Duration::from_secs(30);
/// Time limit for clearing the alert: the node must restart, and then be up for 30 seconds.
const CLEARED_BOUND: Duration = Duration::from_secs(90);

#[test]
fn killed_node_raises_one_alert_on_every_survivor_until_it_returns() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    eventually("every node has metrics", CLEARED_BOUND, || {
        let heat = cluster.nodes[0].get("metrics.heat", &json!({ "metric": "memory_share" }));
        let rows = heat["rows"].as_array().unwrap();
        let has_samples =
            |row: &Value| row["values"].as_array().unwrap().iter().any(Value::is_number);
        if rows.len() == 3 && rows.iter().all(has_samples) { Ok(()) } else { Err(heat.to_string()) }
    });
    let notifications = check_agent_metric_alert(&cluster);
    cluster.nodes[2].kill();

    for node in &cluster.nodes[..2] {
        let (_, elapsed) =
            eventually("the alert is raised", RAISED_BOUND, || check_loss_alert(node, "active"));
        println!("{} shows the alert after {} ms", node.name(), elapsed.as_millis());
    }
    let heat = cluster.nodes[0].get("metrics.heat", &json!({ "metric": "memory_share" }));
    let rows = heat["rows"].as_array().unwrap();
    let sample_count = |row: &Value| {
        row["values"]
            .as_array()
            .map_or(0, |values| values.iter().filter(|value| value.is_number()).count())
    };
    assert_eq!(rows.len(), 3);
    for row in rows {
        assert_eq!(sample_count(row) > 0, row["answered"] == true, "{row}");
    }
    assert_eq!(rows.iter().filter(|row| row["answered"] == true).count(), 2);
    assert!(rows.iter().all(|row| sample_count(row) < 180), "no node has run for that long");

    cluster.nodes[2].start();
    cluster.await_all();

    for node in &cluster.nodes {
        eventually("the alert is cleared", CLEARED_BOUND, || check_loss_alert(node, "cleared"));
    }
    for node in &cluster.nodes {
        eventually("the alert is reported", RAISED_BOUND, || {
            let counts = (
                count_loss_episodes(node, "alert_raised"),
                count_loss_episodes(node, "alert_cleared"),
            );
            if counts == (1, 1) { Ok(()) } else { Err(format!("{counts:?}")) }
        });
        let history = node.get("alert.history", &json!({}));
        let losses =
            history.as_array().unwrap().iter().filter(|alert| alert["rule"] == "node_lost");
        assert_eq!(losses.count(), 1, "{history}");
    }
    assert_eq!(
        notifications.try_iter().filter(is_of_late_rule).count(),
        0,
        "each end is reported once"
    );
}

/// Checks that a long queue of an agent raises the alert of the rule `late`, and that a short queue
/// clears the alert. Returns the receiver of further webhook notifications.
fn check_agent_metric_alert(cluster: &Cluster) -> Receiver<Value> {
    let node = &cluster.nodes[0];
    cluster.run(&messenger("worker"), Some(node));
    let (address, notifications) = start_webhook(&cluster.lan);
    let changes = [
        ("alerts.rules", "late: agent worker queue > 100 for 1s"),
        ("alerts.clear_after", "1s"),
        ("alerts.notify", address.as_str()),
    ];
    let changes = changes.map(|(key, value)| json!({ "key": key, "value": value }));
    let changes = json!({ "changes": changes });
    eventually("the Raft group commits", CLEARED_BOUND, || {
        node.ask("setting.change", &changes).map_err(|error| error.text)
    });

    for (queue, change) in [(200, "raised"), (0, "cleared")] {
        let metric = json!({ "name": "queue", "value": queue });
        let report = json!({ "method": "metrics.report", "params": metric });
        node.get("agent.call", &json!({ "name": "worker", "method": "ask", "params": report }));
        let mut incoming = iter::from_fn(|| notifications.recv_timeout(CLEARED_BOUND).ok());
        let notification = incoming.find(is_of_late_rule).unwrap();
        assert_eq!(
            (&notification["change"], &notification["subject"]),
            (&json!(change), &json!("worker"))
        );
        assert_eq!(notification["value"], 200.0, "the value at the time the alert was raised");
    }
    notifications
}

fn is_of_late_rule(notification: &Value) -> bool {
    notification["rule"] == "late"
}

/// Starts a webhook server, and returns its address and the notifications that it receives.
///
/// The server drops duplicates by id, because a notification is sent again if its node is killed
/// before it has recorded the delivery.
fn start_webhook(lan: &Lan) -> (String, Receiver<Value>) {
    const PORT: u16 = 5_001;
    let listener = lan.inside(1, || TcpListener::bind((Lan::address(1), PORT)).unwrap());
    let (sender, receiver) = sync_channel(64);
    thread::spawn(move || {
        let mut ids = BTreeSet::new();
        for stream in listener.incoming() {
            let mut reader = BufReader::new(stream.unwrap());
            let mut line = String::new();
            let mut length = 0;
            while reader.read_line(&mut line).unwrap() > 2 {
                let header = line.to_ascii_lowercase();
                if let Some(value) = header.strip_prefix("content-length:") {
                    length = value.trim().parse().unwrap();
                }
                line.clear();
            }
            let mut body = vec![0; length];
            reader.read_exact(&mut body).unwrap();
            let response = b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\nconnection: close\r\n\r\n";
            reader.get_mut().write_all(response).unwrap();
            let message: Value = serde_json::from_slice(&body).unwrap();
            if ids.insert(message["id"].to_string()) && sender.send(message).is_err() {
                return;
            }
        }
    });
    (format!("http://{}:{PORT}/alerts", Lan::address(1)), receiver)
}

/// Succeeds if `node` lists exactly one alert about a lost node, and that alert is in `state`.
fn check_loss_alert(node: &Node, state: &str) -> Result<(), String> {
    let alerts = node.get("alert.list", &json!({}));
    let rows = alerts.as_array().unwrap();
    let mut loss_alerts = rows.iter().filter(|alert| alert["rule"] == "node_lost");
    let is_expected = loss_alerts.next().is_some_and(|alert| alert["state"] == state)
        && loss_alerts.next().is_none();
    if is_expected { Ok(()) } else { Err(alerts.to_string()) }
}

/// Returns the number of reported episodes of a node's loss.
fn count_loss_episodes(node: &Node, kind: &str) -> usize {
    let page = node.get("event.query", &json!({ "kinds": [kind], "limit": 1_000 }));
    let events = page["events"].as_array().unwrap();
    let loss_events = events.iter().filter(|event| event["payload"]["rule"] == "node_lost");
    loss_events.map(|event| event["payload"]["episode"].to_string()).collect::<BTreeSet<_>>().len()
}
