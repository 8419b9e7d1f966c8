//! Call graph of the cluster: who calls which agent, how often, and how long it takes.
//!
//! Each node counts the calls that are made there (`rpc::counts`), and measures how much its own
//! agents wait for others. Nothing is sent until a person asks for the graph. The command
//! `agent.calls` then queries all members, and merges their reports here.

#[cfg(test)]
mod tests;
mod view;

use std::{collections::BTreeMap, future::ready, time::Duration};

use covey_types::{Name, NodeId, Wall, certificate::Role};
use serde::{Deserialize, Serialize};

use crate::{
    base::Base,
    rpc::{
        NodeRpc, PeerQuery,
        counts::{EdgeCounts, EdgeKey, LatencySums, NodeCallCounts},
    },
};

pub use view::{CallEdge, CallGraph, CallGraphAgent, CallSource, CallStats, CountingComputer};

/// Time for which calls to an unknown name are shown: enough to notice them, while one typing
/// mistake does not stay for good.
const UNKNOWN_NAME_TTL_MS: u64 = 10 * 60_000;

/// Lag behind the latest call at which the latencies of another node or caller are left out.
/// Otherwise, the node that a caller has left would contribute its last latencies for good.
const LATENCY_TTL_MS: u64 = 60_000;

/// Query for a node's part of the call graph.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct CallsQuery;

impl PeerQuery for CallsQuery {
    const NAME: &'static str = "calls";
    const ROLE: Role = Role::Observer;
    /// Short, because a live map waits for the slowest member.
    const TIMEOUT: Duration = Duration::from_secs(2);
    type Response = CallsReport;
}

/// One node's part of the call graph.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct CallsReport {
    counts: NodeCallCounts,
    /// Share of its time in calls that each agent of the node waits, in parts per million.
    waiting_ppm: Vec<(Name, u32)>,
}

/// Existing agent, as far as the graph describes it.
#[derive(Clone, Debug, Default)]
pub(crate) struct KnownAgent {
    pub(crate) node: Option<NodeId>,
    pub(crate) replica_of: Option<Name>,
}

/// Registers the handler of [`CallsQuery`].
pub(crate) fn start(base: &Base, rpc: &NodeRpc) {
    let host = base.host.clone();
    let counter = rpc.call_counter().clone();
    rpc.register(move |_, CallsQuery| {
        ready(Some(CallsReport { counts: counter.read(), waiting_ppm: host.measure_waits() }))
    });
}

/// Merges the reports of all members; `None` marks a member without a response.
pub(crate) fn merge(
    reports: &BTreeMap<NodeId, Option<CallsReport>>,
    agents: &BTreeMap<Name, KnownAgent>,
    now: Wall,
) -> CallGraph {
    let mut graph = CallGraph::default();
    let mut counts_by_edge: BTreeMap<&EdgeKey, Vec<&EdgeCounts>> = BTreeMap::new();
    for (&node, report) in reports {
        let Some(CallsReport { counts, .. }) = report else {
            graph.computers.push(CountingComputer { node, since: None });
            continue;
        };

        let since = Some(Wall(now.0.saturating_sub(counts.age_ms)));
        graph.computers.push(CountingComputer { node, since });
        graph.unlisted_calls = graph.unlisted_calls.saturating_add(counts.unlisted_calls);
        for (key, edge) in &counts.edges {
            counts_by_edge.entry(key).or_default().push(edge);
        }
    }

    let mut received_by_agent: BTreeMap<&Name, Vec<&EdgeCounts>> = BTreeMap::new();
    for (key, parts) in counts_by_edge {
        let stats = sum(&parts);
        if !is_shown(key, &stats, agents) {
            continue;
        }

        let (origin, callee) = key;
        let newest_error = parts.iter().filter_map(|part| part.last_error.as_ref()).min();
        let last_error = newest_error.map(|(_, text)| text.clone());
        graph
            .edges
            .push(CallEdge { from: origin.into(), to: callee.clone(), stats, last_error });

        received_by_agent.entry(callee).or_default().extend(parts);
        if let Some(caller) = origin.agent() {
            received_by_agent.entry(caller).or_default();
        }
    }

    for (name, parts) in received_by_agent {
        let KnownAgent { node, replica_of } = agents.get(name).cloned().unwrap_or_default();
        let received = sum(&parts);
        let report = node.and_then(|node| reports.get(&node)?.as_ref());
        graph.agents.push(CallGraphAgent {
            name: name.clone(),
            exists: agents.contains_key(name),
            node,
            replica_of,
            received,
            own_us: report.and_then(|report| report.own_us(name, received.mean_us?)),
        });
    }

    graph
}

/// Returns `true` for an edge between existing parties, and for recent calls to an unknown name.
///
/// Nodes forget the edges of a removed agent, but it may still make and answer calls as it stops.
fn is_shown(key: &EdgeKey, stats: &CallStats, agents: &BTreeMap<Name, KnownAgent>) -> bool {
    let (origin, callee) = key;
    let caller_exists = origin.agent().is_none_or(|name| agents.contains_key(name));
    let is_failing = stats.errors > 0 && stats.idle_ms.is_some_and(|ms| ms < UNKNOWN_NAME_TTL_MS);
    caller_exists && (agents.contains_key(callee) || is_failing)
}

/// Adds up the counts of several nodes or callers.
fn sum(parts: &[&EdgeCounts]) -> CallStats {
    let mut stats = CallStats::default();
    for part in parts {
        stats.calls = stats.calls.saturating_add(part.calls);
        stats.errors = stats.errors.saturating_add(part.errors);
        stats.timeouts = stats.timeouts.saturating_add(part.timeouts);
        stats.calls_per_s += f64::from(part.calls_per_ks) / 1_000.0;
        stats.errors_per_s += f64::from(part.errors_per_ks) / 1_000.0;
        stats.pending = stats.pending.saturating_add(part.pending);
        stats.oldest_pending_ms = stats.oldest_pending_ms.max(part.oldest_pending_ms);
    }
    stats.idle_ms = parts.iter().filter_map(|part| part.idle_ms).min();

    let latency = recent_latency(parts);
    stats.mean_us = latency.total_us.checked_div(latency.count);
    stats.max_us = stats.mean_us.and(Some(latency.max_us));
    stats
}

/// Adds up the latencies of the parts that were active last.
fn recent_latency(parts: &[&EdgeCounts]) -> LatencySums {
    let measured = parts.iter().filter(|part| part.latency.count > 0);
    let min_idle_ms = measured.clone().filter_map(|part| part.idle_ms).min();
    let max_idle_ms = min_idle_ms.map(|ms| ms.saturating_add(LATENCY_TTL_MS));

    let mut latency = LatencySums::default();
    for part in measured.filter(|part| part.idle_ms <= max_idle_ms) {
        latency.add(part.latency);
    }
    latency
}

impl CallsReport {
    /// Returns the part of a response time in which an agent of the reporting node did not wait.
    fn own_us(&self, agent: &Name, mean_us: u64) -> Option<u64> {
        let (_, waiting_ppm) = self.waiting_ppm.iter().find(|(name, _)| name == agent)?;
        let waiting_us = mean_us.saturating_mul(u64::from(*waiting_ppm)) / 1_000_000;
        Some(mean_us.saturating_sub(waiting_us))
    }
}
