//! Implements `covey coordination` and its primitives, such as locks.
//!
//! `covey coordination` shows the Raft group, and repairs it after voters are lost or the Raft
//! store on disk is damaged. The primitives (locks, elections, semaphores, barriers, decisions,
//! counters and variables) are made for scripts: they print a bare value, such as a fencing token,
//! and report failure by the exit code.
//!
//! In the requests, `key` is an optional idempotency key: a retry with the same key has no second
//! effect.

mod lease;
mod tables;
mod variable;

use std::time::Duration;

use covey_node::control::{
    AddToCounter, BreakBarrier, GetCoordination, GetRecovery, ProposeDecision, QuarantineGroup,
    ReadCounter, ReadDecision, RecoverGroup, RemoveCounter, ReopenDecision, WaitAtBarrier,
};
use covey_types::{
    Name,
    event::{BarrierBreak, BarrierOutcome},
};

use super::{
    CliError, CliResult, archive,
    args::{BarrierVerb, CoordinationVerb, CounterVerb, DecisionVerb, PrimitiveVerb},
    client::{Client, RESPONSE_TIMEOUT},
    node,
    out::Out,
    text,
};

/// Executes a subcommand of `covey coordination`; without one, shows the Raft group.
pub(super) async fn run(
    client: &Client,
    out: &Out,
    verb: Option<CoordinationVerb>,
) -> CliResult<()> {
    if let Some(verb) = &verb {
        check_confirmed(verb)?;
    }

    match verb {
        None => show(client, out).await,
        Some(CoordinationVerb::Primitive(verb)) => run_primitive(client, out, verb).await,
        Some(CoordinationVerb::Recovery) => {
            let recovery = client.request(&GetRecovery {}).await?;
            let names = node::names_for(client, out).await?;
            out.result(&recovery, || tables::recovery(&recovery, &names));
            Ok(())
        }
        Some(CoordinationVerb::Quarantine { yes: _ }) => {
            let response = client.request(&QuarantineGroup {}).await?;
            out.result(&response, || format!("the damaged store is kept in {}", response.path));
            Ok(())
        }
        Some(CoordinationVerb::Archive { id: None }) => archive::list(client, out).await,
        Some(CoordinationVerb::Archive { id: Some(id) }) => archive::show(client, out, id).await,
        Some(CoordinationVerb::Replay { id }) => archive::replay(client, out, id).await,
        Some(CoordinationVerb::Recover { yes: _ }) => {
            let recovery_result = client.request(&RecoverGroup {}).await?;
            out.result(&recovery_result, || {
                format!("recovered the cluster with {} changes", recovery_result.revision)
            });
            Ok(())
        }
    }
}

async fn run_primitive(client: &Client, out: &Out, verb: PrimitiveVerb) -> CliResult<()> {
    match verb {
        PrimitiveVerb::Lock { verb } => lease::lock(client, out, verb).await,
        PrimitiveVerb::Election { verb } => lease::election(client, out, verb).await,
        PrimitiveVerb::Semaphore { verb } => lease::semaphore(client, out, verb).await,
        PrimitiveVerb::Barrier { verb } => barrier(client, out, verb).await,
        PrimitiveVerb::Decision { verb } => decision(client, out, verb).await,
        PrimitiveVerb::Counter { verb } => counter(client, out, verb).await,
        PrimitiveVerb::Variable { verb } => variable::run(client, out, verb).await,
    }
}

/// Requires `--yes` for the commands that can make the whole cluster lose data.
pub(super) fn check_confirmed(verb: &CoordinationVerb) -> CliResult<()> {
    let loss = match verb {
        CoordinationVerb::Recover { yes: false } => {
            "changes that never reached this computer would be lost (see `covey coordination \
             recovery`)"
        }
        CoordinationVerb::Quarantine { yes: false } => {
            "the cluster would lose everything in the damaged store"
        }
        CoordinationVerb::Recover { yes: true }
        | CoordinationVerb::Quarantine { yes: true }
        | CoordinationVerb::Primitive(_)
        | CoordinationVerb::Recovery
        | CoordinationVerb::Archive { .. }
        | CoordinationVerb::Replay { .. } => return Ok(()),
    };

    Err(CliError::Failed(format!("{loss}: confirm with --yes")))
}

async fn show(client: &Client, out: &Out) -> CliResult<()> {
    let view = client.request(&GetCoordination {}).await?;
    let names = node::names_for(client, out).await?;
    out.result(&view, || tables::text(&view, &names));
    Ok(())
}

async fn barrier(client: &Client, out: &Out, verb: BarrierVerb) -> CliResult<()> {
    match verb {
        BarrierVerb::Wait { name, parties, session, wait } => {
            wait_at_barrier(client, out, name, parties, session, wait).await
        }
        BarrierVerb::Break { name } => break_barrier(client, out, name).await,
    }
}

/// Makes all parties that currently wait at `barrier` fail.
async fn break_barrier(client: &Client, out: &Out, barrier: Name) -> CliResult<()> {
    let coordination = client.request(&GetCoordination {}).await?;

    // A barrier can be reused, so the request names the current round. The
    // round is 0 while no party waits.
    let view = match coordination.barriers.iter().find(|view| view.name == barrier) {
        Some(view) if view.round > 0 => view,
        _ => return Err(CliError::Failed(format!("no party waits at {barrier}"))),
    };

    let confirmation = format!("broke the barrier for {} waiting parties", view.arrived.len());
    client
        .change(out, &BreakBarrier { round: view.round, barrier }, &confirmation)
        .await
}

/// Waits until all parties have arrived, and fails if the barrier breaks.
async fn wait_at_barrier(
    client: &Client,
    out: &Out,
    name: Name,
    parties: u32,
    session: Option<Name>,
    wait: Duration,
) -> CliResult<()> {
    let wait_ms = text::millis(wait);
    let request = WaitAtBarrier { barrier: name.clone(), session, parties, wait_ms, key: None };
    let response = client
        .request_within(&request, wait.saturating_add(RESPONSE_TIMEOUT))
        .await?;

    // With `--json`, the response is printed for a broken barrier too.
    if out.json {
        out.result(&response, String::new);
    }

    match response.outcome {
        BarrierOutcome::Opened => {
            if !out.json {
                out.done(&format!("{name} opened for {parties}"));
            }
            Ok(())
        }
        BarrierOutcome::Broken { by, cause } => {
            let reason = match cause {
                BarrierBreak::TimedOut => "timed out",
                BarrierBreak::Left => "left",
                BarrierBreak::NodeLost => "lost its computer",
                BarrierBreak::Interrupted => "interrupted it",
            };
            let node = node::names(client).await?.of(by.node);
            Err(CliError::Failed(format!("{name} is broken: {} on {node} {reason}", by.session)))
        }
    }
}

async fn counter(client: &Client, out: &Out, verb: CounterVerb) -> CliResult<()> {
    match verb {
        CounterVerb::Add { counter, by, scope, fence, key } => {
            let new_state = client
                .request(&AddToCounter { counter, by, scope, fence, key })
                .await?;
            out.result(&new_state, || new_state.value.clone());
        }
        CounterVerb::Rm { counter } => {
            client
                .change(out, &RemoveCounter { counter }, "counter removed")
                .await?;
        }
        CounterVerb::Get { counter, scope, stale } => {
            let response = client.request(&ReadCounter { counter, scope, stale }).await?;
            out.result(&response, || response.found.value.clone());
        }
    }
    Ok(())
}

/// Executes a command on a decision: a named question whose first proposed answer wins.
async fn decision(client: &Client, out: &Out, verb: DecisionVerb) -> CliResult<()> {
    match verb {
        DecisionVerb::Propose { question, value } => {
            let proposal_result = client
                .request(&ProposeDecision { question, value, key: None })
                .await?;

            let answer = proposal_result
                .decision
                .as_ref()
                .map(|decision| decision.value.clone());
            out.result(&proposal_result, || answer.unwrap_or_default());
        }
        DecisionVerb::Get { question, stale } => {
            let response = client
                .request(&ReadDecision { question: question.clone(), stale })
                .await?;

            let answer = response.found.as_ref().map(|decision| decision.value.clone());
            print_or_fail(out, &response, answer, || {
                CliError::Failed(format!("{question} is not decided"))
            })?;
        }
        DecisionVerb::Reopen { question } => {
            client
                .change(out, &ReopenDecision { question }, "question reopened")
                .await?;
        }
    }

    Ok(())
}

/// Prints `value`, or fails with `missing_error` if there is none. With `--json`, `response` is
/// printed in both cases.
fn print_or_fail<T: serde::Serialize>(
    out: &Out,
    response: &T,
    value: Option<String>,
    missing_error: impl FnOnce() -> CliError,
) -> CliResult<()> {
    let Some(value) = value else {
        if out.json {
            out.result(response, String::new);
        }
        return Err(missing_error());
    };

    out.result(response, || value);
    Ok(())
}
