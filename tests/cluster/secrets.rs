//! Secrets reach the programs that use them, and are readable nowhere else.

use std::{
    fs,
    path::{Path, PathBuf},
};

use covey_cluster::{Cluster, Node, TestAgent};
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
