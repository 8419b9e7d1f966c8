//! Failures in the background are reported as problems, and commands that would lose data are
//! refused.

use std::fs;

use covey_cluster::{
    AgentViewExt as _, Cluster,
    api::{ErrorCode, FailoverTargetView, ProblemKind},
};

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
    let [host_node, other_node] = [&cluster.nodes[0], &cluster.nodes[1]];
    let scratch = tempfile::tempdir().unwrap();
    let flag = scratch.path().join("flag");
    host_node.cli_ok(&["setting", "set", "content.quota=16"]);
    let start =
        ["start", "notes", "--keep-data", "--on", host_node.name(), "--", "sh", "-c", WRITER];
    host_node.cli_ok(&[&start[..], &[flag.to_str().unwrap()]].concat());

    fs::write(&flag, "").unwrap();

    for node in [host_node, other_node] {
        node.await_problem(ProblemKind::SnapshotFailing);
    }
    assert_eq!(other_node.cli(&["status"]).code, Some(5));
    for (node, line) in [
        (other_node, &["agent", "move", "notes", other_node.name()][..]),
        (other_node, &["agent", "rm", "notes"]),
        (other_node, &["node", "drain", host_node.name()]),
        (host_node, &["node", "stop"]),
    ] {
        let refusal = node.cli(line).refusal();
        assert!(matches!(refusal, ErrorCode::DataAtRisk { .. }), "{line:?}: {refusal:?}");
    }
    let preview: Vec<FailoverTargetView> =
        other_node.cli_as(&["node", "what-if", host_node.name()]);
    assert!(preview[0].waiting.concat().contains("Data at risk"), "{preview:?}");
    let forced_move = other_node.cli(&["agent", "move", "notes", other_node.name(), "--force"]);
    assert!(
        forced_move.code == Some(1) && forced_move.stderr.contains("did not move"),
        "{forced_move:?}"
    );

    fs::remove_file(&flag).unwrap();
    host_node.cli_ok(&["agent", "move", "notes", "--anywhere"]);
    other_node.await_no_problem(ProblemKind::SnapshotFailing);
    other_node.cli_ok(&["node", "drain", host_node.name()]);
    let agent = other_node.agent("notes");
    assert!(agent.runs_on(other_node), "{agent:?}");
}

#[test]
fn failed_schedule_is_a_problem_until_its_remedy_succeeds() {
    let Some(cluster) = Cluster::new(1, 0) else { return };
    let node = &cluster.nodes[0];
    let scratch = tempfile::tempdir().unwrap();
    let share = scratch.path().join("share");
    let command = ["--", "test", "-e", share.to_str().unwrap()];
    node.cli_ok(&[&["schedule", "add", "backup", "0 0 29 2 *"][..], &command].concat());

    node.cli_ok(&["schedule", "run", "backup"]);

    let failure = node.await_problem(ProblemKind::ScheduleFailed);
    assert_eq!(node.cli(&["status"]).code, Some(5));
    fs::write(&share, "").unwrap();
    let remedy = &failure.remedies[1].line;
    node.cli_ok(&remedy.split(' ').skip(1).collect::<Vec<_>>());
    node.await_no_problem(ProblemKind::ScheduleFailed);
}
