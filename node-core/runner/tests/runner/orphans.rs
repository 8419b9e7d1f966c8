//! Cleanup of agents after their node is killed.

use std::{
    io::{BufRead as _, BufReader},
    process::{Command, Stdio},
    sync::Arc,
};

use covey_runner::{Host, HostEvent};
use covey_types::Epoch;

use crate::support::{WAIT_TIMEOUT, World, config, eventually, is_running, name, python, request};

/// Environment variable that marks a child process of a test. Its value is the folder for the
/// agents of the node that is to be killed.
const VICTIM_VARIABLE: &str = "COVEY_TEST_VICTIM";

#[tokio::test]
async fn agent_and_its_children_die_with_a_killed_node() {
    let folder = tempfile::tempdir().unwrap();
    let agents = folder.path().join("agents");
    let mut node = rerun("orphans::node_to_be_killed")
        .env(VICTIM_VARIABLE, &agents)
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let output = BufReader::new(node.stdout.take().unwrap());
    let pids = output.lines().find_map(|line| {
        let line = line.unwrap();
        let (_, pids) = line.split_once("pids: ")?;
        Some(
            pids.split(' ')
                .map(|pid| pid.parse::<u64>().unwrap())
                .collect::<Vec<_>>(),
        )
    });
    let pids = pids.unwrap();
    assert_eq!(pids.len(), 2);
    assert!(pids.iter().all(|pid| is_running(*pid)));

    node.kill().unwrap();
    node.wait().unwrap();

    eventually("agent and child are dead", || !pids.iter().any(|pid| is_running(*pid))).await;
    // The next start removes the files that the killed node left, except for written ones.
    assert!(agents.join("victim/1/agent.py").exists());
    std::fs::write(agents.join("victim/1/notes"), "milk").unwrap();
    let (host, _events) = Host::start(config(agents.clone()));
    assert_eq!(host.list_leftovers(|_| true)[0].names, ["notes"]);
    assert!(!agents.join("victim").exists());
}

/// Child process of the test above. Run alone, it does nothing.
#[tokio::test]
async fn node_to_be_killed() {
    let Some(folder) = std::env::var_os(VICTIM_VARIABLE) else {
        return;
    };
    let (host, mut events) = Host::start(config(folder.into()));
    host.start_agent(Arc::new(python("victim")), Epoch(1));
    assert!(matches!(events.recv().await, Some(HostEvent::Started { .. })));
    let mut pids = Vec::new();
    for method in ["pid", "spawn"] {
        let call = request(method, "", WAIT_TIMEOUT);
        let pid = host.call(&name("victim"), Epoch(1), call).await.unwrap();
        pids.push(String::from_utf8(pid.to_vec()).unwrap());
    }

    println!("pids: {}", pids.join(" "));

    tokio::time::sleep(WAIT_TIMEOUT).await;
    panic!("the node was not killed");
}

#[tokio::test]
async fn guard_that_was_killed_is_replaced() {
    if std::env::var_os(VICTIM_VARIABLE).is_none() {
        // Runs in a separate process, which has exactly one guard.
        let status = rerun("orphans::guard_that_was_killed_is_replaced")
            .env(VICTIM_VARIABLE, "")
            .status();
        assert!(status.unwrap().success());
        return;
    }
    let mut world = World::new();
    world.run(&python("first")).await;
    let guard = guard_pid(std::process::id());
    let pid = rustix::process::Pid::from_raw(i32::try_from(guard).unwrap()).unwrap();
    rustix::process::kill_process(pid, rustix::process::Signal::KILL).unwrap();
    eventually("the guard is dead", || !is_running(guard)).await;

    world.run(&python("second")).await;

    assert_eq!(world.call_json("first", "echo", "1").await, 1);
    assert_eq!(world.call_json("second", "echo", "2").await, 2);
    assert_ne!(guard_pid(std::process::id()), guard);
}

/// Returns a command that runs a single test of this executable.
fn rerun(test: &str) -> Command {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args(["--exact", test, "--nocapture"]);
    command
}

/// Returns the process id of the live guard that the process `parent` started.
fn guard_pid(parent: u32) -> u64 {
    let output = Command::new("ps")
        .args(["-A", "-o", "pid=,ppid=,stat=,args="])
        .output()
        .unwrap();
    let output = String::from_utf8(output.stdout).unwrap();
    let guard = output.lines().rev().find_map(|line| {
        let mut words = line.split_whitespace();
        let pid = words.next()?;
        let ppid = words.next()?;
        let stat = words.next()?;
        let is_guard = ppid == parent.to_string() && line.contains("__guard watch");
        (is_guard && !stat.starts_with('Z')).then(|| pid.parse().unwrap())
    });
    guard.unwrap()
}
