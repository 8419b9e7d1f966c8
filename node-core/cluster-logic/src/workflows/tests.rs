//! Tests of workflows: single log entries, and random plans with random task outcomes.

mod random;

use covey_types::{
    event::{EventKind, Excerpt},
    ids::{Name, NodeId},
    job::JobSpec,
    time::Wall,
    wire,
};
use serde_json::{Value, json};

use super::{
    StepPlan, StepState, Workflow, WorkflowCommand, WorkflowError, WorkflowPhase, WorkflowPlan,
    Workflows,
};
use crate::{
    cluster_state::{ApplyError, ApplyResult, ClusterState, Proposal, ProposalEntry},
    tasks::{AttemptEnd, NewTask, Settlement, TaskAssignment, TaskCommand, TaskValue, Tasks},
};

const OWNER: NodeId = NodeId([1; 32]);

#[test]
fn results_and_files_reach_the_steps_that_need_them() {
    let mut log = Log::start(vec![
        ("list", step("ls")),
        ("gzip", StepPlan { each: Some(r#""${list.stdout}""#.into()), ..step("gzip ${item}") }),
        ("empty", StepPlan { condition: "list.stdout == none".parse().ok(), ..step("false") }),
        ("sum", StepPlan { needs: ["empty".into()].into(), ..step("sum ${gzip.stdout}") }),
    ]);
    let files = "01".repeat(32);

    log.complete_task(1, &json!({ "exit": { "code": 0 }, "stdout": "a b\nc\n" }));
    assert_eq!([log.command(2), log.command(3)], ["gzip a b", "gzip c"]);
    log.complete_task(3, &json!({ "exit": { "code": 0 }, "stdout": "3", "fetched": files }));
    assert_eq!(log.state.tasks().next_id(), 4, "the join waits for all elements");
    assert_eq!(log.state.job_inputs(OWNER).len(), 1, "a later step needs the files");
    log.complete_task(2, &json!({ "exit": { "code": 0 }, "stdout": "2" }));

    assert_eq!(log.command(4), "sum 2\n3");
    assert_eq!(json!(log.spec(4).inputs), json!([files]));
    log.complete_task(4, &json!({ "exit": { "code": 0 } }));
    assert_eq!(log.phase(), WorkflowPhase::Done);
    assert_eq!(log.events(), [EventKind::WorkflowDone { workflow: name() }]);
    assert!(log.state.job_inputs(OWNER).is_empty());
}

#[test]
fn observer_gets_only_the_references_and_the_output_that_they_name() {
    let mut log =
        Log::start(vec![("list", step("ls hunter2")), ("use", step("x hunter2 ${list.stdout}"))]);
    log.complete_task(
        1,
        &json!({ "exit": { "code": 0 }, "stdout": "passed", "stderr": "hunter2" }),
    );
    let running = format!("{:?}", log.redacted());
    let end = AttemptEnd::Done {
        value: TaskValue::of_job(r#"{"exit":{"code":0},"stdout":"hunter2"}"#),
        took_us: 1,
    };
    let settle = TaskCommand::Settle(vec![Settlement { task: 2, attempt: 1, agent: name(), end }]);
    let mut entry = ProposalEntry::new(OWNER, Wall(7), settle);

    entry.private_outputs = log.state.private_outputs(&entry.proposal);
    entry.redact();

    assert!(running.contains("${list.stdout}") && running.contains("passed"), "{running}");
    assert!(!format!("{running}{entry:?}").contains("hunter2"), "{running}{entry:?}");
}

#[test]
fn failure_undoes_the_effects_in_reverse_unless_a_step_handles_it() {
    let undo = |text| Some(job(text));
    let mut log = Log::start(vec![
        ("disk", StepPlan { undo: undo("free ${disk.stdout}"), ..step("allocate") }),
        ("test", StepPlan { needs: ["disk".into()].into(), undo: undo("never"), ..step("test") }),
        ("fix", StepPlan { condition: "test.failed".parse().ok(), undo: undo("u"), ..step("fix") }),
        ("use", StepPlan { needs: ["fix".into()].into(), retries: 1, ..step("use") }),
    ]);

    log.complete_task(1, &json!({ "exit": { "code": 0 }, "stdout": "sda" }));
    log.complete_task(2, &json!({ "exit": { "code": 1 } }));
    assert_eq!(log.command(3), "fix", "the failure is handled");
    log.complete_task(3, &json!({ "exit": { "code": 0 } }));
    for task in [4, 5] {
        assert_eq!(log.command(task), "use");
        log.complete_task(task, &json!({ "exit": { "code": 2 } }));
    }

    assert_eq!(log.command(6), "u");
    log.complete_task(6, &json!({ "exit": { "code": 0 } }));
    assert_eq!(log.command(7), "free sda");
    let bytes = wire::to_bytes(&log.state).unwrap();
    assert_eq!(wire::from_bytes::<ClusterState>(&bytes).unwrap(), log.state);
    log.complete_task(7, &json!({ "exit": { "code": 9 } }));
    assert_eq!(log.phase(), WorkflowPhase::Failed);
    let reason = Excerpt::new("not undone: disk; step use: exit code 2");
    assert_eq!(log.events(), [EventKind::WorkflowFailed { workflow: name(), reason }]);
}

#[test]
fn completed_step_is_undone_although_its_result_is_too_long() {
    let mut log =
        Log::start(vec![("a", StepPlan { undo: Some(job("undo")), retries: 1, ..step("a") })]);
    log.assign(1);
    let end = AttemptEnd::Done {
        value: TaskValue::Response("1".repeat(Tasks::MAX_TEXT + 1)),
        took_us: 1,
    }
    .bounded();
    let settlement = Settlement { task: 1, attempt: 1, agent: name(), end };

    log.apply(TaskCommand::Settle(vec![settlement])).unwrap();

    assert_eq!(log.command(2), "undo");
}

/// Otherwise every node would build a text of unbounded length when it applies the entry, and again
/// when it replays the log at each start.
#[test]
fn text_that_repeats_a_large_value_is_not_built() {
    let repeated = format!("echo {}", "${list.stdout}".repeat(1_000));
    let mut log = Log::start(vec![("list", step("ls")), ("use", step(&repeated))]);

    log.complete_task(1, &json!({ "exit": { "code": 0 }, "stdout": "x".repeat(8_000) }));

    let events = log.events();
    let [EventKind::WorkflowFailed { reason, .. }] = &events[..] else {
        panic!("{events:?}")
    };
    assert!(reason.as_str().contains("makes a text too long"), "{reason:?}");
}

#[test]
fn invalid_plan_is_rejected_with_the_position_of_the_error() {
    let needs =
        |dependency: &str| StepPlan { needs: [dependency.to_owned()].into(), ..step("true") };
    for (steps, reason) in [
        (vec![], "steps: a workflow has 1 to 200 steps, not 0"),
        (vec![("a", needs("b"))], "step a: there is no step b"),
        (vec![("a", step("echo ${b.stdout}"))], "step a: there is no step b"),
        (
            vec![("a", needs("b")), ("b", needs("a"))],
            "step a: the step would wait for itself through the steps that it needs",
        ),
        (vec![("a", StepPlan { retries: 61, ..step("a") })], "step a: `retries` is at most 60"),
    ] {
        let mut log = Log::default();
        let error = log.apply(start(steps)).unwrap_err();
        assert!(matches!(error, ApplyError::Workflows(WorkflowError::Invalid { .. })));
        assert_eq!(error.to_string(), reason);
    }
}

#[test]
fn cancelled_workflow_ends_its_tasks_and_frees_its_name() {
    let undo = Some(job("undo"));
    let steps = || vec![("a", StepPlan { undo: undo.clone(), ..step("a") }), ("b", step("b"))];
    let mut log = Log::start(steps());
    let error = ApplyError::Workflows(WorkflowError::Running { name: name() });
    assert_eq!(log.apply(start(steps())), Err(error));
    log.assign(1);

    log.apply(WorkflowCommand::Cancel { name: name() }).unwrap();

    assert!(
        [1, 2]
            .iter()
            .all(|task| log.state.tasks().get(*task).unwrap().is_over())
    );
    assert_eq!(log.command(3), "undo", "the stopped program may have had its effect");
    log.complete_task(3, &json!({ "exit": { "code": 0 } }));
    let states = log
        .workflow()
        .view(0, log.state.tasks())
        .steps
        .into_iter()
        .map(|step| step.state);
    assert_eq!(states.collect::<Vec<_>>(), [StepState::Undone, StepState::Failed]);
    log.apply(start(steps())).unwrap();
}

#[test]
fn cancelled_workflow_ends_more_tasks_than_fit_in_one_submission() {
    let each = Some(r#""${list.stdout}""#.into());
    let after_list = || StepPlan { needs: ["list".into()].into(), ..step("true") };
    let mut log = Log::start(vec![
        ("list", step("ls")),
        ("many", StepPlan { each, ..step("gzip ${item}") }),
        ("one", after_list()),
        ("two", after_list()),
    ]);
    let items = "x\n".repeat(Tasks::MAX_SUBMISSION - 1);
    log.complete_task(1, &json!({ "exit": { "code": 0 }, "stdout": items }));
    assert_eq!(log.state.tasks().next_id(), 1_003, "1,001 tasks are open");

    log.apply(WorkflowCommand::Cancel { name: name() }).unwrap();

    assert!(log.state.tasks().get(1_002).unwrap().is_over());
}

#[test]
fn workflow_is_withdrawn_by_its_starter_alone() {
    let mut log = Log::start(vec![("a", step("a"))]);
    let withdraw = || WorkflowCommand::Withdraw { name: name() };
    let foreign_entry = ProposalEntry::new(NodeId([2; 32]), Wall(7), withdraw());

    let error = ApplyError::Workflows(WorkflowError::NotStarter { name: name() });
    assert_eq!(log.state.apply_checked(foreign_entry), Err(error));
    log.apply(withdraw()).unwrap();

    assert_eq!(log.phase(), WorkflowPhase::Failed);
}

#[test]
fn one_node_leaves_room_for_the_workflows_of_others() {
    let mut log = Log::default();
    let start = |number: usize| {
        let WorkflowCommand::Start { plan, .. } = start(vec![("a", step("a"))]) else {
            panic!()
        };
        WorkflowCommand::Start { name: Name::new(&format!("w{number}")).unwrap(), plan }
    };
    let capacity = Workflows::OWNER_CAPACITY;
    for number in 0..capacity {
        log.apply(start(number)).unwrap();
    }

    let error = ApplyError::Workflows(WorkflowError::OwnerFull { capacity });
    assert_eq!(log.apply(start(capacity)), Err(error));
    let foreign_entry = ProposalEntry::new(NodeId([2; 32]), Wall(7), start(capacity));
    assert!(log.state.apply_checked(foreign_entry).is_ok());
}

/// Cluster state with one workflow, and the simulated Raft clock.
#[derive(Default)]
struct Log {
    state: ClusterState,
    clock: u64,
}

impl Log {
    fn start(steps: Vec<(&str, StepPlan)>) -> Self {
        let mut log = Self::default();
        log.apply(start(steps)).unwrap();
        log
    }

    /// Applies a command, and checks that its redacted form has the same effect on an observer.
    fn apply(&mut self, command: impl Into<Proposal>) -> ApplyResult {
        let mut entry = ProposalEntry::new(OWNER, Wall(7), command);
        entry.clock = self.clock;
        entry.private_outputs = self.state.private_outputs(&entry.proposal);
        let (mut observer, mut redacted_entry) = (self.redacted(), entry.clone());
        redacted_entry.redact();

        let result = self.state.apply_checked(entry);

        assert_eq!(observer.apply(redacted_entry), result);
        observer.redact();
        assert!(observer == self.redacted(), "the observer has diverged");
        result
    }

    fn redacted(&self) -> ClusterState {
        let mut state = self.state.clone();
        state.redact();
        state
    }

    fn assign(&mut self, task: u64) {
        // Longer than the delay before a retry.
        self.clock += 60_000_000_000;
        let choice = TaskAssignment { task, attempt: 1, agent: name(), price: None };
        self.apply(TaskCommand::Assign { choices: vec![choice], max_in_flight: 1 })
            .unwrap();
    }

    /// Assigns `task` to a node, and completes its job with `result`.
    fn complete_task(&mut self, task: u64, result: &Value) {
        self.assign(task);
        let end = AttemptEnd::Done { value: TaskValue::of_job(&result.to_string()), took_us: 1 };
        let settlement = Settlement { task, attempt: 1, agent: name(), end };
        self.apply(TaskCommand::Settle(vec![settlement])).unwrap();
    }

    fn spec(&self, task: u64) -> &JobSpec {
        self.state.tasks().get(task).unwrap().spec.payload.job().unwrap()
    }

    /// Returns the command line of the job of `task`.
    fn command(&self, task: u64) -> String {
        self.spec(task).command.join(" ")
    }

    fn workflow(&self) -> &Workflow {
        self.state.workflows().get(&name()).unwrap()
    }

    fn phase(&self) -> WorkflowPhase {
        self.workflow().row(0, self.state.tasks()).state
    }

    fn events(&self) -> Vec<EventKind> {
        let events = self.state.change_log().after(0, OWNER);
        events.into_iter().map(|event| event.payload).collect()
    }
}

fn start(steps: Vec<(&str, StepPlan)>) -> WorkflowCommand {
    let steps = steps
        .into_iter()
        .map(|(name, step)| (name.to_owned(), step))
        .collect();
    WorkflowCommand::Start { name: name(), plan: Box::new(WorkflowPlan { steps }) }
}

/// Returns a step that runs a program with one argument.
fn step(command: &str) -> StepPlan {
    StepPlan {
        task: job(command),
        undo: None,
        needs: [].into(),
        condition: None,
        each: None,
        retries: 0,
    }
}

fn job(command: &str) -> NewTask {
    let words = command.splitn(2, ' ').map(str::to_owned).collect();
    NewTask::job(&JobSpec { command: words, ..JobSpec::default() }, OWNER).unwrap()
}

fn name() -> Name {
    Name::new("release").unwrap()
}
