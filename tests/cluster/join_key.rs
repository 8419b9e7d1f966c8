//! Unattended joining by a join key.

use std::{fs, time::Duration};

use covey_cluster::{Lan, Node, eventually};
use serde_json::{Value, json};

#[test]
fn nodes_with_one_join_key_become_one_cluster() {
    let Some(lan) = Lan::new(3) else { return };
    let folder = tempfile::tempdir().unwrap();
    let key = folder.path().join("key");
    fs::write(&key, "3f9a1c77e0b24d58\n").unwrap();
    let mut nodes =
        [(1, "a"), (2, "b"), (3, "c")].map(|(host, name)| Node::new(&lan, host, name, ""));

    for node in &mut nodes {
        node.launch_with(&["--join-key-file", key.to_str().unwrap()]);
    }
    nodes.iter_mut().for_each(Node::await_endpoint);
    // The nodes admit each other automatically, and refuse join requests meanwhile. `covey join`
    // must succeed both during that time and afterwards.
    let first_address = format!("{}:{}", Lan::address(1), Node::LOBBY_PORT);
    for _ in 0..2 {
        nodes[1].cli_ok(&["join", &first_address]);
    }

    let status_of = |node: &Node| node.get("status.get", &json!({}));
    eventually("all are in one cluster", Duration::from_secs(60), || {
        let statuses: Vec<Value> = nodes.iter().map(status_of).collect();
        let is_one_cluster = statuses.iter().all(|status| {
            status["nodes_alive"] == 3 && status["cluster"] == statuses[0]["cluster"]
        });
        if is_one_cluster { Ok(()) } else { Err(json!(statuses).to_string()) }
    });
    // After the loss of any node, another one can admit computers and recover the cluster.
    let mut roles = nodes.map(|node| status_of(&node)["role"].as_str().unwrap().to_owned());
    roles.sort();
    assert_eq!(roles, ["admin", "admin", "operator"]);
}

/// Without discovery, the typed address is all that the node has.
#[test]
fn join_succeeds_by_any_route_and_reports_existing_membership() {
    let Some(lan) = Lan::new(2) else { return };
    let settings = "join_key = \"3f9a1c77e0b24d58\"\nmdns = false";
    let mut nodes = [(1, "a"), (2, "b")].map(|(host, name)| Node::new(&lan, host, name, settings));
    nodes.iter_mut().for_each(Node::launch);
    nodes.iter_mut().for_each(Node::await_endpoint);
    let address = format!("{}:{}", Lan::address(1), Node::LOBBY_PORT);

    let first_join = nodes[1].cli(&["join", &address]);

    assert_eq!(first_join.code, Some(0), "{first_join:?}");
    assert!(!first_join.stderr.contains("already a member"), "{first_join:?}");
    let admin = nodes.iter().find(|node| node.cli_ok(&["status"])["role"] == "admin").unwrap();
    let invite = admin.cli_ok(&["node", "invite"]);
    for target in [&address, invite["link"].as_str().unwrap()] {
        let second_join = nodes[1].cli(&["join", target]);
        assert_eq!(second_join.code, Some(0), "{second_join:?}");
        assert!(second_join.stderr.contains("already a member"), "{second_join:?}");
    }
}

#[test]
fn node_with_another_join_key_stays_outside() {
    let Some(lan) = Lan::new(3) else { return };
    let key = |key: &str| format!("join_key = {key:?}");
    let shared_key = key("3f9a1c77e0b24d58");
    let mut nodes = [
        Node::new(&lan, 1, "a", &shared_key),
        Node::new(&lan, 2, "b", &shared_key),
        Node::new(&lan, 3, "stranger", &key("another-key-of-sixteen")),
    ];

    nodes.iter_mut().for_each(Node::launch);
    nodes.iter_mut().for_each(Node::await_endpoint);

    let status = |node: &Node| node.get("status.get", &json!({}));
    eventually("those with the key are members", Duration::from_secs(60), || {
        let alive_counts = (&status(&nodes[0])["nodes_alive"], &status(&nodes[1])["nodes_alive"]);
        if alive_counts == (&json!(2), &json!(2)) {
            Ok(())
        } else {
            Err(format!("{alive_counts:?}"))
        }
    });
    eventually("the stranger tried and was seen", Duration::from_secs(30), || {
        let pairing = nodes[2].get("pairing.get", &json!({}));
        let nearby_count = pairing["nearby"].as_array().map_or(0, Vec::len);
        if nearby_count == 2 { Ok(()) } else { Err(pairing.to_string()) }
    });
    assert_eq!(status(&nodes[2])["nodes_known"], 1);
    assert_eq!(status(&nodes[0])["nodes_known"], 2);
}
