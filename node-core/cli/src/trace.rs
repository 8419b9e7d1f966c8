//! Implements `covey trace`.
//!
//! A trace records the timed steps, or spans, of one request through services, agents and tasks.
//! The node collects the spans from all members, so some may be missing if a member does not
//! answer.

use std::{collections::BTreeMap, time::Duration};

use covey_node::{
    control::{GetTrace, ListTraces, TraceEvents, TraceView},
    observe::traces::TraceSummary,
};
use covey_types::{NodeId, Wall, ids::SpanId};

use crate::{
    CliResult,
    args::TraceVerb,
    client::Client,
    event, node,
    out::{Out, table},
    text::{self, NodeNameTable},
};

pub(super) async fn run(client: &Client, out: &Out, verb: TraceVerb) -> CliResult<()> {
    match verb {
        TraceVerb::Ls => list(client, out).await,
        TraceVerb::Show { id } => show(client, out, id).await,
    }
}

/// Shows the trace with this `id`. If there is none, treats `id` as a correlation id, the label
/// that applications put on related events, and shows those events.
async fn show(client: &Client, out: &Out, id: String) -> CliResult<()> {
    if let Ok(trace) = id.parse() {
        let view = client.request(&GetTrace { trace }).await?;
        if !view.spans.is_empty() {
            let names = node::names_for(client, out).await?;
            out.result(&view, || span_tree(&view, &names));
            note_unanswered(out, &view.silent, &names);
            return Ok(());
        }
    }

    show_correlated_events(client, out, id).await
}

async fn list(client: &Client, out: &Out) -> CliResult<()> {
    let list = client.request(&ListTraces {}).await?;
    let names = node::names_for(client, out).await?;

    out.result(&list, || {
        let rows: Vec<_> = list.traces.iter().map(trace_row).collect();
        table(&["TRACE", "BEGAN", ">TOOK", ">STEPS", ">ERRORS", "REQUEST"], &rows)
    });
    note_unanswered(out, &list.silent, &names);
    Ok(())
}

fn trace_row(trace: &TraceSummary) -> Vec<String> {
    vec![
        trace.trace.to_string(),
        text::format_time(Wall(trace.start_us / 1_000)),
        text::span(Duration::from_micros(trace.duration_us)),
        trace.spans.to_string(),
        trace.errors.to_string(),
        trace.name.clone(),
    ]
}

/// Formats the steps of a trace as a tree.
fn span_tree(view: &TraceView, names: &NodeNameTable) -> String {
    let trace_start_us = view.spans.iter().map(|span| span.start_us).min().unwrap_or_default();
    let mut depths: BTreeMap<SpanId, usize> = BTreeMap::new();
    let mut rows = Vec::new();

    // The node lists parents before their children, so a parent's depth is known when it is needed.
    for span in &view.spans {
        let parent_depth = span.parent.and_then(|parent| depths.get(&parent));
        let depth = parent_depth.map_or(0, |depth| depth + 1);
        depths.insert(span.id, depth);

        rows.push(vec![
            format!("{}{}", "  ".repeat(depth), span.name),
            span.agent.to_string(),
            names.of(span.node),
            text::span(Duration::from_micros(span.start_us - trace_start_us)),
            text::span(Duration::from_micros(span.duration_us)),
            span.error.clone().unwrap_or_default(),
        ]);
    }

    table(&["STEP", "AGENT", "COMPUTER", ">AFTER", ">TOOK", "ERROR"], &rows)
}

/// Warns about the members that did not answer the request for their spans.
fn note_unanswered(out: &Out, silent: &[NodeId], names: &NodeNameTable) {
    if !silent.is_empty() {
        let silent: Vec<_> = silent.iter().map(|node| names.of(*node)).collect();
        out.note(&format!("steps may be missing: no answer from {}", silent.join(", ")));
    }
}

async fn show_correlated_events(client: &Client, out: &Out, correlation: String) -> CliResult<()> {
    let trace = client.request(&TraceEvents { correlation }).await?;
    let names = node::names_for(client, out).await?;

    out.result(&trace, || {
        let lines: Vec<_> = trace.events.iter().map(|event| event::line(event, &names)).collect();
        if lines.is_empty() {
            "No trace and no events with this id.".to_owned()
        } else {
            lines.join("\n")
        }
    });

    if trace.more && !out.json {
        out.note("more events: search with --correlation and --oldest");
    }
    Ok(())
}
