//! Jobs run on all computers, run again elsewhere after the loss of a computer, and end with their
//! caller.

use std::{fs, path::Path, thread, time::Duration};

use covey_cluster::{Cluster, Node, eventually};
use serde_json::{Value, json};

use crate::consensus::read_counter;

const TIMEOUT: Duration = Duration::from_secs(60);
const JOBS: usize = 60;
/// Command line of the processes that a test looks for.
const SLEEP_CMDLINE: &[u8] = b"sleep\x0086399\0";

#[test]
fn jobs_survive_the_loss_of_a_computer_and_end_with_their_caller() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    let folder = tempfile::tempdir().unwrap();
    let [caller, other_node, victim] = &mut cluster.nodes[..] else { panic!("three nodes") };
    let caller = &*caller;
    let other_node = &*other_node;

    let expected: Vec<String> = (1..=JOBS).map(|number| number.to_string()).collect();
    let outputs = thread::scope(|scope| {
        let map_thread = scope.spawn(|| map(caller, folder.path(), JOBS));
        eventually("the computer to lose runs a job", TIMEOUT, || {
            let jobs = caller.get("job.list", &json!({}));
            let runs_on_victim =
                |job: &Value| job["state"] == "running" && job["node"] == victim.id();
            let has_job = jobs.as_array().unwrap().iter().any(runs_on_victim);
            if has_job { Ok(()) } else { Err(jobs.to_string()) }
        });
        victim.kill();
        map_thread.join().unwrap()
    });
    assert_eq!(outputs, expected, "each output once, in order");

    let count_effects =
        || fs::read_to_string(folder.path().join("effects")).unwrap().lines().count();
    let effects_before = count_effects();
    assert_eq!(map(caller, folder.path(), JOBS + 1).len(), JOBS + 1);
    assert_eq!(count_effects(), effects_before + 1, "only the new job runs");

    let script = "echo one > sent; echo two | covey run --on b --send sent --fetch 'got*' -- \
                  sh -c 'cat - sent; wc -l < sent > got; exit 3' || echo $?; cat got";
    assert_eq!(shell(caller, folder.path(), script), ["two", "one", "3", "1"]);

    // Runs more jobs than there are CPUs, each of which waits for a nested job. This must not
    // deadlock.
    let nested = shell(caller, folder.path(), "covey map -- covey run -- echo {} ::: $(seq 20)");
    assert_eq!(nested, expected[..20]);

    // `timeout` moves its child out of the job's process group. That child must end with the job,
    // too.
    let job = r#"sleep 86399 & timeout 99 sh -c "echo begun; exec sleep 86399""#;
    for signal in ["INT", "HUP", "KILL"] {
        // A test that runs in the background ignores SIGINT, and its children would inherit that.
        // `env --default-signal` restores the default.
        let script = format!(
            "set -m; env --default-signal covey run --on b -- sh -c '{job}' > begun & \
             while kill -0 $! && [ ! -s begun ]; do :; done; kill -{signal} $!; wait $!; rm begun"
        );
        shell(caller, folder.path(), &script);
        let ((), elapsed) =
            eventually("the processes of the job have ended", TIMEOUT, || match count_sleepers() {
                0 => Ok(()),
                count => Err(format!("{count} run after SIG{signal}")),
            });
        println!("SIG{signal}: all processes have ended after {} ms", elapsed.as_millis());
    }

    let detached_job =
        other_node.cli_ok(&["run", "--detach", "--", "sleep", "86399"])["job"].to_string();
    eventually("the job runs without its caller", TIMEOUT, || match count_sleepers() {
        1 => Ok(()),
        count => Err(format!("{count} processes")),
    });
    caller.cli_ok(&["job", "cancel", &detached_job]);
    let ((), elapsed) = eventually("the job is cancelled", TIMEOUT, || match count_sleepers() {
        0 => Ok(()),
        count => Err(format!("{count} processes")),
    });
    println!("cancel: all processes have ended after {} ms", elapsed.as_millis());
}

/// A forced recovery writes a snapshot in which the job is running. The node restarts from that
/// snapshot, and must not start the job a second time.
#[test]
fn job_does_not_begin_again_when_its_node_replays_the_log() {
    let Some(mut cluster) = Cluster::of_admins(2) else { return };
    let folder = tempfile::tempdir().unwrap();
    let [voter, node] = &mut cluster.nodes[..] else { panic!("two nodes") };
    let starts = folder.path().join("starts");
    let gate = folder.path().join("gate");
    let script = r#"echo begun >> "$0"; until [ -e "$1" ]; do sleep 0.1; done"#;
    let spec = json!({ "command": ["sh", "-c", script, starts, gate], "node": node.id() });
    eventually("the Raft group commits", TIMEOUT, || read_counter(node));
    let job = node.get("job.run", &json!({ "jobs": [spec] }))["tasks"][0].clone();
    eventually("the job begins", TIMEOUT, || fs::read(&starts).map_err(|error| error.to_string()));
    voter.kill();
    eventually("the recovery is accepted", TIMEOUT, || {
        node.ask("coordination.recover", &json!({})).map_err(|error| error.text)
    });
    eventually("the new Raft group commits", TIMEOUT, || read_counter(node));
    fs::write(&gate, "").unwrap();
    eventually("the end is recorded", TIMEOUT, || {
        let markers = fs::read_dir(node.data().join("jobs")).unwrap().count();
        let view = node.ask("job.get", &json!({ "job": job })).map_err(|error| error.text)?;
        if view["state"] == "done" && markers == 0 { Ok(()) } else { Err(view.to_string()) }
    });

    node.kill();
    node.start();

    eventually("the Raft group commits again", TIMEOUT, || read_counter(node));
    let timed_out_script = "covey run --timeout 3s -- sh -c 'echo so far; sleep 9999' || echo $?";
    assert_eq!(shell(node, folder.path(), timed_out_script), ["so far", "124"]);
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
    let (succeeded, output) = node.shell(folder, script);
    assert!(succeeded, "{script}: {output}");
    output.lines().map(str::to_owned).collect()
}

/// Counts the processes of jobs that sleep.
fn count_sleepers() -> usize {
    let processes = fs::read_dir("/proc").unwrap().flatten();
    let lines = processes.filter_map(|process| fs::read(process.path().join("cmdline")).ok());
    lines.filter(|line| line.ends_with(SLEEP_CMDLINE)).count()
}
