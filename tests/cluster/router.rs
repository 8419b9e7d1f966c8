//! Takeover of agents with a router as witness: a restart of the router moves no agent, while the
//! loss of a computer does.

use std::time::Duration;

use covey_cluster::{Cluster, Node, eventually, hold, processes_of, test_program};

use crate::witness::await_witness;

const TIMEOUT: Duration = Duration::from_secs(60);
/// Duration of the router outage, which is longer than the takeover wait of an agent with data.
const OUTAGE: Duration = Duration::from_secs(40);
/// Timeout for the return of the agents: the two minutes of uptime that their node needs first,
/// plus the move.
const FAILBACK_TIMEOUT: Duration = Duration::from_mins(4);
const WRITER_SCRIPT: &str = "while :; do echo line >> \"$COVEY_DATA/lines\"; sleep 1; done";

#[test]
fn restart_of_the_router_replaces_no_instance() {
    let Some(cluster) = cluster_with_agents() else { return };
    let instance_counts =
        || ["pupil", "notes"].map(|agent| processes_of(agent, &cluster.nodes).len());
    let start_times =
        || ["pupil", "notes"].map(|agent| cluster.nodes[0].agent(agent)["since"].clone());
    let start_times_before = start_times();
    let counts_before = instance_counts();

    cluster.lan.stop_router(&[]);
    hold(OUTAGE);
    let counts_during_outage = instance_counts();
    let reasons = cluster.nodes[1].agent("pupil")["waiting"].to_string();
    cluster.lan.start_router();
    cluster.await_all();

    assert_eq!(counts_during_outage, counts_before);
    assert!(reasons.contains("does not reach its router"), "{reasons}");
    await_agents_on(&cluster.nodes[1], &cluster.nodes[0], TIMEOUT);
    assert_eq!(start_times(), start_times_before);
}

#[test]
fn agents_leave_a_lost_computer_and_return() {
    let Some(mut cluster) = cluster_with_agents() else { return };

    cluster.nodes[0].unplug();
    cluster.nodes[0].kill();
    await_agents_on(&cluster.nodes[1], &cluster.nodes[1], TIMEOUT * 2);
    cluster.nodes[0].plug();
    cluster.nodes[0].start();

    await_agents_on(&cluster.nodes[1], &cluster.nodes[0], FAILBACK_TIMEOUT);
}

/// Returns a cluster of two nodes with a router. Two agents prefer the first node: `pupil` has no
/// data, and `notes` has a data folder with a copy on the second node.
fn cluster_with_agents() -> Option<Cluster> {
    let cluster = Cluster::with_router(2)?;
    let [first, second] = &cluster.nodes[..] else { panic!("two nodes") };
    cluster.nodes.iter().for_each(|node| await_witness(node, "router"));
    cluster.run(&test_program("pupil", &[]), Some(first));
    first.cli_ok(&[
        "start",
        "notes",
        "--on",
        first.name(),
        "--keep-data",
        "--",
        "sh",
        "-c",
        WRITER_SCRIPT,
    ]);
    eventually("the second node has a copy", TIMEOUT, || {
        let agent = second.agent("notes");
        let has_copy = agent["data"]["nodes"].as_array().is_some_and(|nodes| !nodes.is_empty());
        if has_copy { Ok(()) } else { Err(agent.to_string()) }
    });
    Some(cluster)
}

/// Waits until `observer` reports that both agents run on `host`.
fn await_agents_on(observer: &Node, host: &Node, timeout: Duration) {
    eventually(&format!("the agents run on {}", host.name()), timeout, || {
        ["pupil", "notes"].into_iter().try_for_each(|name| {
            let agent = observer.agent(name);
            let is_running = agent["node"] == host.id() && agent["phase"] == "running";
            if is_running { Ok(()) } else { Err(agent.to_string()) }
        })
    });
}
