//! Jobs run on all computers, elsewhere after the loss of one, and end with their caller.

use std::{fs, path::Path, thread, time::Duration};

use covey_cluster::{Cluster, Node, eventually};
use serde_json::{Value, json};

use crate::consensus::read;

const PATIENCE: Duration = Duration::from_secs(60);
const JOBS: usize = 60;
/// Command line of the processes that a test looks for.
const SLEEP: &[u8] = b"sleep\x0086399\0";

#[test]
fn jobs_survive_the_loss_of_a_computer_and_end_with_their_caller() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    let folder = tempfile::tempdir().unwrap();
    let [caller, other, lost] = &mut cluster.nodes[..] else { panic!("three nodes") };
    let caller = &*caller;
    let other = &*other;

    let expected: Vec<String> = (1..=JOBS).map(|number| number.to_string()).collect();
    let printed = thread::scope(|scope| {
        let mapping = scope.spawn(|| map(caller, folder.path(), JOBS));
        eventually("the computer to lose runs a job", PATIENCE, || {
            let jobs = caller.get("job.list", &json!({}));
            let is_at_lost = |job: &Value| job["state"] == "running" && job["node"] == lost.id();
            let is_there = jobs.as_array().unwrap().iter().any(is_at_lost);
            if is_there { Ok(()) } else { Err(jobs.to_string()) }
        });
        lost.kill();
        mapping.join().unwrap()
    });
    assert_eq!(printed, expected, "each output once, in order");

    let effects = || fs::read_to_string(folder.path().join("effects")).unwrap().lines().count();
    let before = effects();
    assert_eq!(map(caller, folder.path(), JOBS + 1).len(), JOBS + 1);
    assert_eq!(effects(), before + 1, "only the new job runs");

    let script = "echo one > sent; echo two | covey run --on b --send sent --fetch 'got*' -- \
                  sh -c 'cat - sent; wc -l < sent > got; exit 3' || echo $?; cat got";
    assert_eq!(shell(caller, folder.path(), script), ["two", "one", "3", "1"]);

    // More commands than CPUs, each of which waits for another one.
    let nested = shell(caller, folder.path(), "covey map -- covey run -- echo {} ::: $(seq 20)");
    assert_eq!(nested, expected[..20]);

    // `timeout` leaves the process group of the job.
    let job = r#"sleep 86399 & timeout 99 sh -c "echo begun; exec sleep 86399""#;
    for signal in ["INT", "HUP", "KILL"] {
        // A test that runs in the background ignores SIGINT, and its children would inherit that.
        let script = format!(
            "set -m; env --default-signal covey run --on b -- sh -c '{job}' > begun & \
             while kill -0 $! && [ ! -s begun ]; do :; done; kill -{signal} $!; wait $!; rm begun"
        );
        shell(caller, folder.path(), &script);
        let ((), took) =
            eventually("the processes of the job have ended", PATIENCE, || match sleepers() {
                0 => Ok(()),
                count => Err(format!("{count} run after SIG{signal}")),
            });
        println!("SIG{signal}: all processes have ended after {} ms", took.as_millis());
    }

    let detached = other.does(&["run", "--detach", "--", "sleep", "86399"])["job"].to_string();
    eventually("the job runs without its caller", PATIENCE, || match sleepers() {
        1 => Ok(()),
        count => Err(format!("{count} processes")),
    });
    caller.does(&["job", "cancel", &detached]);
    let ((), took) = eventually("the job is cancelled", PATIENCE, || match sleepers() {
        0 => Ok(()),
        count => Err(format!("{count} processes")),
    });
    println!("cancel: all processes have ended after {} ms", took.as_millis());
}

/// A forced recovery writes a snapshot in which the job runs, and a restart begins with that state.
#[test]
fn job_does_not_begin_again_when_its_node_replays_the_log() {
    let Some(mut cluster) = Cluster::of_admins(2) else { return };
    let folder = tempfile::tempdir().unwrap();
    let [voter, node] = &mut cluster.nodes[..] else { panic!("two nodes") };
    let starts = folder.path().join("starts");
    let gate = folder.path().join("gate");
    let script = r#"echo begun >> "$0"; until [ -e "$1" ]; do sleep 0.1; done"#;
    let spec = json!({ "command": ["sh", "-c", script, starts, gate], "node": node.id() });
    eventually("the group agrees", PATIENCE, || read(node));
    let job = node.get("job.run", &json!({ "jobs": [spec] }))["tasks"][0].clone();
    eventually("the job begins", PATIENCE, || fs::read(&starts).map_err(|error| error.to_string()));
    voter.kill();
    eventually("the recovery is accepted", PATIENCE, || {
        node.ask("coordination.recover", &json!({})).map_err(|error| error.text)
    });
    eventually("the new group agrees", PATIENCE, || read(node));
    fs::write(&gate, "").unwrap();
    eventually("the end is recorded", PATIENCE, || {
        let markers = fs::read_dir(node.data().join("jobs")).unwrap().count();
        let view = node.ask("job.get", &json!({ "job": job })).map_err(|error| error.text)?;
        if view["state"] == "done" && markers == 0 { Ok(()) } else { Err(view.to_string()) }
    });

    node.kill();
    node.start();

    eventually("the group agrees again", PATIENCE, || read(node));
    let late = "covey run --timeout 3s -- sh -c 'echo so far; sleep 9999' || echo $?";
    assert_eq!(shell(node, folder.path(), late), ["so far", "124"]);
    assert_eq!(fs::read_to_string(starts).unwrap(), "begun\n");
}

/// Runs one job for each number up to `last`, and returns the printed lines.
fn map(node: &Node, folder: &Path, last: usize) -> Vec<String> {
    let effects = folder.join("effects").display().to_string();
    let job = format!("sleep 0.3; echo {{}} | tee -a {effects}");
    shell(node, folder, &format!("covey map --name numbers -- sh -c '{job}' ::: $(seq {last})"))
}

/// Runs a script that must succeed, and returns the printed lines.
pub(crate) fn shell(node: &Node, folder: &Path, script: &str) -> Vec<String> {
    let (done, output) = node.shell(folder, script);
    assert!(done, "{script}: {output}");
    output.lines().map(str::to_owned).collect()
}

/// Counts the processes of jobs that sleep.
fn sleepers() -> usize {
    let processes = fs::read_dir("/proc").unwrap().flatten();
    let lines = processes.filter_map(|process| fs::read(process.path().join("cmdline")).ok());
    lines.filter(|line| line.ends_with(SLEEP)).count()
}
