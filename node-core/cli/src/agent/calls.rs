//! Implements `covey agent calls`, and the methods, calls and locks in `covey show`.

use std::{cmp::Reverse, collections::BTreeSet, time::Duration};

use covey_cluster_logic::coordination::LockView;
use covey_node::{
    control::{CommandRequest, GetAgentLocks, GetAgentMethods, GetCalls},
    observe::{
        calls::{CallEdge, CallGraph, CallSource},
        inspect::MethodProfile,
    },
};
use covey_node_logic::node::AgentView;
use covey_os::clock;
use covey_types::{Name, Wall, lease::LeaseHolder};
use serde::Serialize;

use crate::{
    CliResult,
    client::Client,
    node,
    out::{Out, table},
    text::{self, NodeNameTable},
};

/// Prints all calls, or those from and to one agent.
pub(super) async fn run(client: &Client, out: &Out, name: Option<Name>) -> CliResult<()> {
    let graph = client.request(&GetCalls { name }).await?;
    let names = node::names_for(client, out).await?;

    out.result(&graph, || graph_text(&graph, &names, clock::wall()));
    Ok(())
}

/// Methods, calls and locks of an agent or a replica; each is `None` if it is unknown.
#[derive(Serialize)]
pub(super) struct Cooperation {
    methods: Option<Vec<MethodProfile>>,
    calls: Option<CallGraph>,
    locks: Option<Vec<LockView>>,
}

impl Cooperation {
    /// Fetches the methods and the locks, and takes the calls from the result of [`graph_of`].
    pub(super) async fn fetch(
        client: &Client,
        out: &Out,
        agent: &AgentView,
        graph: Option<&CallGraph>,
    ) -> Self {
        let name = &agent.id;
        let methods = if agent.node.is_some() {
            fetch_part(client, out, "methods", GetAgentMethods { name: name.clone() }).await
        } else {
            None
        };
        let locks = fetch_part(client, out, "locks", GetAgentLocks { name: name.clone() }).await;

        let mut calls = graph.cloned();
        if let Some(calls) = &mut calls {
            calls.narrow_to(name);
        }

        Self { methods, calls, locks }
    }

    /// Returns a paragraph for each part that is not empty.
    pub(super) fn paragraphs(&self, names: &NodeNameTable) -> Vec<String> {
        let mut paragraphs = Vec::new();
        if let Some(methods) = &self.methods
            && !methods.is_empty()
        {
            paragraphs.push(method_table(methods));
        }
        if let Some(graph) = &self.calls
            && !graph.edges.is_empty()
        {
            paragraphs.push(graph_text(graph, names, clock::wall()));
        }
        if let Some(locks) = &self.locks
            && !locks.is_empty()
        {
            paragraphs.push(lock_table(locks, names));
        }
        paragraphs
    }
}

/// Fetches the calls of an agent and all its replicas at once, because the request asks every node.
pub(super) async fn graph_of(client: &Client, out: &Out, name: &Name) -> Option<CallGraph> {
    fetch_part(client, out, "calls", GetCalls { name: Some(name.clone()) }).await
}

/// Sends a request. A failure is only noted, so that the rest of the agent is still shown.
async fn fetch_part<R: CommandRequest>(
    client: &Client,
    out: &Out,
    subject: &str,
    request: R,
) -> Option<R::Reply> {
    let reply = client.request(&request).await;
    reply
        .inspect_err(|error| out.note(&format!("the {subject} are unknown: {error}")))
        .ok()
}

fn method_table(methods: &[MethodProfile]) -> String {
    let mut rows = Vec::new();
    for method in methods {
        rows.push(vec![
            method.method.clone(),
            method.calls.to_string(),
            method.failed.to_string(),
            time_cell(method.p50_us),
            text::or_dash(method.description.lines().next()),
        ]);
    }

    table(&["METHOD", ">CALLS", ">FAILED", ">MEDIAN", "DESCRIPTION"], &rows)
}

fn lock_table(locks: &[LockView], names: &NodeNameTable) -> String {
    let mut rows = Vec::new();
    for view in locks {
        rows.push(vec![
            view.lock.name.to_string(),
            holder_cell(view.leases.iter().map(|lease| &lease.holder), names),
            holder_cell(view.queue.iter(), names),
        ]);
    }

    table(&["LOCK", "HELD BY", "AWAITED BY"], &rows)
}

/// Lists holders in their order. An agent is named once, even if many of its calls wait.
fn holder_cell<'a>(
    holders: impl Iterator<Item = &'a LeaseHolder>,
    names: &NodeNameTable,
) -> String {
    let mut seen = BTreeSet::new();
    let labels: Vec<_> = holders
        .map(|holder| format!("{} on {}", holder.session, names.of(holder.node)))
        .filter(|label| seen.insert(label.clone()))
        .collect();

    if labels.is_empty() {
        "-".to_owned()
    } else {
        labels.join(", ")
    }
}

fn graph_text(graph: &CallGraph, names: &NodeNameTable, now: Wall) -> String {
    let coverage = coverage_text(graph, names, now);
    if graph.edges.is_empty() {
        return format!("No calls yet.\n{coverage}");
    }

    [edge_table(graph, names), callee_table(graph, names), coverage].join("\n\n")
}

fn edge_table(graph: &CallGraph, names: &NodeNameTable) -> String {
    let mut rows = Vec::new();
    for CallEdge { from, to, stats, last_error } in &graph.edges {
        let caller = match from {
            CallSource::Agent { name } => name.to_string(),
            CallSource::Jobs { node } => format!("jobs on {}", names.of(*node)),
            CallSource::Client { node } => format!("clients on {}", names.of(*node)),
        };
        let pending = stats
            .oldest_pending_ms
            .map(|ms| format!("{} ({})", stats.pending, text::span(Duration::from_millis(ms))));

        rows.push(vec![
            caller,
            to.to_string(),
            stats.calls.to_string(),
            stats.errors.to_string(),
            format!("{:.1}/s", stats.calls_per_s),
            time_cell(stats.mean_us),
            text::or_dash(pending),
            text::or_dash(last_error.as_ref()),
        ]);
    }

    table(&["FROM", "TO", ">CALLS", ">ERRORS", ">RATE", ">MEAN", "PENDING", "LAST ERROR"], &rows)
}

/// Lists the called agents, beginning with the one that takes the most time itself.
fn callee_table(graph: &CallGraph, names: &NodeNameTable) -> String {
    let mut callees: Vec<_> = graph
        .agents
        .iter()
        .filter(|agent| agent.received.calls > 0 || agent.received.pending > 0)
        .collect();
    callees.sort_by_key(|agent| Reverse(agent.own_us));

    let mut rows = Vec::new();
    for agent in callees {
        let computer = if agent.exists {
            text::or_dash(agent.node.map(|node| names.of(node)))
        } else {
            "(no such agent)".to_owned()
        };
        rows.push(vec![
            agent.name.to_string(),
            computer,
            time_cell(agent.received.mean_us),
            time_cell(agent.received.max_us),
            time_cell(agent.own_us),
        ]);
    }

    table(&["AGENT", "COMPUTER", ">MEAN", ">LONGEST", ">OWN TIME"], &rows)
}

/// Says over which period the totals run, and which calls they lack.
fn coverage_text(graph: &CallGraph, names: &NodeNameTable, now: Wall) -> String {
    let mut starts = Vec::new();
    let mut gaps = Vec::new();
    for computer in &graph.computers {
        let name = names.of(computer.node);
        match computer.since {
            Some(since) => starts.push(format!("{name} {} ago", text::ago(now, since))),
            None => {
                gaps.push(format!("{name} didn't answer, so the calls made there are missing."));
            }
        }
    }
    if graph.unlisted_calls > 0 {
        gaps.push(format!(
            "{} calls are missing, because there were too many different callers and agents.",
            graph.unlisted_calls
        ));
    }

    starts.sort();
    let mut lines = vec![format!("Counted since Covey started: {}.", starts.join(", "))];
    lines.extend(gaps);
    lines.join("\n")
}

fn time_cell(us: Option<u64>) -> String {
    text::or_dash(us.map(Duration::from_micros).map(text::span))
}

#[cfg(test)]
mod tests {
    use covey_node::observe::calls::CountingComputer;
    use covey_types::NodeId;

    use super::*;

    #[test]
    fn incomplete_totals_say_what_is_missing() {
        let (attic, kitchen) = (NodeId([1; 32]), NodeId([2; 32]));
        let names = NodeNameTable::default();
        let computers = vec![
            CountingComputer { node: attic, since: None },
            CountingComputer { node: kitchen, since: Some(Wall(0)) },
        ];
        let graph = CallGraph { computers, unlisted_calls: 600, ..CallGraph::default() };

        let text = coverage_text(&graph, &names, Wall(120_000));

        assert!(text.contains(&format!("{} 2m ago", names.of(kitchen))), "{text}");
        assert!(text.contains(&format!("{} didn't answer", names.of(attic))), "{text}");
        assert!(text.contains("600 calls are missing"), "{text}");
    }
}
