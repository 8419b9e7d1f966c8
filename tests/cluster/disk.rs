//! Disk faults: the node reports the fault, the cluster continues, and the node recovers by itself.

use std::{fs, time::Duration};

use covey_cluster::{Cluster, Node, Volume, eventually};
use serde_json::{Value, json};

use crate::consensus::{
    await_full_voter_set, await_voters, group, increment_counter, read_counter,
};

const TIMEOUT: Duration = Duration::from_secs(30);
/// Time limit for a member to become a voter; the probation lasts 30 seconds.
const PROMOTION_TIMEOUT: Duration = Duration::from_secs(90);
/// Size of a node's volume, in MiB.
const SMALL_VOLUME_MIB: u32 = 64;
/// Size of a volume that the test does not fill, in MiB.
const LARGE_VOLUME_MIB: u32 = 256;

/// The disk of one of three voters is full. The node reports it and keeps running, and acknowledges
/// no write that it did not store. Once there is space, it resumes without a restart.
#[test]
fn full_disk_is_reported_and_recovers_when_space_is_freed() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    await_full_voter_set(&cluster);
    cluster.nodes[2].kill();
    let volume = Volume::under(&cluster.nodes[2], SMALL_VOLUME_MIB);
    cluster.nodes[2].start();
    cluster.await_all();
    await_voters(&cluster, 3);
    let [first, _, full_node] = cluster.nodes.as_slice() else { panic!("three nodes") };
    assert_eq!(increment_counter(full_node), Ok(1));
    let incarnation = full_node.member(full_node.id())["started"].clone();
    assert!(incarnation.is_u64(), "{incarnation}");

    volume.fill();
    for value in 2..=20 {
        assert_eq!(increment_counter(first), Ok(value), "the other nodes keep committing");
    }

    let (code, _) = eventually("a change is refused", TIMEOUT, || {
        match full_node.ask("node.label", &json!({ "labels": { "rack": "1" } })) {
            Err(error) => Ok(error.code),
            Ok(response) => Err(response.to_string()),
        }
    });
    assert_eq!(code, "read_only");
    eventually("the node reports the full disk", TIMEOUT, || check_problem(full_node, "disk_full"));
    eventually("another node reports whose disk is full", TIMEOUT, || {
        check_disk_state(first, full_node, "full")
    });
    assert_eq!(increment_counter(first), Ok(21));

    volume.free();
    eventually("the node accepts writes again", TIMEOUT, || {
        let status = full_node.get("status.get", &json!({}));
        let problems = status["problems"].to_string();
        if status["writable"] == true && !problems.contains("disk_full") {
            Ok(())
        } else {
            Err(status.to_string())
        }
    });
    eventually("the node has what the others committed", TIMEOUT, || {
        match read_counter(full_node) {
            Ok(21) => Ok(()),
            other => Err(format!("{other:?}")),
        }
    });
    assert_eq!(increment_counter(full_node), Ok(22));
    eventually("the other nodes see a healthy disk", TIMEOUT, || {
        check_disk_state(first, full_node, "healthy")
    });
    drop(full_node.get("node.label", &json!({ "labels": { "rack": "2" } })));
    assert_eq!(
        full_node.member(full_node.id())["started"],
        incarnation,
        "the node was not restarted"
    );
    assert_no_panic(full_node);
}

/// A bit is flipped in the Raft store of one of three voters. The store is quarantined
/// automatically and refilled by peers. The node votes again under a new Raft id.
#[test]
fn flipped_bit_in_one_raft_store_of_three_is_repaired_by_peers() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    await_full_voter_set(&cluster);
    for value in 1..=20 {
        assert_eq!(increment_counter(&cluster.nodes[0]), Ok(value));
    }
    cluster.nodes[2].kill();
    corrupt_raft_store(&cluster.nodes[2]);
    assert_eq!(increment_counter(&cluster.nodes[0]), Ok(21), "the other nodes keep committing");

    cluster.nodes[2].start();

    let repaired_node = &cluster.nodes[2];
    eventually("the node has the committed state", TIMEOUT, || match read_counter(repaired_node) {
        Ok(21) => Ok(()),
        other => Err(format!("{other:?}")),
    });
    eventually("another node has an event about the damage", TIMEOUT, || {
        let query = json!({ "kinds": ["store_quarantined"], "limit": 1 });
        let events = cluster.nodes[0].get("event.query", &query).to_string();
        if events.contains("-damaged-") { Ok(()) } else { Err(events) }
    });
    eventually("the node is a voter again", PROMOTION_TIMEOUT, || {
        let group = group(repaired_node);
        let is_voter = group["role"] == "voter" || group["role"] == "leader";
        if is_voter && group["members"].as_array().is_some_and(|members| members.len() == 3) {
            Ok(())
        } else {
            Err(group.to_string())
        }
    });
    eventually("the problem is no longer reported", TIMEOUT, || {
        match check_problem(repaired_node, "group_filling") {
            Ok(()) => Err("it is".to_owned()),
            Err(_) => Ok(()),
        }
    });
    assert_eq!(increment_counter(repaired_node), Ok(22));
    assert_no_panic(repaired_node);
}

/// The Raft store of a lone node is damaged. The node reports it and changes nothing. One command
/// starts a new, durable group.
#[test]
fn damaged_raft_store_of_a_lone_node_is_quarantined_by_one_command() {
    let Some(mut cluster) = Cluster::new(1, 0) else { return };
    let node = &mut cluster.nodes[0];
    eventually("it agrees", TIMEOUT, || increment_counter(node));
    node.kill();
    corrupt_raft_store(node);

    node.start();
    eventually("the node reports the damage", TIMEOUT, || check_problem(node, "group_damaged"));
    assert!(increment_counter(node).is_err());
    let output = node.cli_ok(&["coordination", "quarantine", "--yes"]);

    assert!(fs::exists(output["path"].as_str().unwrap()).unwrap(), "{output}");
    let first_value = eventually("a new Raft group commits", TIMEOUT, || increment_counter(node)).0;
    assert_eq!(first_value, 1, "the new Raft group starts empty");
    eventually("the problem is no longer reported", TIMEOUT, || {
        match check_problem(node, "group_damaged") {
            Ok(()) => Err("it is".to_owned()),
            Err(_) => Ok(()),
        }
    });
    node.kill();
    node.start();
    eventually("it lasts", TIMEOUT, || match read_counter(node) {
        Ok(1) => Ok(()),
        other => Err(format!("{other:?}")),
    });
    assert_no_panic(node);
}

/// A node with a read-only disk fails to start and names the reason. The others continue.
#[test]
fn read_only_disk_stops_the_start_with_its_reason() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    await_full_voter_set(&cluster);
    cluster.nodes[2].kill();
    let volume = Volume::under(&cluster.nodes[2], SMALL_VOLUME_MIB);
    volume.make_read_only();

    let start = cluster.nodes[2].cli(&["node"]);

    assert_eq!(start.code, Some(1), "{start:?}");
    assert!(start.stderr.to_lowercase().contains("read-only"), "{start:?}");
    assert_eq!(increment_counter(&cluster.nodes[0]), Ok(1));
}

/// The file system of a running node becomes read-only after an error. The node reports it, the
/// others continue, and no acknowledged write is lost.
#[test]
fn disk_that_becomes_read_only_is_reported_and_recovers() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    await_full_voter_set(&cluster);
    cluster.nodes[2].kill();
    let volume = Volume::read_only_after_error(&cluster.nodes[2], LARGE_VOLUME_MIB);
    cluster.nodes[2].start();
    cluster.await_all();
    await_voters(&cluster, 3);
    let [first, _, broken_node] = cluster.nodes.as_slice() else { panic!("three nodes") };
    assert_eq!(increment_counter(broken_node), Ok(1));

    volume.trigger_error();
    for value in 2..=20 {
        assert_eq!(increment_counter(first), Ok(value), "the other nodes keep committing");
    }

    let (code, _) = eventually("a change is refused", TIMEOUT, || {
        match broken_node.ask("node.label", &json!({ "labels": { "rack": "1" } })) {
            Err(error) => Ok(error.code),
            Ok(response) => Err(response.to_string()),
        }
    });
    assert_eq!(code, "read_only");
    eventually("the node reports the reason", TIMEOUT, || {
        check_problem(broken_node, "disk_read_only")
    });
    eventually("another node reports the problem, too", TIMEOUT, || {
        check_disk_state(first, broken_node, "read_only")
    });
    assert_eq!(increment_counter(first), Ok(21));
    assert_no_panic(broken_node);

    // Linux remounts the volume as writable only when no process uses it.
    cluster.nodes[2].kill();
    volume.remount();
    cluster.nodes[2].start();
    let repaired_node = &cluster.nodes[2];
    eventually("the node has what the others committed", TIMEOUT, || {
        match read_counter(repaired_node) {
            Ok(21) => Ok(()),
            other => Err(format!("{other:?}")),
        }
    });
    assert_eq!(increment_counter(repaired_node), Ok(22));
    drop(repaired_node.get("node.label", &json!({ "labels": { "rack": "2" } })));
    eventually("the other nodes see a healthy disk", TIMEOUT, || {
        check_disk_state(&cluster.nodes[0], repaired_node, "healthy")
    });
}

/// Checks that `node` sees the disk of `peer` in the state `disk`, and that `node` reports a
/// problem unless that state is healthy.
fn check_disk_state(node: &Node, peer: &Node, disk: &str) -> Result<(), String> {
    let row = node.member(peer.id());
    let has_problem = check_problem(node, "node_disk").is_ok();
    if row["disk"] == disk && has_problem == (disk != "healthy") {
        Ok(())
    } else {
        Err(row.to_string())
    }
}

/// Checks that a node has a problem of this kind.
fn check_problem(node: &Node, kind: &str) -> Result<(), String> {
    let status = node.get("status.get", &json!({}));
    let problems = status["problems"].as_array().cloned().unwrap_or_default();
    let has_kind = problems.iter().any(|problem: &Value| problem["kind"] == kind);
    if has_kind { Ok(()) } else { Err(status.to_string()) }
}

fn assert_no_panic(node: &Node) {
    let log = node.log();
    assert!(!log.contains("panicked"), "{log}");
}

/// Flips a bit in the first commit of each journal of the Raft store.
fn corrupt_raft_store(node: &Node) {
    for group in fs::read_dir(node.data().join("group")).unwrap() {
        let group = group.unwrap().path();
        for file in fs::read_dir(&group).into_iter().flatten() {
            let file = file.unwrap().path();
            if file.extension() == Some("jnl".as_ref()) {
                let mut bytes = fs::read(&file).unwrap();
                let end = bytes.windows(4).position(|window| window == b"FJL\x03").unwrap();
                bytes[end - 1] ^= 1;
                fs::write(file, bytes).unwrap();
            }
        }
    }
}
