//! The state of an agent is shown, restored, kept through a removal, and backed up.

use std::fs;

use covey_cluster::Cluster;
use serde_json::json;

use super::await_newest;

#[test]
fn state_is_shown_restored_brought_back_and_backed_up() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let (node, host) = (&cluster.nodes[0], cluster.nodes[1].name());
    let home = tempfile::tempdir().unwrap();
    let path = |name: &str| home.path().join(name).display().to_string();
    let run = |script: &str| {
        let (succeeded, output) = node.shell(home.path(), &format!("exec 2>&1\nset -e\n{script}"));
        assert!(succeeded, "{script}\n{output}");
        output
    };
    let add = |by: u32| {
        node.await_running("tally");
        node.cli_ok(&["agent", "call", "tally", "add", &json!({ "by": by }).to_string()]);
    };
    let state = || node.cli_ok(&["agent", "state", "tally"]);

    fs::write(path("first.json"), "40\n").unwrap();
    run(&format!(
        "covey start tally --builtin counter --keep-state --data-from first.json --on {host}
        covey start diary --keep-data --on {host} -- sh -c 'echo start >>log; exec sleep 900'"
    ));
    add(2);
    assert_eq!(state(), 42);

    // An import and a restore replace the whole state, and the former one stays in the history.
    run("covey data get tally export; echo '{' >broken.json; echo 7 >second.json");
    assert_eq!(fs::read_to_string(path("export/state.json")).unwrap(), "42");
    let refusal = node.cli(&["data", "put", "tally", &path("broken.json")]);
    assert!(refusal.stderr.contains("not a valid state"), "{refusal:?}");
    run("covey stop tally");
    let earlier = await_newest(node, "tally", |newest| newest.cause != "imported").id;
    run("covey data put tally second.json; covey start tally");
    add(1);
    assert_eq!(state(), 8);
    assert_eq!(node.cli_ok(&["agent", "state", "tally", "--snapshot", &earlier]), 42);
    let refusal = node.cli(&["data", "restore", "tally", &earlier, "--path", "state.json"]);
    assert!(refusal.stderr.contains("as a whole"), "{refusal:?}");
    node.cli_ok(&["data", "restore", "tally", &earlier]);
    add(1);
    assert_eq!(state(), 43);

    // The undo of a removal continues the same data.
    assert!(run("covey rm tally diary").contains("covey rm --undo tally"));
    assert_eq!(state(), 43);
    run("covey rm --undo tally diary");
    add(1);
    assert_eq!(state(), 44);
    await_newest(node, "diary", |newest| newest.size == "start\nstart\n".len() as u64);

    // The backup replaces the state of one agent, and brings the agent back with the cluster.
    run("covey rm diary; covey backup setup $PWD/usb >sheet");
    add(1);
    run("covey backup restore tally --replace --yes");
    add(10);
    assert_eq!(state(), 54);
    run("covey rm tally; covey backup restore --yes; covey backup start --yes");
    add(100);
    assert_eq!(state(), 144);
}
