//! Histories of two nodes: the voter keeps the log, and the survivor has an overlay.

use covey_types::{
    ids::{Name, NodeId},
    job::JobSpec,
    time::Wall,
};

use crate::{
    cluster_state::{ApplyResult, ClusterState, Overlay, Proposal, ProposalEntry},
    coordination::CoordinationCommand,
    schedules::{AloneRule, MissedRule, OverlapRule, RunState, ScheduleCommand, SchedulePlan},
    tasks::{
        AttemptEnd, JobClass, NewTask, OverlayTasks, Settlement, TaskAssignment, TaskCommand,
        TaskPhase, TaskValue,
    },
};

const VOTER: NodeId = NodeId([1; 32]);
const SURVIVOR: NodeId = NodeId([2; 32]);
/// Id of the first task that an overlay accepts.
const FIRST_OVERLAY_ID: u64 = 100_001;

#[test]
fn overlay_is_merged_once_wherever_the_merge_is_interrupted() {
    let log = log_with(AloneRule::Run);
    let mut overlay = Overlay::new(SURVIVOR, log.clone());
    overlay.submit(SURVIVOR, 1);
    overlay.complete(SURVIVOR, FIRST_OVERLAY_ID);
    overlay.start_run(20);
    overlay.complete(SURVIVOR, FIRST_OVERLAY_ID + 1);
    overlay.start_run(30);
    assert!(overlay.assign(SURVIVOR, FIRST_OVERLAY_ID + 2));
    overlay.start_run(40);
    overlay.submit(SURVIVOR, 1);

    for applied_count in 0..=overlay.clone().seal().len() {
        let mut log = log.clone();
        let mut overlay = overlay.clone();
        enter(&mut log, &overlay.seal()[..applied_count]);
        enter(&mut log, &overlay.seal());

        let done = TaskPhase::Done;
        let running = TaskPhase::Running;
        let queued = TaskPhase::Queued;
        let ids =
            [FIRST_OVERLAY_ID, FIRST_OVERLAY_ID + 1, FIRST_OVERLAY_ID + 2, FIRST_OVERLAY_ID + 3];
        assert_eq!(
            log.jobs(),
            ids.into_iter().zip([done, done, running, queued]).collect::<Vec<_>>()
        );
        assert_eq!(
            log.runs(),
            [(20, RunState::Done), (30, RunState::Running), (40, RunState::Skipped)]
        );
        log.end(SURVIVOR, FIRST_OVERLAY_ID + 2, done_attempt());
        assert_eq!(log.runs()[1], (30, RunState::Done));
        assert_eq!(log.tasks().record(&Name::from_node_id(SURVIVOR)).in_flight, 0);
        assert_eq!(log.tasks().next_id(), FIRST_OVERLAY_ID + 4);
    }
}

#[test]
fn job_with_one_attempt_starts_on_one_side_only() {
    let mut log = log_with(AloneRule::Run);
    log.submit(VOTER, 1);
    log.submit(VOTER, 5);
    let mut overlay = Overlay::new(SURVIVOR, log);
    overlay.submit(SURVIVOR, 1);

    overlay.seal();
    overlay.submit(SURVIVOR, 1);

    let is_started =
        [1, 2, FIRST_OVERLAY_ID, 2 * FIRST_OVERLAY_ID - 1].map(|job| overlay.assign(SURVIVOR, job));
    assert_eq!(is_started, [false, true, false, true]);
}

#[test]
fn each_node_reports_the_jobs_that_ran_there_before_the_loss() {
    let mut log = log_with(AloneRule::Run);
    for (job, node) in [(1, SURVIVOR), (2, VOTER)] {
        log.submit(VOTER, 1);
        log.assign(node, job);
    }
    let mut overlay = Overlay::new(SURVIVOR, log.clone());
    overlay.end(SURVIVOR, 1, done_attempt());
    overlay.end(VOTER, 2, AttemptEnd::Late { reason: String::new() });

    enter(&mut log, &overlay.seal());

    assert_eq!(overlay.jobs(), [(1, TaskPhase::Done), (2, TaskPhase::Failed)]);
    assert_eq!(log.jobs(), [(1, TaskPhase::Done), (2, TaskPhase::Running)]);
    assert_eq!(log.tasks().next_id(), 3);
}

#[test]
fn run_that_the_survivor_took_over_continues_there() {
    let mut log = log_with(AloneRule::Run);
    log.start_run(20);
    log.assign(VOTER, 1);
    let mut overlay = Overlay::new(SURVIVOR, log.clone());
    overlay.end(VOTER, 1, AttemptEnd::Lost { reason: String::new() });
    assert!(overlay.assign(SURVIVOR, 1));

    enter(&mut log, &overlay.seal());

    assert!(log.tasks().get(1).unwrap().runs_on(SURVIVOR));
    assert_eq!(log.runs(), [(20, RunState::Running)]);
}

#[test]
fn planned_time_that_ran_on_both_sides_records_both_runs() {
    let mut log = log_with(AloneRule::Run);
    let mut overlay = Overlay::new(SURVIVOR, log.clone());
    log.start_run(20);
    log.complete(VOTER, 1);
    log.start_run(30);
    for (planned, job) in [(20, FIRST_OVERLAY_ID), (30, FIRST_OVERLAY_ID + 1)] {
        overlay.start_run(planned);
        overlay.complete(SURVIVOR, job);
    }

    enter(&mut log, &overlay.seal());

    assert_eq!(log.runs(), [20, 20, 30].map(|planned| (planned, RunState::Done)));
    assert_eq!(log.jobs()[1], (2, TaskPhase::Cancelled), "it had not begun");
}

#[test]
fn run_that_the_survivor_could_not_begin_is_not_repeated() {
    let mut log = log_with(AloneRule::Run);
    let mut overlay = Overlay::new(SURVIVOR, log.clone());
    log.start_run(20);
    log.complete(VOTER, 1);
    overlay.start_run(20);

    enter(&mut log, &overlay.seal());

    assert_eq!(log.runs(), [(20, RunState::Done)]);
    assert_eq!(log.tasks().open_count(), 0);
}

#[test]
fn work_that_must_not_repeat_waits_for_the_majority() {
    let mut log = log_with(AloneRule::Wait);
    log.start_run(20);
    let mut overlay = Overlay::new(SURVIVOR, log);
    let run = ScheduleCommand::Run { name: name(), after: Wall(20), planned: Wall(30) };

    assert!(!overlay.assign(SURVIVOR, 1));
    assert!(!overlay.admits(&run.into()));
    assert!(!overlay.admits(&CoordinationCommand::Add { counter: name(), by: 1 }.into()));
}

#[test]
fn schedules_are_added_and_removed_without_a_majority() {
    let mut log = log_with(AloneRule::Run);
    let mut overlay = Overlay::new(SURVIVOR, log.clone());
    let other_name = Name::new("other").unwrap();
    let plan = plan(SURVIVOR, AloneRule::Run);
    overlay
        .propose(SURVIVOR, ScheduleCommand::Remove { name: name() })
        .unwrap();
    let add = ScheduleCommand::Add { name: other_name.clone(), plan, after: Wall(15) };
    overlay.propose(SURVIVOR, add).unwrap();

    enter(&mut log, &overlay.seal());

    assert!(log.schedules().iter().eq(overlay.state().schedules().iter()));
    assert_eq!(log.schedules().get(&other_name).unwrap().last, Wall(15));
}

#[test]
fn id_assigned_on_both_sides_keeps_both_tasks() {
    let mut log = log_with(AloneRule::Run);
    let mut overlay = Overlay::new(SURVIVOR, log.clone());
    overlay.submit(SURVIVOR, 1);
    overlay.complete(SURVIVOR, FIRST_OVERLAY_ID);
    log.tasks.skip_ids();
    log.submit(VOTER, 1);

    for _repetition in 0..2 {
        enter(&mut log, &overlay.seal());
    }

    assert_eq!(
        log.jobs(),
        [(FIRST_OVERLAY_ID, TaskPhase::Queued), (FIRST_OVERLAY_ID + 1, TaskPhase::Done)]
    );
}

#[test]
fn no_job_is_merged_in_the_name_of_another_node() {
    let mut forger_state = ClusterState::default();
    let mut log = ClusterState::default();
    forger_state.submit(VOTER, 1);
    let tasks = [(FIRST_OVERLAY_ID, forger_state.tasks().get(1).unwrap().clone())].into();

    let overlay_tasks = OverlayTasks { base: 0, last: FIRST_OVERLAY_ID, clock: 0, tasks };
    log.propose(SURVIVOR, TaskCommand::MergeOverlay(overlay_tasks))
        .unwrap();

    assert_eq!(log.jobs(), []);
}

/// State to which proposals are applied: the Raft log or an overlay.
trait Side {
    fn cluster_state(&self) -> &ClusterState;

    fn apply_entry(&mut self, entry: ProposalEntry) -> ApplyResult;

    /// Applies a proposal, ten seconds after the last one.
    fn propose(&mut self, by: NodeId, proposal: impl Into<Proposal>) -> ApplyResult {
        let clock = self.cluster_state().clock() + 10_000_000_000;
        self.apply_entry(ProposalEntry { clock, ..ProposalEntry::new(by, Wall(clock), proposal) })
    }

    fn submit(&mut self, by: NodeId, attempts: u32) {
        let job = NewTask { attempts, ..NewTask::job(&JobSpec::default(), by).unwrap() };
        self.propose(by, TaskCommand::Submit(vec![job])).unwrap();
    }

    fn start_run(&mut self, planned: u64) {
        let after = self.cluster_state().schedules().get(&name()).unwrap().last;
        let run = ScheduleCommand::Run { name: name(), after, planned: Wall(planned) };
        self.propose(SURVIVOR, run).unwrap();
    }

    /// Assigns a job to `node`, and returns `true` if the job then runs there.
    fn assign(&mut self, node: NodeId, task: u64) -> bool {
        let attempt = self.cluster_state().tasks().get(task).unwrap().attempt + 1;
        let choice = TaskAssignment { task, attempt, agent: Name::from_node_id(node), price: None };
        self.propose(node, TaskCommand::Assign { choices: vec![choice], max_in_flight: 1 })
            .unwrap();
        self.cluster_state().tasks().get(task).unwrap().runs_on(node)
    }

    fn end(&mut self, node: NodeId, task: u64, end: AttemptEnd) {
        let attempt = self.cluster_state().tasks().get(task).unwrap().attempt;
        let settlement = Settlement { task, attempt, agent: Name::from_node_id(node), end };
        self.propose(node, TaskCommand::Settle(vec![settlement])).unwrap();
    }

    fn complete(&mut self, node: NodeId, task: u64) {
        assert!(self.assign(node, task));
        self.end(node, task, done_attempt());
    }

    fn jobs(&self) -> Vec<(u64, TaskPhase)> {
        let jobs = self.cluster_state().tasks().jobs(None, 100, 0);
        jobs.iter().rev().map(|job| (job.job, job.state)).collect()
    }

    fn runs(&self) -> Vec<(u64, RunState)> {
        let runs = &self.cluster_state().schedules().get(&name()).unwrap().runs;
        runs.iter().map(|run| (run.planned.0, run.state)).collect()
    }
}

impl Side for ClusterState {
    fn cluster_state(&self) -> &ClusterState {
        self
    }

    fn apply_entry(&mut self, entry: ProposalEntry) -> ApplyResult {
        self.apply_checked(entry)
    }
}

impl Side for Overlay {
    fn cluster_state(&self) -> &ClusterState {
        self.state()
    }

    fn apply_entry(&mut self, entry: ProposalEntry) -> ApplyResult {
        assert!(self.admits(&entry.proposal), "{entry:?}");
        self.apply(entry)
    }
}

fn enter(log: &mut ClusterState, proposals: &[Proposal]) {
    for proposal in proposals {
        log.propose(SURVIVOR, proposal.clone()).unwrap();
    }
}

/// Returns a log with a schedule of the voter.
fn log_with(alone: AloneRule) -> ClusterState {
    let mut log = ClusterState::default();
    let add = ScheduleCommand::Add { name: name(), plan: plan(VOTER, alone), after: Wall(10) };
    log.propose(VOTER, add).unwrap();
    log
}

fn plan(owner: NodeId, alone: AloneRule) -> Box<SchedulePlan> {
    let task =
        NewTask::job_of_class(&JobSpec::default(), owner, JobClass::Scheduled(alone)).unwrap();
    let cron = String::new();
    let zone = String::new();
    let missed = MissedRule::Run;
    Box::new(SchedulePlan { cron, zone, missed, overlap: OverlapRule::Skip, task, alone })
}

fn done_attempt() -> AttemptEnd {
    AttemptEnd::Done { value: TaskValue::of_job(r#"{"exit":{"code":0}}"#), took_us: 1 }
}

fn name() -> Name {
    Name::new("backup").unwrap()
}
