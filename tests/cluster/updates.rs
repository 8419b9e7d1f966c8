//! Updates of real programs: no request fails, and a failed update leaves program and data as they
//! were.

use std::{
    sync::atomic::{AtomicBool, Ordering},
    thread,
    time::Duration,
};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use covey_cluster::{Cluster, Node, StopOnDrop, eventually, hold, is_sampled};
use serde_json::{Value, json};

use crate::services::{Address, TIMEOUT, get, start};

/// Time between two requests of the load.
const REQUEST_INTERVAL: Duration = Duration::from_millis(10);

#[test]
fn broken_update_ends_with_the_old_version_on_the_old_data() {
    let Some(cluster) = Cluster::new(1, 0) else { return };
    let node = &cluster.nodes[0];
    let mut spec = release("app");
    spec["data"] = json!({});
    start(&cluster, &spec);

    let output = node.cli(&["agent", "set", "app", "--env", "RELEASE=broken"]);

    assert_eq!(output.code, Some(1), "{output:?}");
    assert!(format!("{output:?}").contains("no module named missing"), "{output:?}");
    assert_eq!(get(node, "app").unwrap(), (200, "first: first".to_owned()));
    let history = node.cli_ok(&["agent", "history", "app"]);
    assert_eq!([&history[0]["state"]["kind"], &history[1]["state"]["kind"]], ["failed", "current"]);
}

/// The shortened run has only the broken update of one replica, which needs no full trial.
#[test]
fn no_request_fails_during_updates_and_rollbacks() {
    let Some(mut cluster) = Cluster::new(if is_sampled() { 1 } else { 3 }, 0) else { return };
    for (name, replicas) in [("single", 1), ("triple", 3)] {
        let mut spec = release(name);
        spec["replicas"] = json!(replicas);
        cluster.nodes[0].get("agent.start", &json!({ "spec": spec }));
        await_page(&cluster.nodes[0], name, "first:");
        let address = Address::of(&cluster.nodes[0], name);

        under_load(&address, || set_release(&cluster.nodes[0], name, "broken", 1));
        if is_sampled() {
            return;
        }
        under_load(&address, || {
            let node = &cluster.nodes[0];
            set_release(node, name, "second", 0);
            await_page(node, name, "second:");
            set_release(node, name, "stuck", 1);
            node.cli_ok(&["agent", "rollback", name, "1"]);
            await_page(node, name, "first:");
        });
        for (release, outcome) in [("stuck", "failed"), ("third", "current")] {
            update_while_a_node_is_killed(&mut cluster, name, release, outcome);
        }
    }
}

/// Kills the node of the first instance during its trial. The requests go to another node.
fn update_while_a_node_is_killed(cluster: &mut Cluster, name: &str, release: &str, outcome: &str) {
    let instance = if name == "single" { name.to_owned() } else { format!("{name}.1") };
    let (victim, _) = eventually("it has a node", TIMEOUT, || {
        let agent = cluster.nodes[0].agent(&instance);
        agent["node"].as_str().map(|id| cluster.index_of(id)).ok_or_else(|| agent.to_string())
    });
    let client = (victim + 1) % 3;
    let address = Address::of(&cluster.nodes[client], name);
    under_load(&address, || {
        let variable = format!("RELEASE={release}");
        cluster.nodes[client].cli_ok(&["agent", "set", name, "--env", &variable, "--wait", "0s"]);
        await_state(&cluster.nodes[victim], name, "updating");
        cluster.nodes[victim].kill();
        await_state(&cluster.nodes[client], name, outcome);
    });
    cluster.nodes[victim].start();
    cluster.await_all();
}

/// Returns the specification of the first release of a web service.
fn release(name: &str) -> Value {
    let program = STANDARD.encode(include_bytes!("agents/release.py"));
    let runtime = json!({
        "kind": "program", "command": ["python3", "release.py"], "env": { "RELEASE": "first" },
        "files": [{ "path": "release.py", "contents": program }],
    });
    json!({ "name": name, "runtime": runtime, "ports": [{}] })
}

#[track_caller]
fn set_release(node: &Node, name: &str, release: &str, exit_code: i32) {
    let output = node.cli(&["agent", "set", name, "--env", &format!("RELEASE={release}")]);
    assert_eq!(output.code, Some(exit_code), "{output:?}");
}

fn await_page(node: &Node, name: &str, expected: &str) {
    eventually(&format!("{name} answers {expected}"), TIMEOUT, || match get(node, name) {
        Ok((200, page)) if page == expected => Ok(()),
        response => Err(format!("{response:?}")),
    });
}

fn await_state(node: &Node, name: &str, expected: &str) {
    eventually(&format!("the latest version of {name} is {expected}"), 3 * TIMEOUT, || {
        let history = node.get("agent.history", &json!({ "name": name }));
        if history[0]["state"]["kind"] == expected { Ok(()) } else { Err(history.to_string()) }
    });
}

/// Sends a hundred requests a second while `work` runs, and asserts that all succeed.
fn under_load(address: &Address, work: impl FnOnce()) {
    let is_done = AtomicBool::new(false);
    let failures: Vec<_> = thread::scope(|scope| {
        let is_done = &is_done;
        let client = scope.spawn(move || {
            let mut requests = Vec::new();
            while !is_done.load(Ordering::Relaxed) {
                requests.push(scope.spawn(move || address.get()));
                hold(REQUEST_INTERVAL);
            }
            requests
        });
        let stop = StopOnDrop(is_done);
        work();
        drop(stop);
        let responses = client.join().unwrap().into_iter().map(|request| request.join().unwrap());
        responses.filter(|response| !matches!(response, Ok((200, _)))).collect()
    });
    assert!(failures.is_empty(), "{failures:?}");
}
