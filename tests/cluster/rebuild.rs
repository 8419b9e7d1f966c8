//! Recovery of a node with a damaged database: one command, then replication from the other
//! members.

use std::fs;

use covey_cluster::{
    Cluster, Node, TIMEOUT,
    api::{CheckEvents, EventQuery, NodeId, ProblemKind, ReadCounter, ReplicationScope},
    append_event, await_eq, await_ok, eventually, field, get_counter, strings,
};
use serde_json::json;

/// Number of events, each a separate commit in the write-ahead log, and the minimum size of one.
const ORDERS: u64 = 30;
const FRAME: u64 = 4_096 + 24;

/// The founder's database is damaged. The node fails to start, and names the remedy. Afterwards it
/// is the same member, recovers all data from its peers, including its own events, and reuses no
/// number.
#[test]
fn damaged_database_of_a_member_is_filled_by_the_others() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    let [first, second, _] = cluster.nodes.as_slice() else {
        panic!("three nodes")
    };
    first.cli_ok(&["node", "label", "rack=7"]);
    first.cli_ok(&["start", "tally", "--builtin", "counter"]);
    first.cli_ok(&["coordination", "counter", "add", "visits", "2", "--scope", "global"]);
    first.cli_ok(&["event", "append", "shop.order", "{\"order\": 7}", "--replicated"]);
    await_visits(second, "2");
    let id = first.id();
    let status = first.status();
    let order = await_ok("the second has the event", || order_seq(second, id));
    cluster.nodes[0].kill();
    let database = cluster.nodes[0].data().join("covey.db");
    let damaged_bytes = corrupt(&database);

    let start = cluster.nodes[0].cli(&["node"]);
    assert_eq!(start.code, Some(1), "{start:?}");
    assert!(start.stderr.contains("covey node store quarantine"), "{start:?}");
    assert_eq!(fs::read(&database).unwrap(), damaged_bytes, "it is left alone");
    let quarantine_output = cluster.nodes[0].cli_ok(&["node", "store", "quarantine"]);
    assert!(field::<bool>(&quarantine_output, "/knows_cluster"));
    assert!(fs::exists(field::<String>(&quarantine_output, "/path")).unwrap());

    cluster.nodes[0].start();
    cluster.await_all();
    let [first, second, third] = cluster.nodes.as_slice() else {
        panic!("three nodes")
    };
    assert_eq!(first.id(), id);
    let new_status = first.status();
    assert_eq!((new_status.cluster, new_status.role), (status.cluster, status.role));
    assert_eq!(first.member(id).labels["rack"], "7");
    await_visits(first, "2");
    first.cli_ok(&["coordination", "counter", "add", "visits", "3", "--scope", "global"]);
    for node in &cluster.nodes {
        await_visits(node, "5");
    }
    assert!(first.agent("tally").should_run);
    await_ok("the node has its own events again", || order_seq(first, id).map(drop));
    let loss_seq = await_ok("the node reports the loss", || latest_seq(third, id, "events_lost"));
    assert!(loss_seq > order, "event {loss_seq} after {order}");
    for node in [first, second, third] {
        assert_eq!(order_seq(node, id), Ok(order), "{} keeps the event", node.name());
        let check = node.request(&CheckEvents {});
        assert!(check.faults.is_empty(), "{}: {check:?}", node.name());
    }
    first.await_reply(&append_event("shop.paid", None));
}

/// A disk lost the tail of its acknowledged writes, which looks like a crash. Peers reveal the
/// loss. The node fetches its events from them, and continues without a person.
#[test]
fn truncated_database_log_is_refilled_by_peers() {
    let Some(mut cluster) = Cluster::new(2, 0) else { return };
    let [first, second] = cluster.nodes.as_slice() else {
        panic!("two nodes")
    };
    let id = first.id();
    let recovery = first.data().join("recovery");
    let earlier_recovery = fs::read(&recovery).unwrap();
    for order in 1..=ORDERS {
        first.cli_ok(&["event", "append", "shop.order", &json!({ "order": order }).to_string()]);
    }
    let last_order = eventually("the other node has the last event", TIMEOUT, || {
        let last_order = order_seq(second, id)?;
        if order_seq(first, id) == Ok(last_order) {
            Ok(last_order)
        } else {
            Err(format!("event {last_order}"))
        }
    });
    cluster.nodes[0].kill();
    let log = cluster.nodes[0].data().join("covey.db-wal");
    truncate_by(&log, ORDERS * FRAME);
    // Restores the earlier recovery file, because a newer file would reveal the loss to the node
    // itself.
    fs::write(recovery, earlier_recovery).unwrap();

    cluster.nodes[0].start();

    let [first, second] = cluster.nodes.as_slice() else {
        panic!("two nodes")
    };
    await_eq("the node has its events again", || order_seq(first, id), Ok(last_order.0));
    await_ok("it accepts events", || first.try_request(&append_event("a.b", None)));
    let next = await_ok("the other node has the new event", || latest_seq(second, id, "a.b"));
    assert!(next > last_order.0);
    assert_eq!(order_seq(second, id), Ok(last_order.0), "acknowledged events keep their positions");
    first.await_no_problem(ProblemKind::DataDamaged);
}

/// A database that is intact or in use is not quarantined.
#[test]
fn intact_database_is_not_quarantined() {
    let Some(mut cluster) = Cluster::new(1, 0) else { return };
    let output = cluster.nodes[0].cli(&["node", "store", "quarantine"]);
    assert_eq!(output.code, Some(1), "{output:?}");
    assert!(output.stderr.contains("is used by another instance"), "{output:?}");

    cluster.nodes[0].kill();
    let output = cluster.nodes[0].cli(&["node", "store", "quarantine"]);

    assert_eq!(output.code, Some(1), "{output:?}");
    assert!(output.stderr.contains("not damaged"), "{output:?}");
    cluster.nodes[0].start();
}

/// A lone node keeps its identity and its cluster, and starts without data.
#[test]
fn lone_node_keeps_its_cluster_after_database_damage() {
    let Some(mut cluster) = Cluster::new(1, 0) else { return };
    let before = cluster.nodes[0].status();
    cluster.nodes[0].kill();
    let database = cluster.nodes[0].data().join("covey.db");
    corrupt(&database);
    cluster.nodes[0].cli_ok(&["node", "store", "quarantine"]);

    cluster.nodes[0].start();

    let after = cluster.nodes[0].status();
    assert_eq!((after.node, after.cluster), (before.node, before.cluster));
    cluster.nodes[0].cli_ok(&["start", "tally", "--builtin", "counter"]);
}

/// Overwrites every page of the database but the first, and returns the damaged content.
fn corrupt(database: &std::path::Path) -> Vec<u8> {
    let mut bytes = fs::read(database).unwrap();
    bytes[4_096..].fill(0x5a);
    fs::write(database, &bytes).unwrap();
    for suffix in ["-wal", "-shm"] {
        // Removes the side files that a killed node leaves behind; they may not exist.
        drop(fs::remove_file(format!("{}{suffix}", database.display())));
    }
    bytes
}

/// Truncates a file by the given number of bytes.
fn truncate_by(path: &std::path::Path, bytes: u64) {
    let file = fs::OpenOptions::new().write(true).open(path).unwrap();
    let length = file.metadata().unwrap().len();
    file.set_len(length.checked_sub(bytes).unwrap()).unwrap();
}

/// Waits until the global counter `visits` has the value `sum` on `node`.
fn await_visits(node: &Node, sum: &str) {
    let read = ReadCounter { scope: Some(ReplicationScope::Global), ..get_counter("visits") };
    await_eq("the node has the sum", || node.await_reply(&read).found.value, sum);
}

/// Returns the sequence number of the latest `shop.order` event from `origin`.
fn order_seq(node: &Node, origin: NodeId) -> Result<u64, String> {
    latest_seq(node, origin, "shop.order")
}

/// Returns the sequence number of the latest event of a kind from `origin`.
fn latest_seq(node: &Node, origin: NodeId, kind: &str) -> Result<u64, String> {
    let query =
        EventQuery { kinds: Some(strings(&[kind])), origin: Some(origin), ..EventQuery::default() };
    node.query_events(query)
        .first()
        .map(|event| event.seq)
        .ok_or_else(|| format!("no {kind}"))
}
