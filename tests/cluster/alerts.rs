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

/// A few seconds until the node is down, ten more until the alert, and a margin for a busy machine.
const RAISED_BOUND: Duration = Duration::from_secs(30);
/// The node must be up for 30 seconds, plus the time of its restart.
const CLEARED_BOUND: Duration = Duration::from_secs(90);

#[test]
fn killed_node_is_one_alert_on_every_other_until_it_is_back() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    eventually("everyone has measured", CLEARED_BOUND, || {
        let heat = cluster.nodes[0].get("metrics.heat", &json!({ "metric": "memory_share" }));
        let rows = heat["rows"].as_array().unwrap();
        let measured = |row: &Value| row["values"].as_array().unwrap().iter().any(Value::is_number);
        if rows.len() == 3 && rows.iter().all(measured) { Ok(()) } else { Err(heat.to_string()) }
    });
    let received = late_agent_raises_alert(&cluster);
    cluster.nodes[2].kill();

    for node in &cluster.nodes[..2] {
        let (_, took) = eventually("it is raised", RAISED_BOUND, || lost(node, "active"));
        println!("{} shows the alert after {} ms", node.name(), took.as_millis());
    }
    let heat = cluster.nodes[0].get("metrics.heat", &json!({ "metric": "memory_share" }));
    let rows = heat["rows"].as_array().unwrap();
    let known = |row: &Value| {
        row["values"].as_array().map_or(0, |all| all.iter().filter(|it| it.is_number()).count())
    };
    assert_eq!(rows.len(), 3);
    for row in rows {
        assert_eq!(known(row) > 0, row["answered"] == true, "{row}");
    }
    assert_eq!(rows.iter().filter(|row| row["answered"] == true).count(), 2);
    assert!(rows.iter().all(|row| known(row) < 180), "nobody has measured for so long");

    cluster.nodes[2].start();
    cluster.await_all();

    for node in &cluster.nodes {
        eventually("it is over", CLEARED_BOUND, || lost(node, "cleared"));
    }
    for node in &cluster.nodes {
        eventually("it is told", RAISED_BOUND, || {
            let notified = (episodes(node, "alert_raised"), episodes(node, "alert_cleared"));
            if notified == (1, 1) { Ok(()) } else { Err(format!("{notified:?}")) }
        });
        let past = node.get("alert.history", &json!({}));
        let losses = past.as_array().unwrap().iter().filter(|alert| alert["rule"] == "node_lost");
        assert_eq!(losses.count(), 1, "{past}");
    }
    assert_eq!(received.try_iter().filter(is_late).count(), 0, "each end is reported once");
}

/// Keeps the queue of an agent long for a while. Returns further notifications.
fn late_agent_raises_alert(cluster: &Cluster) -> Receiver<Value> {
    let node = &cluster.nodes[0];
    cluster.run(&messenger("worker"), Some(node));
    let (address, received) = webhook(&cluster.lan);
    let changes = [
        ("alerts.rules", "late: agent worker queue > 100 for 1s"),
        ("alerts.clear_after", "1s"),
        ("alerts.notify", address.as_str()),
    ];
    let changes = changes.map(|(key, value)| json!({ "key": key, "value": value }));
    let changes = json!({ "changes": changes });
    eventually("the group agrees", CLEARED_BOUND, || {
        node.ask("setting.change", &changes).map_err(|refused| refused.text)
    });

    for (queue, change) in [(200, "raised"), (0, "cleared")] {
        let metric = json!({ "name": "queue", "value": queue });
        let report = json!({ "method": "metrics.report", "params": metric });
        node.get("agent.call", &json!({ "name": "worker", "method": "ask", "params": report }));
        let mut notified = iter::from_fn(|| received.recv_timeout(CLEARED_BOUND).ok());
        let notified = notified.find(is_late).unwrap();
        assert_eq!((&notified["change"], &notified["subject"]), (&json!(change), &json!("worker")));
        assert_eq!(notified["value"], 200.0, "what it was when the alert was raised");
    }
    received
}

fn is_late(notified: &Value) -> bool {
    notified["rule"] == "late"
}

/// Starts a webhook server, and returns its address and the notifications that it receives. A
/// notification arrives twice, under one id, if its node is killed before it has recorded the
/// first.
fn webhook(lan: &Lan) -> (String, Receiver<Value>) {
    const PORT: u16 = 5_001;
    let listener = lan.inside(1, || TcpListener::bind((Lan::address(1), PORT)).unwrap());
    let (sender, received) = sync_channel(64);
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
            let answer = b"HTTP/1.1 200 OK\r\ncontent-length: 0\r\nconnection: close\r\n\r\n";
            reader.get_mut().write_all(answer).unwrap();
            let message: Value = serde_json::from_slice(&body).unwrap();
            if ids.insert(message["id"].to_string()) && sender.send(message).is_err() {
                return;
            }
        }
    });
    (format!("http://{}:{PORT}/alerts", Lan::address(1)), received)
}

fn lost(node: &Node, state: &str) -> Result<(), String> {
    let alerts = node.get("alert.list", &json!({}));
    let all = alerts.as_array().unwrap();
    let mut lost = all.iter().filter(|alert| alert["rule"] == "node_lost");
    let held = lost.next().is_some_and(|alert| alert["state"] == state) && lost.next().is_none();
    if held { Ok(()) } else { Err(alerts.to_string()) }
}

/// Returns the number of reported episodes of a node's loss.
fn episodes(node: &Node, kind: &str) -> usize {
    let page = node.get("event.query", &json!({ "kinds": [kind], "limit": 1_000 }));
    let events = page["events"].as_array().unwrap();
    let mine = events.iter().filter(|event| event["fact"]["rule"] == "node_lost");
    mine.map(|event| event["fact"]["episode"].to_string()).collect::<BTreeSet<_>>().len()
}
