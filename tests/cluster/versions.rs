//! Compatibility of this version with the next, which is simulated by additions.
//!
//! `cargo xtask test versions` builds the next version as defined in `xtask/src/versions.rs`, and
//! sets `COVEY_NEXT` to its program. The next version records an event `tide_turned` at each start,
//! adds `skills` to specifications, shown as capabilities, sends an additional message to each
//! connected peer, and uses the next format of the stores.

mod roles;
mod state;

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    sync::atomic::{AtomicBool, Ordering},
    thread,
    time::Duration,
};

use covey_cluster::{
    Cluster, Lan, Node, StopOnDrop, TIMEOUT, api::Builtin, await_eq, await_ok, builtin, hold, pair,
    test_program,
};
use serde_json::json;

use crate::{
    backup::run_block,
    compatibility::Fixture,
    consensus::increment_counter,
    data::Journal,
    days::{await_stable, settle_conflicts},
    load::{self, Client},
};

/// Pause of a client between two rounds of requests.
const ROUND_INTERVAL: Duration = Duration::from_millis(100);
const UPDATE_GUIDE: &str = include_str!("../../docs/how-to/update-covey.md");
const BACKUP_GUIDE: &str = include_str!("../../docs/how-to/back-up-covey.md");

/// The founder is the node that goes back, since only a founder could found a second Raft group.
#[test]
fn update_of_each_node_and_a_way_back_fail_no_request() {
    let next = next_program();
    let Some(mut cluster) = Cluster::with_router(3) else {
        return;
    };
    cluster.await_full_voter_set();
    let scratch = tempfile::tempdir().unwrap();
    let journals = [Journal::with_defaults(&cluster.nodes[0], "sqlite", scratch.path())];
    let mut clients = load::start(&cluster);
    await_stable(&cluster, &journals);

    for (index, program) in [(0, Some(&*next)), (1, Some(&*next)), (2, Some(&*next)), (0, None)] {
        // The client of the node itself pauses, after a last round before the stop.
        let mut own_client = clients.remove(index);
        own_client.round().unwrap();
        under_load(&mut clients, || {
            replace_program(&mut cluster.nodes[index], program, scratch.path());
            await_cluster(&cluster);
            await_stable(&cluster, &journals);
        });
        clients.insert(index, Client::new(&cluster.nodes[index], own_client.rounds));
    }

    for client in &mut clients {
        client.round().unwrap();
        println!("{} rounds", client.rounds);
        cluster.nodes.iter().for_each(|node| client.check_effects(node));
    }
    assert_eq!(settle_conflicts(&cluster, &journals[0], &mut BTreeSet::new()), 0);
    let (_, members) = cluster.nodes[0].shell(scratch.path(), "covey node ls");
    assert!(members.contains(&format!(": a ({}). Update", env!("CARGO_PKG_VERSION"))), "{members}");
}

#[test]
fn backups_bring_a_cluster_back_to_the_time_before_an_update() {
    let next = next_program();
    let Some(mut cluster) = Cluster::with_router(3) else {
        return;
    };
    cluster.await_full_voter_set();
    let mut clients = load::start(&cluster);
    clients.iter_mut().for_each(|client| client.round().unwrap());
    let folders = [(); 3].map(|()| tempfile::tempdir().unwrap());
    let restart_all = |cluster: &mut Cluster, first_command: &str, program: Option<&Path>| {
        cluster.nodes.iter_mut().for_each(stop);
        for (node, folder) in cluster.nodes.iter_mut().zip(&folders) {
            run_block(BACKUP_GUIDE, node, folder.path(), first_command);
            node.set_program(program);
        }
        cluster.nodes.iter_mut().for_each(Node::start);
        await_cluster(cluster);
    };
    restart_all(&mut cluster, "(umask", Some(&next));
    cluster.nodes[0].cli_ok(&["coordination", "counter", "add", "tally-a", "5"]);
    cluster.nodes[0].cli_ok(&["agent", "rm", "tally-b"]);

    restart_all(&mut cluster, "mv ", None);

    for client in &clients {
        cluster.nodes.iter().for_each(|node| client.check_effects(node));
    }
}

/// Runs `work` while all clients send requests; panics after a failed request.
fn under_load(clients: &mut [Client], work: impl FnOnce()) {
    let should_stop = &AtomicBool::new(false);
    thread::scope(|scope| {
        let _stop_guard = StopOnDrop(should_stop);
        for client in clients {
            scope.spawn(move || {
                while !should_stop.load(Ordering::Relaxed) {
                    client.round().unwrap();
                    hold(ROUND_INTERVAL);
                }
            });
        }
        work();
    });
}

/// Restarts a node with `program`; `None` goes back to this version, as the guide describes.
fn replace_program(node: &mut Node, program: Option<&Path>, folder: &Path) {
    stop(node);
    node.set_program(program);
    if program.is_none() {
        let (succeeded, output) = node.shell(folder, "covey node store refill 2>&1");
        assert!(!succeeded && output.contains("--yes"), "{output}");
        run_block(UPDATE_GUIDE, node, folder, "covey node store refill");
    }
    node.start();
}

/// Waits until all nodes are in sync and vote, and all agents run.
fn await_cluster(cluster: &Cluster) {
    cluster.await_all();
    cluster.await_voters(3);
    cluster.nodes.iter().for_each(|node| node.await_reachable_voters(3));
    load::await_agents(cluster);
}

#[test]
fn two_versions_work_in_one_cluster() {
    let next = next_program();
    let Some(lan) = Lan::new(3) else { return };
    let settings = "programs = \"cluster\"";
    let mut nodes =
        [(1, "a"), (2, "b"), (3, "c")].map(|(host, name)| Node::new(&lan, host, name, settings));
    nodes[0].set_program(Some(&next));
    nodes[2].set_program(Some(&next));
    nodes.iter_mut().for_each(Node::start);
    pair(&nodes[1], &nodes[0]);
    drop(nodes[0].cli_ok(&["node", "role", "b", "admin"]));
    pair(&nodes[2], &nodes[1]);
    let mut cluster = Cluster { lan, nodes: nodes.into() };
    cluster.await_all();

    for (agent, node) in [("next", 0), ("older", 1)] {
        cluster.run(test_program(agent, &[]).on(&cluster.nodes[node]));
    }
    cluster.await_full_voter_set();
    for (count, node) in (1..).zip(&cluster.nodes) {
        assert_eq!(increment_counter(node), Ok(count), "{}", node.name());
    }
    drop(cluster.nodes[0].cli_ok(&["coordination", "lock", "acquire", "door", "--session", "one"]));
    let output =
        cluster.nodes[1].cli(&["coordination", "lock", "acquire", "door", "--session", "other"]);
    assert_eq!(output.code, Some(1), "{output:?}");

    check_relay_through_older_node(&mut cluster, 0, 2);
    check_relay_through_older_node(&mut cluster, 2, 0);
    let older = &mut cluster.nodes[1];
    stop(older);
    older.set_program(Some(&next));
    older.start();
    check_later_format_is_refused(older, &next);
    cluster.await_all();
    assert_eq!(increment_counter(&cluster.nodes[1]), Ok(4));

    assert!(
        cluster.nodes[1]
            .log()
            .contains("skipping a message of an unknown type"),
        "no other kind of message came"
    );
    for node in &cluster.nodes {
        let log = node.log();
        for word in ["cannot be read", "garbled", "no valid value", "panicked", "ERROR covey"] {
            assert_eq!(log.lines().find(|line| line.contains(word)), None, "{}", node.name());
        }
    }
}

/// Checks that data which only the next version knows passes through the older node: `from`
/// publishes the data while `to` is down, and is down itself when `to` returns.
fn check_relay_through_older_node(cluster: &mut Cluster, from: usize, to: usize) {
    let agent = format!("diver-{from}");
    let skill = format!("dive-{from}");
    // The types of this version lack the additions of the next version.
    let mut spec = json!(builtin(&agent, Builtin::Echo).spec);
    spec["skills"] = json!([skill]);
    let origin = cluster.nodes[from].id().to_string();
    let last_seq = |node: &Node| last_tide_seq(node, &origin);
    let before = last_seq(&cluster.nodes[from]);
    cluster.nodes[to].kill();
    cluster.nodes[from].kill();

    cluster.nodes[from].start();
    cluster.nodes[from]
        .ask("agent.start", &json!({ "spec": spec }))
        .unwrap();
    let reported_seq = await_ok("its start is logged", || {
        let last_seq = last_seq(&cluster.nodes[from]);
        if last_seq > before {
            Ok(last_seq)
        } else {
            Err(format!("{last_seq:?}"))
        }
    });
    let await_arrival = |node: &Node, capabilities: &[&str]| {
        await_eq("the event arrives", || last_seq(node), reported_seq);
        node.await_agent(&agent, "arrives", |agent| agent.capabilities == capabilities);
    };
    await_arrival(&cluster.nodes[1], &[]);
    cluster.nodes[from].kill();
    cluster.nodes[to].start();

    await_arrival(&cluster.nodes[to], &[&skill]);
    cluster.nodes[from].start();
    cluster.await_all();
}

/// Returns the number of the last tide event from `origin`.
fn last_tide_seq(node: &Node, origin: &str) -> Option<u64> {
    let page = node.ask("event.query", &json!({ "limit": 1000 })).ok()?;
    let events = page["events"].as_array()?.iter();
    let tides = events.filter(|event| event["payload"]["kind"] == "tide_turned");
    tides
        .filter(|event| event["origin"] == origin)
        .filter_map(|event| event["seq"].as_u64())
        .max()
}

#[test]
fn data_folder_opens_with_the_next_version_and_no_longer_with_this_one() {
    let next = next_program();
    let fixture = Fixture::current();
    let Some(mut node) = fixture.node_with_folder() else {
        return;
    };

    node.set_program(Some(&next));
    node.start();
    fixture.check_folder(&node);

    check_later_format_is_refused(&mut node, &next);
    fixture.check_folder(&node);
}

/// The control endpoint is the last step of a start, so the next version fails after its migration.
#[test]
fn data_folder_opens_with_this_version_after_a_failed_start_of_the_next() {
    let fixture = Fixture::current();
    let Some(mut node) = fixture.node_with_folder() else {
        return;
    };
    let obstacle = node.data().join("control.json");
    std::fs::create_dir(&obstacle).unwrap();
    node.set_program(Some(&next_program()));
    node.cli_ok(&["node", "store", "check"]);
    node.launch();
    assert_eq!(node.await_exit(TIMEOUT), Some(1));
    assert!(node.log().contains("migrating the database"));

    std::fs::remove_dir(&obstacle).unwrap();
    node.set_program(None);
    node.start();

    fixture.check_folder(&node);
}

fn stop(node: &mut Node) {
    drop(node.cli_ok(&["node", "stop"]));
    assert_eq!(node.await_exit(TIMEOUT), Some(0));
}

/// Checks that this version refuses the data folder of the next one, and that the next one still
/// starts with the folder.
fn check_later_format_is_refused(node: &mut Node, next: &Path) {
    stop(node);
    node.set_program(None);

    let output = node.cli(&["node"]);

    assert_eq!(output.code, Some(1), "{output:?}");
    assert!(output.stderr.contains("start the Covey that wrote it"), "{output:?}");
    node.set_program(Some(next));
    node.start();
}

/// The program of the next version.
fn next_program() -> PathBuf {
    let next = std::env::var_os("COVEY_NEXT").map(PathBuf::from);
    next.expect("COVEY_NEXT names no program: run `cargo xtask test versions`")
}
