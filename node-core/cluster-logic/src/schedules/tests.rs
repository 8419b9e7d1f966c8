//! Tests of schedules, which apply one log entry at a time.

use covey_types::{
    ContentId,
    event::{EventKind, Excerpt},
    ids::{Name, NodeId},
    job::JobSpec,
    time::Wall,
    wire,
};

use super::{
    AloneRule, MissedRule, OverlapRule, RunState, Schedule, ScheduleCommand, ScheduleError,
    SchedulePlan, ScheduledRun,
};
use crate::{
    cluster_state::{ApplyError, ApplyResult, ClusterState, Proposal, ProposalEntry},
    tasks::{
        AttemptEnd, Dispatcher, JobClass, LoadLimits, NewTask, Settlement, Task, TaskAssignment,
        TaskCandidate, TaskCommand, TaskValue,
    },
};

const OWNER: NodeId = NodeId([1; 32]);
const STEWARD: NodeId = NodeId([2; 32]);
const SCRIPT: ContentId = ContentId([3; 32]);

#[test]
fn planned_time_is_run_once_for_the_owner() {
    let mut log = Log::with_schedule(OverlapRule::Skip);
    let already_decided = || Err(ApplyError::Schedules(ScheduleError::Decided { name: name() }));

    log.run(20).unwrap();

    let outdated_run = ScheduleCommand::Run { name: name(), after: Wall(10), planned: Wall(30) };
    assert_eq!(
        [log.run(20), log.run(19), log.apply(outdated_run)],
        [already_decided(), already_decided(), already_decided()]
    );
    assert_eq!(log.state.tasks().get(1).map(|task| task.by), Some(OWNER));
    assert_eq!(log.state.tasks().next_id(), 2);
}

#[test]
fn times_missed_under_a_wrong_clock_are_planned_again() {
    let mut log = Log::with_schedule(OverlapRule::Skip);
    let after = Wall(10);
    let planned = Wall(900);
    log.apply(ScheduleCommand::Miss { name: name(), after, planned, count: 89 })
        .unwrap();
    let realign = || ScheduleCommand::Realign { name: name(), after: planned, last: Wall(15) };

    log.apply(realign()).unwrap();
    log.run(20).unwrap();

    assert!(log.apply(realign()).is_err(), "a second steward is late");
    assert_eq!(log.runs(), [(20, 1, RunState::Running)]);
}

#[test]
fn run_is_skipped_while_the_previous_one_is_open() {
    let mut log = Log::with_schedule(OverlapRule::Skip);
    for planned in [20, 30, 40] {
        log.run(planned).unwrap();
    }
    let error = ApplyError::Schedules(ScheduleError::Running { name: name(), task: 1 });
    assert_eq!(log.apply(ScheduleCommand::Start { name: name() }), Err(error));

    log.complete_task(1, r#"{"exit":{"code":0}}"#);
    log.run(50).unwrap();

    assert_eq!(
        log.runs(),
        [(20, 1, RunState::Done), (40, 2, RunState::Skipped), (50, 1, RunState::Running)]
    );
}

#[test]
fn one_run_waits_for_the_end_of_the_previous_one() {
    let mut log = Log::with_schedule(OverlapRule::Wait);
    for planned in [20, 30, 40] {
        log.run(planned).unwrap();
    }
    assert_eq!(log.state.tasks().next_id(), 2, "one task");

    log.apply(TaskCommand::Cancel(vec![1])).unwrap();

    assert_eq!(
        log.runs(),
        [(20, 1, RunState::Failed), (40, 1, RunState::Skipped), (30, 1, RunState::Running)]
    );
    assert_eq!(log.schedule().open_task(), Some(2));
}

#[test]
fn failed_and_missed_runs_are_events() {
    let mut log = Log::with_schedule(OverlapRule::Skip);
    log.run(20).unwrap();
    log.complete_task(1, r#"{"exit":{"code":3}}"#);
    let after = Wall(20);
    let planned = Wall(40);
    log.apply(ScheduleCommand::Miss { name: name(), after, planned, count: 2 })
        .unwrap();
    log.run(50).unwrap();
    log.complete_task(2, r#"{"exit":{"signal":9}}"#);

    let failed = |planned, task, reason| EventKind::ScheduleFailed {
        schedule: name(),
        planned: Wall(planned),
        task: Some(task),
        reason: Excerpt::new(reason),
    };
    let missed = EventKind::ScheduleMissed { schedule: name(), planned: Wall(40), count: 2 };
    let events = log
        .state
        .change_log()
        .after(0, OWNER)
        .into_iter()
        .map(|event| event.payload);
    assert_eq!(
        events.collect::<Vec<_>>(),
        [failed(20, 1, "exit code 3"), missed, failed(50, 2, "signal 9")]
    );
}

#[test]
fn latest_runs_are_kept_and_round_trip() {
    let mut log = Log::with_schedule(OverlapRule::Skip);
    let max_runs = u64::try_from(Schedule::MAX_RECORDED_RUNS).unwrap();
    for number in 1..=max_runs + 5 {
        log.run(10 + number).unwrap();
        log.complete_task(number, r#"{"exit":{"code":0}}"#);
    }

    let runs = log.runs();
    assert_eq!((runs.len(), runs[0].0), (Schedule::MAX_RECORDED_RUNS, 16));
    let bytes = wire::to_bytes(&log.state).unwrap();
    assert_eq!(wire::from_bytes::<ClusterState>(&bytes).unwrap(), log.state);
}

#[test]
fn open_run_is_kept_among_any_number_of_later_ones() {
    let mut log = Log::with_schedule(OverlapRule::Skip);
    log.run(20).unwrap();

    for _ in 0..Schedule::MAX_RECORDED_RUNS {
        let after = log.schedule().last;
        let planned = Wall(after.0 + 1);
        log.apply(ScheduleCommand::Miss { name: name(), after, planned, count: 1 })
            .unwrap();
        log.run(planned.0 + 1).unwrap();
    }

    assert_eq!(
        (log.runs().len(), log.schedule().open_task()),
        (Schedule::MAX_RECORDED_RUNS, Some(1))
    );
}

#[test]
fn removed_schedule_frees_its_name_and_its_task_runs_on() {
    let mut log = Log::with_schedule(OverlapRule::Skip);
    log.run(20).unwrap();
    let error = ApplyError::Schedules(ScheduleError::Exists { name: name() });
    assert_eq!(log.apply(add(OverlapRule::Skip)), Err(error));

    log.apply(ScheduleCommand::Remove { name: name() }).unwrap();
    log.apply(add(OverlapRule::Skip)).unwrap();
    log.complete_task(1, r#"{"exit":{"code":1}}"#);

    assert!(log.runs().is_empty());
    assert!(log.state.tasks().get(1).unwrap().is_over());
}

#[test]
fn changed_schedule_keeps_its_runs_and_a_run_is_queued_until_it_begins() {
    let mut log = Log::with_schedule(OverlapRule::Skip);
    log.run(20).unwrap();
    let plan = log.state.schedules().get(&name()).unwrap().plan.clone();
    let plan = Box::new(SchedulePlan { overlap: OverlapRule::Wait, ..plan });

    log.apply(ScheduleCommand::Change { name: name(), plan, after: Wall(25) })
        .unwrap();

    let schedule = log.state.schedules().get(&name()).unwrap();
    assert_eq!((schedule.plan.overlap, schedule.last), (OverlapRule::Wait, Wall(25)));
    assert_eq!(schedule.run_views(log.state.tasks())[0].state, RunState::Queued);
}

#[test]
fn files_of_a_schedule_are_needed_until_it_is_removed() {
    let mut log = Log::with_schedule(OverlapRule::Skip);
    assert_eq!(log.state.job_inputs(OWNER), [SCRIPT]);
    assert_eq!(log.state.job_inputs(STEWARD), []);

    log.apply(ScheduleCommand::Remove { name: name() }).unwrap();

    assert_eq!(log.state.job_inputs(OWNER), []);
}

#[test]
fn run_of_a_lost_node_starts_elsewhere_only_after_its_lease() {
    let mut log = Log::with_schedule(OverlapRule::Skip);
    log.run(20).unwrap();
    log.assign_and_lose(OWNER, 0);

    let dispatched = [Task::RUN_HOLD - 1, Task::RUN_HOLD].map(|clock| log.dispatch(STEWARD, clock));

    assert_eq!(dispatched, [false, true]);
}

#[test]
fn log_rejects_another_node_during_the_lease() {
    let mut log = Log::with_schedule(OverlapRule::Skip);
    log.run(20).unwrap();
    log.assign_and_lose(OWNER, 0);
    let choice =
        TaskAssignment { task: 1, attempt: 2, agent: Name::from_node_id(STEWARD), price: None };

    log.apply_at(
        Task::RUN_HOLD - 1,
        TaskCommand::Assign { choices: vec![choice], max_in_flight: 1 },
    );

    assert_eq!(log.state.tasks().get(1).unwrap().attempt, 1);
}

#[test]
fn run_outlasts_any_number_of_short_gaps() {
    let mut log = Log::with_schedule(OverlapRule::Skip);
    log.run(20).unwrap();

    for gap in 0..20 {
        log.assign_and_lose(OWNER, gap * Task::RUN_HOLD / 2);
    }

    assert_eq!(log.runs(), [(20, 1, RunState::Running)]);
}

#[test]
fn next_run_waits_for_the_lease_of_a_cancelled_one() {
    let mut log = Log::with_schedule(OverlapRule::Skip);
    log.run(20).unwrap();
    log.assign_and_lose(OWNER, 0);
    log.apply(TaskCommand::Cancel(vec![1])).unwrap();
    log.run(30).unwrap();

    let dispatched = [Task::RUN_HOLD - 1, Task::RUN_HOLD].map(|clock| log.dispatch(STEWARD, clock));

    assert_eq!(dispatched, [false, true]);
}

#[test]
fn run_that_times_out_has_failed() {
    let mut log = Log::with_schedule(OverlapRule::Skip);
    log.run(20).unwrap();

    log.complete_task(1, r#"{"exit":{"timeout":5000}}"#);

    assert_eq!(log.schedule().runs[0].reason, Some(Excerpt::new("timeout of 5s")));
}

/// Cluster state with one schedule, which was added at `Wall(10)`.
struct Log {
    state: ClusterState,
}

impl Log {
    fn with_schedule(overlap: OverlapRule) -> Self {
        let mut state = ClusterState::default();
        state
            .apply_checked(ProposalEntry::new(OWNER, Wall(10), add(overlap)))
            .unwrap();
        Self { state }
    }

    fn apply(&mut self, command: impl Into<Proposal>) -> ApplyResult {
        self.state
            .apply_checked(ProposalEntry::new(STEWARD, Wall(60), command))
    }

    fn run(&mut self, planned: u64) -> ApplyResult {
        let after = self.schedule().last;
        self.apply(ScheduleCommand::Run { name: name(), after, planned: Wall(planned) })
    }

    fn apply_at(&mut self, clock: u64, command: TaskCommand) {
        let entry = ProposalEntry { clock, ..ProposalEntry::new(STEWARD, Wall(60), command) };
        self.state.apply_checked(entry).unwrap();
    }

    /// Runs a round of the steward in which only `node` is up; returns `true` if it gets a task.
    fn dispatch(&mut self, node: NodeId, clock: u64) -> bool {
        let agent = Name::from_node_id(node);
        let concurrency = Some(1);
        let candidate = TaskCandidate {
            agent,
            node,
            extra_capabilities: 0,
            node_load: None,
            ask: None,
            concurrency,
        };
        let candidates = [(self.schedule().plan.task.queue.clone(), vec![candidate])].into();
        let round =
            Dispatcher::new(7).round(self.state.tasks(), clock, &candidates, LoadLimits::default());
        let has_task = !round.choices.is_empty();
        self.apply_at(clock, TaskCommand::Assign { choices: round.choices, max_in_flight: 1 });
        has_task
    }

    /// Assigns the first task to `node`, and ends the attempt as if the node had been lost.
    fn assign_and_lose(&mut self, node: NodeId, clock: u64) {
        assert!(self.dispatch(node, clock));
        let attempt = self.state.tasks().get(1).unwrap().attempt;
        let end = AttemptEnd::Late { reason: String::new() };
        let settlement = Settlement { task: 1, attempt, agent: Name::from_node_id(node), end };
        self.apply_at(clock, TaskCommand::Settle(vec![settlement]));
    }

    /// Assigns `task` to a node, and completes its job with `result`.
    fn complete_task(&mut self, task: u64, result: &str) {
        let choice = TaskAssignment { task, attempt: 1, agent: name(), price: None };
        self.apply(TaskCommand::Assign { choices: vec![choice], max_in_flight: 1 })
            .unwrap();
        let end = AttemptEnd::Done { value: TaskValue::of_job(result), took_us: 1 };
        let settlement = Settlement { task, attempt: 1, agent: name(), end };
        self.apply(TaskCommand::Settle(vec![settlement])).unwrap();
    }

    fn schedule(&self) -> &Schedule {
        self.state.schedules().get(&name()).unwrap()
    }

    /// Returns the planned time, the count and the state of each recorded run.
    fn runs(&self) -> Vec<(u64, u32, RunState)> {
        let run = |run: &ScheduledRun| (run.planned.0, run.count, run.state);
        self.schedule().runs.iter().map(run).collect()
    }
}

fn add(overlap: OverlapRule) -> ScheduleCommand {
    let command = vec!["./backup.sh".to_owned()];
    let spec = JobSpec { command, send: Some(SCRIPT), ..JobSpec::default() };
    let plan = SchedulePlan {
        cron: "0 2 * * *".to_owned(),
        zone: "UTC".to_owned(),
        missed: MissedRule::Run,
        overlap,
        task: NewTask::job_of_class(&spec, OWNER, JobClass::Scheduled(AloneRule::Run)).unwrap(),
        alone: AloneRule::Run,
    };
    ScheduleCommand::Add { name: name(), plan: Box::new(plan), after: Wall(10) }
}

fn name() -> Name {
    Name::new("backup").unwrap()
}
