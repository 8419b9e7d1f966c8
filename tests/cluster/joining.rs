//! Merge of two clusters of one node: imported agents, archived state, and replayed data.

use covey_cluster::{
    AgentViewExt as _, Lan, Node,
    api::{Archive, ArchiveRow, Builtin, EventKind, JoinPlan, Replayed, VariableRead},
    await_state, builtin, get_counter, named, pair, start_all,
};

/// The host's Raft group continues. The entries of the guest's group are replayed or listed as
/// conflicts, and the guest's old log is kept.
#[test]
fn joiner_brings_its_agents_and_replays_what_the_cluster_lacks() {
    let Some(lan) = Lan::new(2) else { return };
    let mut nodes = [Node::new(&lan, 1, "host", ""), Node::new(&lan, 2, "guest", "")];
    start_all(&mut nodes);
    let [host, guest] = &nodes;
    for (node, label) in [(host, "host's"), (guest, "guest's")] {
        fill(node, label);
    }
    guest.await_cli(&["coordination", "counter", "add", "own", "3"]);
    guest.await_cli(&["coordination", "counter", "add", "merged", "4", "--scope", "global"]);
    guest.await_cli(&["coordination", "variable", "set", "alone", "kept", "--scope", "local"]);
    guest.start_agent(builtin("lone", Builtin::Counter));
    let old_cluster_id = guest.status().cluster.to_string();

    let plan: JoinPlan = guest.cli_as(&["join", "--dry-run"]);
    pair(guest, host);

    assert_eq!(plan.agents.names, ["lone", "shared"]);
    assert_eq!(plan.locals.names, ["alone"]);
    assert_eq!(plan.settings.names, ["locks.lease"]);
    assert_eq!(plan.locks.names, ["the lock door"]);
    assert_eq!(plan.decisions.names, ["who"]);
    assert_eq!(plan.counters.names, ["hits", "own", "merged"]);
    assert_eq!(plan.variables.names, ["mode"]);

    for node in &nodes {
        node.await_agent("shared", "runs in the host's version", |agent| {
            agent.is_running() && agent.capabilities == ["host"]
        });
        assert!(node.await_running("lone").capabilities.is_empty());
    }
    host.await_event("the conflict is reported", |event| {
        *event == EventKind::AgentConflicted { name: named("shared") }
    });
    assert!(guest.data().join("group").join(old_cluster_id).is_dir(), "the old log stays");
    assert_eq!(variable(guest, "alone"), "kept");

    let archives: Vec<ArchiveRow> = guest.cli_as(&["coordination", "archive"]);
    let id = archives[0].id.0.to_string();
    let archive: Archive = guest.cli_as(&["coordination", "archive", &id]);
    assert_eq!(archive.group.unwrap().locks[0].lock.name, named("door"));
    assert_eq!(archive.state.agents.len(), 2);

    guest.await_reply(&get_counter("hits"));
    // The first replay restores two counters; the second finds that both exist.
    for (expected_restored, existing_count) in [(["own", "merged"].as_slice(), 0), (&[], 2)] {
        let report: Replayed = guest.cli_as(&["coordination", "replay", &id]);
        let restored: Vec<_> = report.restored.iter().map(|item| item.name.as_str()).collect();
        let conflicts: Vec<_> = report.conflicts.iter().map(|item| item.name.as_str()).collect();
        assert_eq!(restored, expected_restored);
        assert_eq!(report.existing.len(), existing_count, "{report:?}");
        assert_eq!(conflicts, ["locks.lease", "hits", "mode", "who"]);
    }

    let values = ["hits", "own", "merged"].map(|counter| await_counter_value(host, counter));
    assert_eq!(values, ["1", "3", "4"], "the host's values stay, and missing ones are restored");
    assert_eq!(variable(host, "mode"), "host's");
}

/// Creates data that both clusters have under the same names.
fn fill(node: &Node, label: &str) {
    // 1 for "host's", and 2 for "guest's".
    let count = label.len() - "host's".len() + 1;
    node.await_cli(&["coordination", "counter", "add", "hits", &count.to_string()]);
    node.await_cli(&["coordination", "variable", "set", "mode", label]);
    node.await_cli(&["coordination", "decision", "propose", "who", label]);
    node.await_cli(&["coordination", "lock", "acquire", "door", "--lease", "10m"]);
    node.await_cli(&["setting", "set", &format!("locks.lease={}0s", count + 1)]);
    node.start_agent(builtin("shared", Builtin::Counter).capabilities(&[node.name()]));
}

fn variable(node: &Node, name: &str) -> String {
    node.cli_as::<VariableRead>(&["coordination", "variable", "get", name])
        .found
        .unwrap()
        .value
        .unwrap()
}

fn await_counter_value(node: &Node, counter: &str) -> String {
    let read = || node.await_reply(&get_counter(counter)).found.value;
    await_state("the counter has a value", read, |value| value != "0")
}
