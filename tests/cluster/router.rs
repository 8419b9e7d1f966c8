//! Takeover of agents with a router as witness: a restart of the router moves no agent, while the
//! loss of a computer does.

use std::time::Duration;

use covey_cluster::{
    AgentViewExt as _, Cluster, Node, TIMEOUT, api::Witness, eventually, hold, processes_of,
    test_program,
};

/// Duration of the router outage, which is longer than the takeover wait of an agent with data.
const OUTAGE: Duration = Duration::from_secs(40);
/// Timeout for the return of the agents: the two minutes of uptime that their node needs first,
/// plus the move.
const FAILBACK_TIMEOUT: Duration = Duration::from_mins(4);
const WRITER_SCRIPT: &str = "while :; do echo line >> \"$COVEY_DATA/lines\"; sleep 1; done";

#[test]
fn restart_of_the_router_replaces_no_instance() {
    let Some(cluster) = cluster_with_agents() else { return };
    let processes = || ["pupil", "notes"].map(|agent| processes_of(agent, &cluster.nodes));
    let start_times =
        || ["pupil", "notes"].map(|agent| cluster.nodes[0].agent(agent).since.unwrap());
    let start_times_before = start_times();
    let processes_before = processes();

    cluster.lan.stop_router(&[]);
    hold(OUTAGE);
    cluster.nodes[1].await_agent("pupil", "waits for the router", |agent| {
        agent
            .waiting
            .iter()
            .any(|reason| reason.contains("does not reach its router"))
    });
    let processes_during_outage = processes();
    cluster.lan.start_router();
    cluster.await_all();

    assert_eq!(processes_during_outage, processes_before);
    await_agents_on(&cluster.nodes[1], &cluster.nodes[0], TIMEOUT);
    assert_eq!(start_times(), start_times_before);
}

#[test]
fn agents_leave_a_lost_computer_and_return() {
    let Some(mut cluster) = cluster_with_agents() else {
        return;
    };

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
    let [first, second] = &cluster.nodes[..] else {
        panic!("two nodes")
    };
    cluster
        .nodes
        .iter()
        .for_each(|node| node.await_witness(Witness::Router));
    cluster.run(test_program("pupil", &[]).on(first));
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
    second.await_agent("notes", "has a copy", |agent| agent.copied_at().is_some());
    Some(cluster)
}

/// Waits until `observer` reports that both agents run on `host`.
fn await_agents_on(observer: &Node, host: &Node, timeout: Duration) {
    eventually(&format!("the agents run on {}", host.name()), timeout, || {
        ["pupil", "notes"].into_iter().try_for_each(|name| {
            let agent = observer.agent(name);
            if agent.runs_on(host) {
                Ok(())
            } else {
                Err(format!("{agent:?}"))
            }
        })
    });
}
