//! Hundreds of process agents on three nodes: effects of a lost node, short outages, a partition,
//! and a crash loop on the agents and their names.
//!
//! Agents are counted as processes of the operating system, which also reveals unsupervised ones.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use covey_cluster::{
    AgentProcess, Cluster, Node, all_processes, bystander, eventually, hold, is_sampled, rounds_or,
    test_program,
};
use serde_json::{Value, json};

/// Number of agents: 600 on three nodes, or 200 in a sample.
fn agent_count() -> usize {
    if is_sampled() { 200 } else { 600 }
}

/// Time to start two hundred programs on a busy machine.
const TIMEOUT: Duration = Duration::from_secs(60);
/// Time from the healing of a partition until each agent has one instance: five seconds, doubled
/// for unoptimised code.
const DEDUPLICATION_TIMEOUT: Duration = Duration::from_secs(10);
/// Minimum duration of a partition for both sides to run all agents: the detection of the silence,
/// plus the starts.
const SPLIT_DURATION: Duration = Duration::from_secs(30);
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

    for round in 1..=rounds_or(3) {
        let census_before = census(&cluster).unwrap();
        let victim_index = busiest(&cluster, &census_before);

        cluster.nodes[victim_index].kill();
        let (census_after, elapsed) =
            eventually("every agent runs once again", TIMEOUT, || census(&cluster));

        println!("kill, round {round}: all run and are named after {} ms", elapsed.as_millis());
        let lost_id = cluster.nodes[victim_index].id().to_owned();
        for (agent, process) in &census_before {
            if process.node != lost_id {
                assert_eq!(census_after[agent], *process, "it was not on the node that was killed");
            }
        }
        cluster.nodes[victim_index].start();
        cluster.await_all();
        assert_eq!(census(&cluster).unwrap(), census_after, "nothing moved back by itself");
    }
}

/// Neither a short outage nor an agent that keeps failing restarts or moves any other agent.
#[test]
fn short_outages_and_a_crash_loop_restart_and_move_none_of_hundreds() {
    let Some(cluster) = start_cluster() else { return };
    let census_before = census(&cluster).unwrap();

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

            let census_after = census(&cluster).unwrap();
            assert_eq!(census_after, census_before, "after {outages_ms:?} ms in round {round}");
        }
        let name = format!("stillborn-{round}");
        let mut spec = test_program(&name, &["stillborn"]);
        // Further attempts would appear in the census.
        spec["restart"]["policy"] = json!("transient");
        drop(cluster.nodes[0].get("agent.start", &json!({ "spec": spec, "pin": null })));

        for node in &cluster.nodes {
            eventually("the agent has failed", TIMEOUT, || {
                let agent = node.agent(&name);
                if agent["phase"] == "failed" { Ok(()) } else { Err(agent.to_string()) }
            });
        }
        assert_eq!(census(&cluster).unwrap(), census_before, "in round {round}");
    }
}

/// The agents of a frozen node run elsewhere, and its stale ones stop when it thaws.
#[test]
fn agents_of_a_frozen_node_fail_over_and_stale_instances_stop() {
    let Some(cluster) = start_cluster() else { return };

    for round in 1..=rounds_or(1) {
        let frozen_index = busiest(&cluster, &census(&cluster).unwrap());
        cluster.nodes[frozen_index].freeze();
        let (_, elapsed) = eventually("all run elsewhere", TIMEOUT, || {
            census_without(&cluster, Some(frozen_index))
        });
        cluster.nodes[frozen_index].thaw();

        println!("freeze, round {round}: all run elsewhere after {} ms", elapsed.as_millis());
        cluster.await_all();
        let (census_after, _) =
            eventually("the stale instances stop", TIMEOUT, || census(&cluster));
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
    let Some(cluster) = start_cluster_with_class("any_partition") else { return };

    for round in 1..=rounds_or(1) {
        let isolated_host = u8::try_from(round % 3 + 1).unwrap();
        let other_hosts: Vec<u8> = (1..=3).filter(|host| *host != isolated_host).collect();
        cluster.lan.split(&[&[isolated_host], &other_hosts]);
        hold(SPLIT_DURATION);
        let processes = all_processes(&cluster.nodes);
        assert_eq!(processes.len(), agent_count(), "every agent runs somewhere");
        let instance_count: usize = processes.values().map(Vec::len).sum();
        assert_eq!(instance_count, 2 * agent_count(), "each side runs all of them");

        cluster.lan.heal();
        let (_, elapsed) =
            eventually("one instance of each agent is left", DEDUPLICATION_TIMEOUT, || {
                census(&cluster)
            });

        println!("split, round {round}: one of each after {} ms", elapsed.as_millis());
        cluster.await_all();
    }
}

/// Starts three nodes and all agents.
fn start_cluster() -> Option<Cluster> {
    start_cluster_with_class("witnessed")
}

fn start_cluster_with_class(class: &str) -> Option<Cluster> {
    let cluster = Cluster::new(3, 0)?;
    let [first, ..] = cluster.nodes.as_slice() else { panic!("three nodes") };
    for n in 0..agent_count() {
        let mut spec = bystander(&format!("{PREFIX}{n}"));
        spec["class"] = json!(class);
        drop(first.get("agent.start", &json!({ "spec": spec, "pin": null })));
    }
    eventually("all of them run", TIMEOUT, || census(&cluster));
    Some(cluster)
}

const PREFIX: &str = "one-of-";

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
    let excluded_id =
        excluded_index.and_then(|excluded_index| cluster.nodes.get(excluded_index)).map(Node::id);
    let mut process_by_agent = BTreeMap::new();
    for (agent, mut processes) in all_processes(&cluster.nodes) {
        processes.retain(|process| Some(process.node.as_str()) != excluded_id);
        if processes.is_empty() {
            continue;
        }
        if !agent.starts_with(PREFIX) {
            continue;
        }
        let [process] = processes.as_slice() else { return Err(format!("{agent}: {processes:?}")) };
        process_by_agent.insert(agent, process.clone());
    }
    if process_by_agent.len() != agent_count() {
        return Err(format!("{} of {} run", process_by_agent.len(), agent_count()));
    }
    let reporting_nodes =
        cluster.nodes.iter().filter(|node| node.is_running() && Some(node.id()) != excluded_id);
    for node in reporting_nodes {
        let reported = [nodes_by_agent(node), nodes_by_name(node)];
        for (agent, process) in &process_by_agent {
            if let Some(wrong_report) =
                reported.iter().find(|reported| reported.get(agent) != Some(&process.node))
            {
                let reported_node = wrong_report.get(agent);
                return Err(format!("{} reports {reported_node:?} for {process:?}", node.name()));
            }
        }
    }
    Ok(process_by_agent)
}

/// The node that runs each agent, as `node` shows them.
fn nodes_by_agent(node: &Node) -> BTreeMap<String, String> {
    let agents = node.get("agent.list", &json!({}));
    let rows = agents.as_array().map_or(&[][..], Vec::as_slice);
    let rows = rows.iter().filter(|row| row["phase"] == "running");
    rows.filter_map(|row| Some((text(&row["id"])?, text(&row["node"])?))).collect()
}

/// The node that holds each name, as `node` finds them.
fn nodes_by_name(node: &Node) -> BTreeMap<String, String> {
    let query = json!({ "terms": [{ "term": "prefix", "prefix": PREFIX }], "limit": 1_000 });
    let page = node.get("name.search", &query);
    let rows = page["names"].as_array().map_or(&[][..], Vec::as_slice);
    rows.iter().filter_map(|row| Some((text(&row["id"])?, text(&row["node"])?))).collect()
}

fn text(value: &Value) -> Option<String> {
    value.as_str().map(str::to_owned)
}

/// Returns the index of the node with the most agents.
fn busiest(cluster: &Cluster, census: &BTreeMap<String, AgentProcess>) -> usize {
    let nodes: BTreeSet<&str> = census.values().map(|process| process.node.as_str()).collect();
    let load = |id: &&&str| census.values().filter(|process| process.node == ***id).count();
    let busiest_id = nodes.iter().max_by_key(load).expect("there are nodes");
    cluster.index_of(busiest_id)
}
