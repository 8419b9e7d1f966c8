//! Commands in agents that run on another computer.

use std::path::Path;

use covey_cluster::{
    Cluster, Node, TestAgent,
    api::{ExecOutput, OpenExec, ProgramPolicy, ReadExec, SetPrograms},
    await_state, named,
};
use serde_json::{Value, json};

#[test]
fn command_runs_on_the_computer_of_the_agent_while_its_requester_has_the_rights() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [first, second] = &*cluster.nodes else {
        panic!("two nodes")
    };
    second.start_agent(
        TestAgent::program("idle", &["sleep", "1000"])
            .env("A", "b")
            .on(second),
    );
    first.await_running_on("idle", second);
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

    let open = OpenExec { name: named("idle"), command: None, service: None, terminal: None };
    let read = ReadExec { id: first.request(&open).id };
    second.request(&SetPrograms { programs: ProgramPolicy::Own });
    await_state(
        "the open command ends",
        || first.request(&read),
        |output| matches!(output.last(), Some(ExecOutput::Aborted { .. })),
    );
    assert!(first.try_request(&open).is_err());
}

/// Runs `covey exec` with `arguments` in a terminal, and plays the `steps` of `agents/terminal.py`.
/// Returns the output, followed by a line with the exit code.
pub(crate) fn in_terminal(node: &Node, steps: &Value, arguments: &str) -> String {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("agents");
    let script =
        format!("python3 terminal.py '{steps}' covey exec {arguments} 2>&1; echo exit code $?");
    node.shell(&folder, &script).1
}
