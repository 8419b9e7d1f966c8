//! Implements `covey guard`, which shows and resets the limits on calls to agents.
//!
//! Calls to an agent pass a *gate*, which has two parts: a circuit breaker that stops calls while
//! the agent fails, and a bulkhead that limits concurrent calls. Rate limits apply in addition.

use std::time::Duration;

use covey_cluster_logic::call_limits::{BreakerPhase, GateView, GuardView, RateScope, RateView};
use covey_node::control::{GetGuard, ResetGuard, ResetRate};

use crate::{
    CliResult,
    args::GuardVerb,
    client::Client,
    node,
    out::{Out, table},
    text::{self, NodeNameTable},
};

pub(super) async fn run(client: &Client, out: &Out, verb: Option<GuardVerb>) -> CliResult<()> {
    match verb {
        None => show(client, out).await,
        Some(GuardVerb::Reset { name, all: _ }) => {
            let response = client.request(&ResetGuard { name }).await?;
            out.result(&response, || match response.closed.as_slice() {
                [] => "no circuit breaker was open".to_owned(),
                agents => {
                    let names: Vec<&str> = agents.iter().map(|name| name.as_str()).collect();
                    format!("closed the circuit breaker of {}", names.join(", "))
                }
            });
            Ok(())
        }
        Some(GuardVerb::ResetRate { operation, actor }) => {
            let text = "rate limit reset on every computer";
            client.change(out, &ResetRate { operation, actor }, text).await
        }
    }
}

async fn show(client: &Client, out: &Out) -> CliResult<()> {
    let view = client.request(&GetGuard {}).await?;
    let names = node::names_for(client, out).await?;
    out.result(&view, || limits_text(&view, &names));
    Ok(())
}

fn limits_text(view: &GuardView, names: &NodeNameTable) -> String {
    let GuardView { concurrency, queue, gates, rates } = view;
    let mut parts = vec![format!(
        "Calls of one agent from this computer: {concurrency} concurrent, {queue} queued."
    )];

    if gates.is_empty() {
        parts.push("No recent calls.".to_owned());
    } else {
        let rows: Vec<_> = gates.iter().map(|gate| gate_row(gate, names)).collect();
        let titles = ["AGENT", "BREAKER", "OK", "FAILED", "RUNNING", "QUEUED", "REJECTED"];
        parts.push(table(&titles, &rows));
    }

    if !rates.is_empty() {
        let rows: Vec<_> = rates.iter().map(rate_row).collect();
        let titles =
            ["RATE", "CALLER", "LEFT HERE", "LEFT", "NEXT IN", "FULL IN", "PASSED", "REJECTED"];
        parts.push(table(&titles, &rows));
    }

    parts.join("\n\n")
}

/// Formats the gate of one agent. A closed breaker lets calls pass, and an open one rejects them.
/// After a while it becomes half open, and admits trial calls ("probes").
fn gate_row(gate: &GateView, names: &NodeNameTable) -> Vec<String> {
    let breaker = match gate.breaker {
        BreakerPhase::Closed => "closed".to_owned(),
        BreakerPhase::Open { by, retry_ms, .. } => {
            let retry_in = text::span(Duration::from_millis(retry_ms));
            format!("opened by {}, probe in {retry_in}", names.of(by))
        }
        BreakerPhase::HalfOpen { by, .. } => format!("half open, opened by {}", names.of(by)),
    };
    let rejected = gate.rejected_by_breaker + gate.rejected_by_bulkhead;

    vec![
        gate.name.to_string(),
        breaker,
        gate.succeeded.to_string(),
        gate.failed.to_string(),
        gate.running.to_string(),
        gate.queued.to_string(),
        rejected.to_string(),
    ]
}

fn rate_row(rate: &RateView) -> Vec<String> {
    let caller = match &rate.actor {
        Some(actor) => actor.to_string(),
        None => "all".to_owned(),
    };

    // Only a limit that the whole cluster shares has a count besides this node's own.
    let cluster_remaining = match rate.scope {
        RateScope::Cluster(_) if rate.no_majority => "no quorum".to_owned(),
        RateScope::Cluster(_) => match rate.cluster_remaining {
            Some(count) => count.to_string(),
            None => "?".to_owned(),
        },
        RateScope::Node => "–".to_owned(),
    };

    vec![
        rate.rule.clone(),
        caller,
        rate.remaining.to_string(),
        cluster_remaining,
        text::span(Duration::from_millis(rate.next_ms)),
        text::span(Duration::from_millis(rate.full_ms)),
        rate.admitted.to_string(),
        rate.rejected.to_string(),
    ]
}
