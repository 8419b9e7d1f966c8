//! Implements the commands that send messages to agents.
//!
//! `covey agent call` addresses one agent, `covey agent broadcast` several, and `covey topic` all
//! subscribers of a topic. A *notice* is a message that expects no response.

use std::time::Duration;

use covey_node::{
    control::{
        Broadcast, CallAgent, CallAnswer, CallState, GetResult, ListMembers, NotifyAgent, Publish,
        SubmitCall, Subscribe, TargetOutcome, Unsubscribe,
    },
    rpc::AsyncHandle,
};
use covey_os::entropy;
use covey_types::{
    Name, NodeId,
    ids::{SpanId, TraceId},
    trace::TraceContext,
};

use crate::{
    CliError, CliResult,
    args::{BroadcastArgs, CallArgs, TopicVerb},
    client::{Client, RESPONSE_TIMEOUT},
    node,
    out::{Out, table},
    text::{self, NodeNameTable},
};

/// Calls one agent, and prints the response, the delivery of a notice, or a handle for later.
pub(super) async fn call(client: &Client, out: &Out, args: CallArgs) -> CliResult<()> {
    let CallArgs { name, method, params, timeout, session, key, retry, notice, later, trace } =
        args;

    let traceparent = match trace {
        // `--trace` with a value continues that trace.
        Some(Some(parent)) => Some(parent),
        // `--trace` without a value starts a new trace.
        Some(None) => Some(new_trace()?),
        None => None,
    };
    if let Some(context) = traceparent {
        out.note(&format!("trace: covey trace show {}", context.trace));
    }

    // Wait longer than the call may take, so that the node can report the call's own timeout.
    let limit = timeout.unwrap_or(CallAgent::MAX_TIMEOUT) + RESPONSE_TIMEOUT;
    let timeout_ms = timeout.map(text::millis);
    let call = CallAgent { name, method, params, timeout_ms, session, key, retry, traceparent };

    if notice {
        let name = call.name.clone();
        let result = client.request_within(&NotifyAgent(call), limit).await?;
        let duration = text::span(Duration::from_micros(result.duration_us));
        let computer = computer_name(client, out, result.node).await;
        out.result(&result, || format!("delivered to {name} on {computer} in {duration}"));
        return Ok(());
    }

    if later {
        return client
            .show(out, &SubmitCall { call }, |handle| handle.handle.to_string())
            .await;
    }

    let response = client.request_within(&call, limit).await?;
    print_response(client, out, &response).await;
    Ok(())
}

/// Returns the context of a new trace.
fn new_trace() -> CliResult<TraceContext> {
    let trace = entropy::bytes().map_err(|error| CliError::Failed(error.to_string()))?;
    let span = entropy::bytes().map_err(|error| CliError::Failed(error.to_string()))?;
    Ok(TraceContext { trace: TraceId(trace), span: SpanId(span), sampled: true })
}

/// Prints the response to a call that was made with `--later`.
pub(super) async fn result(
    client: &Client,
    out: &Out,
    handle: AsyncHandle,
    wait: Duration,
) -> CliResult<()> {
    let request = GetResult { handle, wait_ms: Some(text::millis(wait)) };
    let state = client.request_within(&request, wait + RESPONSE_TIMEOUT).await?;

    // With `--json`, a pending call is printed too. A failed call becomes the command's error.
    if out.json && state.error.is_none() {
        out.result(&state, String::new);
    }

    let response = response_of(&state)?;
    if !out.json {
        print_response(client, out, response).await;
    }
    Ok(())
}

/// Returns the response to a submitted call, or the reason for its absence.
fn response_of(state: &CallState) -> CliResult<&CallAnswer> {
    match (&state.answer, &state.error) {
        (Some(response), _) => Ok(response),
        (None, Some(error)) => Err(error.clone().into()),
        (None, None) => Err(CliError::TimedOut("the agent has not answered yet".to_owned())),
    }
}

async fn print_response(client: &Client, out: &Out, response: &CallAnswer) {
    if out.json {
        out.result(response, String::new);
        return;
    }

    out.text(&format!("{:#}", response.value));
    let duration = text::span(Duration::from_micros(response.duration_us));
    let computer = computer_name(client, out, response.node).await;
    out.note(&format!("{computer} answered in {duration}"));
}

/// Returns the name of a computer, or its id: a call that has succeeded must not fail over this.
async fn computer_name(client: &Client, out: &Out, node: NodeId) -> String {
    node::names_for(client, out).await.unwrap_or_default().of(node)
}

/// Sends one message to many agents, and prints the outcome for each of them.
pub(super) async fn broadcast(client: &Client, out: &Out, args: BroadcastArgs) -> CliResult<()> {
    let BroadcastArgs { method, params, to, cap, timeout, notice } = args;
    let limit = timeout.unwrap_or(CallAgent::MAX_TIMEOUT) + RESPONSE_TIMEOUT;
    let request = Broadcast {
        names: to,
        capabilities: cap,
        method,
        params,
        timeout_ms: timeout.map(text::millis),
        session: None,
        notice: Some(notice),
        key: None,
    };

    let outcomes = client.request_within(&request, limit).await?;
    let names = node::names_for(client, out).await?;
    out.result(&outcomes, || outcome_table(&outcomes, &names));

    let failed = outcomes.iter().filter(|outcome| outcome.error.is_some()).count();
    check_all_reached(failed, outcomes.len())
}

/// Returns an error if some of `total` agents did not get a message, or did not respond.
fn check_all_reached(failed: usize, total: usize) -> CliResult<()> {
    if failed == 0 {
        return Ok(());
    }
    Err(CliError::Failed(format!("{failed} of {total} agents failed")))
}

fn outcome_table(outcomes: &[TargetOutcome], names: &NodeNameTable) -> String {
    let rows: Vec<_> = outcomes.iter().map(|outcome| outcome_row(outcome, names)).collect();
    let failed = outcomes.iter().filter(|outcome| outcome.error.is_some()).count();
    let summary = format!("{} of {} answered", outcomes.len() - failed, outcomes.len());
    format!("{}\n{summary}", table(&["AGENT", "COMPUTER", ">TOOK", "ANSWER"], &rows))
}

fn outcome_row(outcome: &TargetOutcome, names: &NodeNameTable) -> Vec<String> {
    let name = outcome.name.to_string();

    match (&outcome.answer, &outcome.error) {
        (Some(response), _) => {
            let duration = text::span(Duration::from_micros(response.duration_us));
            vec![name, names.of(response.node), duration, response.value.to_string()]
        }
        (None, Some(error)) => vec![name, "-".to_owned(), "-".to_owned(), error.to_string()],
        (None, None) => vec![name, String::new(), String::new(), String::new()],
    }
}

/// Executes a subcommand of `covey topic`.
pub(crate) async fn topic(client: &Client, out: &Out, verb: TopicVerb) -> CliResult<()> {
    match verb {
        TopicVerb::Publish { topic, body } => {
            let request = Publish { topic, body, timeout_ms: None, session: None, key: None };
            publish(client, out, &request).await?;
        }
        TopicVerb::Subscribe { topic, agent } => {
            let request = Subscribe { topic: topic.clone(), agent: Some(agent.clone()) };
            client
                .change(out, &request, &format!("subscribed {agent} to {topic}"))
                .await?;
        }
        TopicVerb::Unsubscribe { topic, agent } => {
            let request = Unsubscribe { topic: topic.clone(), agent: Some(agent.clone()) };
            client
                .change(out, &request, &format!("unsubscribed {agent} from {topic}"))
                .await?;
        }
        TopicVerb::Subscribers { topic } => subscribers(client, out, &topic).await?,
    }
    Ok(())
}

/// Publishes a message, and fails if any subscriber did not get it.
async fn publish(client: &Client, out: &Out, request: &Publish) -> CliResult<()> {
    let report = client
        .request_within(request, CallAgent::MAX_TIMEOUT + RESPONSE_TIMEOUT)
        .await?;

    out.result(&report, || {
        let mut lines = vec![format!("delivered to {} subscribers", report.delivered)];
        for outcome in &report.failed {
            if let Some(error) = &outcome.error {
                lines.push(format!("{}: {error}", outcome.name));
            }
        }
        lines.join("\n")
    });

    let failed = report.failed.len();
    let delivered = usize::try_from(report.delivered).unwrap_or(usize::MAX);
    check_all_reached(failed, delivered.saturating_add(failed))
}

/// Lists the subscribers of a topic, which are the members of the group `topic/NAME`.
async fn subscribers(client: &Client, out: &Out, topic: &Name) -> CliResult<()> {
    let Ok(group) = format!("topic/{topic}").parse() else {
        return Err(CliError::Failed(format!("{topic} is not a topic")));
    };

    let members = client.request(&ListMembers { group }).await?;
    let names = node::names_for(client, out).await?;

    out.result(&members, || {
        let mut rows = Vec::new();
        for member in &members {
            if let Some(agent) = &member.agent {
                rows.push(vec![agent.to_string(), names.of(member.node)]);
            }
        }
        table(&["AGENT", "COMPUTER"], &rows)
    });
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::process::ExitCode;

    use super::*;
    use covey_node::control::ErrorCode;

    #[test]
    fn result_without_a_response_is_a_failure() {
        let code = |error: Option<ErrorCode>| {
            let state =
                CallState { pending: error.is_none(), answer: None, error: error.map(Into::into) };
            response_of(&state).unwrap_err().exit_code()
        };

        assert_eq!(code(None), ExitCode::from(4));
        assert_eq!(code(Some(ErrorCode::MessageTooLarge)), ExitCode::from(1));
    }

    #[test]
    fn message_that_misses_some_agents_is_a_failure() {
        assert!(check_all_reached(0, 2).is_ok());
        assert!(check_all_reached(1, 2).is_err());
    }
}
