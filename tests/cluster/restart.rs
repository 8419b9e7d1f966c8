//! Restart of a whole cluster after a power failure.

use std::time::Duration;

use covey_cluster::{Cluster, Node, builtin, eventually, processes_of, test_program};
use serde_json::{Value, json};

const TIMEOUT: Duration = Duration::from_secs(60);

#[test]
fn cluster_that_lost_all_power_comes_back_as_it_was() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    cluster.run(&test_program("pupil", &[]), None);
    drop(cluster.nodes[1].get("agent.start", &json!({ "spec": builtin("parked", "echo") })));
    eventually("the other runs", TIMEOUT, || check_phase(&cluster.nodes[2], "parked", "running"));
    drop(cluster.nodes[2].get("agent.stop", &json!({ "name": "parked" })));
    eventually("the other is stopped everywhere", TIMEOUT, || {
        cluster.nodes.iter().try_for_each(|node| check_should_run(node, "parked", false))
    });
    let ids: Vec<_> = cluster.nodes.iter().map(|node| node.id().to_owned()).collect();
    let epoch = processes_of("pupil", &cluster.nodes)[0].epoch;

    cluster.nodes.iter_mut().for_each(Node::kill);
    eventually("nothing runs", TIMEOUT, || {
        match processes_of("pupil", &cluster.nodes).as_slice() {
            [] => Ok(()),
            remaining => Err(format!("{remaining:?}")),
        }
    });
    cluster.nodes.iter_mut().for_each(Node::launch);
    cluster.nodes.iter_mut().for_each(Node::await_endpoint);

    let ids_after_restart: Vec<_> = cluster.nodes.iter().map(|node| node.id().to_owned()).collect();
    assert_eq!(ids_after_restart, ids);
    cluster.await_all();
    for node in &cluster.nodes {
        eventually("the agent answers again", TIMEOUT, || {
            node.call("pupil", "where", Duration::from_secs(1)).map_err(|error| error.text)
        });
        check_should_run(node, "parked", false).unwrap();
        assert_eq!(node.get("status.get", &json!({}))["nodes_known"], 3);
        let events = node.get("event.query", &json!({ "limit": 1000 }));
        for (kind, count) in [("member_admitted", 2), ("agent_start_requested", 2)] {
            let event_count = count_events(&events, kind);
            assert!(event_count >= count, "{} has {event_count} {kind}: {events}", node.name());
        }
    }
    // Nodes that start at the same moment may each start the agent before they discover each other.
    let (survivor, _) = eventually("one copy is left", TIMEOUT, || {
        match processes_of("pupil", &cluster.nodes).as_slice() {
            [process] => Ok(process.clone()),
            processes => Err(format!("{processes:?}")),
        }
    });
    assert!(survivor.epoch > epoch, "{survivor:?} is not a later instance than epoch {epoch}");
}

fn check_phase(node: &Node, agent: &str, phase: &str) -> Result<(), String> {
    let row = node.agent(agent);
    if row["phase"] == phase { Ok(()) } else { Err(row.to_string()) }
}

fn check_should_run(node: &Node, agent: &str, should_run: bool) -> Result<(), String> {
    let row = node.agent(agent);
    if row["should_run"] == should_run { Ok(()) } else { Err(format!("{}: {row}", node.name())) }
}

fn count_events(page: &Value, kind: &str) -> usize {
    let events = page["events"].as_array().unwrap();
    events.iter().filter(|event| event["payload"]["kind"] == kind).count()
}
