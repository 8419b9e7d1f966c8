//! Disk faults: the node reports the fault, the cluster continues, and the node recovers by itself.

use std::{fs, time::Duration};

use covey_cluster::{Cluster, Node, Volume, eventually};
use serde_json::{Value, json};

use crate::consensus::{add, await_full_voter_set, await_voters, group, read};

const PATIENCE: Duration = Duration::from_secs(30);
/// The probation before a member votes lasts 30 seconds.
const PROBATION: Duration = Duration::from_secs(90);
/// Size of a node's volume, in MiB.
const ROOM: u32 = 64;
/// Size of a volume that the test does not fill, in MiB.
const LARGE: u32 = 256;

/// The disk of one of three voters is full. The node reports it and keeps running, and acknowledges
/// no write that it did not store. Once there is space, it resumes without a restart.
#[test]
fn full_disk_is_reported_and_recovers_when_space_is_freed() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    await_full_voter_set(&cluster);
    cluster.nodes[2].kill();
    let volume = Volume::under(&cluster.nodes[2], ROOM);
    cluster.nodes[2].start();
    cluster.await_all();
    await_voters(&cluster, 3);
    let [first, _, full] = cluster.nodes.as_slice() else { panic!("three nodes") };
    assert_eq!(add(full), Ok(1));
    let incarnation = full.member(full.id())["started"].clone();
    assert!(incarnation.is_u64(), "{incarnation}");

    volume.fill();
    for value in 2..=20 {
        assert_eq!(add(first), Ok(value), "the others go on");
    }

    let refused = eventually("a change is refused", PATIENCE, || {
        match full.ask("node.label", &json!({ "labels": { "rack": "1" } })) {
            Err(refused) => Ok(refused.code),
            Ok(done) => Err(done.to_string()),
        }
    });
    assert_eq!(refused.0, "read_only");
    eventually("it says what is full", PATIENCE, || has(full, "disk_full"));
    eventually("another says whose disk is full", PATIENCE, || disk_of(first, full, "full"));
    assert_eq!(add(first), Ok(21));

    volume.free();
    eventually("it takes writes again", PATIENCE, || {
        let status = full.get("status.get", &json!({}));
        let problems = status["problems"].to_string();
        if status["writable"] == true && !problems.contains("disk_full") {
            Ok(())
        } else {
            Err(status.to_string())
        }
    });
    eventually("it has what the others agreed on", PATIENCE, || match read(full) {
        Ok(21) => Ok(()),
        other => Err(format!("{other:?}")),
    });
    assert_eq!(add(full), Ok(22));
    eventually("the others see it sound", PATIENCE, || disk_of(first, full, "healthy"));
    drop(full.get("node.label", &json!({ "labels": { "rack": "2" } })));
    assert_eq!(full.member(full.id())["started"], incarnation, "it was not restarted");
    no_panic(full);
}

/// A bit is flipped in the Raft store of one of three voters. The store is quarantined
/// automatically and refilled by peers. The node votes again under a new Raft id.
#[test]
fn flipped_bit_in_one_raft_store_of_three_is_repaired_by_peers() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    await_full_voter_set(&cluster);
    for value in 1..=20 {
        assert_eq!(add(&cluster.nodes[0]), Ok(value));
    }
    cluster.nodes[2].kill();
    corrupt(&cluster.nodes[2]);
    assert_eq!(add(&cluster.nodes[0]), Ok(21), "the others go on");

    cluster.nodes[2].start();

    let repaired = &cluster.nodes[2];
    eventually("it has what was agreed on", PATIENCE, || match read(repaired) {
        Ok(21) => Ok(()),
        other => Err(format!("{other:?}")),
    });
    eventually("an event tells of it, on another node", PATIENCE, || {
        let asked = json!({ "kinds": ["store_quarantined"], "limit": 1 });
        let events = cluster.nodes[0].get("event.query", &asked).to_string();
        if events.contains("-damaged-") { Ok(()) } else { Err(events) }
    });
    eventually("it votes again", PROBATION, || {
        let group = group(repaired);
        let votes = group["role"] == "voter" || group["role"] == "leader";
        if votes && group["members"].as_array().is_some_and(|members| members.len() == 3) {
            Ok(())
        } else {
            Err(group.to_string())
        }
    });
    eventually("nothing is said any more", PATIENCE, || match has(repaired, "group_filling") {
        Ok(()) => Err("it is".to_owned()),
        Err(_) => Ok(()),
    });
    assert_eq!(add(repaired), Ok(22));
    no_panic(repaired);
}

/// The Raft store of a lone node is damaged. The node reports it and changes nothing. One command
/// starts a new, durable group.
#[test]
fn damaged_raft_store_of_a_lone_node_is_quarantined_by_one_command() {
    let Some(mut cluster) = Cluster::new(1, 0) else { return };
    let last = &mut cluster.nodes[0];
    eventually("it agrees", PATIENCE, || add(last));
    last.kill();
    corrupt(last);

    last.start();
    eventually("it says what is damaged", PATIENCE, || has(last, "group_damaged"));
    assert!(add(last).is_err());
    let done = last.does(&["coordination", "quarantine", "--yes"]);

    assert!(fs::exists(done["path"].as_str().unwrap()).unwrap(), "{done}");
    let first = eventually("another group agrees", PATIENCE, || add(last)).0;
    assert_eq!(first, 1, "it begins with nothing");
    eventually("nothing is said any more", PATIENCE, || match has(last, "group_damaged") {
        Ok(()) => Err("it is".to_owned()),
        Err(_) => Ok(()),
    });
    last.kill();
    last.start();
    eventually("it lasts", PATIENCE, || match read(last) {
        Ok(1) => Ok(()),
        other => Err(format!("{other:?}")),
    });
    no_panic(last);
}

/// A node with a read-only disk fails to start and names the reason. The others continue.
#[test]
fn read_only_disk_stops_the_start_with_its_reason() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    await_full_voter_set(&cluster);
    cluster.nodes[2].kill();
    let volume = Volume::under(&cluster.nodes[2], ROOM);
    volume.make_read_only();

    let start = cluster.nodes[2].cli(&["node"]);

    assert_eq!(start.code, Some(1), "{start:?}");
    assert!(start.stderr.to_lowercase().contains("read-only"), "{start:?}");
    assert_eq!(add(&cluster.nodes[0]), Ok(1));
}

/// The file system of a running node becomes read-only after an error. The node reports it, the
/// others continue, and no acknowledged write is lost.
#[test]
fn disk_that_becomes_read_only_is_reported_and_recovers() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    await_full_voter_set(&cluster);
    cluster.nodes[2].kill();
    let volume = Volume::that_may_break(&cluster.nodes[2], LARGE);
    cluster.nodes[2].start();
    cluster.await_all();
    await_voters(&cluster, 3);
    let [first, _, broken] = cluster.nodes.as_slice() else { panic!("three nodes") };
    assert_eq!(add(broken), Ok(1));

    volume.trigger_error();
    for value in 2..=20 {
        assert_eq!(add(first), Ok(value), "the others go on");
    }

    let refused = eventually("a change is refused", PATIENCE, || {
        match broken.ask("node.label", &json!({ "labels": { "rack": "1" } })) {
            Err(refused) => Ok(refused.code),
            Ok(done) => Err(done.to_string()),
        }
    });
    assert_eq!(refused.0, "read_only");
    eventually("it says why", PATIENCE, || has(broken, "disk_read_only"));
    eventually("another says it, too", PATIENCE, || disk_of(first, broken, "read_only"));
    assert_eq!(add(first), Ok(21));
    no_panic(broken);

    // Linux remounts the volume as writable only when no process uses it.
    cluster.nodes[2].kill();
    volume.remount();
    cluster.nodes[2].start();
    let repaired = &cluster.nodes[2];
    eventually("it has what the others agreed on", PATIENCE, || match read(repaired) {
        Ok(21) => Ok(()),
        other => Err(format!("{other:?}")),
    });
    assert_eq!(add(repaired), Ok(22));
    drop(repaired.get("node.label", &json!({ "labels": { "rack": "2" } })));
    eventually("the others see it sound", PATIENCE, || {
        disk_of(&cluster.nodes[0], repaired, "healthy")
    });
}

/// Checks that `node` sees the disk of `other` in this state, and reports a problem if it is
/// faulty.
fn disk_of(node: &Node, other: &Node, disk: &str) -> Result<(), String> {
    let row = node.member(other.id());
    let reported = has(node, "node_disk").is_ok();
    if row["disk"] == disk && reported == (disk != "healthy") {
        Ok(())
    } else {
        Err(row.to_string())
    }
}

/// Checks that a node has a problem of this kind.
fn has(node: &Node, kind: &str) -> Result<(), String> {
    let status = node.get("status.get", &json!({}));
    let problems = status["problems"].as_array().cloned().unwrap_or_default();
    let there = problems.iter().any(|problem: &Value| problem["kind"] == kind);
    if there { Ok(()) } else { Err(status.to_string()) }
}

fn no_panic(node: &Node) {
    let log = node.log();
    assert!(!log.contains("panicked"), "{log}");
}

/// Flips a bit in the first commits of each journal of the group.
fn corrupt(node: &Node) {
    for group in fs::read_dir(node.data().join("group")).unwrap() {
        let group = group.unwrap().path();
        for file in fs::read_dir(&group).into_iter().flatten() {
            let file = file.unwrap().path();
            if file.extension() == Some("jnl".as_ref()) {
                let mut bytes = fs::read(&file).unwrap();
                let end = bytes.windows(4).position(|there| there == b"FJL\x03").unwrap();
                bytes[end - 1] ^= 1;
                fs::write(file, bytes).unwrap();
            }
        }
    }
}
