//! CRDT counters and variables on real nodes and disks, without a majority.

use covey_cluster::{
    Cluster, add_to_counter,
    api::{AddToCounter, ErrorCode, ReadVariable, ReplicationScope},
    await_eq, get_counter, get_variable,
};

/// An isolated node keeps counting, while its consensus requests are refused. After healing, no
/// acknowledged change is lost or duplicated, although the node was killed meanwhile.
#[test]
fn minority_keeps_counting_and_all_nodes_converge() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    let register_command = "coordination variable register note [] --scope global --strategy union";
    cluster.nodes[0].cli_ok(&register_command.split(' ').collect::<Vec<_>>());
    await_note(&cluster, "[]");
    // Only the first node votes so far, so the test cuts off another one.
    cluster.lan.split(&[&[1, 2], &[3]]);
    cluster.nodes[2].await_alive(1);
    cluster.nodes[2].await_reachable_voters(0);

    for node in &cluster.nodes {
        for _ in 0..5 {
            node.cli_ok(&["coordination", "counter", "add", "visits", "2", "--scope", "global"]);
        }
    }
    let error = cluster.nodes[2].try_request(&add_by_consensus("kept")).unwrap_err();
    assert!(error.is_no_quorum() || error.code == Some(ErrorCode::NoLeader), "{error}");
    cluster.nodes[0].cli_ok(&["coordination", "variable", "set", "note", r#"["left"]"#]);
    cluster.nodes[2].cli_ok(&["coordination", "variable", "set", "note", r#"["right"]"#]);
    cluster.nodes[2].kill();
    cluster.nodes[2].start();
    cluster.lan.heal();
    cluster.await_all();

    for node in &cluster.nodes {
        await_eq("the node has the sum", || node.request(&get_counter("visits")).found.value, "30");
    }
    await_note(&cluster, r#"["left","right"]"#);
    await_eq("both writes count", || cluster.nodes[1].coordination().variables[0].writes, 2);
    let error = cluster.nodes[1].try_request(&add_by_consensus("visits")).unwrap_err();
    assert!(matches!(error.code, Some(ErrorCode::CoordinationRejected { .. })), "{error}");
}

#[test]
fn local_variable_survives_a_restart_and_is_not_replicated() {
    let Some(mut cluster) = Cluster::new(2, 0) else { return };
    let set_command = "coordination variable set scratch mine --scope local";
    cluster.nodes[0].cli_ok(&set_command.split(' ').collect::<Vec<_>>());

    cluster.nodes[0].kill();
    cluster.nodes[0].start();
    cluster.await_all();

    let read = |index: usize| cluster.nodes[index].await_reply(&get_variable("scratch")).found;
    assert_eq!(read(0).unwrap().value.unwrap(), "mine");
    assert_eq!(read(1), None);
}

fn add_by_consensus(counter: &str) -> AddToCounter {
    AddToCounter { scope: Some(ReplicationScope::Cluster), ..add_to_counter(counter, 1) }
}

/// Waits until the global variable `note` has `value` on every node.
fn await_note(cluster: &Cluster, value: &str) {
    let read = ReadVariable { scope: Some(ReplicationScope::Global), ..get_variable("note") };
    for node in &cluster.nodes {
        await_eq(
            "the node has the note",
            || node.request(&read).found?.value,
            Some(value.to_owned()),
        );
    }
}
