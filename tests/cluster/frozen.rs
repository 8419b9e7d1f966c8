//! Failover of a frozen node that resumes later.

use covey_cluster::{Cluster, move_agent, processes_of, test_program};

use crate::failover::assert_single_instance_serves_all;

#[test]
fn frozen_node_is_replaced_and_its_instance_stops_when_it_resumes() {
    let Some(cluster) = Cluster::new(3, 0) else { return };
    let [first, second, third] = cluster.nodes.as_slice() else {
        panic!("three nodes")
    };
    cluster.run(test_program("pupil", &[]));
    first.request(&move_agent("pupil", Some(third)));
    // All nodes must know the instance on the third node before the preference is removed.
    // Otherwise a node might start a second instance.
    for node in &cluster.nodes {
        node.await_answer_that("pupil", "where", |answer| answer.node == third.id());
    }
    first.request(&move_agent("pupil", None));
    let [stale_process] = cluster.await_processes("pupil");

    third.freeze();
    for node in [first, second] {
        node.await_answer_that("pupil", "where", |answer| answer.node != third.id());
    }
    assert_eq!(processes_of("pupil", &cluster.nodes).len(), 2, "the frozen copy and its successor");
    third.thaw();

    cluster.await_all();
    assert_ne!(cluster.await_processes("pupil"), [stale_process], "the stale copy won");
    assert_single_instance_serves_all(&cluster);
}
