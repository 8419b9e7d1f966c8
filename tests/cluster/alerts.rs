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
};

use covey_cluster::{
    Cluster, Lan, Node, TIMEOUT, agent_call,
    api::{
        AlertRule, AlertState, EventKind, EventQuery, GetHeat, HeatRow, ListAlerts, ListPastAlerts,
        Metric,
    },
    await_eq, await_state, field, messenger,
};
use serde_json::{Value, json};

#[test]
fn killed_node_raises_one_alert_on_every_survivor_until_it_returns() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    await_state(
        "every node has metrics",
        || memory_rows(&cluster.nodes[0]),
        |rows| rows.len() == 3 && rows.iter().all(|row| sample_count(row) > 0),
    );
    let notifications = check_agent_metric_alert(&cluster);
    cluster.nodes[2].kill();

    for node in &cluster.nodes[..2] {
        await_eq("the alert is raised", || loss_alerts(node), [AlertState::Active]);
    }
    let rows = await_state(
        "both survivors answer",
        || memory_rows(&cluster.nodes[0]),
        |rows| rows.iter().filter(|row| row.answered).count() == 2,
    );
    assert_eq!(rows.len(), 3);
    for row in &rows {
        assert_eq!(sample_count(row) > 0, row.answered, "{row:?}");
    }
    assert!(rows.iter().all(|row| sample_count(row) < 180), "no node has run for that long");

    cluster.nodes[2].start();
    cluster.await_all();

    for node in &cluster.nodes {
        await_eq("the alert is cleared", || loss_alerts(node), [AlertState::Cleared]);
    }
    for node in &cluster.nodes {
        await_eq("the alert is reported", || count_loss_episodes(node), (1, 1));
        let history = node.request(&ListPastAlerts { limit: None });
        let losses = history.iter().filter(|alert| alert.rule == AlertRule::NodeLost);
        assert_eq!(losses.count(), 1, "{history:?}");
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
    cluster.run(messenger("worker").on(node));
    let (address, notifications) = start_webhook(&cluster.lan);
    node.configure(&[
        "alerts.rules=late: agent worker queue > 100 for 1s",
        "alerts.clear_after=1s",
        &format!("alerts.notify={address}"),
    ]);

    for (queue, change) in [(200, "raised"), (0, "cleared")] {
        let metric = json!({ "name": "queue", "value": queue });
        let report = json!({ "method": "metrics.report", "params": metric });
        node.request(&agent_call("worker", "ask", report));
        let mut incoming = iter::from_fn(|| notifications.recv_timeout(TIMEOUT).ok());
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
    field::<String>(notification, "/rule") == "late"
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

fn memory_rows(node: &Node) -> Vec<HeatRow> {
    node.request(&GetHeat { metric: Metric::MemoryShare, span_s: None, step_s: None }).rows
}

fn sample_count(row: &HeatRow) -> usize {
    row.values.iter().flatten().count()
}

/// Returns the state of each alert about a lost node.
fn loss_alerts(node: &Node) -> Vec<AlertState> {
    let alerts = node.request(&ListAlerts {}).into_iter().map(|row| row.alert);
    alerts.filter(|alert| alert.rule == AlertRule::NodeLost).map(|alert| alert.state).collect()
}

/// Returns the numbers of raised and of cleared episodes of a node's loss.
fn count_loss_episodes(node: &Node) -> (usize, usize) {
    let mut raised = BTreeSet::new();
    let mut cleared = BTreeSet::new();
    for event in node.query_events(EventQuery::default()) {
        let kind = event.payload.base_kind();
        if let EventKind::AlertRaised { rule: AlertRule::NodeLost, episode, .. } = kind {
            raised.insert(*episode);
        }
        if let EventKind::AlertCleared { rule: AlertRule::NodeLost, episode, .. } = kind {
            cleared.insert(*episode);
        }
    }
    (raised.len(), cleared.len())
}
