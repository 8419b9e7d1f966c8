//! Failover of a frozen node that resumes later.

use std::time::Duration;

use covey_cluster::{Cluster, eventually, processes_of, test_program};

/// Time limit of a takeover: seven seconds of silence, about doubled for a busy machine.
const TAKEOVER_TIMEOUT: Duration = Duration::from_secs(13);
const TIMEOUT: Duration = Duration::from_secs(30);

#[test]
fn frozen_node_is_replaced_and_its_instance_stops_when_it_resumes() {
    let Some(cluster) = Cluster::new(3, 0) else { return };
    let [first, second, third] = cluster.nodes.as_slice() else { panic!("three nodes") };
    cluster.run(&test_program("pupil", &[]), None);
    drop(first.get("agent.move", &serde_json::json!({ "name": "pupil", "to": third.id() })));
    // All nodes must know the instance on the third node before the preference is removed.
    // Otherwise a node might start a second instance.
    for (index, node) in cluster.nodes.iter().enumerate() {
        eventually(&format!("{} gets an answer from the third node", node.name()), TIMEOUT, || {
            check_responder(&cluster, index, third.id())
        });
    }
    drop(first.get("agent.move", &serde_json::json!({ "name": "pupil", "to": null })));
    let stale_processes = processes_of("pupil", &cluster.nodes);

    third.freeze();
    for (index, node) in [(0, first), (1, second)] {
        eventually(
            &format!("{} gets an answer from another node", node.name()),
            TAKEOVER_TIMEOUT,
            || match check_responder(&cluster, index, third.id()) {
                Ok(()) => Err("the frozen node answered".to_owned()),
                Err(responder_or_error)
                    if [first.id(), second.id()].contains(&responder_or_error.as_str()) =>
                {
                    Ok(())
                }
                Err(responder_or_error) => Err(responder_or_error),
            },
        );
    }
    assert_eq!(processes_of("pupil", &cluster.nodes).len(), 2, "the frozen copy and its successor");
    third.thaw();

    cluster.await_all();
    let (remaining_process, _) = eventually("one copy is left", TIMEOUT, || {
        match processes_of("pupil", &cluster.nodes).as_slice() {
            [process] => Ok(process.clone()),
            processes => Err(format!("{processes:?}")),
        }
    });
    assert!(
        !stale_processes.contains(&remaining_process),
        "the stale copy won: {remaining_process:?}"
    );
    for node in &cluster.nodes {
        assert_eq!(
            node.agent("pupil")["node"],
            remaining_process.node.as_str(),
            "as {} sees it",
            node.name()
        );
    }
}

/// Checks that the agent answers the node at `index` from the node `id`. The error names the actual
/// node, or the failure.
fn check_responder(cluster: &Cluster, index: usize, id: &str) -> Result<(), String> {
    let response = cluster.nodes[index].call("pupil", "where", Duration::from_millis(500));
    let response = response.map_err(|error| error.text)?;
    let responder = response["node"].as_str().unwrap();
    if responder == id { Ok(()) } else { Err(responder.to_owned()) }
}
