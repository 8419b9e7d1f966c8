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
fn agents() -> usize {
    if is_sampled() { 200 } else { 600 }
}

/// Time to start two hundred programs on a busy machine.
const PATIENCE: Duration = Duration::from_secs(60);
/// Time from the healing of a partition until each agent has one instance: five seconds, doubled
/// for unoptimised code.
const ONE_AGAIN: Duration = Duration::from_secs(10);
/// Minimum duration of a partition for both sides to run all agents: the detection of the silence,
/// plus the starts.
const SPLIT: Duration = Duration::from_secs(30);
/// Time for which a flapping link works: a dial attempt follows within 200 ms, and unoptimised code
/// needs the rest for its handshake. Too short for retransmissions of TCP, so two outages count as
/// one silence unless the nodes dial.
const BETWEEN_OUTAGES: Duration = Duration::from_millis(300);

/// Each agent of a killed node runs exactly once again, and has its name. No other agent is
/// affected.
#[test]
fn every_agent_of_a_killed_node_runs_once_and_is_named() {
    let Some(mut cluster) = crowd() else { return };

    for round in 1..=rounds_or(3) {
        let before = census(&cluster).unwrap();
        let lost = busiest(&cluster, &before);

        cluster.nodes[lost].kill();
        let (after, took) =
            eventually("every agent runs once again", PATIENCE, || census(&cluster));

        println!("kill, round {round}: all run and are named after {} ms", took.as_millis());
        let lost_id = cluster.nodes[lost].id().to_owned();
        for (agent, process) in &before {
            if process.node != lost_id {
                assert_eq!(after[agent], *process, "it was not on the node that was killed");
            }
        }
        cluster.nodes[lost].start();
        cluster.await_all();
        assert_eq!(census(&cluster).unwrap(), after, "nothing moved back by itself");
    }
}

/// Neither a short outage nor an agent that keeps failing restarts or moves any other agent.
#[test]
fn short_outages_and_a_crash_loop_restart_and_move_none_of_hundreds() {
    let Some(cluster) = crowd() else { return };
    let before = census(&cluster).unwrap();

    for round in 1..=rounds_or(1) {
        let host = cluster.nodes[(round as usize) % cluster.nodes.len()].host();
        for outages_ms in [&[200][..], &[2_000], &[2_000, 5_000]] {
            for &outage_ms in outages_ms {
                // A packet filter, since a port that is plugged in takes a second to forward.
                cluster.lan.shut(host, &["iif eth0"], &["oif eth0"]);
                hold(Duration::from_millis(outage_ms));
                cluster.lan.shut(host, &[], &[]);
                hold(BETWEEN_OUTAGES);
            }
            cluster.await_all();

            let after = census(&cluster).unwrap();
            assert_eq!(after, before, "after {outages_ms:?} ms in round {round}");
        }
        let name = format!("stillborn-{round}");
        let mut spec = test_program(&name, &["stillborn"]);
        // Further attempts would appear in the census.
        spec["restart"]["policy"] = json!("transient");
        drop(cluster.nodes[0].get("agent.start", &json!({ "spec": spec, "pin": null })));

        for node in &cluster.nodes {
            eventually("it has failed", PATIENCE, || {
                let agent = node.agent(&name);
                if agent["phase"] == "failed" { Ok(()) } else { Err(agent.to_string()) }
            });
        }
        assert_eq!(census(&cluster).unwrap(), before, "in round {round}");
    }
}

/// The agents of a frozen node run elsewhere, and its stale ones stop when it thaws.
#[test]
fn agents_of_a_frozen_node_fail_over_and_stale_instances_stop() {
    let Some(cluster) = crowd() else { return };

    for round in 1..=rounds_or(1) {
        let frozen = busiest(&cluster, &census(&cluster).unwrap());
        cluster.nodes[frozen].freeze();
        let (_, took) =
            eventually("all run elsewhere", PATIENCE, || census_without(&cluster, Some(frozen)));
        cluster.nodes[frozen].thaw();

        println!("freeze, round {round}: all run elsewhere after {} ms", took.as_millis());
        cluster.await_all();
        let (after, _) = eventually("the stale ones stop", PATIENCE, || census(&cluster));
        let thawed = cluster.nodes[frozen].id();
        assert!(after.values().all(|process| process.node != thawed), "a stale one won");
    }
}

/// After a partition in which both sides ran all agents, one instance of each is left.
#[test]
fn healed_partition_leaves_one_instance_of_each_agent() {
    let Some(cluster) = crowd_of("any_partition") else { return };

    for round in 1..=rounds_or(1) {
        let alone = u8::try_from(round % 3 + 1).unwrap();
        let others: Vec<u8> = (1..=3).filter(|host| *host != alone).collect();
        cluster.lan.split(&[&[alone], &others]);
        hold(SPLIT);
        let doubled = all_processes(&cluster.nodes);
        assert_eq!(doubled.len(), agents(), "every agent runs somewhere");
        let runs: usize = doubled.values().map(Vec::len).sum();
        assert_eq!(runs, 2 * agents(), "each side runs all of them");

        cluster.lan.heal();
        let (_, took) = eventually("one of each is left", ONE_AGAIN, || census(&cluster));

        println!("split, round {round}: one of each after {} ms", took.as_millis());
        cluster.await_all();
    }
}

/// Returns three nodes that run all agents.
fn crowd() -> Option<Cluster> {
    crowd_of("witnessed")
}

fn crowd_of(class: &str) -> Option<Cluster> {
    let cluster = Cluster::new(3, 0)?;
    let [first, ..] = cluster.nodes.as_slice() else { panic!("three nodes") };
    for n in 0..agents() {
        let mut spec = bystander(&format!("{PREFIX}{n}"));
        spec["class"] = json!(class);
        drop(first.get("agent.start", &json!({ "spec": spec, "pin": null })));
    }
    eventually("all of them run", PATIENCE, || census(&cluster));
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
    place: Option<usize>,
) -> Result<BTreeMap<String, AgentProcess>, String> {
    let left_out = place.and_then(|place| cluster.nodes.get(place)).map(Node::id);
    let mut found = BTreeMap::new();
    for (agent, mut processes) in all_processes(&cluster.nodes) {
        processes.retain(|process| Some(process.node.as_str()) != left_out);
        if processes.is_empty() {
            continue;
        }
        if !agent.starts_with(PREFIX) {
            continue;
        }
        let [process] = processes.as_slice() else { return Err(format!("{agent}: {processes:?}")) };
        found.insert(agent, process.clone());
    }
    if found.len() != agents() {
        return Err(format!("{} of {} run", found.len(), agents()));
    }
    let asked = cluster.nodes.iter().filter(|node| node.runs() && Some(node.id()) != left_out);
    for node in asked {
        let reported = [running(node), named(node)];
        for (agent, process) in &found {
            if let Some(other) =
                reported.iter().find(|reported| reported.get(agent) != Some(&process.node))
            {
                let says = other.get(agent);
                return Err(format!("{} says {says:?} of {process:?}", node.name()));
            }
        }
    }
    Ok(found)
}

/// The node that runs each agent, as `node` shows them.
fn running(node: &Node) -> BTreeMap<String, String> {
    let agents = node.get("agent.list", &json!({}));
    let rows = agents.as_array().map_or(&[][..], Vec::as_slice);
    let rows = rows.iter().filter(|row| row["phase"] == "running");
    rows.filter_map(|row| Some((text(&row["id"])?, text(&row["node"])?))).collect()
}

/// The node that holds each name, as `node` finds them.
fn named(node: &Node) -> BTreeMap<String, String> {
    let query = json!({ "terms": [{ "term": "prefix", "prefix": PREFIX }], "limit": 1_000 });
    let page = node.get("name.search", &query);
    let rows = page["names"].as_array().map_or(&[][..], Vec::as_slice);
    rows.iter().filter_map(|row| Some((text(&row["id"])?, text(&row["node"])?))).collect()
}

fn text(value: &Value) -> Option<String> {
    value.as_str().map(str::to_owned)
}

/// Returns the node with the most agents.
fn busiest(cluster: &Cluster, census: &BTreeMap<String, AgentProcess>) -> usize {
    let nodes: BTreeSet<&str> = census.values().map(|process| process.node.as_str()).collect();
    let load = |id: &&&str| census.values().filter(|process| process.node == ***id).count();
    let most = nodes.iter().max_by_key(load).expect("there are nodes");
    cluster.place_of(most)
}
