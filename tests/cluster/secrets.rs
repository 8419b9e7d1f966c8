//! Secrets reach the programs that use them, and are readable nowhere else.

use std::{
    fs,
    path::{Path, PathBuf},
};

use covey_cluster::{Cluster, Node, TestAgent, await_state};
use serde_json::json;

pub(crate) const VALUE: &str = "correct-horse-battery-staple";
/// SHA-256 hash of [`VALUE`].
const DIGEST: &str = "87cbebfeebc05f7c54ac9336c4b4bbec831227a641951a4bde7edd56020f8590";

#[test]
fn program_has_its_secret_on_every_node_and_the_value_appears_nowhere_else() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("token"), format!("{VALUE}\n")).unwrap();
    let first_id = cluster.nodes[0].id();

    let set = "covey secret set API_TOKEN < token 2>&1";
    let (is_set, set_output) = cluster.nodes[0].shell(folder.path(), set);
    assert!(is_set, "{set_output}");
    cluster.run(reader_spec().on(&cluster.nodes[0]));
    let answer = cluster.nodes[1].call("reader", "digest").unwrap();
    assert_eq!((answer.value, answer.node), (json!(DIGEST), first_id));

    cluster.nodes[0].kill();
    let survivor = &cluster.nodes[1];
    let answer = survivor.await_answer_that("reader", "digest", |answer| answer.node != first_id);
    assert_eq!(answer.value, DIGEST);
    survivor.await_log_line("reader", "token is ***");

    let get = |command: &str, arguments| survivor.ask(command, &arguments).unwrap().to_string();
    let log = get("agent.logs", json!({ "name": "reader" }));
    assert!(log.contains("token is ***"), "{log}");
    let events = get("event.query", json!({ "limit": 500 }));
    assert!(events.contains("secret_set"), "{events}");
    let agents = get("agent.list", json!({}));
    let secrets = get("secret.list", json!({}));
    for output in [set_output, log, events, agents, secrets] {
        assert!(!output.contains(VALUE), "{output}");
    }
    assert_hidden(&cluster.nodes);
}

#[test]
fn secret_of_a_form_comes_and_goes_with_its_agent() {
    let Some(cluster) = Cluster::new(1, 0) else { return };
    let node = cluster.first();
    let run = |command, arguments| node.ask(command, &arguments).unwrap();
    let names = || {
        let secrets = run("secret.list", json!({}));
        let name = |secret: &serde_json::Value| secret["name"].as_str().unwrap().to_owned();
        secrets.as_array().unwrap().iter().map(name).collect::<Vec<_>>()
    };
    let mut spec = json!(reader_spec().into_request().spec);
    spec["secrets"] = json!(["API_TOKEN", "MINE"]);
    let start = |secrets| json!({ "spec": spec, "secrets": secrets });

    run("secret.set", json!({ "name": "MINE", "value": "by name" }));
    run("agent.start", start(json!({ "API_TOKEN": VALUE, "MINE": "from the form" })));
    node.await_running("reader");

    // The name is taken, the folder is missing, the port is no number, and the version is old.
    let before = run("secret.list", json!({}));
    let mut with_data = start(json!({ "API_TOKEN": "other", "NEW": "new" }));
    node.ask("agent.start", &with_data).unwrap_err();
    with_data["folder"] = json!("/no/such/folder");
    node.ask("data.start", &with_data).unwrap_err();
    for (port, expected) in [("x", None), ("25", Some(99))] {
        let server = format!("smtp://ann:{VALUE}@127.0.0.1:{port}?from=Covey <ann@example.org>");
        let changes = json!([{ "key": "alerts.smtp", "value": server }]);
        let request = json!({ "changes": changes, "expected": expected });
        let error = node.ask("setting.change", &request).unwrap_err();
        assert!(!format!("{error:?}").contains(VALUE), "{error:?}");
    }
    assert_eq!(run("secret.list", json!({})), before);

    node.configure(&["alerts.smtp=smtp://ann:pw@127.0.0.1?from=Covey <ann@example.org>"]);
    assert_eq!(names().len(), 3);
    node.cli_ok(&["setting", "unset", "alerts.smtp"]);
    node.cli_ok(&["rm", "reader"]);
    await_state("only the secret that was set by name remains", names, |names| names == &["MINE"]);

    run("agent.undo_remove", json!({ "name": "reader" }));
    assert_eq!(node.await_answer_that("reader", "digest", |_| true).value, DIGEST);
    assert_hidden(&cluster.nodes);
}

/// Asserts that no log, file or command line contains [`VALUE`].
pub(crate) fn assert_hidden(nodes: &[Node]) {
    assert!(nodes.iter().all(|node| !node.log().contains(VALUE)));
    let data = nodes.iter().map(Node::data).flat_map(|folder| list_files(&folder));
    let processes = fs::read_dir("/proc").unwrap().flatten();
    let paths = data.chain(processes.map(|process| process.path().join("cmdline")));
    assert_eq!(
        paths.filter(|path| contains_secret(path)).collect::<Vec<_>>(),
        [""; 0].map(PathBuf::from)
    );
}

/// Returns the specification of a program that responds with the hash of its secret, and writes the
/// secret to its log.
fn reader_spec() -> TestAgent {
    TestAgent::program("reader", &["python3", "-c", include_str!("agents/reader.py")])
        .json_rpc()
        .with(|spec| spec.secrets.push("API_TOKEN".parse().unwrap()))
}

/// Lists all files below a folder. Errors are ignored, because running nodes may delete files
/// meanwhile.
fn list_files(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder)
        .into_iter()
        .flatten()
        .flatten()
        .map(|entry| entry.path());
    entries
        .flat_map(|path| if path.is_dir() { list_files(&path) } else { vec![path] })
        .collect()
}

fn contains_secret(path: &Path) -> bool {
    String::from_utf8_lossy(&fs::read(path).unwrap_or_default()).contains(VALUE)
}
