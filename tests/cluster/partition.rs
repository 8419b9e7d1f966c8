//! Name claims on both sides of a partition, and their resolution after healing.

use covey_cluster::{
    Cluster, Node,
    api::{Lookup, NodeId, NodeState, PartitionClass},
    await_state, named, register_name, test_program,
};

use crate::failover::assert_single_instance_serves_all;

#[test]
fn name_claimed_on_both_sides_has_one_holder_after_healing() {
    let Some(cluster) = Cluster::new(3, 0) else { return };
    let [left, middle, right] = cluster.nodes.as_slice() else {
        panic!("three nodes")
    };
    cluster.run(test_program("pupil", &[]).class(PartitionClass::AnyPartition));

    cluster.lan.split(&[&[1], &[2, 3]]);
    for (node, peer) in [(left, right), (left, middle), (middle, left), (right, left)] {
        node.await_member(peer, NodeState::Down);
    }
    for node in [left, right] {
        assert_eq!(node.request(&register_name("printer")).outcomes, [None], "{}", node.name());
    }
    cluster.await_processes::<2>("pupil");
    let responders = [left, middle, right].map(|node| node.await_answer("pupil", "where").node);
    assert_eq!(responders[0], left.id(), "the left side answers from its own instance");
    assert_eq!(responders[1], responders[2], "the right side agrees");
    cluster.lan.heal();

    cluster.await_all();
    await_state(
        "all nodes report the same claimant as the holder",
        || [left, middle, right].map(|node| holder(node, "printer")),
        |holders| [left, right].iter().any(|node| *holders == [Some(node.id()); 3]),
    );
    assert_single_instance_serves_all(&cluster);
}

/// Returns the holder of a name as `node` sees it; `None` if the name is free.
fn holder(node: &Node, name: &str) -> Option<NodeId> {
    Some(node.request(&Lookup { name: named(name), linearizable: false })?.node)
}
