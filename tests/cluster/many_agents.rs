//! Hundreds of process agents on three nodes: effects of a lost node, short outages, a partition,
//! and a crash loop on the agents and their names.
//!
//! Agents are counted as processes of the operating system, which also reveals unsupervised ones.

use std::{collections::BTreeMap, time::Duration};

use covey_cluster::{
    AgentProcess, AgentViewExt as _, Cluster, Node, TIMEOUT, all_processes,
    api::{
        AgentPhase, AgentView, NameQuery, NameTerm, NodeId, PartitionClass, RestartPolicy,
        SearchNames,
    },
    await_eq, await_ok, bystander, eventually, hold, is_sampled, rounds_or, test_program,
};

/// Number of agents: 600 on three nodes, or 200 in a sample.
fn agent_count() -> usize {
    if is_sampled() { 200 } else { 600 }
}

/// Time for which a flapping link works between two outages.
///
/// A dial attempt follows within 200 ms, and unoptimised code needs the rest for its handshake. The
/// time is too short for TCP to retransmit, so two outages count as one silence unless the nodes
/// dial.
const BETWEEN_OUTAGES: Duration = Duration::from_millis(300);

/// Each agent of a killed node runs exactly once again, and has its name. No other agent is
/// affected.
#[test]
fn every_agent_of_a_killed_node_runs_once_and_its_name_resolves() {
    let Some(mut cluster) = start_cluster() else { return };

    for _ in 0..rounds_or(3) {
        let census_before = await_census(&cluster);
        let victim_index = busiest(&cluster, &census_before);

        cluster.nodes[victim_index].kill();
        let census_after = await_ok("every agent runs once again", || census(&cluster));

        let lost_id = cluster.nodes[victim_index].id();
        for (agent, process) in &census_before {
            if process.node != lost_id {
                assert_eq!(census_after[agent], *process, "it was not on the node that was killed");
            }
        }
        cluster.nodes[victim_index].start();
        cluster.await_all();
        assert_eq!(await_census(&cluster), census_after, "nothing moved back by itself");
    }
}

/// Neither a short outage nor an agent that keeps failing restarts or moves any other agent.
#[test]
fn short_outages_and_a_crash_loop_restart_and_move_none_of_hundreds() {
    let Some(cluster) = start_cluster() else { return };
    let census_before = await_census(&cluster);

    for round in 1..=rounds_or(1) {
        let host = cluster.nodes[(round as usize) % cluster.nodes.len()].host();
        for outages_ms in [&[200][..], &[2_000], &[2_000, 5_000]] {
            for &outage_ms in outages_ms {
                // Uses a packet filter, because a replugged port takes a second to start
                // forwarding.
                cluster.lan.drop_matching_packets(host, &["iif eth0"], &["oif eth0"]);
                hold(Duration::from_millis(outage_ms));
                cluster.lan.drop_matching_packets(host, &[], &[]);
                hold(BETWEEN_OUTAGES);
            }
            cluster.await_all();

            let census_after = await_census(&cluster);
            assert_eq!(census_after, census_before, "after {outages_ms:?} ms in round {round}");
        }
        let name = format!("stillborn-{round}");
        // Further attempts would appear in the census.
        let agent = test_program(&name, &["stillborn"]);
        cluster.start(agent.with(|spec| spec.restart.policy = RestartPolicy::Transient));

        for node in &cluster.nodes {
            node.await_agent(&name, "has failed", |agent| agent.phase == Some(AgentPhase::Failed));
        }
        assert_eq!(await_census(&cluster), census_before, "in round {round}");
    }
}

/// The agents of a frozen node run elsewhere, and its stale ones stop when it thaws.
#[test]
fn agents_of_a_frozen_node_fail_over_and_stale_instances_stop() {
    let Some(cluster) = start_cluster() else { return };

    for round in 1..=rounds_or(1) {
        let frozen_index = busiest(&cluster, &await_census(&cluster));
        cluster.nodes[frozen_index].freeze();
        let (_, elapsed) = eventually("all run elsewhere", TIMEOUT, || {
            census_without(&cluster, Some(frozen_index))
        });
        cluster.nodes[frozen_index].thaw();

        println!("freeze, round {round}: all run elsewhere after {} ms", elapsed.as_millis());
        cluster.await_all();
        let census_after = await_ok("the stale instances stop", || census(&cluster));
        let thawed_id = cluster.nodes[frozen_index].id();
        assert!(
            census_after.values().all(|process| process.node != thawed_id),
            "a stale instance won"
        );
    }
}

/// After a partition in which both sides ran all agents, one instance of each is left.
#[test]
fn healed_partition_leaves_one_instance_of_each_agent() {
    let Some(cluster) = start_cluster_with_class(PartitionClass::AnyPartition) else {
        return;
    };

    for round in 1..=rounds_or(1) {
        let isolated_host = u8::try_from(round % 3 + 1).unwrap();
        let other_hosts: Vec<u8> = (1..=3).filter(|host| *host != isolated_host).collect();
        cluster.lan.split(&[&[isolated_host], &other_hosts]);
        let duplicates = || {
            all_processes(&cluster.nodes)
                .values()
                .filter(|processes| processes.len() == 2)
                .count()
        };
        await_eq("each side runs all agents", duplicates, agent_count());

        cluster.lan.heal();
        let (_, elapsed) =
            eventually("one instance of each agent is left", TIMEOUT, || census(&cluster));

        println!("split, round {round}: one of each after {} ms", elapsed.as_millis());
        cluster.await_all();
    }
}

/// Starts three nodes and all agents.
fn start_cluster() -> Option<Cluster> {
    start_cluster_with_class(PartitionClass::Witnessed)
}

fn start_cluster_with_class(class: PartitionClass) -> Option<Cluster> {
    let cluster = Cluster::new(3, 0)?;
    for n in 0..agent_count() {
        cluster.start(bystander(&format!("{PREFIX}{n}")).class(class));
    }
    await_ok("all of them run", || census(&cluster));
    Some(cluster)
}

const PREFIX: &str = "one-of-";

fn await_census(cluster: &Cluster) -> BTreeMap<String, AgentProcess> {
    await_ok("every agent runs once", || census(cluster))
}

/// Returns the single process of each agent, after checking that every running node reports and
/// resolves it there.
fn census(cluster: &Cluster) -> Result<BTreeMap<String, AgentProcess>, String> {
    census_without(cluster, None)
}

/// Takes a census without one node and the processes that it started.
fn census_without(
    cluster: &Cluster,
    excluded_index: Option<usize>,
) -> Result<BTreeMap<String, AgentProcess>, String> {
    let excluded_id = excluded_index
        .and_then(|excluded_index| cluster.nodes.get(excluded_index))
        .map(Node::id);
    let mut process_by_agent = BTreeMap::new();
    for (agent, mut processes) in all_processes(&cluster.nodes) {
        processes.retain(|process| Some(process.node) != excluded_id);
        if processes.is_empty() {
            continue;
        }
        if !agent.starts_with(PREFIX) {
            continue;
        }
        let [process] = processes.as_slice() else {
            return Err(format!("{agent}: {processes:?}"));
        };
        process_by_agent.insert(agent, process.clone());
    }
    if process_by_agent.len() != agent_count() {
        return Err(format!("{} of {} run", process_by_agent.len(), agent_count()));
    }
    let reporting_nodes = cluster
        .nodes
        .iter()
        .filter(|node| node.is_running() && Some(node.id()) != excluded_id);
    for node in reporting_nodes {
        let reported = [nodes_by_agent(node), nodes_by_name(node)];
        for (agent, process) in &process_by_agent {
            if let Some(wrong_report) = reported
                .iter()
                .find(|reported| reported.get(agent) != Some(&process.node))
            {
                let reported_node = wrong_report.get(agent);
                return Err(format!("{} reports {reported_node:?} for {process:?}", node.name()));
            }
        }
    }
    Ok(process_by_agent)
}

/// The node that runs each agent, as `node` shows them.
fn nodes_by_agent(node: &Node) -> BTreeMap<String, NodeId> {
    let running = node.agents().into_iter().filter(AgentView::is_running);
    running
        .filter_map(|agent| Some((agent.id.to_string(), agent.node?)))
        .collect()
}

/// The node that holds each name, as `node` finds them.
fn nodes_by_name(node: &Node) -> BTreeMap<String, NodeId> {
    let terms = vec![NameTerm::Prefix { prefix: PREFIX.to_owned() }];
    let page = node.request(&SearchNames(NameQuery { terms, after: None, limit: Some(1_000) }));
    page.names.iter().map(|row| (row.id.to_string(), row.node)).collect()
}

/// Returns the index of the node with the most agents.
fn busiest(cluster: &Cluster, census: &BTreeMap<String, AgentProcess>) -> usize {
    let load = |id: &NodeId| census.values().filter(|process| process.node == *id).count();
    cluster.index_of(cluster.nodes.iter().map(Node::id).max_by_key(load).unwrap())
}
