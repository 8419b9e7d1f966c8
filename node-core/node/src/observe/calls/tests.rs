//! Merging of the reports of several nodes.

use covey_types::agent::replica::base_of;

use super::*;
use crate::rpc::CallOrigin;

#[test]
fn calls_query_keeps_its_encoding() {
    crate::rpc::check_corpus::<CallsQuery>();
}

#[test]
fn moved_caller_keeps_its_totals_but_not_its_old_latency() {
    let new_node = report(&[("shop", "prices", 0)], 400);
    let old_node = report(&[("shop", "prices", 2 * LATENCY_TTL_MS)], 9_000);

    let graph = graph(vec![Some(new_node), Some(old_node), None]);

    let [CallEdge { stats, .. }] = graph.edges.as_slice() else {
        panic!("{graph:?}")
    };
    assert_eq!((stats.calls, stats.errors, stats.mean_us), (2, 2, Some(400)));
    assert_eq!(graph.agents[0].own_us, Some(100));
    let since: Vec<_> = graph.computers.iter().map(|computer| computer.since).collect();
    assert_eq!(since, [Some(Wall(700)), Some(Wall(700)), None]);
}

#[test]
fn unknown_name_is_shown_for_a_while_and_a_removed_caller_never() {
    let edges = [("shop", "typo", 0), ("shop", "old", UNKNOWN_NAME_TTL_MS), ("gone", "prices", 0)];

    let graph = graph(vec![Some(report(&edges, 1))]);

    let agents: Vec<_> = graph
        .agents
        .iter()
        .map(|agent| (agent.name.as_str(), agent.exists))
        .collect();
    assert_eq!(agents, [("shop", true), ("typo", false)]);
}

#[test]
fn name_of_an_agent_selects_the_calls_of_its_replicas() {
    let edges = [("shop", "prices", 0), ("web.1", "prices", 0), ("prices", "web.2", 0)];
    let mut graph = graph(vec![Some(report(&edges, 1))]);

    graph.narrow_to(&name("web"));

    let agents: Vec<_> = graph.agents.iter().map(|agent| agent.name.as_str()).collect();
    assert_eq!(agents, ["prices", "web.1", "web.2"]);
    assert_eq!(graph.edges.len(), 2);
}

/// Returns a report with one failed call for each caller, callee and idle time.
fn report(edges: &[(&str, &str, u64)], latency_us: u64) -> CallsReport {
    let latency = LatencySums { count: 1, total_us: latency_us, max_us: latency_us };
    let failed_call = EdgeCounts { calls: 1, errors: 1, latency, ..EdgeCounts::default() };

    let mut counts = NodeCallCounts { age_ms: 300, ..NodeCallCounts::default() };
    for &(caller, callee, idle_ms) in edges {
        let key = (CallOrigin::Agent(name(caller)), name(callee));
        counts
            .edges
            .push((key, EdgeCounts { idle_ms: Some(idle_ms), ..failed_call.clone() }));
    }
    CallsReport { counts, waiting_ppm: vec![(name("prices"), 750_000)] }
}

/// Merges reports. All agents run on the node of the first.
fn graph(reports: Vec<Option<CallsReport>>) -> CallGraph {
    let nodes = (0..).map(|number| NodeId([number; 32]));
    let agents = ["prices", "shop", "web.1", "web.2"].map(name).map(|name| {
        let agent = KnownAgent { node: Some(NodeId([0; 32])), replica_of: base_of(&name) };
        (name, agent)
    });
    merge(&nodes.zip(reports).collect(), &agents.into(), Wall(1_000))
}

fn name(text: &str) -> Name {
    Name::new(text).unwrap()
}
