//! Effects of a lost node, a cut cable and a short outage on an agent.

use std::{thread, time::Duration};

use covey_cluster::{
    Cluster, TIMEOUT,
    api::{DownCause, EventKind, NodeId, NodeState},
    field, hold, processes_of, rounds, test_program,
};

/// Number of networks that run the rounds in parallel, since a round mostly waits.
const NETWORKS: u32 = 3;

#[test]
fn agent_of_a_killed_node_answers_elsewhere() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    cluster.run(test_program("pupil", &[]));

    for _ in 0..rounds() {
        let victim_index = cluster.host_index("pupil");

        cluster.nodes[victim_index].kill();
        await_answer_from_survivor(&cluster, victim_index);
        assert_single_instance_serves_all(&cluster);
        cluster.nodes[victim_index].start();
        cluster.await_all();
        assert_single_instance_serves_all(&cluster);
    }

    // The closed port reveals the death, so the survivors do not wait for a timeout.
    cluster.nodes[0].await_event("a refused connection is the cause", |event| {
        matches!(event, EventKind::MemberDown { cause: DownCause::Refused, .. })
    });
}

#[test]
fn agent_of_a_node_with_a_cut_cable_answers_elsewhere() {
    on_several_networks(run_cable_rounds);
}

fn run_cable_rounds(rounds: u32) {
    let Some(cluster) = Cluster::new(3, 0) else { return };
    cluster.run(test_program("pupil", &[]));

    for _ in 0..rounds {
        let victim_index = cluster.host_index("pupil");

        cluster.nodes[victim_index].unplug();
        await_answer_from_survivor(&cluster, victim_index);

        cluster.nodes[victim_index].plug();
        cluster.await_all();
        assert_single_instance_serves_all(&cluster);
    }
}

#[test]
fn agent_of_a_node_that_leaves_answers_from_another_node() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    cluster.run(test_program("pupil", &[]));
    let leaver_index = cluster.host_index("pupil");

    cluster.nodes[leaver_index].cli_ok(&["node", "stop"]);
    await_answer_from_survivor(&cluster, leaver_index);

    assert_eq!(cluster.nodes[leaver_index].await_exit(TIMEOUT), Some(0));
    assert_single_instance_serves_all(&cluster);
    for node in cluster.running() {
        node.await_member(&cluster.nodes[leaver_index], NodeState::Left);
    }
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
    cluster.run(test_program("pupil", &[]));
    let processes_before = processes_of("pupil", &cluster.nodes);

    for round in 1..=rounds {
        let node = &cluster.nodes[cluster.host_index("pupil")];

        node.unplug();
        hold(outage);
        node.plug();
        cluster.await_all();

        for node in &cluster.nodes {
            node.await_answer("pupil", "where");
            assert_eq!(node.agent("pupil").restarts, 0, "as {} sees it", node.name());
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

/// Waits until every other node gets an answer from the agent on a node other than `victim_index`.
fn await_answer_from_survivor(cluster: &Cluster, victim_index: usize) {
    let victim = cluster.nodes[victim_index].id();
    for node in cluster.nodes.iter().filter(|node| node.id() != victim) {
        let answer = node.await_answer_that("pupil", "where", |answer| answer.node != victim);
        assert_eq!(field::<NodeId>(&answer.value, "/COVEY_NODE"), answer.node);
    }
}

/// Checks that exactly one process of the agent is left, and that it answers every running node.
pub(crate) fn assert_single_instance_serves_all(cluster: &Cluster) {
    let [process] = cluster.await_processes("pupil");
    let host = &cluster.nodes[cluster.index_of(process.node)];

    for node in cluster.running() {
        node.await_answer_that("pupil", "where", |answer| {
            answer.node == process.node && field::<u32>(&answer.value, "/pid") == process.pid
        });
        node.await_running_on("pupil", host);
    }

    assert_eq!(processes_of("pupil", &cluster.nodes), [process], "it was replaced meanwhile");
}
