//! Updates of real programs: no request fails, and a failed update leaves program and data as they
//! were.

use std::{
    sync::atomic::{AtomicBool, Ordering},
    thread,
    time::Duration,
};

use covey_cluster::{
    Address, Cluster, Node, StopOnDrop, TestAgent,
    api::{GetAgentHistory, Port, ProblemKind, SpecVersionState, SpecVersionView},
    await_state, hold, is_sampled, named,
};

/// Number of clients of the load. Each waits for its response, so a busy machine gets no backlog.
const CLIENTS: usize = 8;
/// Pause of a client between two requests.
const REQUEST_INTERVAL: Duration = Duration::from_millis(80);

#[test]
fn broken_update_ends_with_the_old_version_on_the_old_data() {
    let Some(cluster) = Cluster::new(1, 0) else { return };
    let node = &cluster.nodes[0];
    cluster.serve(release("app").keep_data());

    let output = node.cli(&["agent", "set", "app", "--env", "RELEASE=broken"]);

    assert_eq!(output.code, Some(1), "{output:?}");
    assert!(format!("{output:?}").contains("no module named missing"), "{output:?}");
    assert!(format!("{output:?}").contains("is set aside"), "{output:?}");
    assert_eq!(node.http_get("app").unwrap(), (200, "first: first".to_owned()));
    let history: Vec<SpecVersionView> = node.cli_as(&["history", "app"]);
    assert!(matches!(history[0].state, SpecVersionState::Failed { .. }), "{history:?}");
    assert_eq!(history[1].state, SpecVersionState::Current);

    // No client could reach the broken version, so its files are kept without a question.
    await_state(
        "the files of the failed update are listed",
        || node.cli(&["data", "ls", "app"]),
        |list| list.json.to_string().contains("failed_update"),
    );
    let status = node.cli(&["status"]);
    assert!(!status.json.to_string().contains("data_conflict"), "{status:?}");

    let rollback = node.cli(&["rollback", "app", "--with-data"]);
    assert!(rollback.stderr.contains("the number of the version"), "{rollback:?}");
}

#[test]
fn update_that_answers_errors_asks_before_it_takes_data_back() {
    let Some(cluster) = Cluster::new(1, 0) else { return };
    let node = &cluster.nodes[0];
    cluster.serve(release("app").keep_data());
    // The trial of a good update gives the probe the time to pass.
    set_release(node, "app", "second", 0);

    node.cli_ok(&["agent", "set", "app", "--env", "RELEASE=failing", "--wait", "0s"]);

    await_state(
        "Covey asks, because the new version has saved something for a client",
        || (node.http_get("app").ok(), node.agent("app").wait),
        |(_, wait)| {
            wait.as_ref().is_some_and(|wait| {
                wait.reason.contains("status 500") && wait.next.text.contains("Clients may have")
            })
        },
    );
    let change = node.cli(&["agent", "set", "app", "--env", "RELEASE=third"]);
    assert!(change.stderr.contains("your decision"), "{change:?}");

    node.cli_ok(&["agent", "decide", "app", "back"]);

    node.await_page_that("app", |page| page.starts_with("second:") && !page.contains("failing"));
    node.await_problem(ProblemKind::DataConflict);
}

#[test]
fn rollback_with_data_undoes_a_migration_and_keeps_it_as_a_conflict() {
    let Some(cluster) = Cluster::new(1, 0) else { return };
    let node = &cluster.nodes[0];
    cluster.serve(release("app").keep_data());
    set_release(node, "app", "second", 0);

    node.cli_ok(&["rollback", "app", "--with-data", "--wait", "0s"]);

    await_page(node, "app", "first: first");
    let list = format!("{:?}", node.cli(&["data", "ls", "app"]));
    assert!(
        list.contains("conflict") && list.contains("before the update from version 1"),
        "{list}"
    );
}

#[test]
fn files_of_an_unfinished_update_are_not_backed_up() {
    let Some(cluster) = Cluster::new(1, 0) else { return };
    let node = &cluster.nodes[0];
    let folder = tempfile::tempdir().unwrap();
    cluster.serve(release("app").keep_data());
    let start = ["start", "app", "--replace", "--keep-data", "--port", "0", "--wait", "0s"];
    let never_ready = ["--start-timeout", "5m", "--", "sh", "-c", "touch half; exec sleep 600"];
    node.cli_ok(&[&start[..], &never_ready].concat());

    let [repository, copy] = ["backup", "copy"].map(|name| folder.path().join(name));
    node.cli_ok(&["backup", "setup", repository.to_str().unwrap(), "--detach"]);
    await_state(
        "the backup is refused",
        || node.cli(&["backup", "now"]),
        |output| output.code == Some(1) && output.json.to_string().contains("may still be undone"),
    );

    // This fails if no backup was made before the update began.
    drop(node.cli(&["backup", "get", "app", copy.to_str().unwrap()]));
    assert!(!copy.join("data/half").exists());
}

/// The shortened run has only the broken update of one replica, which needs no full trial.
#[test]
fn no_request_fails_during_updates_and_rollbacks() {
    let Some(mut cluster) = Cluster::new(if is_sampled() { 1 } else { 3 }, 0) else {
        return;
    };
    for (name, replicas) in [("single", 1), ("triple", 3)] {
        cluster.start(release(name).replicas(replicas));
        await_page(&cluster.nodes[0], name, "first:");
        let address = Address::of(&cluster.nodes[0], name);

        under_load(&address, || set_release(&cluster.nodes[0], name, "broken", 1));
        if is_sampled() {
            return;
        }
        under_load(&address, || {
            let node = &cluster.nodes[0];
            set_release(node, name, "second", 0);
            await_page(node, name, "second:");
            set_release(node, name, "stuck", 1);
            node.cli_ok(&["rollback", name, "1"]);
            await_page(node, name, "first:");
        });
        update_while_a_node_is_killed(&mut cluster, name, "stuck", |state| {
            matches!(state, SpecVersionState::Failed { .. })
        });
        update_while_a_node_is_killed(&mut cluster, name, "third", |state| {
            *state == SpecVersionState::Current
        });
    }
}

/// Kills the node of the first instance during its trial. The requests go to another node.
fn update_while_a_node_is_killed(
    cluster: &mut Cluster,
    name: &str,
    release: &str,
    is_outcome: fn(&SpecVersionState) -> bool,
) {
    let instance = if name == "single" {
        name.to_owned()
    } else {
        format!("{name}.1")
    };
    let victim = cluster.host_index(&instance);
    let client = (victim + 1) % 3;
    let address = Address::of(&cluster.nodes[client], name);
    under_load(&address, || {
        let variable = format!("RELEASE={release}");
        cluster.nodes[client].cli_ok(&["agent", "set", name, "--env", &variable, "--wait", "0s"]);
        await_version(&cluster.nodes[victim], name, |state| {
            matches!(state, SpecVersionState::Updating { .. })
        });
        cluster.nodes[victim].kill();
        await_version(&cluster.nodes[client], name, is_outcome);
    });
    cluster.nodes[victim].start();
    cluster.await_all();
}

/// Returns the specification of the first release of a web service.
fn release(name: &str) -> TestAgent {
    TestAgent::program(name, &["python3", "release.py"])
        .file("release.py", include_bytes!("agents/release.py"))
        .env("RELEASE", "first")
        .ports([Port::default()])
}

#[track_caller]
fn set_release(node: &Node, name: &str, release: &str, exit_code: i32) {
    let output = node.cli(&["agent", "set", name, "--env", &format!("RELEASE={release}")]);
    assert_eq!(output.code, Some(exit_code), "{output:?}");
}

fn await_page(node: &Node, name: &str, expected: &str) {
    node.await_page_that(name, |page| page == expected);
}

fn await_version(node: &Node, name: &str, is_expected: fn(&SpecVersionState) -> bool) {
    let latest = || node.request(&GetAgentHistory { name: named(name) }).remove(0).state;
    await_state(&format!("the latest version of {name} changes its state"), latest, is_expected);
}

/// Sends up to a hundred requests a second while `work` runs, and asserts that all succeed.
fn under_load(address: &Address, work: impl FnOnce()) {
    let is_done = AtomicBool::new(false);
    let send_requests = || {
        let mut responses = Vec::new();
        while !is_done.load(Ordering::Relaxed) {
            responses.push(address.get());
            hold(REQUEST_INTERVAL);
        }
        responses
    };

    let failures: Vec<_> = thread::scope(|scope| {
        let clients: Vec<_> = (0..CLIENTS).map(|_| scope.spawn(send_requests)).collect();
        let stop = StopOnDrop(&is_done);
        work();
        drop(stop);
        let responses = clients.into_iter().flat_map(|client| client.join().unwrap());
        responses
            .filter(|response| !matches!(response, Ok((200, _))))
            .collect()
    });
    assert!(failures.is_empty(), "{failures:?}");
}
