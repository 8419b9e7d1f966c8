//! Disk faults: the node reports the fault, the cluster continues, and the node recovers by itself.

use std::fs;

use covey_cluster::{
    Cluster, Node, TIMEOUT, Volume,
    api::{DiskState, ErrorCode, EventKind, GroupQuarantined, LabelNode, ProblemKind, RaftRole},
    await_eq, await_ok, await_some,
};

use crate::consensus::{increment_counter, read_counter};

/// Size of a node's volume, in MiB.
const SMALL_VOLUME_MIB: u32 = 64;
/// Size of a volume that the test does not fill, in MiB.
const LARGE_VOLUME_MIB: u32 = 256;

/// The disk of one of three voters is full. The node reports it and keeps running, and acknowledges
/// no write that it did not store. Once there is space, it resumes without a restart.
#[test]
fn full_disk_is_reported_and_recovers_when_space_is_freed() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    cluster.await_full_voter_set();
    cluster.nodes[2].kill();
    let volume = Volume::under(&cluster.nodes[2].data(), SMALL_VOLUME_MIB);
    cluster.nodes[2].start();
    cluster.await_all();
    cluster.await_voters(3);
    let [first, _, full_node] = cluster.nodes.as_slice() else {
        panic!("three nodes")
    };
    assert_eq!(increment_counter(full_node), Ok(1));
    let incarnation = full_node.member(full_node.id()).started.unwrap();

    volume.fill();
    for value in 2..=20 {
        assert_eq!(increment_counter(first), Ok(value), "the other nodes keep committing");
    }

    await_read_only(full_node);
    full_node.await_problem(ProblemKind::DiskFull);
    await_disk_state(first, full_node, DiskState::Full);
    assert_eq!(increment_counter(first), Ok(21));

    volume.free();
    full_node.await_status("it accepts writes again", |status| status.writable);
    full_node.await_no_problem(ProblemKind::DiskFull);
    await_eq("the node catches up", || read_counter(full_node), Ok(21));
    assert_eq!(increment_counter(full_node), Ok(22));
    await_disk_state(first, full_node, DiskState::Healthy);
    full_node.request(&label_rack("2"));
    assert_eq!(
        full_node.member(full_node.id()).started.unwrap(),
        incarnation,
        "the node was not restarted"
    );
    assert_no_panic(full_node);
}

/// Another program takes all free space before each start, after a clean stop and after a crash.
#[test]
fn lone_node_starts_and_runs_its_agents_on_a_full_disk() {
    let Some(mut cluster) = Cluster::new(1, 0) else { return };
    let node = &mut cluster.nodes[0];
    node.kill();
    // The copy to the volume would make the file sparse.
    fs::remove_file(node.data().join("reserve")).unwrap();
    let volume = Volume::under(&node.data(), LARGE_VOLUME_MIB);
    node.start();
    let mark = node.data().with_extension("mark");
    let script =
        format!("test -e notes || echo a > notes; touch {}; exec sleep 600", mark.display());
    node.cli_ok(&["start", "notes", "--keep-data", "--", "sh", "-c", &script]);
    await_some("the agent runs", || fs::remove_file(&mark).ok());
    node.cli_ok(&["node", "stop"]);
    node.await_exit(TIMEOUT);

    for _ in 0..2 {
        volume.fill();
        node.start();

        await_some("the agent runs again", || fs::remove_file(&mark).ok());
        node.kill();
    }
}

/// A bit is flipped in the Raft store of one of three voters. The store is quarantined
/// automatically and refilled by peers. The node votes again under a new Raft id.
#[test]
fn flipped_bit_in_one_raft_store_of_three_is_repaired_by_peers() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    cluster.await_full_voter_set();
    for value in 1..=20 {
        assert_eq!(increment_counter(&cluster.nodes[0]), Ok(value));
    }
    cluster.nodes[2].kill();
    corrupt_raft_store(&cluster.nodes[2]);
    assert_eq!(increment_counter(&cluster.nodes[0]), Ok(21), "the other nodes keep committing");

    cluster.nodes[2].start();

    let repaired_node = &cluster.nodes[2];
    await_eq("the node catches up", || read_counter(repaired_node), Ok(21));
    cluster.nodes[0].await_event(
        "the damage is recorded",
        |event| matches!(event, EventKind::StoreQuarantined { path } if path.contains("-damaged-")),
    );
    repaired_node.await_raft_group("it votes again", |group| {
        matches!(group.role, RaftRole::Voter | RaftRole::Leader) && group.members.len() == 3
    });
    repaired_node.await_no_problem(ProblemKind::DataDamaged);
    assert_eq!(increment_counter(repaired_node), Ok(22));
    assert_no_panic(repaired_node);
}

/// The Raft store of a lone node is damaged. The node reports it and changes nothing. One command
/// starts a new, durable group.
#[test]
fn damaged_raft_store_of_a_lone_node_is_quarantined_by_one_command() {
    let Some(mut cluster) = Cluster::new(1, 0) else { return };
    let node = &mut cluster.nodes[0];
    await_ok("it agrees", || increment_counter(node));
    node.kill();
    corrupt_raft_store(node);

    node.start();
    node.await_problem(ProblemKind::DataDamaged);
    assert!(increment_counter(node).is_err());
    let output: GroupQuarantined = node.cli_as(&["coordination", "quarantine", "--yes"]);

    assert!(fs::exists(&output.path).unwrap(), "{output:?}");
    let first_value = await_ok("a new Raft group commits", || increment_counter(node));
    assert_eq!(first_value, 1, "the new Raft group starts empty");
    node.await_no_problem(ProblemKind::DataDamaged);
    node.kill();
    node.start();
    await_eq("the new group lasts", || read_counter(node), Ok(1));
    assert_no_panic(node);
}

/// A node with a read-only disk fails to start and names the reason. The others continue.
#[test]
fn read_only_disk_stops_the_start_with_its_reason() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    cluster.await_full_voter_set();
    cluster.nodes[2].kill();
    let volume = Volume::under(&cluster.nodes[2].data(), SMALL_VOLUME_MIB);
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
    let Some(()) = covey_cluster::require_root() else {
        return;
    };
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    cluster.await_full_voter_set();
    cluster.nodes[2].kill();
    let volume = Volume::read_only_after_error(&cluster.nodes[2].data(), LARGE_VOLUME_MIB);
    cluster.nodes[2].start();
    cluster.await_all();
    cluster.await_voters(3);
    let [first, _, broken_node] = cluster.nodes.as_slice() else {
        panic!("three nodes")
    };
    assert_eq!(increment_counter(broken_node), Ok(1));

    volume.trigger_error();
    for value in 2..=20 {
        assert_eq!(increment_counter(first), Ok(value), "the other nodes keep committing");
    }

    await_read_only(broken_node);
    broken_node.await_problem(ProblemKind::DiskFailing);
    await_disk_state(first, broken_node, DiskState::ReadOnly);
    assert_eq!(increment_counter(first), Ok(21));
    assert_no_panic(broken_node);

    // Linux remounts the volume as writable only when no process uses it.
    cluster.nodes[2].kill();
    volume.remount();
    cluster.nodes[2].start();
    let repaired_node = &cluster.nodes[2];
    await_eq("the node catches up", || read_counter(repaired_node), Ok(21));
    assert_eq!(increment_counter(repaired_node), Ok(22));
    repaired_node.request(&label_rack("2"));
    await_disk_state(&cluster.nodes[0], repaired_node, DiskState::Healthy);
}

/// Waits until `node` sees the disk of `peer` in the state `disk`, and reports a problem unless that
/// state is healthy.
fn await_disk_state(node: &Node, peer: &Node, disk: DiskState) {
    await_eq("the state of the disk is known", || node.member(peer.id()).disk, disk);
    node.await_status("the problems match the disk", |status| {
        let kinds = [ProblemKind::DiskFull, ProblemKind::DiskFailing, ProblemKind::DataDamaged];
        let is_reported = status
            .all_problems()
            .any(|it| kinds.contains(&it.kind) && it.subject.node() == Some(peer.id()));
        is_reported != (disk == DiskState::Healthy)
    });
}

/// Waits until the node refuses a change, and checks the reason.
fn await_read_only(node: &Node) {
    let error = await_some("a change is refused", || node.try_request(&label_rack("1")).err());
    assert!(matches!(error.code, Some(ErrorCode::ReadOnly { .. })), "{error}");
}

fn label_rack(rack: &str) -> LabelNode {
    LabelNode { labels: [("rack".to_owned(), rack.to_owned())].into() }
}

fn assert_no_panic(node: &Node) {
    let log = node.log();
    assert!(!log.contains("panicked"), "{log}");
}

/// Flips a bit in the first record of each Raft store's log file.
fn corrupt_raft_store(node: &Node) {
    for group in fs::read_dir(node.data().join("group")).unwrap() {
        let log = group.unwrap().path().join("log");
        if let Ok(mut bytes) = fs::read(&log) {
            bytes[64] ^= 1;
            fs::write(log, bytes).unwrap();
        }
    }
}
