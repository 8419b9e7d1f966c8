//! Programs and images that only some computers have.

use std::os::unix::fs::symlink;

use covey_cluster::{
    Cluster, Node, Podman,
    api::{FailoverTargetView, WhatIfLost},
    await_eq, move_agent,
};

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
    let [desk, mini] = &*cluster.nodes else {
        panic!("two nodes")
    };
    let install = |index: usize| symlink("/bin/sh", folders[index].path().join("rare-shell"));
    install(0).unwrap();

    desk.cli_ok(&["start", "books", "--on", "a", "--", "rare-shell", "-c", "sleep 600"]);

    for node in [desk, mini] {
        await_notice(node, "books can only run on a", "the program rare-shell is not installed");
    }
    let forecast: Vec<FailoverTargetView> = desk.cli_as(&["node", "what-if", "a"]);
    assert_eq!(forecast[0].to, None);
    let refusal = desk.try_request(&move_agent("books", Some(mini))).unwrap_err();
    assert!(refusal.text.contains("rare-shell is not installed"), "{refusal:?}");
    let row = desk.agent("books");
    assert_eq!([row.node, row.pin], [Some(desk.id()); 2]);

    install(1).unwrap();
    let successor = || desk.request(&WhatIfLost { node: desk.id() })[0].to;
    await_eq("the forecast names the second computer", successor, Some(mini.id()));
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
    node.await_status(text, |status| {
        status
            .problems
            .iter()
            .any(|problem| problem.text == text && problem.detail.contains(cause))
    });
}
