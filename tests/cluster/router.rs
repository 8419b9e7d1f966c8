//! A router that restarts, and a computer that is lost beside a router that works.

use std::time::Duration;

use covey_cluster::{Cluster, Node, eventually, hold, processes_of, test_program};

use crate::witness::await_witness;

const PATIENCE: Duration = Duration::from_secs(60);
/// Longer than the takeover wait of an agent with data.
const OUTAGE: Duration = Duration::from_secs(40);
/// Two minutes of uptime before agents return, plus the move.
const RETURN: Duration = Duration::from_mins(4);
const WRITER: &str = "while :; do echo line >> \"$COVEY_DATA/lines\"; sleep 1; done";

#[test]
fn restart_of_the_router_replaces_no_instance() {
    let Some(cluster) = home() else { return };
    let instances = || ["pupil", "notes"].map(|agent| processes_of(agent, &cluster.nodes).len());
    let started = || ["pupil", "notes"].map(|agent| cluster.nodes[0].agent(agent)["since"].clone());
    let before = started();
    let counted = instances();

    cluster.lan.stop_router(&[]);
    hold(OUTAGE);
    let during = instances();
    let reasons = cluster.nodes[1].agent("pupil")["waiting"].to_string();
    cluster.lan.start_router();
    cluster.await_all();

    assert_eq!(during, counted);
    assert!(reasons.contains("does not reach its router"), "{reasons}");
    await_agents_on(&cluster.nodes[1], &cluster.nodes[0], PATIENCE);
    assert_eq!(started(), before);
}

#[test]
fn agents_leave_a_lost_computer_and_return() {
    let Some(mut cluster) = home() else { return };

    cluster.nodes[0].unplug();
    cluster.nodes[0].kill();
    await_agents_on(&cluster.nodes[1], &cluster.nodes[1], PATIENCE * 2);
    cluster.nodes[0].plug();
    cluster.nodes[0].start();

    await_agents_on(&cluster.nodes[1], &cluster.nodes[0], RETURN);
}

/// Returns two nodes with a router, and agents without and with data that prefer the first.
fn home() -> Option<Cluster> {
    let cluster = Cluster::with_router(2)?;
    let [first, second] = &cluster.nodes[..] else { panic!("two nodes") };
    cluster.nodes.iter().for_each(|node| await_witness(node, "router"));
    cluster.run(&test_program("pupil", &[]), Some(first));
    first.does(&["start", "notes", "--on", first.name(), "--keep-data", "--", "sh", "-c", WRITER]);
    eventually("the second node has a copy", PATIENCE, || {
        let agent = second.agent("notes");
        let has_copy = agent["data"]["nodes"].as_array().is_some_and(|nodes| !nodes.is_empty());
        if has_copy { Ok(()) } else { Err(agent.to_string()) }
    });
    Some(cluster)
}

fn await_agents_on(asked: &Node, host: &Node, patience: Duration) {
    eventually(&format!("the agents run on {}", host.name()), patience, || {
        ["pupil", "notes"].into_iter().try_for_each(|name| {
            let agent = asked.agent(name);
            let runs = agent["node"] == host.id() && agent["phase"] == "running";
            if runs { Ok(()) } else { Err(agent.to_string()) }
        })
    });
}
