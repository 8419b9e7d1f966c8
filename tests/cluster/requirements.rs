//! Programs and images that only some computers have.

use std::{os::unix::fs::symlink, time::Duration};

use covey_cluster::{Cluster, Node, Podman, eventually};
use serde_json::json;

const TIMEOUT: Duration = Duration::from_secs(60);

#[test]
fn program_of_one_computer_is_reported_and_moves_once_it_is_installed() {
    let Some(mut cluster) = Cluster::new(2, 0) else { return };
    let folders = [(); 2].map(|()| tempfile::tempdir().unwrap());
    for (node, folder) in cluster.nodes.iter_mut().zip(&folders) {
        node.kill();
        node.prepare(&format!("export PATH=\"$PATH:{}\"", folder.path().display()));
        node.start();
    }
    cluster.await_all();
    let [desk, mini] = &*cluster.nodes else { panic!("two nodes") };
    let install = |index: usize| symlink("/bin/sh", folders[index].path().join("rare-shell"));
    install(0).unwrap();

    desk.cli_ok(&["start", "books", "--on", "a", "--", "rare-shell", "-c", "sleep 600"]);

    for node in [desk, mini] {
        await_notice(node, "books can only run on a", "the program rare-shell is not installed");
    }
    let forecast = desk.cli_ok(&["node", "what-if", "a"]);
    assert!(forecast[0]["to"].is_null(), "{forecast}");
    let refusal = desk.ask("agent.move", &json!({ "name": "books", "to": mini.id() })).unwrap_err();
    assert!(refusal.text.contains("rare-shell is not installed"), "{refusal:?}");
    let row = desk.agent("books");
    assert!(row["node"] == desk.id() && row["pin"] == desk.id(), "{row}");

    install(1).unwrap();
    eventually("the forecast names the second computer", TIMEOUT, || {
        let forecast = desk.get("node.what_if", &json!({ "node": desk.id() }));
        if forecast[0]["to"] == mini.id() { Ok(()) } else { Err(forecast.to_string()) }
    });
    desk.cli_ok(&["move", "books", "b"]);
}

#[test]
fn image_of_one_computer_is_reported() {
    const IMAGE: &str = "localhost/home-made:1";

    let Some(cluster) = Cluster::new(2, 0) else { return };
    let engines = [0, 1].map(|index| Podman::beside(&cluster.nodes[index]));
    engines[0].provide(&[IMAGE]);
    let desk = &cluster.nodes[0];

    desk.cli_ok(&["start", "page", "--on", "a", "--image", IMAGE]);

    await_notice(desk, "page can only run on a", "is missing, and cannot be pulled");
}

/// Waits for the notice `text`, with `cause` in its detail.
fn await_notice(node: &Node, text: &str, cause: &str) {
    eventually(text, TIMEOUT, || {
        let problems = node.get("status.get", &json!({}))["problems"].take();
        let is_listed = problems.as_array().into_iter().flatten().any(|problem| {
            problem["text"] == text && problem["detail"].to_string().contains(cause)
        });
        if is_listed { Ok(()) } else { Err(problems.to_string()) }
    });
}
