//! Of two computers, either may be lost: the survivor continues without a person.

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use covey_cluster::{Cluster, Node, eventually, keeper, processes_of, site};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::{
    consensus::{group, read_counter},
    jobs::shell,
    services::get,
};

/// Timeout of each wait: the guaranteed two minutes for a takeover, doubled for a busy machine.
const TIMEOUT: Duration = Duration::from_mins(4);

#[test]
fn survivor_continues_and_the_other_rejoins_with_everything_recorded_once() {
    let Some(mut home) = Home::new() else { return };
    home.add_schedule("ticks", "run");

    for (lost_index, survivor_index) in [(0, 1), (1, 0)] {
        let lost_node = &home.cluster.nodes[lost_index];
        let survivor = &home.cluster.nodes[survivor_index];
        lost_node.unplug();
        let name = lost_node.name().to_owned();
        let id = survivor.id().to_owned();
        home.cluster.nodes[lost_index].kill();

        let elapsed = home.await_runs("ticks", &id, 2);
        println!("{name} lost: two scheduled runs on the survivor after {} s", elapsed.as_secs());
        let survivor = &home.cluster.nodes[survivor_index];
        eventually("the service answers", TIMEOUT, || match get(survivor, "photos") {
            Ok((200, node)) if node == id => Ok(()),
            response => Err(format!("{response:?}")),
        });
        home.run_jobs(survivor);
        if lost_index == 0 {
            assert_eq!(acquire(survivor, "other").unwrap_err(), "no_quorum");
            let problems = survivor.get("status.get", &json!({}))["problems"].to_string();
            assert!(problems.contains("Jobs and schedules continue"), "{problems}");
            home.restart(survivor_index);
            home.run_jobs(&home.cluster.nodes[survivor_index]);
            home.await_runs("ticks", &id, 1);
        }

        home.cluster.nodes[lost_index].plug();
        home.cluster.nodes[lost_index].start();

        home.await_records();
        home.assert_each_time_ran_once("ticks");
        assert_eq!(group(&home.cluster.nodes[1])["role"], "learner", "votes stay");
    }
}

#[test]
fn computers_that_lose_each_other_hold_no_lock_and_no_exclusive_agent_twice() {
    let Some(home) = Home::new() else { return };
    let [voter, learner] = &home.cluster.nodes[..] else { panic!("two nodes") };
    home.add_schedule("both", "run");
    home.add_schedule("one", "wait");
    let ledger = home.folder.path().join("ledger");
    drop(learner.get("agent.start", &json!({ "spec": keeper("keeper", &ledger) })));
    let instances = || processes_of("keeper", &home.cluster.nodes);
    eventually("the exclusive agent runs", TIMEOUT, || instances().pop().ok_or_else(String::new));
    acquire(learner, "door").unwrap();

    home.cluster.lan.separate(&[voter.host(), learner.host()]);

    eventually("the exclusive agent runs at the voter", TIMEOUT, || match &instances()[..] {
        [instance] if instance.node == voter.id() => Ok(()),
        [] | [_] => Err("elsewhere".to_owned()),
        duplicates => panic!("{duplicates:?}"),
    });
    home.await_runs("both", learner.id(), 2);
    let runs_at_learner = home.count_runs("one", learner.id());
    home.await_runs("one", voter.id(), 2);
    home.await_runs("both", voter.id(), 2);
    assert_eq!(home.count_runs("one", learner.id()), runs_at_learner);
    assert_eq!(instances().len(), 1);
    assert!(acquire(voter, "door").is_err(), "the lease of the learner runs");
    acquire(voter, "window").unwrap();
    assert_eq!(acquire(learner, "window").unwrap_err(), "no_quorum");
    home.run_jobs(learner);
    home.run_jobs(voter);

    home.cluster.lan.heal();

    home.await_records();
    home.assert_each_time_ran_once("one");
    assert_eq!(instances().len(), 1);
}

/// Two computers behind a router, with a web service. Every program writes its job number and its
/// computer to a file in `folder`.
struct Home {
    cluster: Cluster,
    folder: TempDir,
}

impl Home {
    fn new() -> Option<Self> {
        let cluster = Cluster::with_router(2)?;
        eventually("the Raft group commits", TIMEOUT, || read_counter(&cluster.nodes[1]));
        drop(cluster.nodes[0].get("agent.start", &json!({ "spec": site("photos") })));
        for node in &cluster.nodes {
            eventually("the service answers", TIMEOUT, || match get(node, "photos") {
                Ok((200, _)) => Ok(()),
                response => Err(format!("{response:?}")),
            });
        }
        Some(Self { cluster, folder: tempfile::tempdir().unwrap() })
    }

    /// Adds a schedule on the voter, with a script that only the voter has. `alone_policy` is the
    /// value of `--alone`.
    fn add_schedule(&self, name: &str, alone_policy: &str) {
        let script = format!("echo $COVEY_JOB $COVEY_NODE >> {}", self.path(name).display());
        let add = format!(
            "echo '{script}' > tick.sh && \
             covey schedule add {name} '*/5 * * * * *' --alone {alone_policy} --send tick.sh -- sh tick.sh"
        );
        shell(&self.cluster.nodes[0], self.folder.path(), &add);
        self.await_runs(name, "", 3);
    }

    /// Runs a job and a map, and checks their output and exit codes.
    fn run_jobs(&self, node: &Node) {
        let record = format!("echo $COVEY_JOB $COVEY_NODE >> {}", self.path("jobs").display());
        eventually("jobs are accepted", TIMEOUT, || {
            let output = node.cli(&["run", "--", "true"]);
            if output.code == Some(0) { Ok(()) } else { Err(output.stderr) }
        });
        let script = format!(
            "covey run -- sh -c '{record}; echo out; exit 3' || echo $?; \
             covey map -- sh -c '{record}; echo $0' ::: 1 2 3"
        );
        assert_eq!(shell(node, self.folder.path(), &script), ["out", "3", "1", "2", "3"]);
        assert!(!node.cli_ok(&["job", "ls"]).as_array().unwrap().is_empty());
    }

    fn restart(&mut self, node: usize) {
        self.cluster.nodes[node].kill();
        self.cluster.nodes[node].start();
    }

    /// Waits for `more` further runs of a schedule on the computers whose ids begin with
    /// `id_prefix`, and returns the time taken. The empty prefix matches both computers.
    fn await_runs(&self, schedule: &str, id_prefix: &str, more: usize) -> Duration {
        let before = self.count_runs(schedule, id_prefix);
        let has_run = || self.count_runs(schedule, id_prefix) >= before + more;
        let all_logs = || self.cluster.nodes.iter().map(Node::log).collect::<Vec<_>>().join("\n");
        eventually("the schedule runs", TIMEOUT, || has_run().then_some(()).ok_or_else(all_logs)).1
    }

    fn count_runs(&self, schedule: &str, id_prefix: &str) -> usize {
        read_starts(&self.path(schedule))
            .iter()
            .filter(|(_, node_id)| node_id.starts_with(id_prefix))
            .count()
    }

    /// Waits until both computers list a separate job for every program that has started.
    fn await_records(&self) {
        let job_starts = read_starts(&self.path("jobs"));
        let numbers: BTreeSet<u64> = job_starts.iter().map(|(job, _)| *job).collect();
        assert_eq!(numbers.len(), job_starts.len(), "a job began twice: {job_starts:?}");
        let runs =
            ["ticks", "both", "one"].map(|schedule| read_starts(&self.path(schedule))).concat();
        for node in &self.cluster.nodes {
            eventually("all jobs are recorded", TIMEOUT, || {
                let jobs = node.ask("job.list", &json!({ "limit": 1_000 }));
                let jobs = jobs.map_err(|error| error.text)?.as_array().cloned().unwrap();
                let find_job = |number: u64| jobs.iter().find(|job| job["job"] == number);
                let is_done = |number| find_job(number).is_some_and(|job| job["state"] == "done");
                let is_command = |job: &&Value| job["spec"]["command"][1] == "-c";
                let is_complete = numbers.iter().copied().all(is_done)
                    && jobs.iter().filter(is_command).count() == numbers.len()
                    && runs.iter().all(|(number, _)| find_job(*number).is_some());
                if is_complete { Ok(()) } else { Err(format!("{job_starts:?} {runs:?} {jobs:?}")) }
            });
        }
    }

    /// Checks, after two more runs, that no planned time has two records.
    fn assert_each_time_ran_once(&self, schedule: &str) {
        self.await_runs(schedule, "", 2);
        for node in &self.cluster.nodes {
            let runs = node.cli_ok(&["schedule", "show", schedule])["runs"].clone();
            let runs = runs.as_array().unwrap();
            let times: BTreeSet<_> = runs.iter().map(|run| run["planned"].as_u64()).collect();
            assert_eq!(times.len(), runs.len(), "{runs:#?}");
        }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }
}

/// Returns the job number and the computer of each program that has written to a file.
fn read_starts(file: &Path) -> Vec<(u64, String)> {
    let text = fs::read_to_string(file).unwrap_or_default();
    let start = |line: &str| {
        let (job, node) = line.split_once(' ')?;
        Some((job.parse().ok()?, node.to_owned()))
    };
    text.lines().filter_map(start).collect()
}

/// Takes a lock for an hour, without waiting; returns the code of a refusal.
fn acquire(node: &Node, lock: &str) -> Result<Value, String> {
    let lease = json!({ "lock": { "kind": "lock", "name": lock }, "lease_ms": 3_600_000 });
    node.ask("lease.acquire", &lease).map_err(|error| error.code)
}
