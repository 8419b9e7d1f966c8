//! Failures in the background are problems, and commands that would lose data are refused.

use std::{fs, time::Duration};

use covey_cluster::{Cluster, Node, eventually};
use serde_json::Value;

const PATIENCE: Duration = Duration::from_secs(90);
/// Program that has a file larger than the quota while the file `$0` exists.
const WRITER: &str = r#"cd "$COVEY_DATA"; echo note >note
    while sleep 0.2; do
        if [ ! -e "$0" ]; then rm -f video; elif [ ! -e video ]; then
            head -c 24000000 /dev/urandom >video
        fi
    done"#;

#[test]
fn failing_snapshots_are_a_problem_and_keep_the_agent_with_its_data() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [home, other] = [&cluster.nodes[0], &cluster.nodes[1]];
    let scratch = tempfile::tempdir().unwrap();
    let flag = scratch.path().join("flag");
    home.does(&["setting", "set", "content.quota=16"]);
    let start = ["start", "notes", "--keep-data", "--on", home.name(), "--", "sh", "-c", WRITER];
    home.does(&[&start[..], &[flag.to_str().unwrap()]].concat());

    fs::write(&flag, "").unwrap();

    for node in [home, other] {
        eventually("snapshots fail", PATIENCE, || problem(node, "snapshot_failing"));
    }
    assert_eq!(other.cli(&["status"]).code, Some(5));
    for (node, line) in [
        (other, &["agent", "move", "notes", other.name()][..]),
        (other, &["agent", "rm", "notes"]),
        (other, &["node", "drain", home.name()]),
        (home, &["node", "stop"]),
    ] {
        let refused = node.cli(line);
        let found = (refused.code, refused.json["error"]["code"].as_str());
        assert_eq!(found, (Some(1), Some("data_at_risk")), "{line:?}: {refused:?}");
    }
    let preview = other.does(&["node", "what-if", home.name()]);
    assert!(preview[0]["waiting"].to_string().contains("Data at risk"), "{preview}");
    let forced = other.cli(&["agent", "move", "notes", other.name(), "--force"]);
    assert!(forced.code == Some(1) && forced.stderr.contains("did not move"), "{forced:?}");

    fs::remove_file(&flag).unwrap();
    home.does(&["agent", "move", "notes", "--anywhere"]);
    eventually("the problem ends with its cause", PATIENCE, || {
        problem(other, "snapshot_failing").map_or(Ok(()), |open| Err(open.to_string()))
    });
    other.does(&["node", "drain", home.name()]);
    let agent = other.agent("notes");
    assert!(agent["node"] == other.id() && agent["phase"] == "running", "{agent}");
}

#[test]
fn failed_schedule_is_a_problem_until_its_remedy_succeeds() {
    let Some(cluster) = Cluster::new(1, 0) else { return };
    let node = &cluster.nodes[0];
    let scratch = tempfile::tempdir().unwrap();
    let share = scratch.path().join("share");
    let command = ["--", "test", "-e", share.to_str().unwrap()];
    node.does(&[&["schedule", "add", "backup", "0 0 29 2 *"][..], &command].concat());

    node.does(&["schedule", "run", "backup"]);

    let (failed, _) = eventually("it fails", PATIENCE, || problem(node, "schedule_failed"));
    assert_eq!(node.cli(&["status"]).code, Some(5));
    fs::write(&share, "").unwrap();
    let remedy = failed["remedies"][1]["line"].as_str().unwrap();
    node.does(&remedy.split(' ').skip(1).collect::<Vec<_>>());
    eventually("the problem ends", PATIENCE, || {
        problem(node, "schedule_failed").map_or(Ok(()), |open| Err(open.to_string()))
    });
}

/// Returns the open problem of a kind.
fn problem(node: &Node, kind: &str) -> Result<Value, String> {
    let problems = node.get("status.get", &serde_json::json!({}))["problems"].take();
    let found = problems.as_array().unwrap().iter().find(|problem| problem["kind"] == kind);
    found.cloned().ok_or_else(|| problems.to_string())
}
