//! Implements `covey guard`.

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
            let text = "rate limit reset on every node";
            client.change(out, &ResetRate { operation, actor }, text).await
        }
    }
}

async fn show(client: &Client, out: &Out) -> CliResult<()> {
    let view = client.request(&GetGuard {}).await?;
    let names = node::names_for(client, out).await?;
    out.result(&view, || text(&view, &names));
    Ok(())
}

fn text(view: &GuardView, names: &NodeNameTable) -> String {
    let GuardView { concurrency, queue, gates, rates } = view;
    let mut parts = vec![format!(
        "Calls of one agent from this node: {concurrency} concurrent, {queue} queued."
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

fn gate_row(gate: &GateView, names: &NodeNameTable) -> Vec<String> {
    let span = |ms: u64| text::span(Duration::from_millis(ms));
    let breaker = match gate.breaker {
        BreakerPhase::Closed => "closed".to_owned(),
        BreakerPhase::Open { by, retry_ms, .. } => {
            format!("opened by {}, probe in {}", names.of(by), span(retry_ms))
        }
        BreakerPhase::HalfOpen { by, .. } => format!("half open, opened by {}", names.of(by)),
    };
    let GateView {
        name,
        succeeded,
        failed,
        running,
        queued,
        rejected_by_breaker,
        rejected_by_bulkhead,
        ..
    } = gate;
    let counts = [*succeeded, *failed, *running, *queued].map(|count| count.to_string());
    [name.to_string(), breaker]
        .into_iter()
        .chain(counts)
        .chain([(rejected_by_breaker + rejected_by_bulkhead).to_string()])
        .collect()
}

fn rate_row(rate: &RateView) -> Vec<String> {
    let caller = rate.actor.as_ref().map_or_else(|| "all".to_owned(), ToString::to_string);
    let cluster_remaining = match (rate.scope, rate.no_majority) {
        (RateScope::Cluster(_), true) => "no quorum".to_owned(),
        (RateScope::Cluster(_), false) => {
            rate.cluster_remaining.map_or_else(|| "?".to_owned(), |count| count.to_string())
        }
        (RateScope::Node, _) => "–".to_owned(),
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
