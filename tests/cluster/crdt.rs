//! CRDT counters and variables on real nodes and disks, without a majority.

use std::time::Duration;

use covey_cluster::{Cluster, Node, eventually};
use serde_json::{Value, json};

use crate::consensus::await_reachable_voters;

const TIMEOUT: Duration = Duration::from_secs(40);

/// An isolated node keeps counting, while its consensus requests are refused. After healing, no
/// acknowledged change is lost or duplicated, although the node was killed meanwhile.
#[test]
fn minority_keeps_counting_and_all_nodes_converge() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    let register_command = "variable register note [] --scope global --strategy union";
    cluster.nodes[0].cli_ok(&register_command.split(' ').collect::<Vec<_>>());
    eventually("all have the variable", TIMEOUT, || {
        check_value_on_all(&cluster, "note", &json!("[]"))
    });
    // Only the first node votes so far, so the test cuts off another one.
    cluster.lan.split(&[&[1, 2], &[3]]);
    eventually("the last node considers the others down", TIMEOUT, || {
        let alive = cluster.nodes[2].get("status.get", &json!({}))["nodes_alive"].clone();
        if alive == 1 { Ok(()) } else { Err(alive.to_string()) }
    });
    await_reachable_voters(&cluster.nodes[2], 0);

    for node in &cluster.nodes {
        for _ in 0..5 {
            node.cli_ok(&["counter", "add", "visits", "2", "--scope", "global"]);
        }
    }
    let consensus_add = json!({ "counter": "kept", "by": 1, "scope": "cluster" });
    let error = cluster.nodes[2].ask("counter.add", &consensus_add).unwrap_err();
    assert!(["no_quorum", "no_leader"].contains(&error.code.as_str()), "{}", error.code);
    cluster.nodes[0].cli_ok(&["variable", "set", "note", r#"["left"]"#]);
    cluster.nodes[2].cli_ok(&["variable", "set", "note", r#"["right"]"#]);
    cluster.nodes[2].kill();
    cluster.nodes[2].start();
    cluster.lan.heal();
    cluster.await_all();

    eventually("all nodes have the same sum", TIMEOUT, || {
        let sums: Vec<_> = cluster.nodes.iter().map(visits).collect();
        if sums.iter().all(|sum| sum == "30") { Ok(()) } else { Err(json!(sums).to_string()) }
    });
    let merged_value = json!(r#"["left","right"]"#);
    eventually("all merged the writes", TIMEOUT, || {
        check_value_on_all(&cluster, "note", &merged_value)
    });
    let view = cluster.nodes[1].get("coordination.get", &json!({}));
    assert_eq!(view["variables"][0]["writes"], 2);
    let wrong_scope_add = json!({ "counter": "visits", "by": 1, "scope": "cluster" });
    assert_eq!(
        cluster.nodes[1].ask("counter.add", &wrong_scope_add).unwrap_err().code,
        "coordination_rejected"
    );
}

#[test]
fn local_variable_survives_a_restart_and_is_not_replicated() {
    let Some(mut cluster) = Cluster::new(2, 0) else { return };
    let set_command = "variable set scratch mine --scope local";
    cluster.nodes[0].cli_ok(&set_command.split(' ').collect::<Vec<_>>());

    cluster.nodes[0].kill();
    cluster.nodes[0].start();
    cluster.await_all();

    assert_eq!(read_variable(&cluster.nodes[0], "scratch")["value"], "mine");
    assert_eq!(read_variable(&cluster.nodes[1], "scratch"), Value::Null);
}

fn visits(node: &Node) -> Value {
    node.get("counter.get", &json!({ "counter": "visits" }))["found"]["value"].clone()
}

fn read_variable(node: &Node, variable: &str) -> Value {
    node.get("variable.get", &json!({ "variable": variable }))["found"].clone()
}

fn check_value_on_all(cluster: &Cluster, variable: &str, value: &Value) -> Result<(), String> {
    let request = json!({ "variable": variable, "scope": "global" });
    let value_on = |node: &Node| node.get("variable.get", &request)["found"]["value"].clone();
    let values: Vec<_> = cluster.nodes.iter().map(value_on).collect();
    if values.iter().all(|node_value| node_value == value) {
        Ok(())
    } else {
        Err(json!(values).to_string())
    }
}
