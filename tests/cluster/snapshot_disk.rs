//! Snapshots on a disk that a person has chosen.

use std::{fs, path::Path};

use covey_cluster::{Cluster, Node, api::ProblemKind, await_ok};

/// Program that writes one file, which is too large to be part of its folder's list.
const WRITER: &str = r#"cd "$COVEY_DATA"; seq 5000 >numbers; exec sleep 900"#;

#[test]
fn snapshots_move_to_a_disk_and_wait_while_it_is_missing() {
    let Some(mut cluster) = Cluster::new(1, 0) else { return };
    let node = &mut cluster.nodes[0];
    let scratch = tempfile::tempdir().unwrap();
    let [disk, away, copy] = ["disk", "away", "copy"].map(|name| scratch.path().join(name));
    fs::create_dir(&disk).unwrap();
    node.cli_ok(&["start", "notes", "--keep-data", "--", "sh", "-c", WRITER]);
    await_snapshot(node, &copy);

    let place = node.cli_ok(&["data", "disk", disk.to_str().unwrap()]);
    assert_eq!(place["is_default"], false);

    node.kill();
    fs::rename(&disk, &away).unwrap();
    fs::create_dir(&disk).unwrap();
    node.start();
    let problem = node.await_problem(ProblemKind::DiskFailing);
    assert!(problem.text.contains(place["folder"].as_str().unwrap()), "{problem:?}");

    // This fails if the node has written to the bare mount point.
    fs::rename(&away, &disk).unwrap();
    node.await_no_problem(ProblemKind::DiskFailing);
    await_snapshot(node, &copy);
}

/// Waits until the newest snapshot yields the whole file.
fn await_snapshot(node: &Node, copy: &Path) {
    await_ok("the snapshot is readable", || {
        let _ = fs::remove_dir_all(copy);
        let output = node.cli(&["data", "get", "notes", "newest", copy.to_str().unwrap()]);
        let text = fs::read_to_string(copy.join("numbers")).unwrap_or_default();
        if text.ends_with("5000\n") { Ok(()) } else { Err(output) }
    });
}
