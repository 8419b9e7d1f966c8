//! Invariants of strategies and tasks.

mod auction;
mod burst;
mod payment;
mod random;
mod stewards;
mod strategies;
mod tasks;

use covey_types::{
    agent::TaskPriority,
    ids::{Name, NodeId},
    time::Wall,
};

use super::{
    ApplyContext, AttemptEnd, NewTask, Queue, Settlement, TaskAssignment, TaskCommand, TaskError,
    TaskPayload, TaskResponse, TaskValue, Tasks,
};

const NODE: NodeId = NodeId([1; 32]);
const SECOND: u64 = 1_000_000_000;

/// Returns a state with a single accepted task, and the id of that task.
fn single_task() -> (Tasks, u64) {
    let mut tasks = Tasks::default();
    let id = accept(&mut tasks, vec![new_task("a")])[0];
    (tasks, id)
}

fn accept(tasks: &mut Tasks, new_tasks: Vec<NewTask>) -> Vec<u64> {
    apply(tasks, context_at(0), TaskCommand::Submit(new_tasks))
        .unwrap()
        .ids()
}

/// Applies a command that needs no ledger.
fn apply(
    tasks: &mut Tasks,
    context: ApplyContext,
    command: TaskCommand,
) -> Result<TaskResponse, TaskError> {
    tasks.apply(context, command, &mut Vec::new())
}

/// Returns `true` if the first attempt of a task starts.
fn assign(tasks: &mut Tasks, clock: u64, id: u64, agent_number: usize) -> bool {
    assign_attempt(tasks, clock, id, 1, agent_number)
}

fn assign_attempt(
    tasks: &mut Tasks,
    clock: u64,
    id: u64,
    attempt: u32,
    agent_number: usize,
) -> bool {
    let command =
        TaskCommand::Assign { choices: vec![choice(id, attempt, agent_number)], max_in_flight: 10 };
    apply(tasks, context_at(clock), command) == Ok(TaskResponse::AttemptsChanged(1))
}

fn choice(task: u64, attempt: u32, agent_number: usize) -> TaskAssignment {
    TaskAssignment { task, attempt, agent: agent(agent_number), price: None }
}

/// Reports a task as done by the first agent, and returns the number of tasks that end.
fn done(tasks: &mut Tasks, clock: u64, task: u64, attempt: u32) -> u32 {
    let end = AttemptEnd::Done { value: TaskValue::Response("42".to_owned()), took_us: 1_000 };
    settle(tasks, clock, task, attempt, end)
}

fn settle(tasks: &mut Tasks, clock: u64, task: u64, attempt: u32, end: AttemptEnd) -> u32 {
    let settlement = Settlement { task, attempt, agent: agent(1), end };
    match apply(tasks, context_at(clock), TaskCommand::Settle(vec![settlement])) {
        Ok(TaskResponse::AttemptsChanged(count)) => count,
        result => panic!("{result:?}"),
    }
}

fn new_task(capability: &str) -> NewTask {
    NewTask {
        queue: queue(capability),
        payload: TaskPayload::Call { method: "do".to_owned(), params: "{}".to_owned() },
        priority: TaskPriority::Normal,
        ttl_ms: None,
        timeout_ms: NewTask::TIMEOUT_MS,
        attempts: NewTask::ATTEMPTS,
        key: None,
        session: None,
        pay: None,
        trace: None,
        map: None,
        signature: None,
    }
}

/// Returns the context of a command that `NODE` proposes at `clock`.
fn context_at(clock: u64) -> ApplyContext {
    ApplyContext { clock, by: NodeId([1; 32]), at: Wall(7) }
}

fn queue(capability: &str) -> Queue {
    capability.parse().unwrap()
}

fn agent(number: usize) -> Name {
    Name::new(&format!("agent-{number}")).unwrap()
}

/// Returns the number of seeds for a long test: `all`, or a tenth in the standard check.
fn seed_count(all: u64) -> u64 {
    if std::env::var_os("COVEY_SEED_SECONDS").is_some() {
        all / 10
    } else {
        all
    }
}
