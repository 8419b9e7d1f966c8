//! Commands about tasks, and about their distribution to agents.
//!
//! A task is a call for any agent that has the required capabilities. Tasks with the same
//! capabilities form a queue in the cluster state. Jobs, which run commands, are stored as tasks
//! too, but cannot be submitted here.

mod balancer;

use std::time::Duration;

use covey_cluster_logic::{
    request_key::{IdempotencyKey, RequestKey},
    tasks::{
        JobQueue, NewTask, Pay, Queue, TaskCommand, TaskFilter, TaskPage, TaskPayload, TaskPhase,
        TaskView, Tasks, TasksWaited,
    },
};
use covey_types::{Credits, Name, agent::TaskPriority, trace::TraceContext};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{
    ApiResult, Control, ErrorCode,
    caller::Caller,
    dispatch::{up_to, wait_time},
    message::check_method,
};

pub use balancer::*;

/// Submits tasks, all or none.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct SubmitTasks {
    /// Tasks: at most 1,000, and 64 KiB in total.
    pub tasks: Vec<NewTaskRequest>,
    /// Submitting client; agents that submit for themselves may omit the name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub session: Option<Name>,
    /// W3C trace context. By default, an agent continues the trace of the call that it is handling.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub traceparent: Option<TraceContext>,
}

/// Task to submit.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct NewTaskRequest {
    /// Capabilities that the agent must have, at most eight.
    pub capabilities: Vec<String>,
    pub method: String,
    /// Parameters of the method, at most 32 KiB.
    #[serde(default)]
    #[ts(type = "unknown")]
    pub params: serde_json::Value,
    /// Priority of the task; default `normal`.
    #[serde(default)]
    #[ts(as = "Option<TaskPriority>", optional)]
    pub priority: TaskPriority,
    /// Time until an unfinished task expires, in milliseconds; default: never.
    pub ttl_ms: Option<u64>,
    /// Timeout for an attempt, from its start by the agent, in milliseconds: default 120,000, at
    /// most 2,592,000,000.
    pub timeout_ms: Option<u64>,
    /// Maximum number of attempts, in case the agent is lost or does not respond: default 5, at
    /// most 100.
    pub attempts: Option<u32>,
    /// Idempotency key, at most 64 bytes: within ten minutes, or while the task is open, a repeated
    /// submission by the same caller returns the same task.
    #[ts(optional, type = "string")]
    pub key: Option<IdempotencyKey>,
    /// Maximum price in credits; default: none. The amount is set aside when the task is submitted.
    /// An auction sets the actual price, so the queue must use the strategy `auction`. The price
    /// goes to the owner of the node whose agent completes the task.
    pub pay: Option<Credits>,
}

/// Accepted tasks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct TasksSubmitted {
    /// Task numbers in the order of the submission.
    pub tasks: Vec<u64>,
}

/// Reads a task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct GetTask {
    pub task: u64,
}

/// Lists tasks, newest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields, default)]
#[ts(optional_fields)]
pub struct ListTasks {
    /// Queue: capabilities joined by `+`.
    #[ts(optional, type = "string")]
    pub queue: Option<Queue>,
    pub state: Option<TaskPhase>,
    /// Upper bound of the task numbers, exclusive: for the next page.
    pub before: Option<u64>,
    /// Maximum number of tasks: default 100, at most 1,000.
    pub limit: Option<u32>,
}

/// Waits until tasks have ended; reports tasks whose results are no longer retained.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct WaitForTasks {
    /// Task numbers, at most 1,000.
    pub tasks: Vec<u64>,
    /// Time to wait in milliseconds, at most 600,000. The reply includes the state of unfinished
    /// tasks.
    pub wait_ms: u64,
}

/// Cancels tasks of this node; with the role `admin`, also tasks of other nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct CancelTasks {
    /// Task numbers, at most 1,000.
    pub tasks: Vec<u64>,
}

/// Cancelled tasks.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct TasksCancelled {
    /// Numbers of the tasks that were open.
    pub tasks: Vec<u64>,
}

/// Longest wait for tasks.
const MAX_WAIT: Duration = Duration::from_mins(10);
/// Default number of listed tasks.
const DEFAULT_LIST_LIMIT: u32 = 100;
/// Maximum number of listed tasks.
const MAX_LIST_LIMIT: u32 = 1_000;

/// Submits tasks; the caller pays.
pub(super) async fn submit(caller: &Caller, request: SubmitTasks) -> ApiResult<TasksSubmitted> {
    let SubmitTasks { tasks, session, traceparent } = request;
    let session = caller.acting_name(session)?;
    let trace = traceparent.or(caller.trace);

    let mut new_tasks = Vec::new();
    for task_request in tasks {
        let mut task = task_request.into_task(session.clone(), caller)?;
        // Set the trace only now, after `into_task` has bound the idempotency key to the task's
        // contents. A retry may belong to another trace, and must still count as the same request.
        task.trace = trace;
        new_tasks.push(task);
    }

    Ok(TasksSubmitted { tasks: caller.task_client.submit(new_tasks).await? })
}

pub(super) async fn get(caller: &Caller, request: GetTask) -> ApiResult<TaskView> {
    let mut view = caller.task_client.task(request.task).await?;
    check_access(caller, &view)?;
    redact_jobs(caller, std::slice::from_mut(&mut view)).await?;
    Ok(view)
}

pub(super) async fn list(control: &Control, request: ListTasks) -> ApiResult<TaskPage> {
    let ListTasks { queue, state, before, limit } = request;
    let limit = up_to("limit", limit.unwrap_or(DEFAULT_LIST_LIMIT), MAX_LIST_LIMIT)?;
    let limit = usize::try_from(limit).unwrap_or(usize::MAX);

    control.node.primitives().wait_for_group().await?;
    let mut page = control
        .caller
        .task_client
        .list(&TaskFilter { queue, state, before, limit })?;
    redact_jobs(&control.caller, &mut page.tasks).await?;
    Ok(page)
}

pub(super) async fn wait(caller: &Caller, request: WaitForTasks) -> ApiResult<TasksWaited> {
    let WaitForTasks { tasks, wait_ms } = request;
    let wait = wait_time("wait_ms", wait_ms, MAX_WAIT)?;

    let _waiting = caller.begin_wait();
    let mut reply = caller.task_client.wait(check_task_count(tasks)?, wait).await?;
    for view in &reply.tasks {
        check_access(caller, view)?;
    }

    redact_jobs(caller, &mut reply.tasks).await?;
    Ok(reply)
}

/// Redacts the jobs among `views`. Tasks of agents do not wait for the check of the caller's role.
async fn redact_jobs(caller: &Caller, views: &mut [TaskView]) -> ApiResult<()> {
    if views.iter().any(|view| view.is_job) {
        caller.redact_jobs(views).await?;
    }
    Ok(())
}

/// Checks that the caller may read a task. Only tasks that are jobs are restricted.
fn check_access(caller: &Caller, view: &TaskView) -> ApiResult<()> {
    if view.is_job {
        caller.check_job_access(view.task)
    } else {
        Ok(())
    }
}

/// Cancels tasks; a program cancels only tasks that it submitted.
pub(super) async fn cancel(caller: &Caller, request: CancelTasks) -> ApiResult<TasksCancelled> {
    let tasks = check_task_count(request.tasks)?;
    let are_children = caller
        .job()
        .is_some_and(|job| tasks.iter().all(|id| job.has_child(*id)));

    // For a program, `cancel_own` lets the cluster check that it is the submitter. A job that
    // cancels its own children has just been checked here.
    let cancelled = match caller.name() {
        Some(program) if !are_children => caller.task_client.cancel_own(&program, tasks).await?,
        _ => caller.task_client.cancel(tasks).await?,
    };
    Ok(TasksCancelled { tasks: cancelled })
}

fn check_task_count(tasks: Vec<u64>) -> ApiResult<Vec<u64>> {
    if (1..=Tasks::MAX_SUBMISSION).contains(&tasks.len()) {
        return Ok(tasks);
    }
    Err(ErrorCode::out_of_range("tasks", tasks.len(), 1, Tasks::MAX_SUBMISSION).into())
}

impl NewTaskRequest {
    /// Validates the request, and converts it to a task that `caller` submits.
    pub(super) fn into_task(self, session: Option<Name>, caller: &Caller) -> ApiResult<NewTask> {
        let Self { capabilities, method, params, priority, ttl_ms, timeout_ms, attempts, key, pay } =
            self;
        let agent = caller.agent();
        let key = key.as_ref().map(validate_key).transpose()?;

        if capabilities.iter().any(|capability| capability == JobQueue::WORD) {
            // The job queue is closed to tasks, because agents may submit tasks but must not start
            // programs.
            let reason = "a task is no job: `job.run` and `schedule.add` run commands".to_owned();
            return Err(ErrorCode::BadArguments { reason }.into());
        }

        let task = NewTask {
            queue: queue(&capabilities)?,
            payload: TaskPayload::Call {
                method: check_method(method)?,
                params: if params.is_null() {
                    String::new()
                } else {
                    params.to_string()
                },
            },
            priority,
            ttl_ms,
            timeout_ms: timeout_ms.unwrap_or(NewTask::TIMEOUT_MS),
            attempts: attempts.unwrap_or(NewTask::ATTEMPTS),
            key: None,
            session,
            pay: pay
                .map(|max| Pay { max, by: agent.map(|agent| (agent.name.clone(), agent.epoch)) }),
            trace: None,
            map: None,
            signature: None,
        };
        let Some(key) = key else { return Ok(task) };

        // The stored key is bound to the submitter and the task's contents, so that reusing it for
        // another request is detected. It can therefore be computed only now that the task is
        // built.
        let node = caller.primitives.consensus.node();
        let agent_name = agent.map(|agent| &agent.name);
        let submission = TaskCommand::Submit(vec![task.clone()]);
        let request_key = RequestKey::new(key, node, agent_name, &submission.into());

        Ok(NewTask { key: Some(request_key), ..task })
    }
}

/// Checks that a key has 1 to 64 bytes, which its deserialisation does not check.
fn validate_key(key: &IdempotencyKey) -> ApiResult<IdempotencyKey> {
    IdempotencyKey::new(key.as_str())
        .ok_or_else(|| ErrorCode::bad_value("key", key.as_str()).into())
}

/// Returns the queue of the tasks that require `capabilities`.
fn queue(capabilities: &[String]) -> ApiResult<Queue> {
    Queue::from_words(capabilities)
        .map_err(|_| ErrorCode::bad_value("capabilities", capabilities.join("+")).into())
}
