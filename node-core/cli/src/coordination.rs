//! Implements `covey coordination`, and the commands for its primitives, such as `covey lock`.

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
    client::{ANSWER_TIMEOUT, Client},
    node,
    out::Out,
    text,
};

pub(super) async fn run(
    client: &Client,
    out: &Out,
    verb: Option<CoordinationVerb>,
) -> CliResult<()> {
    verb.as_ref().map_or(Ok(()), check_confirmed)?;
    match verb {
        None => show(client, out).await,
        Some(CoordinationVerb::Recovery) => {
            let recovery = client.request(&GetRecovery {}).await?;
            let names = node::names_for(client, out).await?;
            out.result(&recovery, || tables::recovery(&recovery, &names));
            Ok(())
        }
        Some(CoordinationVerb::Quarantine { yes: _ }) => {
            let done = client.request(&QuarantineGroup {}).await?;
            out.result(&done, || format!("the damaged store is kept in {}", done.path));
            Ok(())
        }
        Some(CoordinationVerb::Archive { id: None }) => archive::list(client, out).await,
        Some(CoordinationVerb::Archive { id: Some(id) }) => archive::show(client, out, id).await,
        Some(CoordinationVerb::Replay { id }) => archive::replay(client, out, id).await,
        Some(CoordinationVerb::Recover { yes: _ }) => {
            let recovered = client.request(&RecoverGroup {}).await?;
            out.result(&recovered, || {
                format!("recovered the Raft group with {} changes", recovered.revision)
            });
            Ok(())
        }
    }
}

pub(super) async fn primitive(client: &Client, out: &Out, verb: PrimitiveVerb) -> CliResult<()> {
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

/// Rejects commands that lose data of the whole cluster, unless they are confirmed.
pub(super) fn check_confirmed(verb: &CoordinationVerb) -> CliResult<()> {
    let loss = match verb {
        CoordinationVerb::Recover { yes: false } => {
            "changes that this node lacks would be lost, as `covey coordination recovery` shows"
        }
        CoordinationVerb::Quarantine { yes: false } => {
            "the cluster would lose everything in the damaged store"
        }
        CoordinationVerb::Recover { yes: true }
        | CoordinationVerb::Quarantine { yes: true }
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
            wait_at(client, out, name, parties, session, wait).await
        }
        BarrierVerb::Break { name } => break_barrier(client, out, name).await,
    }
}

async fn break_barrier(client: &Client, out: &Out, barrier: Name) -> CliResult<()> {
    let view = client.request(&GetCoordination {}).await?;
    let there = view.barriers.iter().find(|there| there.name == barrier);
    let Some(there) = there.filter(|there| there.generation > 0) else {
        return Err(CliError::Failed(format!("no party waits at {barrier}")));
    };
    let parties = there.arrived.len();
    let text = format!("broke the barrier for {parties} waiting parties");
    client.change(out, &BreakBarrier { generation: there.generation, barrier }, &text).await
}

async fn wait_at(
    client: &Client,
    out: &Out,
    name: Name,
    parties: u32,
    session: Option<Name>,
    wait: Duration,
) -> CliResult<()> {
    let wait_ms = text::millis(wait);
    let asked = WaitAtBarrier { barrier: name.clone(), session, parties, wait_ms, key: None };
    let passed = client.request_within(&asked, wait.saturating_add(ANSWER_TIMEOUT)).await?;
    if out.json {
        out.result(&passed, String::new);
    }
    match passed.outcome {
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
                BarrierBreak::NodeLost => "lost its node",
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
            let counted = client.request(&AddToCounter { counter, by, scope, fence, key }).await?;
            out.result(&counted, || counted.value.clone());
        }
        CounterVerb::Rm { counter } => {
            client.change(out, &RemoveCounter { counter }, "counter removed").await?;
        }
        CounterVerb::Get { counter, scope, stale } => {
            let read = client.request(&ReadCounter { counter, scope, stale }).await?;
            out.result(&read, || read.found.value.clone());
        }
    }
    Ok(())
}

async fn decision(client: &Client, out: &Out, verb: DecisionVerb) -> CliResult<()> {
    match verb {
        DecisionVerb::Propose { question, value } => {
            let settled = client.request(&ProposeDecision { question, value, key: None }).await?;
            let answer = settled.decision.as_ref().map(|decision| decision.value.clone());
            out.result(&settled, || answer.unwrap_or_default());
        }
        DecisionVerb::Get { question, stale } => {
            let read = client.request(&ReadDecision { question: question.clone(), stale }).await?;
            let missing = || CliError::Failed(format!("{question} is not decided"));
            found(out, &read, read.found.as_ref().map(|found| found.value.clone()), missing)?;
        }
        DecisionVerb::Reopen { question } => {
            client.change(out, &ReopenDecision { question }, "question reopened").await?;
        }
    }
    Ok(())
}

/// Prints a value, or fails if there is none; programs get the JSON in both cases.
fn found<T: serde::Serialize>(
    out: &Out,
    read: &T,
    value: Option<String>,
    missing: impl FnOnce() -> CliError,
) -> CliResult<()> {
    let there = value.is_some();
    if out.json || there {
        out.result(read, || value.unwrap_or_default());
    }
    if there { Ok(()) } else { Err(missing()) }
}
