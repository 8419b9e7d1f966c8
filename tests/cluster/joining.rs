//! Merge of two clusters of one node: imported agents, archived state, and replayed data.

use std::time::Duration;

use covey_cluster::{Lan, Node, eventually, pair};
use serde_json::{Value, json};

const TIMEOUT: Duration = Duration::from_secs(40);

/// The host's Raft group continues. The entries of the guest's group are replayed or listed as
/// conflicts, and the guest's old log is kept.
#[test]
fn joiner_brings_its_agents_and_replays_what_the_cluster_lacks() {
    let Some(lan) = Lan::new(2) else { return };
    let mut nodes = [Node::new(&lan, 1, "host", ""), Node::new(&lan, 2, "guest", "")];
    nodes.iter_mut().for_each(Node::launch);
    nodes.iter_mut().for_each(Node::await_endpoint);
    let [host, guest] = &nodes;
    for (node, label) in [(host, "host's"), (guest, "guest's")] {
        fill(node, label);
    }
    retry_cli(guest, &["counter", "add", "own", "3"]);
    retry_cli(guest, &["counter", "add", "merged", "4", "--scope", "global"]);
    retry_cli(guest, &["variable", "set", "alone", "kept", "--scope", "local"]);
    let lone_spec = json!({ "name": "lone", "runtime": { "kind": "builtin", "agent": "counter" } });
    guest.get("agent.start", &json!({ "spec": lone_spec }));
    let old_cluster_id =
        guest.get("status.get", &json!({}))["cluster"].as_str().unwrap().to_owned();

    let plan = guest.cli_ok(&["join", "--plan"]);
    pair(guest, host);

    let names = |category: &str| plan[category]["names"].clone();
    assert_eq!(names("agents"), json!(["lone", "shared"]), "{plan}");
    assert_eq!((names("locals"), names("settings")), (json!(["alone"]), json!(["locks.lease"])));
    assert_eq!((names("locks"), names("decisions")), (json!(["the lock door"]), json!(["who"])));
    assert_eq!(
        (names("counters"), names("variables")),
        (json!(["hits", "own", "merged"]), json!(["mode"]),)
    );
    eventually("both nodes have the same agents", TIMEOUT, || check_merged_agents(&nodes));
    eventually("the conflict is reported", TIMEOUT, || {
        let query = json!({ "kinds": ["agent_conflicted"] });
        let events = host.get("event.query", &query)["events"].clone();
        if events[0]["payload"]["name"] == "shared" { Ok(()) } else { Err(events.to_string()) }
    });
    assert!(guest.data().join("group").join(old_cluster_id).is_dir(), "the old log stays");
    assert_eq!(guest.cli_ok(&["variable", "get", "alone"])["found"]["value"], "kept");

    let archives = guest.cli_ok(&["coordination", "archive"]);
    let id = archives[0]["id"].to_string();
    let archive = guest.cli_ok(&["coordination", "archive", &id]);
    assert_eq!(archive["group"]["locks"][0]["lock"]["name"], "door", "{archive}");
    assert_eq!(archive["state"]["agents"].as_array().map(Vec::len), Some(2));
    eventually("the Raft group has admitted the node", TIMEOUT, || {
        guest.ask("counter.get", &json!({ "counter": "hits" })).map_err(|error| error.text)
    });
    // The first replay restores two counters; the second finds that both exist.
    for (expected_restored, existing_count) in [(["own", "merged"].as_slice(), 0), (&[], 2)] {
        let report = guest.cli_ok(&["coordination", "replay", &id]);
        assert_eq!(names_of(&report["restored"]), expected_restored, "{report}");
        assert_eq!(names_of(&report["existing"]).len(), existing_count, "{report}");
        let conflicts = names_of(&report["conflicts"]);
        assert_eq!(conflicts, ["locks.lease", "hits", "mode", "who"], "{report}");
    }

    let values = ["hits", "own", "merged"].map(|counter| await_counter_value(host, counter));
    assert_eq!(values, ["1", "3", "4"], "the host's values stay, and missing ones are restored");
    assert_eq!(host.cli_ok(&["variable", "get", "mode"])["found"]["value"], "host's");
}

/// Creates data that both clusters have under the same names.
fn fill(node: &Node, label: &str) {
    // 1 for "host's", and 2 for "guest's".
    let count = label.len() - "host's".len() + 1;
    retry_cli(node, &["counter", "add", "hits", &count.to_string()]);
    retry_cli(node, &["variable", "set", "mode", label]);
    retry_cli(node, &["decision", "propose", "who", label]);
    retry_cli(node, &["lock", "acquire", "door"]);
    retry_cli(node, &["setting", "set", &format!("locks.lease={}0s", count + 1)]);
    let runtime = json!({ "kind": "builtin", "agent": "counter" });
    let spec = json!({ "name": "shared", "runtime": runtime, "capabilities": [node.name()] });
    node.get("agent.start", &json!({ "spec": spec }));
}

fn retry_cli(node: &Node, arguments: &[&str]) {
    eventually("the Raft group commits", TIMEOUT, || {
        let output = node.cli(arguments);
        if output.code == Some(0) { Ok(()) } else { Err(format!("{output:?}")) }
    });
}

/// Checks that both agents run as seen by every node, and that the host's version of `shared` has
/// won.
fn check_merged_agents(nodes: &[Node]) -> Result<(), String> {
    for node in nodes {
        for (name, capabilities) in [("shared", json!(["host"])), ("lone", json!([]))] {
            let agent = node.agent(name);
            if agent["capabilities"] != capabilities || agent["phase"] != "running" {
                return Err(format!("{}: {agent}", node.name()));
            }
        }
    }
    Ok(())
}

fn names_of(items: &Value) -> Vec<&str> {
    let items = items.as_array().into_iter().flatten();
    items.filter_map(|item| item["name"].as_str()).collect()
}

fn await_counter_value(node: &Node, counter: &str) -> String {
    let (value, _) = eventually("it is read", TIMEOUT, || {
        let result = node.ask("counter.get", &json!({ "counter": counter }));
        let value = result.map_err(|error| error.text)?["found"]["value"].clone();
        let nonzero_value = value.as_str().filter(|value| *value != "0");
        nonzero_value.map(str::to_owned).ok_or_else(|| value.to_string())
    });
    value
}
