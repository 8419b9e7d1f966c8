//! Effects of a lost node, a cut cable and a short outage on an agent.

use std::{
    thread,
    time::{Duration, Instant},
};

use covey_cluster::{Cluster, Node, eventually, hold, processes_of, rounds, test_program};
use serde_json::Value;

/// A release build takes one second, as `cargo xtask bench` measures. The rest is a margin for
/// unoptimised code on a busy machine.
const KILL_BOUND: Duration = Duration::from_secs(5);
/// A silent node is declared dead after nine seconds without confirmations. Late timers triple
/// that, as on a machine shared by nine nodes, and the start takes two more seconds. `cargo xtask
/// bench` measures the case of a quiet machine: under eight seconds.
const CABLE_BOUND: Duration = Duration::from_secs(29);
/// Number of networks that run the rounds in parallel, since a round mostly waits.
const NETWORKS: u32 = 3;
/// Timeout of steps without a specific bound.
const PATIENCE: Duration = Duration::from_secs(30);
/// Timeout of one call while the test polls for a response.
const CALL: Duration = Duration::from_millis(500);

#[test]
fn agent_of_a_killed_node_answers_elsewhere() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    cluster.run(&test_program("pupil", &[]), None);

    for round in 1..=rounds() {
        let lost = place(&cluster);

        cluster.nodes[lost].kill();
        let took = answered_by_survivors(&cluster, lost, KILL_BOUND);

        println!("kill, round {round}: answers every survivor after {} ms", took.as_millis());
        one_answers_all(&cluster);
        cluster.nodes[lost].start();
        cluster.await_all();
        one_answers_all(&cluster);
    }
}

#[test]
fn agent_of_a_node_with_a_cut_cable_answers_elsewhere() {
    on_several_networks(cable_is_cut);
}

fn cable_is_cut(rounds: u32) {
    let Some(cluster) = Cluster::new(3, 0) else { return };
    cluster.run(&test_program("pupil", &[]), None);

    for round in 1..=rounds {
        let lost = place(&cluster);

        cluster.nodes[lost].unplug();
        let took = answered_by_survivors(&cluster, lost, CABLE_BOUND);

        println!("cable, round {round}: answers every survivor after {} ms", took.as_millis());
        cluster.nodes[lost].plug();
        cluster.await_all();
        one_answers_all(&cluster);
    }
}

#[test]
fn agent_of_a_node_that_leaves_answers_from_another_node() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    cluster.run(&test_program("pupil", &[]), None);
    let leaving = place(&cluster);

    cluster.nodes[leaving].does(&["node", "stop"]);
    let took = answered_by_survivors(&cluster, leaving, KILL_BOUND);

    println!("goodbye: answers every survivor after {} ms", took.as_millis());
    assert_eq!(cluster.nodes[leaving].ended(PATIENCE), Some(0));
    one_answers_all(&cluster);
    for node in cluster.nodes.iter().filter(|node| node.runs()) {
        assert_eq!(node.member(cluster.nodes[leaving].id())["state"], "left");
    }
}

#[test]
fn blip_of_a_fifth_of_a_second_moves_nothing() {
    on_several_networks(|rounds| blip_moves_nothing(Duration::from_millis(200), rounds));
}

#[test]
fn blip_of_two_seconds_moves_nothing() {
    on_several_networks(|rounds| blip_moves_nothing(Duration::from_secs(2), rounds));
}

#[test]
fn blip_of_five_seconds_moves_nothing() {
    on_several_networks(|rounds| blip_moves_nothing(Duration::from_secs(5), rounds));
}

fn blip_moves_nothing(blip: Duration, rounds: u32) {
    let Some(cluster) = Cluster::new(3, 0) else { return };
    cluster.run(&test_program("pupil", &[]), None);
    let before = processes_of("pupil", &cluster.nodes);

    for round in 1..=rounds {
        let node = &cluster.nodes[place(&cluster)];

        node.unplug();
        hold(blip);
        node.plug();
        cluster.await_all();

        for node in &cluster.nodes {
            eventually("the agent answers as before", PATIENCE, || answer(node));
            assert_eq!(node.agent("pupil")["restarts"], 0, "as {} sees it", node.name());
        }
        assert_eq!(processes_of("pupil", &cluster.nodes), before, "after blip {round}");
    }
}

/// Distributes the rounds over independent networks that run in parallel.
fn on_several_networks(rounds_on_one: impl Fn(u32) + Sync) {
    let share = |network| (rounds() + network) / NETWORKS;
    assert_eq!((0..NETWORKS).map(share).sum::<u32>(), rounds(), "each round is on one network");
    thread::scope(|scope| {
        for rounds in (0..NETWORKS).map(share).filter(|rounds| *rounds > 0) {
            let one = &rounds_on_one;
            scope.spawn(move || one(rounds));
        }
    });
}

/// Returns the index of the agent's node.
fn place(cluster: &Cluster) -> usize {
    let (id, _) = eventually("the agent answers", PATIENCE, || answer(&cluster.nodes[0]));
    cluster.place_of(&id)
}

/// Measures the time until every other node gets a response from the agent on a node other than
/// `lost`.
fn answered_by_survivors(cluster: &Cluster, lost: usize, bound: Duration) -> Duration {
    let start = Instant::now();
    for (place, node) in cluster.nodes.iter().enumerate().filter(|(place, _)| *place != lost) {
        let what = format!("node {place} hears the agent from a survivor");
        eventually(&what, bound.saturating_sub(start.elapsed()), || {
            answer(node).and_then(|from| {
                if from == cluster.nodes[lost].id() {
                    Err("the lost node".to_owned())
                } else {
                    Ok(())
                }
            })
        });
    }
    start.elapsed()
}

/// The node that answers a call of the agent from `node`.
fn answer(node: &Node) -> Result<String, String> {
    let answer = node.call("pupil", "where", CALL).map_err(|error| error.text)?;
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    assert_eq!(text(&answer["value"]["COVEY_NODE"]), text(&answer["node"]));
    Ok(text(&answer["node"]))
}

/// Checks that exactly one process of the agent is left, and that it answers every running node.
fn one_answers_all(cluster: &Cluster) {
    let (left, _) = eventually("one process of the agent runs", PATIENCE, || {
        match processes_of("pupil", &cluster.nodes).as_slice() {
            [left] => Ok(left.clone()),
            other => Err(format!("{other:?}")),
        }
    });
    for node in cluster.nodes.iter().filter(|node| node.runs()) {
        let name = node.name();
        eventually(&format!("{name} is answered by that process"), PATIENCE, || {
            let answer = node.call("pupil", "where", CALL).map_err(|error| error.text)?;
            let ours = answer["value"]["pid"] == left.pid && answer["node"] == left.node.as_str();
            if ours { Ok(()) } else { Err(format!("{answer}, and not {left:?}")) }
        });
        eventually(&format!("{name} names its node"), PATIENCE, || {
            let named = node.agent("pupil")["node"].clone();
            if named == left.node.as_str() { Ok(()) } else { Err(named.to_string()) }
        });
    }
    assert_eq!(processes_of("pupil", &cluster.nodes), [left], "it was replaced meanwhile");
}
