//! Name claims on both sides of a partition, and their resolution after healing.

use std::time::Duration;

use covey_cluster::{Cluster, Node, eventually, processes_of, test_program};
use serde_json::{Value, json};

const TIMEOUT: Duration = Duration::from_secs(40);

#[test]
fn name_claimed_on_both_sides_has_one_holder_after_healing() {
    let Some(cluster) = Cluster::new(3, 0) else { return };
    let [left, middle, right] = cluster.nodes.as_slice() else { panic!("three nodes") };
    let mut spec = test_program("pupil", &[]);
    spec["class"] = json!("any_partition");
    cluster.run(&spec, None);

    cluster.lan.split(&[&[1], &[2, 3]]);
    eventually("each side considers the other down", TIMEOUT, || {
        check_down(left, right)
            .and(check_down(left, middle))
            .and(check_down(middle, left))
            .and(check_down(right, left))
    });
    for node in [left, right] {
        let outcome = node.get("name.register", &json!({ "names": [{ "name": "printer" }] }));
        assert_eq!(outcome["outcomes"], json!([null]), "{}", node.name());
    }
    eventually("the agent runs on both sides", TIMEOUT, || {
        match processes_of("pupil", &cluster.nodes).as_slice() {
            [_, _] => Ok(()),
            other => Err(format!("{other:?}")),
        }
    });
    let responders = [left, middle, right].map(|node| {
        node.call("pupil", "where", TIMEOUT).unwrap()["node"].as_str().unwrap().to_owned()
    });
    assert_eq!(responders[0], left.id(), "the left side answers from its own instance");
    assert_eq!(responders[1], responders[2], "the right side agrees");
    cluster.lan.heal();

    cluster.await_all();
    let (holder, _) = eventually("all nodes report the same holder", TIMEOUT, || {
        let holders: Vec<_> = cluster.nodes.iter().map(|node| holder(node, "printer")).collect();
        let has_one_holder =
            !holders[0].is_null() && holders.iter().all(|holder| *holder == holders[0]);
        if has_one_holder { Ok(holders[0].clone()) } else { Err(json!(holders).to_string()) }
    });
    assert!(holder == left.id() || holder == right.id(), "{holder}");
    let (survivor, _) = eventually("one copy is left", TIMEOUT, || {
        match processes_of("pupil", &cluster.nodes).as_slice() {
            [process] => Ok(process.clone()),
            processes => Err(format!("{processes:?}")),
        }
    });
    for node in &cluster.nodes {
        let what = format!("{} gets an answer from the winner", node.name());
        eventually(&what, TIMEOUT, || {
            let response = node.call("pupil", "where", Duration::from_secs(1));
            let response = response.map_err(|error| error.text)?;
            let responder = (&response["node"], &response["value"]["pid"]);
            let winner = (&json!(survivor.node), &json!(survivor.pid));
            if responder == winner { Ok(()) } else { Err(response.to_string()) }
        });
        assert_eq!(node.agent("pupil")["node"], survivor.node.as_str());
    }
}

#[test]
fn name_claimed_first_stays_with_its_holder() {
    let Some(cluster) = Cluster::new(3, 0) else { return };
    let [left, middle, right] = cluster.nodes.as_slice() else { panic!("three nodes") };

    cluster.lan.split(&[&[1], &[2], &[3]]);
    eventually("all are alone", TIMEOUT, || {
        check_down(left, right).and(check_down(middle, left)).and(check_down(right, middle))
    });
    for node in [right, left, middle] {
        drop(node.get("name.register", &json!({ "names": [{ "name": "first" }] })));
    }
    cluster.lan.heal();

    cluster.await_all();
    for node in &cluster.nodes {
        eventually("the first one holds it", TIMEOUT, || {
            let holder = holder(node, "first");
            if holder == right.id() { Ok(()) } else { Err(holder.to_string()) }
        });
    }
}

fn check_down(node: &Node, peer: &Node) -> Result<(), String> {
    let row = node.member(peer.id());
    if row["state"] == "down" { Ok(()) } else { Err(format!("{}: {row}", node.name())) }
}

/// Returns the id of the name's holder as `node` sees it; null if the name is free.
fn holder(node: &Node, name: &str) -> Value {
    node.get("name.lookup", &json!({ "name": name }))["node"].clone()
}
