//! Of two computers, either may be lost: the survivor continues without a person.

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use covey_cluster::{
    Cluster, ErrorResponse, Node, acquire_lock,
    api::{
        AcquireLease, JobView, LeaseHeld, ListJobs, NodeId, RaftRole, ScheduleView, TaskPhase,
        Witness,
    },
    eventually, keeper, processes_of, site,
};
use tempfile::TempDir;

use crate::{consensus::read_counter, jobs::shell};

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
        let id = survivor.id();
        home.cluster.nodes[lost_index].kill();

        let elapsed = home.await_runs("ticks", Some(id), 2);
        println!("{name} lost: two scheduled runs on the survivor after {} s", elapsed.as_secs());
        let survivor = &home.cluster.nodes[survivor_index];
        survivor.await_page_that("photos", |responder| responder == id.to_string());
        home.run_jobs(survivor);
        if lost_index == 0 {
            assert!(acquire(survivor, "other").unwrap_err().is_no_quorum());
            await_work_without_majority(survivor);
            home.restart(survivor_index);
            home.run_jobs(&home.cluster.nodes[survivor_index]);
            home.await_runs("ticks", Some(id), 1);
        }

        home.cluster.nodes[lost_index].plug();
        home.cluster.nodes[lost_index].start();

        home.await_records();
        home.assert_each_time_ran_once("ticks");
        assert_eq!(home.cluster.nodes[1].raft_group().role, RaftRole::Learner, "votes stay");
    }
}

#[test]
fn computers_that_lose_each_other_hold_no_lock_and_no_exclusive_agent_twice() {
    let Some(home) = Home::new() else { return };
    let [voter, learner] = &home.cluster.nodes[..] else {
        panic!("two nodes")
    };
    home.add_schedule("both", "run");
    home.add_schedule("one", "wait");
    let ledger = home.folder.path().join("ledger");
    learner.start_agent(keeper("keeper", &ledger));
    let instances = || processes_of("keeper", &home.cluster.nodes);
    eventually("the exclusive agent runs", TIMEOUT, || instances().pop().ok_or_else(String::new));
    acquire(learner, "door").unwrap();

    home.cluster.lan.separate(&[voter.host(), learner.host()]);

    eventually("the exclusive agent runs at the voter", TIMEOUT, || match &instances()[..] {
        [instance] if instance.node == voter.id() => Ok(()),
        [] | [_] => Err("elsewhere".to_owned()),
        duplicates => panic!("{duplicates:?}"),
    });
    home.await_runs("both", Some(learner.id()), 2);
    let runs_at_learner = home.count_runs("one", Some(learner.id()));
    home.await_runs("one", Some(voter.id()), 2);
    home.await_runs("both", Some(voter.id()), 2);
    assert_eq!(home.count_runs("one", Some(learner.id())), runs_at_learner);
    assert_eq!(instances().len(), 1);
    assert!(acquire(voter, "door").is_err(), "the lease of the learner runs");
    acquire(voter, "window").unwrap();
    assert!(acquire(learner, "window").unwrap_err().is_no_quorum());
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
        cluster.start(site("photos"));
        for node in &cluster.nodes {
            node.await_page("photos");
            node.await_witness(Witness::Router);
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
        self.await_runs(name, None, 3);
    }

    /// Runs a job and a map, and checks their output and exit codes.
    fn run_jobs(&self, node: &Node) {
        let record = format!("echo $COVEY_JOB $COVEY_NODE >> {}", self.path("jobs").display());
        eventually("jobs are accepted", TIMEOUT, || {
            let output = node.cli(&["run", "--", "true"]);
            if output.code == Some(0) {
                Ok(())
            } else {
                Err(output.stderr)
            }
        });
        let script = format!(
            "covey run -- sh -c '{record}; echo out; exit 3' || echo $?; \
             covey map -- sh -c '{record}; echo $0' ::: 1 2 3"
        );
        assert_eq!(shell(node, self.folder.path(), &script), ["out", "3", "1", "2", "3"]);
        assert!(!node.cli_as::<Vec<JobView>>(&["job", "ls"]).is_empty());
    }

    fn restart(&mut self, node: usize) {
        self.cluster.nodes[node].kill();
        self.cluster.nodes[node].start();
    }

    /// Waits for `more` further runs of a schedule on `host`, and returns the time taken. `None`
    /// matches both computers.
    fn await_runs(&self, schedule: &str, host: Option<NodeId>, more: usize) -> Duration {
        let before = self.count_runs(schedule, host);
        let has_run = || self.count_runs(schedule, host) >= before + more;
        let all_logs = || {
            self.cluster
                .nodes
                .iter()
                .map(Node::log)
                .collect::<Vec<_>>()
                .join("\n")
        };
        eventually("the schedule runs", TIMEOUT, || has_run().then_some(()).ok_or_else(all_logs)).1
    }

    fn count_runs(&self, schedule: &str, host: Option<NodeId>) -> usize {
        read_starts(&self.path(schedule))
            .iter()
            .filter(|(_, node)| host.is_none_or(|host| host == *node))
            .count()
    }

    /// Waits until both computers list a separate job for every program that has started.
    fn await_records(&self) {
        let job_starts = read_starts(&self.path("jobs"));
        let numbers: BTreeSet<u64> = job_starts.iter().map(|(job, _)| *job).collect();
        assert_eq!(numbers.len(), job_starts.len(), "a job began twice: {job_starts:?}");
        let runs = ["ticks", "both", "one"]
            .map(|schedule| read_starts(&self.path(schedule)))
            .concat();
        for node in &self.cluster.nodes {
            eventually("all jobs are recorded", TIMEOUT, || {
                let jobs = node.try_request(&ListJobs { before: None, limit: Some(1_000) })?;
                let find_job = |number: u64| jobs.iter().find(|job| job.job == number);
                let is_done =
                    |number| find_job(number).is_some_and(|job| job.state == TaskPhase::Done);
                let is_command =
                    |job: &&JobView| job.spec.command.get(1).is_some_and(|word| word == "-c");
                let is_complete = numbers.iter().copied().all(is_done)
                    && jobs.iter().filter(is_command).count() == numbers.len()
                    && runs.iter().all(|(number, _)| find_job(*number).is_some());
                if is_complete {
                    Ok(())
                } else {
                    Err(format!("{job_starts:?} {runs:?} {jobs:?}"))
                }
            });
        }
    }

    /// Checks, after two more runs, that no planned time has two records.
    fn assert_each_time_ran_once(&self, schedule: &str) {
        self.await_runs(schedule, None, 2);
        for node in &self.cluster.nodes {
            let runs = node.cli_as::<ScheduleView>(&["schedule", "show", schedule]).runs;
            let times: BTreeSet<_> = runs.iter().map(|run| run.planned).collect();
            assert_eq!(times.len(), runs.len(), "{runs:#?}");
        }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }
}

/// Returns the job number and the computer of each program that has written to a file.
fn read_starts(file: &Path) -> Vec<(u64, NodeId)> {
    let text = fs::read_to_string(file).unwrap_or_default();
    let start = |line: &str| {
        let (job, node) = line.split_once(' ')?;
        Some((job.parse().ok()?, node.parse().ok()?))
    };
    text.lines().filter_map(start).collect()
}

/// Takes a lock for an hour, without waiting.
fn acquire(node: &Node, lock: &str) -> Result<LeaseHeld, ErrorResponse> {
    node.try_request(&AcquireLease { lease_ms: Some(3_600_000), ..acquire_lock(lock) })
}

/// Waits until a problem tells the user that work continues without a majority.
pub(crate) fn await_work_without_majority(survivor: &Node) {
    survivor.await_status("work continues without a majority", |status| {
        let mut texts = status
            .all_problems()
            .flat_map(|problem| [&problem.text, &problem.detail]);
        texts.any(|text| text.contains("Jobs and schedules continue"))
    });
}
