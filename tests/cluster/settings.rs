//! Replication of settings to every node, across restarts, and queued changes without a majority.

use std::{
    fs,
    time::{Duration, Instant},
};

use covey_cluster::{Cluster, Node, eventually};
use serde_json::{Value, json};

use crate::consensus::{await_reachable_voters, await_voters, group, leader_of};

const TIMEOUT: Duration = Duration::from_secs(30);
/// Time within which a change reaches every node: one log entry and one poll on a busy machine.
const PROPAGATION_TIMEOUT: Duration = Duration::from_secs(2);

/// Changed settings, starting with `voters.probation`, apply on every node, also on one that was
/// down during the change.
#[test]
fn setting_applies_on_all_nodes_and_survives_a_restart() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    let started_at = Instant::now();
    set(&cluster.nodes[0], &["voters.probation=1s"]);
    await_voters(&cluster, 3);
    let elapsed = started_at.elapsed();
    // The default is 30 seconds.
    assert!(elapsed < Duration::from_secs(20), "three voters after {elapsed:?}");

    set(&cluster.nodes[1], &["locks.lease=90s", "logs.lines=20"]);

    for node in &cluster.nodes {
        let (_, elapsed) = eventually("it follows", PROPAGATION_TIMEOUT, || {
            check_setting(node, "locks.lease", "90s")
        });
        println!("{} follows after {} ms", node.name(), elapsed.as_millis());
    }
    let lock_key = json!({ "kind": "lock", "name": "door" });
    cluster.nodes[2].get("lease.acquire", &json!({ "lock": lock_key }));
    let (lease_ms, _) = eventually("the lock is seen to be held", PROPAGATION_TIMEOUT, || {
        let lock = cluster.nodes[2].get("coordination.get", &json!({}))["locks"][0].clone();
        lock["leases"][0]["lease_ms"].as_u64().ok_or_else(|| lock.to_string())
    });
    assert_eq!(lease_ms, 90_000);

    let down_index = (cluster.index_of(&leader_of(&cluster.nodes[0])) + 1) % 3;
    let up_index = (down_index + 1) % 3;
    cluster.nodes[down_index].kill();
    let name = cluster.nodes[down_index].name().to_owned();
    set(&cluster.nodes[up_index], &["locks.lease=45s"]);
    set(&cluster.nodes[up_index], &["logs.lines=30", "--node", &name]);
    cluster.nodes[down_index].start();
    let restarted_node = &cluster.nodes[down_index];
    eventually("the node has the change that it missed", TIMEOUT, || {
        check_setting(restarted_node, "locks.lease", "45s")
    });
    eventually("the node has its node-specific setting", TIMEOUT, || {
        check_setting(restarted_node, "logs.lines", "30")
    });
    check_setting(&cluster.nodes[up_index], "logs.lines", "20").unwrap();

    // Rolls back to the oldest version in the history; any node accepts the command.
    cluster.await_all();
    let versions = restarted_node.cli_ok(&["setting", "history"]);
    let target_version = versions
        .as_array()
        .and_then(|history| history.last())
        .map(|oldest| oldest["version"].clone());
    restarted_node.cli_ok(&["setting", "rollback", &target_version.unwrap().to_string()]);
    eventually("the change is undone on all nodes", PROPAGATION_TIMEOUT, || {
        check_setting(&cluster.nodes[0], "locks.lease", "30s")
    });
}

/// Tests `logs.lines`. The disk rejects lines, so a reader sees only those in memory.
#[test]
fn log_lines_in_memory_follow_the_setting() {
    let Some(cluster) = Cluster::new(1, 0) else { return };
    let node = &cluster.nodes[0];
    fs::write(node.data().join("logs"), "no folder").unwrap();
    let script = "for i in $(seq 60); do echo line $i >&2; done; exec cat > /dev/null";
    let runtime =
        json!({ "kind": "program", "stdio": "json_rpc", "command": ["sh", "-c", script] });
    node.get("agent.start", &json!({ "spec": { "name": "talker", "runtime": runtime } }));
    let lines = || {
        let page = node.get("agent.logs", &json!({ "name": "talker", "lines": 1_000 }));
        page["lines"].as_array().cloned().unwrap_or_default()
    };
    let lines_if_logged = |text: &str| {
        let lines = lines();
        if lines.iter().any(|line| line["text"] == text) { Ok(lines) } else { Err(String::new()) }
    };
    let (before, _) =
        eventually("the agent has logged its last line", TIMEOUT, || lines_if_logged("line 60"));
    assert!(before.len() >= 60, "{before:?}");

    set(node, &["logs.lines=15"]);

    eventually("fifteen are left", PROPAGATION_TIMEOUT, || {
        let lines = lines();
        if lines.len() == 15 { Ok(()) } else { Err(format!("{} lines", lines.len())) }
    });
}

/// Without a majority, changes are queued on the node that received them, and later applied in
/// order.
#[test]
fn change_without_a_majority_waits_and_is_made_in_order() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    set(&cluster.nodes[0], &["voters.probation=1s"]);
    await_voters(&cluster, 3);
    cluster.nodes[1].kill();
    cluster.nodes[2].kill();
    let survivor = &cluster.nodes[0];
    await_reachable_voters(survivor, 1);

    let change = |value: &str| json!({ "changes": [{ "key": "locks.lease", "value": value }] });
    let error = survivor.ask("setting.change", &change("10s")).unwrap_err();
    for value in ["1m", "2m", "3m"] {
        survivor.cli_ok(&["setting", "set", &format!("locks.lease={value}"), "--queue"]);
    }
    let pending_changes = survivor.get("setting.list", &json!({}))["pending"].clone();
    let id = pending_changes[1]["id"].as_str().unwrap();
    survivor.cli_ok(&["setting", "withdraw", id]);

    assert_eq!(error.code, "no_quorum");
    assert_eq!(pending_changes.as_array().map(Vec::len), Some(3), "{pending_changes}");
    check_setting(survivor, "locks.lease", "30s").unwrap();
    // Queued changes survive a restart of the node.
    cluster.nodes[0].kill();
    cluster.nodes[0].start();
    cluster.nodes[1].start();
    let survivor = &cluster.nodes[0];
    // Each node applies the log at its own pace, so both are awaited.
    for node in &cluster.nodes[..2] {
        eventually("the last one counts", TIMEOUT, || check_setting(node, "locks.lease", "3m"));
    }
    let versions = survivor.get("setting.history", &json!({}));
    let leases =
        versions.as_array().into_iter().flatten().flat_map(|version| {
            version["edits"].as_array().cloned().unwrap_or_default().into_iter()
        });
    let leases: Vec<Value> = leases
        .filter(|edit| edit["key"] == "locks.lease")
        .map(|edit| edit["new"].clone())
        .collect();
    assert_eq!(leases, ["1m", "3m"]);
    let kinds = ["settings_queued", "settings_dropped", "setting_changed"];
    let (counts, _) = eventually("the outcomes are recorded as events", TIMEOUT, || {
        let count = |kind| {
            let page = survivor.get("event.query", &json!({ "kinds": [kind] }));
            page["events"].as_array().map_or(0, Vec::len)
        };
        let counts = kinds.map(count);
        if counts[2] == 3 { Ok(counts) } else { Err(format!("{counts:?}")) }
    });
    assert_eq!(counts, [3, 1, 3]);
    assert_eq!(survivor.get("setting.list", &json!({}))["pending"], json!([]));
}

/// A voter that stays down for `voters.absence` is replaced by a learner, and not sooner.
#[test]
fn lost_voter_is_replaced_after_the_configured_time() {
    let Some(mut cluster) = Cluster::new(4, 0) else { return };
    set(&cluster.nodes[0], &["voters.probation=1s", "voters.absence=10s"]);
    await_voters(&cluster, 3);
    let is_voter = |node: &Node, id: &str| {
        let group = group(node);
        let members = group["members"].as_array().cloned().unwrap_or_default();
        members.iter().any(|member| member["node"] == id && member["role"] != "learner")
    };
    let leader = leader_of(&cluster.nodes[0]);
    let observer = &cluster.nodes[cluster.index_of(&leader)];
    let lost =
        cluster.nodes.iter().find(|node| node.id() != leader && is_voter(observer, node.id()));
    let lost = cluster.index_of(lost.unwrap().id());
    let spare = cluster.nodes.iter().find(|node| !is_voter(observer, node.id())).unwrap();
    let spare = spare.id().to_owned();
    let observer = cluster.index_of(&leader);

    cluster.nodes[lost].kill();

    // The default is one minute.
    let timeout = Duration::from_secs(30);
    let (_, elapsed) = eventually("the spare votes", timeout, || {
        if is_voter(&cluster.nodes[observer], &spare) { Ok(()) } else { Err("not yet".to_owned()) }
    });
    println!("the spare votes {} ms after the kill", elapsed.as_millis());
    assert!(elapsed > Duration::from_secs(9), "{elapsed:?} is sooner than ten seconds");
}

/// Changes settings by the command line, once the Raft group is ready.
fn set(node: &Node, arguments: &[&str]) {
    let command: Vec<&str> = ["setting", "set"].iter().chain(arguments).copied().collect();
    eventually("the Raft group commits", TIMEOUT, || {
        let output = node.cli(&command);
        if output.code == Some(0) { Ok(()) } else { Err(format!("{output:#?}")) }
    });
}

/// Checks that the setting `key` has `value` on `node`.
fn check_setting(node: &Node, key: &str, value: &str) -> Result<(), String> {
    let list = node.get("setting.list", &json!({}));
    let setting = list["settings"].as_array().into_iter().flatten().find(|row| row["key"] == key);
    let setting = setting.cloned().unwrap_or_default();
    if setting["value"] == value { Ok(()) } else { Err(setting.to_string()) }
}
