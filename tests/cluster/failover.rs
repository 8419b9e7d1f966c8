//! Effects of a lost node, a cut cable and a short outage on an agent.

use std::{
    thread,
    time::{Duration, Instant},
};

use covey_cluster::{Cluster, Node, eventually, hold, processes_of, rounds, test_program};
use serde_json::Value;

/// Time limit of the failover after a kill. A release build takes one second, as `cargo xtask
/// bench` measures; the rest is a margin for unoptimised code on a busy machine.
const KILL_BOUND: Duration = Duration::from_secs(5);
/// Time limit of the failover after a cut cable.
///
/// A silent node is declared dead after nine seconds without confirmations. Late timers, as on a
/// machine shared by nine nodes, triple that time, and the start takes two more seconds. On a quiet
/// machine, `cargo xtask bench` measures under eight seconds.
const CABLE_BOUND: Duration = Duration::from_secs(29);
/// Number of networks that run the rounds in parallel, since a round mostly waits.
const NETWORKS: u32 = 3;
/// Timeout of steps without a specific bound.
const TIMEOUT: Duration = Duration::from_secs(30);
/// Timeout of one call while the test polls for a response.
const CALL_TIMEOUT: Duration = Duration::from_millis(500);

#[test]
fn agent_of_a_killed_node_answers_elsewhere() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    cluster.run(&test_program("pupil", &[]), None);

    for round in 1..=rounds() {
        let victim_index = host_index(&cluster);

        cluster.nodes[victim_index].kill();
        let elapsed = await_response_from_survivor(&cluster, victim_index, KILL_BOUND);

        println!("kill, round {round}: answers every survivor after {} ms", elapsed.as_millis());
        assert_single_instance_serves_all(&cluster);
        cluster.nodes[victim_index].start();
        cluster.await_all();
        assert_single_instance_serves_all(&cluster);
    }
}

#[test]
fn agent_of_a_node_with_a_cut_cable_answers_elsewhere() {
    on_several_networks(run_cable_rounds);
}

fn run_cable_rounds(rounds: u32) {
    let Some(cluster) = Cluster::new(3, 0) else { return };
    cluster.run(&test_program("pupil", &[]), None);

    for round in 1..=rounds {
        let victim_index = host_index(&cluster);

        cluster.nodes[victim_index].unplug();
        let elapsed = await_response_from_survivor(&cluster, victim_index, CABLE_BOUND);

        println!("cable, round {round}: answers every survivor after {} ms", elapsed.as_millis());
        cluster.nodes[victim_index].plug();
        cluster.await_all();
        assert_single_instance_serves_all(&cluster);
    }
}

#[test]
fn agent_of_a_node_that_leaves_answers_from_another_node() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    cluster.run(&test_program("pupil", &[]), None);
    let leaver_index = host_index(&cluster);

    cluster.nodes[leaver_index].cli_ok(&["node", "stop"]);
    let elapsed = await_response_from_survivor(&cluster, leaver_index, KILL_BOUND);

    println!("graceful leave: answers every survivor after {} ms", elapsed.as_millis());
    assert_eq!(cluster.nodes[leaver_index].await_exit(TIMEOUT), Some(0));
    assert_single_instance_serves_all(&cluster);
    for node in cluster.nodes.iter().filter(|node| node.is_running()) {
        assert_eq!(node.member(cluster.nodes[leaver_index].id())["state"], "left");
    }
}

#[test]
fn outage_of_200_ms_causes_no_failover() {
    on_several_networks(|rounds| check_short_outage(Duration::from_millis(200), rounds));
}

#[test]
fn outage_of_two_seconds_causes_no_failover() {
    on_several_networks(|rounds| check_short_outage(Duration::from_secs(2), rounds));
}

#[test]
fn outage_of_five_seconds_causes_no_failover() {
    on_several_networks(|rounds| check_short_outage(Duration::from_secs(5), rounds));
}

fn check_short_outage(outage: Duration, rounds: u32) {
    let Some(cluster) = Cluster::new(3, 0) else { return };
    cluster.run(&test_program("pupil", &[]), None);
    let processes_before = processes_of("pupil", &cluster.nodes);

    for round in 1..=rounds {
        let node = &cluster.nodes[host_index(&cluster)];

        node.unplug();
        hold(outage);
        node.plug();
        cluster.await_all();

        for node in &cluster.nodes {
            eventually("the agent answers as before", TIMEOUT, || responding_node(node));
            assert_eq!(node.agent("pupil")["restarts"], 0, "as {} sees it", node.name());
        }
        assert_eq!(processes_of("pupil", &cluster.nodes), processes_before, "after blip {round}");
    }
}

/// Distributes the rounds over independent networks that run in parallel.
fn on_several_networks(run_rounds: impl Fn(u32) + Sync) {
    let share = |network| (rounds() + network) / NETWORKS;
    assert_eq!((0..NETWORKS).map(share).sum::<u32>(), rounds(), "each round is on one network");
    thread::scope(|scope| {
        for rounds in (0..NETWORKS).map(share).filter(|rounds| *rounds > 0) {
            let run = &run_rounds;
            scope.spawn(move || run(rounds));
        }
    });
}

/// Returns the index of the agent's node.
fn host_index(cluster: &Cluster) -> usize {
    let (id, _) = eventually("the agent answers", TIMEOUT, || responding_node(&cluster.nodes[0]));
    cluster.index_of(&id)
}

/// Measures the time until every other node gets a response from the agent on a node other than
/// `victim_index`.
fn await_response_from_survivor(
    cluster: &Cluster,
    victim_index: usize,
    bound: Duration,
) -> Duration {
    let start = Instant::now();
    for (index, node) in
        cluster.nodes.iter().enumerate().filter(|(index, _)| *index != victim_index)
    {
        let what = format!("node {index} gets the agent's answer from a survivor");
        eventually(&what, bound.saturating_sub(start.elapsed()), || {
            responding_node(node).and_then(|responder| {
                if responder == cluster.nodes[victim_index].id() {
                    Err("the lost node".to_owned())
                } else {
                    Ok(())
                }
            })
        });
    }
    start.elapsed()
}

/// Calls the agent through `node`, and returns the id of the node that responds.
fn responding_node(node: &Node) -> Result<String, String> {
    let response = node.call("pupil", "where", CALL_TIMEOUT).map_err(|error| error.text)?;
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    assert_eq!(text(&response["value"]["COVEY_NODE"]), text(&response["node"]));
    Ok(text(&response["node"]))
}

/// Checks that exactly one process of the agent is left, and that it answers every running node.
fn assert_single_instance_serves_all(cluster: &Cluster) {
    let (process, _) =
        eventually("one process of the agent runs", TIMEOUT, || {
            match processes_of("pupil", &cluster.nodes).as_slice() {
                [process] => Ok(process.clone()),
                other => Err(format!("{other:?}")),
            }
        });
    for node in cluster.nodes.iter().filter(|node| node.is_running()) {
        let name = node.name();
        eventually(&format!("{name} is answered by that process"), TIMEOUT, || {
            let response = node.call("pupil", "where", CALL_TIMEOUT).map_err(|error| error.text)?;
            let is_from_process = response["value"]["pid"] == process.pid
                && response["node"] == process.node.as_str();
            if is_from_process { Ok(()) } else { Err(format!("{response}, and not {process:?}")) }
        });
        eventually(&format!("{name} names its node"), TIMEOUT, || {
            let reported_node = node.agent("pupil")["node"].clone();
            if reported_node == process.node.as_str() {
                Ok(())
            } else {
                Err(reported_node.to_string())
            }
        });
    }
    assert_eq!(processes_of("pupil", &cluster.nodes), [process], "it was replaced meanwhile");
}
