//! One attempt at a task: a call of the agent to which the task is assigned.
//!
//! The dispatcher spawns `run` for each attempt. The reply or the error becomes a `Settlement`,
//! from which the cluster state decides whether the task is done, has failed, or is tried again.

use std::time::Duration;

use covey_cluster_logic::tasks::{AttemptEnd, Settlement, TaskCall, TaskValue};
use covey_types::{DurationExt as _, json};

use crate::{
    messages::Messages,
    rpc::{AgentCallError, CallOrigin, CallReply, RpcCall},
};

/// Maximum time for the agent to begin an attempt. Afterwards the task returns to its queue, since
/// another agent may be free by then, and the attempt does not count.
const BEGIN_TIMEOUT: Duration = Duration::from_secs(10);

/// Calls the agent, and returns the result of the attempt. Returns `None` if this node stops,
/// because the node that takes over the queue resumes the call.
pub(super) async fn run(messages: Messages, task_call: TaskCall) -> Option<Settlement> {
    let origin = submitter(&messages, &task_call).await?;
    let is_last_attempt = task_call.is_last_attempt;
    let TaskCall { task, attempt, agent, key, method, params, priority, timeout_ms, trace, .. } =
        task_call;

    let call = RpcCall {
        key: Some(key.into()),
        handling_timeout: Some(Duration::from_millis(timeout_ms)),
        priority,
        trace,
        ..RpcCall::new(agent.clone(), method, params.into_bytes().into(), BEGIN_TIMEOUT)
    };

    // A task is one call in the call graph. Each attempt shows as pending, but only the attempt
    // that ends the task is counted.
    let mut counted = messages.rpc.call_counter().begin(origin, &call);
    counted.skip();

    let result = messages.call_named(call, |_| format!("task {task}")).await;
    let error = result.as_ref().err().cloned();
    let end = attempt_end(result)?.bounded();

    match end {
        AttemptEnd::NotStarted { .. } => {}
        AttemptEnd::Lost { .. } | AttemptEnd::Late { .. } if !is_last_attempt => {}
        // The limit for the result of a task is lower than that for a response.
        AttemptEnd::TooLong => counted.fail("the result of the task is too long"),
        _ => counted.finish(error.as_ref()),
    }
    Some(Settlement { task, attempt, agent, end })
}

/// Returns the party that submitted a task; `None` if this node stops.
async fn submitter(messages: &Messages, task_call: &TaskCall) -> Option<CallOrigin> {
    let client = CallOrigin::Client(task_call.by);
    let Some(session) = &task_call.session else {
        return Some(client);
    };
    if session.job().is_some() {
        return Some(CallOrigin::Jobs(task_call.by));
    }

    // The session may also be a workflow, or a name that a person chose.
    let name = session.clone();
    let is_agent = messages
        .requests
        .read(move |node| node.spec(&name).is_some())
        .await
        .ok()?;
    Some(if is_agent {
        CallOrigin::Agent(session.clone())
    } else {
        client
    })
}

/// Converts the result of a call into the end of its attempt; `None` if this node is stopping.
fn attempt_end(result: Result<CallReply, AgentCallError>) -> Option<AttemptEnd> {
    let error = match result {
        Ok(CallReply { value, took, .. }) => {
            if let Err(error) = json::parse(&value) {
                let reason = format!("the result cannot be read: {error}");
                return Some(AttemptEnd::Failed { reason });
            }

            let took_us = took.saturating_micros();
            return Some(match String::from_utf8(value.into()) {
                Ok(json) => AttemptEnd::Done { value: TaskValue::Response(json), took_us },
                Err(error) => AttemptEnd::Failed { reason: error.to_string() },
            });
        }
        Err(error) => error,
    };

    let reason = error.to_string();
    Some(match error {
        AgentCallError::NodeStopped => return None,
        // Another attempt would fail in the same way.
        AgentCallError::Agent { .. }
        | AgentCallError::Unfinished { .. }
        | AgentCallError::TooBig
        | AgentCallError::NotJson
        | AgentCallError::KeyReused { .. }
        | AgentCallError::BadKey => AttemptEnd::Failed { reason },
        AgentCallError::AnswerTooBig => AttemptEnd::TooLong,
        // The work was lost with the agent, so another agent is asked next.
        AgentCallError::Crashed { .. } => AttemptEnd::Lost { reason },
        // Only the response is missing. The agent may still be working, so it is asked again.
        AgentCallError::Lost { .. } | AgentCallError::TimedOut { .. } => {
            AttemptEnd::Late { reason }
        }
        // The agent never began the task, so this does not use up an attempt.
        AgentCallError::Unknown { .. }
        | AgentCallError::Stopped { .. }
        | AgentCallError::Unreachable { .. }
        | AgentCallError::Busy { .. }
        | AgentCallError::Guarded(_)
        | AgentCallError::Refused => AttemptEnd::NotStarted { reason },
    })
}

#[cfg(test)]
mod tests {
    use covey_types::{Epoch, Name, NodeId};

    use super::*;

    #[test]
    fn only_a_possibly_executed_delivery_counts_as_an_attempt() {
        let name = Name::new("a").unwrap();
        let node = NodeId([1; 32]);
        let is_untaken =
            |error| matches!(attempt_end(Err(error)), Some(AttemptEnd::NotStarted { .. }));
        let is_lost = |error| matches!(attempt_end(Err(error)), Some(AttemptEnd::Lost { .. }));
        let is_late = |error| matches!(attempt_end(Err(error)), Some(AttemptEnd::Late { .. }));

        assert!(is_untaken(AgentCallError::Busy { name: name.clone() }));
        assert!(is_untaken(AgentCallError::Unreachable { name: name.clone(), node: None }));
        assert!(is_lost(AgentCallError::Crashed { name: name.clone(), node }));
        assert!(is_late(AgentCallError::TimedOut { name, node }));
        assert!(is_late(AgentCallError::Lost { node }));
        assert_eq!(attempt_end(Err(AgentCallError::AnswerTooBig)), Some(AttemptEnd::TooLong));
        assert_eq!(attempt_end(Err(AgentCallError::NodeStopped)), None);
    }

    #[test]
    fn result_that_cannot_be_shown_fails_its_task() {
        let end = |value: String| {
            let (node, epoch, took) = (NodeId([1; 32]), Epoch(1), Duration::ZERO);
            attempt_end(Ok(CallReply { value: value.into(), node, epoch, took, signature: None }))
        };
        let nested = |levels| "[".repeat(levels) + &"]".repeat(levels);

        assert!(matches!(end(nested(64)), Some(AttemptEnd::Done { .. })));
        for (value, cause) in [(nested(65), "more than 64 levels"), ("1e999".to_owned(), "range")] {
            let Some(AttemptEnd::Failed { reason }) = end(value) else {
                panic!("{cause}")
            };
            assert!(reason.contains(cause), "{reason}");
        }
    }

    #[test]
    fn task_that_saved_a_change_without_finishing_is_not_retried() {
        let error =
            AgentCallError::Unfinished { name: Name::new("a").unwrap(), node: NodeId([1; 32]) };

        let end = attempt_end(Err(error.clone()));

        assert_eq!(end, Some(AttemptEnd::Failed { reason: error.to_string() }));
    }
}
