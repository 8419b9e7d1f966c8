//! Commands in agents that run on another computer.

use std::{path::Path, time::Duration};

use covey_cluster::{Cluster, Node, eventually};
use serde_json::{Value, json};

const TIMEOUT: Duration = Duration::from_secs(90);

#[test]
fn command_runs_on_the_computer_of_the_agent_while_its_requester_has_the_rights() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [first, second] = &*cluster.nodes else { panic!("two nodes") };
    let runtime = json!({ "kind": "program", "command": ["sleep", "1000"], "env": { "A": "b" } });
    start_on(first, second, &json!({ "name": "idle", "runtime": runtime }));
    let folder = tempfile::tempdir().unwrap();

    let script = "set -eo pipefail; head -c 1000000 /dev/urandom > sent
        covey exec idle -- cat < sent | cmp - sent
        covey exec idle -- sh -c 'echo $A $COVEY_NODE'";
    assert_eq!(first.shell(folder.path(), script), (true, format!("b {}\n", second.id())));

    let script =
        "trap 'stty size' WINCH; trap 'exit 7' INT; stty size; while :; do sleep 0.1; done";
    let steps = json!([["30 100", [40, 120]], ["40 120", "\u{3}"]]);
    let output = in_terminal(first, &steps, &format!("idle -- sh -c \"{script}\""));
    assert!(output.ends_with("exit code 7\n"), "{output}");

    let id = first.get("exec.open", &json!({ "name": "idle" }));
    second.get("node.programs", &json!({ "programs": "own" }));
    eventually("the open command ends", TIMEOUT, || {
        let output = first.get("exec.read", &id);
        if output[0]["aborted"].is_object() { Ok(()) } else { Err(output.to_string()) }
    });
    assert!(first.ask("exec.open", &json!({ "name": "idle" })).is_err());
}

/// Starts an agent that belongs to `host`, and waits until `client` knows that it runs.
pub(crate) fn start_on(client: &Node, host: &Node, spec: &Value) {
    host.get("agent.start", &json!({ "spec": spec, "pin": host.id() }));
    eventually("the agent runs", TIMEOUT, || {
        let agent = client.agent(spec["name"].as_str().unwrap());
        let is_running = agent["phase"] == "running" && agent["node"] == host.id();
        if is_running { Ok(()) } else { Err(agent.to_string()) }
    });
}

/// Runs `covey exec` with `arguments` in a terminal, and plays the `steps` of `agents/terminal.py`.
/// Returns the output, followed by a line with the exit code.
pub(crate) fn in_terminal(node: &Node, steps: &Value, arguments: &str) -> String {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("agents");
    let script =
        format!("python3 terminal.py '{steps}' covey exec {arguments} 2>&1; echo exit code $?");
    node.shell(&folder, &script).1
}
