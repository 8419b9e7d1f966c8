//! Unattended joining by a join key.

use std::fs;

use covey_cluster::{
    Lan, Node, TIMEOUT,
    api::{InviteCreated, Role, SourceKind},
    await_state, eventually, from_json,
};

use crate::doctor::await_source;

#[test]
fn key_from_settings_file_or_environment_admits_workers() {
    let Some(lan) = Lan::new(4) else { return };
    let mut founder = Node::new(&lan, 1, "founder", "");
    let key = start_founder(&mut founder);
    let folder = tempfile::tempdir().unwrap();
    let key_file = folder.path().join("key");
    fs::write(&key_file, format!("{key}\n")).unwrap();
    let mut by_settings = Node::new(&lan, 2, "a", &key_setting(&key));
    let mut by_file = Node::new(&lan, 3, "b", "");
    let mut by_variable = Node::new(&lan, 4, "c", "");
    by_variable.prepare(&format!("export COVEY_JOIN_KEY='{key}'"));

    by_settings.launch();
    by_file.launch_with(&["--join-key-file", key_file.to_str().unwrap()]);
    by_variable.launch();

    let mut joiners = [by_settings, by_file, by_variable];
    joiners.iter_mut().for_each(Node::await_endpoint);
    let cluster = founder.status().cluster;
    for node in &joiners {
        node.await_alive(4);
        let status = node.status();
        assert_eq!((status.cluster, status.role), (cluster, Role::Worker));
    }
    eventually("the key is removed from the settings", TIMEOUT, || {
        let settings = fs::read_to_string(joiners[0].data().join("covey.toml")).unwrap();
        if settings.contains("join_key") {
            Err(settings)
        } else {
            Ok(())
        }
    });
}

/// Without discovery, the addresses of the key are all that the node has.
#[test]
fn join_accepts_a_key_and_reports_existing_membership() {
    let Some(lan) = Lan::new(2) else { return };
    let mut founder = Node::new(&lan, 1, "founder", "mdns = false");
    let mut joiner = Node::new(&lan, 2, "joiner", "mdns = false");
    joiner.launch();
    let key = start_founder(&mut founder);
    joiner.await_endpoint();

    let first_join = joiner.cli(&["join", &key]);

    assert_eq!(first_join.code, Some(0), "{first_join:?}");
    assert!(!first_join.stderr.contains("already a member"), "{first_join:?}");
    let address = format!("{}:{}", Lan::address(1), Node::LOBBY_PORT);
    for target in [&address, &key] {
        let second_join = joiner.cli(&["join", target]);
        assert_eq!(second_join.code, Some(0), "{second_join:?}");
        assert!(second_join.stderr.contains("already a member"), "{second_join:?}");
    }
}

#[test]
fn node_with_a_revoked_key_stays_outside_and_reports_it() {
    let Some(lan) = Lan::new(2) else { return };
    let mut founder = Node::new(&lan, 1, "founder", "");
    let key = start_founder(&mut founder);
    founder.cli_ok(&["node", "uninvite", "--all"]);
    let mut stranger = Node::new(&lan, 2, "stranger", &key_setting(&key));

    stranger.start();

    await_source(&stranger, |source| {
        source.kind == SourceKind::JoinKey
            && source.error.as_ref().is_some_and(|error| error.contains("revoked"))
    });
    assert_eq!(stranger.status().nodes_known, 1);
    assert_eq!(founder.status().nodes_known, 1);
}

/// Starts the first node of a cluster, and returns a join key for workers.
pub(crate) fn start_founder(founder: &mut Node) -> String {
    founder.start();
    let address = Lan::address(founder.host()).to_string();
    let output = await_state(
        "the founder creates a key with its address",
        || founder.cli(&["node", "invite", "--reusable"]),
        |output| output.code == Some(0) && output.stdout.contains(&address),
    );
    from_json::<InviteCreated>(&output.json).link
}

/// Returns the line of `covey.toml` that sets a join key.
pub(crate) fn key_setting(key: &str) -> String {
    format!("join_key = {key:?}")
}
