//! Commands as the steps of a longer procedure, such as an import or a restore.
//!
//! A step calls the ordinary handler, so it passes the same checks as the command of a person.

use std::net::Ipv4Addr;

use covey_import::{ImportedSchedule, ImportedSecret};
use covey_runner::StartOccasion;
use covey_types::{
    Name, NodeId,
    agent::{AgentExit, AgentSpec},
    job::JobSpec,
};
use futures::future::BoxFuture;

use super::{
    AddSchedule, AgentLogs, ApiError, ApiResult, Control, MoveAgent, NewTaskRequest, RemoveAgent,
    RemoveSchedule, RestartAgent, ScheduledWork, SetAddress, StartAgent, address, agent, schedule,
};
use crate::preflight::PreflightQuery;

/// Command in progress. Its error is a sentence for a person.
pub type StepFuture<'a> = BoxFuture<'a, Result<(), String>>;

/// Returns a sentence that explains an error to a person.
pub fn explain(error: impl Into<ApiError>) -> String {
    error.into().why.into_string()
}

/// Starts a new agent with the values of its secrets. `pin` is its preferred computer, if any.
pub fn start_agent(
    control: &Control,
    spec: AgentSpec,
    pin: Option<NodeId>,
    secrets: Vec<ImportedSecret>,
) -> StepFuture<'_> {
    let secrets = secrets
        .into_iter()
        .map(|secret| (secret.name, secret.value))
        .collect();
    let request = StartAgent { spec, pin, replace: None, wait_for_quorum_ms: None, secrets };
    step(agent::start(control, request))
}

/// Returns the line with which an agent explained its latest failure, if its log can be read.
pub async fn error_line(control: &Control, name: Name) -> Option<String> {
    let page = Box::pin(agent::logs(control, AgentLogs::of_last_failure(name)))
        .await
        .ok()?;
    AgentExit::error_line(&Vec::from_iter(page.lines.into_iter().map(|line| line.text)))
}

/// Moves an agent, unless that endangers its data.
pub fn move_agent(control: &Control, name: Name, to: Option<NodeId>) -> StepFuture<'_> {
    step(agent::relocate(control, MoveAgent { name, to, group: false, force: false }))
}

/// Restarts an agent, unless it could not start again.
pub fn restart_agent(control: &Control, name: Name) -> StepFuture<'_> {
    step(agent::restart(control, RestartAgent { name }))
}

/// Fails if an update to `spec` would stop an agent that cannot start again. `pin` is the preferred
/// computer that the update sets, if any.
pub fn check_update<'a>(
    control: &'a Control,
    spec: &AgentSpec,
    pin: Option<NodeId>,
    sets_secrets: bool,
) -> StepFuture<'a> {
    let query =
        PreflightQuery::of_draft(spec, StartOccasion::Update).with_own_secrets(sets_secrets);
    step(async move { control.node.check_start(query, pin).await.map_err(ApiError::from) })
}

/// Removes an agent, unless that endangers its data.
pub fn remove_agent(control: &Control, name: Name) -> StepFuture<'_> {
    step(agent::remove(control, RemoveAgent { name, force: false }))
}

/// Sets the virtual address of a stack or of the cluster, unless a device answers at it.
pub fn set_address(control: &Control, stack: Option<Name>, ip: Ipv4Addr) -> StepFuture<'_> {
    step(address::set(control, SetAddress { ip: ip.to_string(), stack }))
}

/// Adds a schedule whose job runs on `node`, or with `replace` changes it.
pub fn set_schedule(
    control: &Control,
    planned: ImportedSchedule,
    node: Option<NodeId>,
    replace: bool,
) -> StepFuture<'_> {
    let ImportedSchedule { name, cron, zone, missed, overlap, alone, job, task, .. } = planned;
    // A schedule runs either a task, which calls an agent, or a job, which runs a command line.
    let work = match task {
        Some(task) => ScheduledWork::Task(NewTaskRequest {
            capabilities: task.capabilities,
            method: task.method,
            params: task.params,
            priority: task.priority,
            ttl_ms: task.ttl_ms,
            timeout_ms: Some(task.timeout_ms),
            attempts: Some(task.attempts),
            key: None,
            pay: None,
        }),
        None => ScheduledWork::Job(JobSpec { node, ..job.unwrap_or_default() }),
    };

    let request = AddSchedule { name, cron, zone, missed, overlap, alone, work, replace };
    step(schedule::add(control, request))
}

/// Removes a schedule.
pub fn remove_schedule(control: &Control, name: Name) -> StepFuture<'_> {
    step(schedule::remove(control, RemoveSchedule { name }))
}

/// Adapts a command handler to a step: discards its reply, and keeps only the `why` of its error.
fn step<'a, T>(command: impl Future<Output = ApiResult<T>> + Send + 'a) -> StepFuture<'a> {
    Box::pin(async move {
        match command.await {
            Ok(_) => Ok(()),
            Err(error) => Err(explain(error)),
        }
    })
}
