//! Replication of settings to every node, across restarts, and queued changes without a majority.

use std::{
    fs,
    time::{Duration, Instant},
};

use covey_cluster::{
    Cluster, Node, TestAgent, acquire_lock,
    api::{
        ErrorCode, EventKind, ListSettingVersions, ListSettings, NodeId, RaftRole,
        SettingsVersionView,
    },
    await_eq, await_some, eventually,
};

/// Changed settings, starting with `voters.probation`, apply on every node, also on one that was
/// down during the change.
#[test]
fn setting_applies_on_all_nodes_and_survives_a_restart() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    cluster.await_full_voter_set();

    cluster.nodes[1].configure(&["locks.lease=90s", "logs.lines=20"]);

    for node in &cluster.nodes {
        node.await_setting("locks.lease", "90s");
    }
    cluster.nodes[2].request(&acquire_lock("door"));
    let lock = await_some("the lock is held", || cluster.nodes[2].coordination().locks.pop());
    assert_eq!(lock.leases[0].lease_ms, 90_000);

    let down_index = (cluster.leader_index() + 1) % 3;
    let up_index = (down_index + 1) % 3;
    cluster.nodes[down_index].kill();
    let name = cluster.nodes[down_index].name().to_owned();
    cluster.nodes[up_index].configure(&["locks.lease=45s"]);
    cluster.nodes[up_index].configure(&["logs.lines=30", "--node", &name]);
    cluster.nodes[down_index].start();
    let restarted_node = &cluster.nodes[down_index];
    restarted_node.await_setting("locks.lease", "45s");
    restarted_node.await_setting("logs.lines", "30");
    assert_eq!(cluster.nodes[up_index].setting("logs.lines"), "20");

    // Rolls back to the oldest version in the history; any node accepts the command.
    cluster.await_all();
    let versions: Vec<SettingsVersionView> = restarted_node.cli_as(&["setting", "history"]);
    restarted_node.cli_ok(&["setting", "rollback", &versions.last().unwrap().version.to_string()]);
    for node in &cluster.nodes {
        node.await_setting("locks.lease", "30s");
    }
}

/// Tests `logs.lines`. The disk rejects lines, so a reader sees only those in memory.
#[test]
fn log_lines_in_memory_follow_the_setting() {
    let Some(cluster) = Cluster::new(1, 0) else { return };
    let node = &cluster.nodes[0];
    fs::write(node.data().join("logs"), "no folder").unwrap();
    let script = "for i in $(seq 60); do echo line $i >&2; done; exec cat > /dev/null";
    node.start_agent(TestAgent::program("talker", &["sh", "-c", script]).json_rpc());
    node.await_log_line("talker", "line 60");
    let before = node.agent_log("talker", "");
    assert!(before.len() >= 60, "{before:?}");

    node.configure(&["logs.lines=15"]);

    await_eq("fifteen lines are left", || node.agent_log("talker", "").len(), 15);
}

/// Without a majority, changes are queued on the node that received them, and later applied in
/// order.
#[test]
fn change_without_a_majority_waits_and_is_made_in_order() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    cluster.await_full_voter_set();
    cluster.nodes[1].kill();
    cluster.nodes[2].kill();
    let survivor = &cluster.nodes[0];
    survivor.await_reachable_voters(1);

    let refusal = survivor.cli(&["setting", "set", "locks.lease=10s"]).refusal();
    for value in ["1m", "2m", "3m"] {
        survivor.cli_ok(&["setting", "set", &format!("locks.lease={value}"), "--queue"]);
    }
    let pending_changes = survivor.request(&ListSettings {}).pending;
    survivor.cli_ok(&["setting", "withdraw", &pending_changes[1].id]);

    assert!(matches!(refusal, ErrorCode::NoQuorum { .. }), "{refusal:?}");
    assert_eq!(pending_changes.len(), 3, "{pending_changes:?}");
    assert_eq!(survivor.setting("locks.lease"), "30s");
    // Queued changes survive a restart of the node.
    cluster.nodes[0].kill();
    cluster.nodes[0].start();
    cluster.nodes[1].start();
    let survivor = &cluster.nodes[0];
    // Each node applies the log at its own pace, so both are awaited.
    for node in &cluster.nodes[..2] {
        node.await_setting("locks.lease", "3m");
    }
    let versions = survivor.request(&ListSettingVersions::default());
    let edits = versions.into_iter().flat_map(|version| version.edits);
    let leases: Vec<String> = edits
        .filter(|edit| edit.key.as_str() == "locks.lease")
        .map(|edit| edit.new.unwrap())
        .collect();
    assert_eq!(leases, ["1m", "3m"]);
    let counts = || {
        [
            survivor
                .events(|event| matches!(event, EventKind::SettingsQueued { .. }))
                .len(),
            survivor
                .events(|event| matches!(event, EventKind::SettingsDropped { .. }))
                .len(),
            survivor
                .events(|event| matches!(event, EventKind::SettingChanged { .. }))
                .len(),
        ]
    };
    await_eq("the outcomes are recorded as events", counts, [3, 1, 3]);
    await_eq("the queue is empty", || survivor.request(&ListSettings {}).pending, []);
}

/// A voter that stays down for `voters.absence` is replaced by a learner, and not sooner.
#[test]
fn lost_voter_is_replaced_after_the_configured_time() {
    let Some(mut cluster) = Cluster::new(4, 0) else { return };
    cluster.nodes[0].configure(&["voters.probation=1s", "voters.absence=10s"]);
    cluster.await_voters(3);
    let is_voter = |node: &Node, id: NodeId| {
        let members = node.raft_group().members;
        members
            .iter()
            .any(|member| member.node == id && member.role != RaftRole::Learner)
    };
    let leader = cluster.nodes[0].await_leader();
    let observer = &cluster.nodes[cluster.index_of(leader)];
    let lost = cluster
        .nodes
        .iter()
        .find(|node| node.id() != leader && is_voter(observer, node.id()));
    let lost = cluster.index_of(lost.unwrap().id());
    let spare = cluster
        .nodes
        .iter()
        .find(|node| !is_voter(observer, node.id()))
        .unwrap();
    let spare = spare.id();
    let observer = cluster.index_of(leader);

    let killed_at = Instant::now();
    cluster.nodes[lost].kill();

    // The wait ends before the default of a minute, which would hide an ignored setting.
    eventually("the spare votes", Duration::from_secs(55), || {
        if is_voter(&cluster.nodes[observer], spare) {
            Ok(())
        } else {
            Err("not yet".to_owned())
        }
    });
    let elapsed = killed_at.elapsed();
    assert!(elapsed > Duration::from_secs(9), "{elapsed:?} is sooner than ten seconds");
}
