//! Spare of a web service whose computer falls silent.

use covey_cluster::{
    Cluster,
    api::{EventKind, PlacementReason, Witness},
    site,
};

#[test]
fn spare_answers_for_a_silent_computer_and_takes_over_without_a_restart() {
    let Some(cluster) = Cluster::with_router(3) else { return };
    cluster
        .nodes
        .iter()
        .for_each(|node| node.await_witness(Witness::Router));
    cluster.serve(site("photos"));
    let [lost, client, _] = &*cluster.nodes else {
        panic!("three nodes")
    };

    lost.unplug();

    let (status, responder) = client.http_get("photos").unwrap();
    assert_eq!(status, 200, "{responder}");
    let successor = &cluster.nodes[cluster.index_of(responder.parse().unwrap())];
    assert_ne!(successor.id(), lost.id());
    successor.await_running_on("photos", successor);
    successor.await_event("the start of the spare is recorded", |event| {
        matches!(event, EventKind::AgentPlaced { reason: PlacementReason::Spare, .. })
    });

    let mut starts = successor.agent_log("photos", "started as process");
    starts.retain(|line| line.node == Some(successor.id()));
    assert_eq!(starts.len(), 1, "{starts:?}");
}
