//! The run of a schedule ends before it starts again elsewhere.

use std::{fs, time::Duration};

use covey_cluster::{
    Cluster,
    api::{GetJob, NodeId},
    await_eq, eventually,
};

/// Timeout of each wait: the duration of a run's lease, doubled for a busy machine.
const TIMEOUT: Duration = Duration::from_mins(4);

#[test]
fn run_whose_computer_loses_its_network_never_runs_twice_at_once() {
    let Some(cluster) = Cluster::with_router(3) else { return };
    cluster.await_full_voter_set();
    let folder = tempfile::tempdir().unwrap();
    let path = |name: &str| folder.path().join(name).display().to_string();
    let read_starts = |name: &str, count: usize| {
        let text = fs::read_to_string(path(name)).unwrap_or_default();
        let lines: Vec<String> = text.lines().map(str::to_owned).collect();
        if lines.len() == count { Ok(lines) } else { Err(text) }
    };
    // The lock is free only after all processes of the earlier run have ended.
    let script =
        r#"exec 9>>"$0"; flock -n 9 && echo $COVEY_NODE >&9 || echo overlap >&9; sleep 900"#;
    let first = &cluster.nodes[0];
    let backup = path("backup");
    let once = path("once");
    first.cli_ok(&["schedule", "add", "backup", "0 2 29 2 *", "--", "sh", "-c", script, &backup]);
    first.cli_ok(&["schedule", "run", "backup"]);
    let (start_nodes, _) = eventually("the run begins", TIMEOUT, || read_starts("backup", 1));
    let lost_node = &cluster.nodes[cluster.index_of(start_nodes[0].parse().unwrap())];
    first.cli_ok(&["run", "--detach", "--on", lost_node.name(), "--", "sh", "-c", script, &once]);
    eventually("the job begins", TIMEOUT, || read_starts("once", 1));

    lost_node.unplug();

    let (start_nodes, elapsed) =
        eventually("the run begins again", TIMEOUT, || read_starts("backup", 2));
    println!("the run began again after {} s", elapsed.as_secs());
    let successor: NodeId = start_nodes[1].parse().expect("the runs do not overlap");
    assert_ne!(successor, lost_node.id());
    lost_node.plug();
    let host = || lost_node.await_reply(&GetJob { job: 1 }).node;
    await_eq("the lost computer knows the new attempt", host, Some(successor));
    assert!(read_starts("backup", 2).is_ok() && read_starts("once", 1).is_ok());
}
