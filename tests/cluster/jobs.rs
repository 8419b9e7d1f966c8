//! Jobs run on all computers, run again elsewhere after the loss of a computer, and end with their
//! caller.

use std::{fs, path::Path, thread};

use covey_cluster::{
    Cluster, Node,
    api::{GetJob, JobSpec, ListJobs, RecoverGroup, RevokeMember, RunJobs, TaskPhase},
    await_eq, await_ok, await_state, field, strings,
};

use crate::consensus::read_counter;

const JOBS: usize = 60;
/// Command line of the processes that a test looks for.
const SLEEP_CMDLINE: &[u8] = b"sleep\x0086399\0";

#[test]
fn jobs_survive_the_loss_of_a_computer_and_end_with_their_caller() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    let folder = tempfile::tempdir().unwrap();
    let [caller, other_node, victim] = &mut cluster.nodes[..] else {
        panic!("three nodes")
    };
    let caller = &*caller;
    let other_node = &*other_node;

    let expected: Vec<String> = (1..=JOBS).map(|number| number.to_string()).collect();
    let outputs = thread::scope(|scope| {
        let map_thread = scope.spawn(|| map(caller, folder.path(), JOBS));
        await_job_on(caller, victim);
        victim.kill();
        map_thread.join().unwrap()
    });
    assert_eq!(outputs, expected, "each output once, in order");

    let count_effects = || {
        fs::read_to_string(folder.path().join("effects"))
            .unwrap()
            .lines()
            .count()
    };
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
        await_eq(&format!("the processes have ended after SIG{signal}"), count_sleepers, 0);
    }

    let job: u64 = field(&other_node.cli_ok(&["run", "--detach", "--", "sleep", "86399"]), "/job");
    await_eq("the job runs without its caller", count_sleepers, 1);
    caller.cli_ok(&["job", "cancel", &job.to_string()]);
    await_eq("the job is cancelled", count_sleepers, 0);
}

#[test]
fn observer_is_told_which_role_reads_a_long_output() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [admin, observer] = &cluster.nodes[..] else {
        panic!("two nodes")
    };
    admin.cli_ok(&["node", "role", &observer.id().to_string(), "observer"]);
    let command = strings(&["seq", "100000"]);
    let jobs = vec![JobSpec { command, node: Some(admin.id()), ..JobSpec::default() }];
    let job = admin.await_reply(&RunJobs { jobs }).tasks[0];

    let arguments = serde_json::json!({ "job": job }).to_string();
    await_state(
        "the error names the role",
        || format!("{:?}", observer.cli(&["api", "job.output", &arguments])),
        |output| output.to_lowercase().contains("requires the role worker"),
    );
}

/// From its second job on, the chain is submitted by the computer on which it runs.
#[test]
fn chain_of_jobs_ends_with_the_rights_of_its_first_submitter() {
    const LINK: &str = r#"[ "$1" = 2 ] || exec covey run -n -d --on a -- sh "$0" $(($1 + 1))
        cd "$(dirname "$0")"
        for step in policy removal; do
            covey run -n --on a -- touch "$PWD/before-$step"
            for _ in $(seq 600); do [ -e "$step" ] || sleep 0.1; done
            covey run -n --on a -- true 2> refusal; mv refusal "after-$step"
            for _ in $(seq 600); do [ -e reset ] || sleep 0.1; done
        done"#;
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [a, b] = &cluster.nodes[..] else {
        panic!("two nodes")
    };
    let folder = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| fs::write(folder.path().join(name), text).unwrap();
    let read = |name: &str| await_ok(name, || fs::read_to_string(folder.path().join(name)));
    write("link", LINK);
    shell(b, folder.path(), r#"covey run -n -d --on a -- sh "$PWD/link" 0"#);

    read("before-policy");
    a.cli_ok(&["node", "allow", "--programs", "own"]);
    write("policy", "");
    assert!(read("after-policy").contains("no longer accepts"), "{}", read("after-policy"));
    a.cli_ok(&["node", "allow", "--programs", "cluster"]);
    write("reset", "");

    read("before-removal");
    a.request(&RevokeMember { node: b.id(), lost: true, force: true });
    write("removal", "");
    assert!(read("after-removal").contains("no longer run jobs"), "{}", read("after-removal"));
}

/// A forced recovery writes a snapshot in which the job is running. The node restarts from that
/// snapshot, and must not start the job a second time.
#[test]
fn job_does_not_begin_again_when_its_node_replays_the_log() {
    let Some(mut cluster) = Cluster::new(2, 0) else {
        return;
    };
    let folder = tempfile::tempdir().unwrap();
    let [voter, node] = &mut cluster.nodes[..] else {
        panic!("two nodes")
    };
    let starts = folder.path().join("starts");
    let gate = folder.path().join("gate");
    let script = r#"echo begun >> "$0"; until [ -e "$1" ]; do sleep 0.1; done"#;
    let command = strings(&["sh", "-c", script, starts.to_str().unwrap(), gate.to_str().unwrap()]);
    let jobs = vec![JobSpec { command, node: Some(node.id()), ..JobSpec::default() }];
    await_ok("the Raft group commits", || read_counter(node));
    let job = node.request(&RunJobs { jobs }).tasks[0];
    await_ok("the job begins", || fs::read(&starts));
    voter.kill();
    node.await_reply(&RecoverGroup {});
    await_ok("the new Raft group commits", || read_counter(node));
    fs::write(&gate, "").unwrap();
    await_eq("the end is recorded", || node.await_reply(&GetJob { job }).state, TaskPhase::Done);
    await_eq("no marker is left", || fs::read_dir(node.data().join("jobs")).unwrap().count(), 0);

    node.kill();
    node.start();

    await_ok("the Raft group commits again", || read_counter(node));
    let timed_out_script = "covey run --timeout 3s -- sh -c 'echo so far; sleep 9999' || echo $?";
    assert_eq!(shell(node, folder.path(), timed_out_script), ["so far", "124"]);
    assert_eq!(fs::read_to_string(starts).unwrap(), "begun\n");
}

/// Waits until a job runs on `host`.
pub(crate) fn await_job_on(observer: &Node, host: &Node) {
    await_state(
        &format!("{} runs a job", host.name()),
        || observer.request(&ListJobs { before: None, limit: Some(1_000) }),
        |jobs| {
            jobs.iter()
                .any(|job| job.state == TaskPhase::Running && job.node == Some(host.id()))
        },
    );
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
