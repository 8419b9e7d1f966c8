//! Spare of a web service whose computer falls silent.

use covey_cluster::{Cluster, eventually, site};
use serde_json::json;

use crate::{
    services::{TIMEOUT, get, start},
    witness::await_witness,
};

#[test]
fn spare_answers_for_a_silent_computer_and_takes_over_without_a_restart() {
    let Some(cluster) = Cluster::with_router(3) else { return };
    cluster.nodes.iter().for_each(|node| await_witness(node, "router"));
    start(&cluster, &site("photos"));
    let [lost, client, _] = &*cluster.nodes else { panic!("three nodes") };

    lost.unplug();

    let (status, responder) = get(client, "photos").unwrap();
    assert!(status == 200 && responder != lost.id(), "{status}: {responder}");
    let successor = &cluster.nodes[cluster.index_of(&responder)];
    eventually("the spare has taken over", TIMEOUT, || {
        let row = successor.agent("photos");
        let has_moved = row["node"] == responder && row["phase"] == "running";
        if has_moved { Ok(()) } else { Err(row.to_string()) }
    });
    eventually("the start of the spare is recorded", TIMEOUT, || {
        let events =
            successor.get("event.query", &json!({ "kinds": ["agent_placed"] })).to_string();
        if events.contains(r#""reason":"spare""#) { Ok(()) } else { Err(events) }
    });
    let request = json!({ "name": "photos", "search": "started as process" });
    let log = successor.get("agent.logs", &request);
    let lines = log["lines"].as_array().unwrap();
    assert_eq!(lines.iter().filter(|line| line["node"] == responder).count(), 1, "{log}");
}
