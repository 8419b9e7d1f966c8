//! Takes the steps of an import plan by calling the ordinary command handlers.
//!
//! `operations::apply` decides on the steps, but belongs to a lower layer that cannot import the
//! handlers. It reaches them through the trait `StepCommands`, which `Control` implements here.

use std::net::Ipv4Addr;

use covey_import::ImportedSchedule;
use covey_types::{Name, NodeId, agent::AgentSpec, job::JobSpec};

use crate::{
    NodeHandle,
    base::requests::AskError,
    control::{
        AddSchedule, ApiError, ApiResult, Control, MoveAgent, NewTaskRequest, RemoveAgent,
        RemoveSchedule, ScheduledWork, SetAddress, StartAgent, address, agent, schedule,
    },
    operations::apply::{StepCommands, StepFuture},
};

impl StepCommands for Control {
    fn node(&self) -> &NodeHandle {
        &self.node
    }

    fn explain(&self, error: AskError) -> String {
        ApiError::from(error).why.into_string()
    }

    fn start_agent(&self, spec: AgentSpec, pin: Option<NodeId>) -> StepFuture<'_> {
        step(agent::start(self, StartAgent { spec, pin, replace: None, wait_for_quorum_ms: None }))
    }

    fn move_agent(&self, name: Name, to: Option<NodeId>) -> StepFuture<'_> {
        step(agent::relocate(self, MoveAgent { name, to, force: false }))
    }

    fn remove_agent(&self, name: Name) -> StepFuture<'_> {
        step(agent::remove(self, RemoveAgent { name, force: false }))
    }

    fn set_address(&self, stack: Option<Name>, ip: Ipv4Addr) -> StepFuture<'_> {
        step(address::set(self, SetAddress { ip: ip.to_string(), stack }))
    }

    fn set_schedule(
        &self,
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
        step(schedule::add(self, request))
    }

    fn remove_schedule(&self, name: Name) -> StepFuture<'_> {
        step(schedule::remove(self, RemoveSchedule { name }))
    }
}

/// Adapts a command handler to a step: discards its reply, and keeps only the `why` of its error.
fn step<'a, T>(command: impl Future<Output = ApiResult<T>> + Send + 'a) -> StepFuture<'a> {
    Box::pin(async move {
        match command.await {
            Ok(_) => Ok(()),
            Err(error) => Err(error.why.into_string()),
        }
    })
}
