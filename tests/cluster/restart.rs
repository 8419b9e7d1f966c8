//! Restart of a whole cluster after a power failure.

use covey_cluster::{
    Cluster, Node,
    api::{Builtin, EventKind, StopAgent},
    builtin, named, processes_of, start_all, test_program, until,
};

#[test]
fn cluster_that_lost_all_power_comes_back_as_it_was() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    cluster.run(test_program("pupil", &[]));
    cluster.nodes[1].start_agent(builtin("parked", Builtin::Echo));
    cluster.nodes[2].await_running("parked");
    cluster.nodes[2].request(&StopAgent { name: named("parked") });
    for node in &cluster.nodes {
        node.await_agent("parked", "is stopped", |agent| !agent.should_run);
    }
    let ids: Vec<_> = cluster.nodes.iter().map(|node| node.id()).collect();
    let epoch = processes_of("pupil", &cluster.nodes)[0].epoch;

    cluster.nodes.iter_mut().for_each(Node::kill);
    cluster.await_processes::<0>("pupil");
    start_all(&mut cluster.nodes);

    let ids_after_restart: Vec<_> = cluster.nodes.iter().map(|node| node.id()).collect();
    assert_eq!(ids_after_restart, ids);
    cluster.await_all();
    for node in &cluster.nodes {
        node.await_answer("pupil", "where");
        assert!(!node.agent("parked").should_run);
        assert_eq!(node.status().nodes_known, 3);
        until("the node has the earlier events", || {
            let admissions = node.events(|event| matches!(event, EventKind::MemberAdmitted { .. }));
            let starts =
                node.events(|event| matches!(event, EventKind::AgentStartRequested { .. }));
            admissions.len() >= 2 && starts.len() >= 2
        });
    }
    // Nodes that start at the same moment may each start the agent before they discover each other.
    let [survivor] = cluster.await_processes("pupil");
    assert!(survivor.epoch > epoch, "{survivor:?} is not a later instance than epoch {epoch}");
}
