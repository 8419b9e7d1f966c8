//! An exclusive agent never runs twice, regardless of the failure of its node.
//!
//! Each agent appends a heartbeat to one shared file ten times per second, by a clock common to all
//! processes of the machine.

use std::{
    fs,
    path::PathBuf,
    thread,
    time::{Duration, Instant},
};

use covey_cluster::{Cluster, eventually, hold, keeper, rounds_or};
use serde_json::{Value, json};

use crate::consensus::{await_full_voter_set, await_reachable_voters};

const PATIENCE: Duration = Duration::from_secs(60);
/// The lease of nine seconds (with a stop timeout of two), doubled for a busy machine.
const TAKEN_OVER: Duration = Duration::from_secs(25);
/// Number of splits, and of each other fault.
const SPLITS: u32 = 5;
const FAULTS: u32 = 3;

/// Partitions three nodes into one and two, with the agent in the minority.
#[test]
fn old_instance_stops_before_the_new_one_starts() {
    let Some(cluster) = Cluster::new(3, 0) else { return };
    let scenario = Scenario::new(cluster);
    let cluster = &scenario.cluster;

    let rounds = rounds_or(SPLITS);
    for round in 1..=rounds {
        let lost = scenario.holder();
        let begun = Instant::now();
        let old = scenario.last().unwrap().pid;
        let host = cluster.nodes[lost].host();
        let others: Vec<u8> = (1..=3).filter(|other| *other != host).collect();

        cluster.lan.split(&[&[host], &others]);
        scenario.await_other_than(old);
        println!(
            "round {round}: it runs elsewhere {} ms after the split",
            begun.elapsed().as_millis()
        );
        let refused = cluster.nodes[lost].ask(
            "agent.start",
            &json!({
                "spec": keeper("another", &scenario.ledger),
            }),
        );
        assert_eq!(refused.unwrap_err().code, "no_quorum", "round {round}");
        cluster.lan.heal();
        cluster.await_all();

        scenario.assert_single_instance();
    }
    assert!(scenario.lifetimes().len() > rounds as usize, "{:?}", scenario.lifetimes());
}

/// The node is frozen past its lease while its agent keeps running. The agent is killed meanwhile,
/// and writes under its token are refused.
#[test]
fn node_frozen_past_its_lease_stops_the_agent() {
    let Some(cluster) = Cluster::new(3, 0) else { return };
    let scenario = Scenario::new(cluster);
    let cluster = &scenario.cluster;

    let rounds = rounds_or(FAULTS);
    for round in 1..=rounds {
        let lost = scenario.holder();
        let old = scenario.last().unwrap();

        cluster.nodes[lost].freeze();
        scenario.await_other_than(old.pid);
        scenario.assert_single_instance();
        cluster.nodes[lost].thaw();
        let fence = json!({ "lock": { "kind": "agent", "name": "keeper" }, "token": old.token });
        let request = json!({ "variable": "page", "value": "late", "fence": fence });
        cluster.await_all();
        let (late, _) = eventually("it is told that it was fenced", PATIENCE, || {
            match cluster.nodes[lost].ask("variable.set", &request) {
                Err(refused) if refused.code == "coordination_rejected" => Ok(refused),
                other => Err(format!("{other:?}")),
            }
        });
        println!("round {round}: {}", late.text);
        hold(Duration::from_secs(2));

        scenario.assert_single_instance();
        let written = cluster.nodes[lost].ask_within(
            "agent.call",
            &json!({ "name": "keeper", "method": "write", "params": format!("round {round}") }),
            PATIENCE,
        );
        assert!(written.unwrap()["value"]["result"]["version"].is_u64(), "round {round}");
    }
    assert!(scenario.lifetimes().len() > rounds as usize, "{:?}", scenario.lifetimes());
}

/// The process of the node is killed: another node waits for the end of the lease.
#[test]
fn agent_of_a_killed_node_runs_elsewhere_once() {
    let Some(cluster) = Cluster::new(3, 0) else { return };
    let mut scenario = Scenario::new(cluster);

    for _ in 0..rounds_or(FAULTS) {
        let lost = scenario.holder();
        let old = scenario.last().unwrap().pid;

        scenario.cluster.nodes[lost].kill();
        scenario.await_other_than(old);
        scenario.cluster.nodes[lost].start();
        scenario.cluster.await_all();

        scenario.assert_single_instance();
    }
}

/// Of two nodes, only one votes. Without it, the other stops the agent and refuses a new one at
/// once. A start that waits for the voter succeeds when it returns.
#[test]
fn voter_of_two_nodes_runs_the_agent() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let ledger = cluster.nodes[0].data().join("ledger");
    cluster.run(&keeper("keeper", &ledger), Some(&cluster.nodes[1]));
    let scenario = Scenario { cluster, ledger };
    let cluster = &scenario.cluster;
    let [voter, other] = &cluster.nodes[..] else { panic!("two nodes") };
    let old = scenario.last().unwrap().pid;
    drop(voter.get("agent.move", &json!({ "name": "keeper", "to": null })));

    cluster.lan.split(&[&[1], &[2]]);
    scenario.await_other_than(old);

    let from = voter.call("keeper", "where", PATIENCE).unwrap();
    assert_eq!(from["node"], voter.id());
    let start = |wait_ms: u64| {
        let spec = keeper("another", &voter.data().join("other-ledger"));
        other.ask_within(
            "agent.start",
            &json!({ "spec": spec, "wait_for_quorum_ms": wait_ms }),
            PATIENCE,
        )
    };
    let begun = Instant::now();
    assert_eq!(start(0).unwrap_err().code, "no_quorum");
    assert!(begun.elapsed() < Duration::from_secs(2), "{:?}", begun.elapsed());
    let taken = thread::scope(|scope| {
        let waits = scope.spawn(|| start(40_000));
        hold(Duration::from_secs(1));
        cluster.lan.heal();
        waits.join().unwrap()
    });
    assert!(taken.is_ok(), "{taken:?}");
    scenario.assert_single_instance();
}

/// On the command line, the start fails at once by default. With `--wait-for-quorum` it succeeds
/// when the voter returns.
#[test]
fn start_waits_for_a_majority_until_its_timeout() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [_, other] = &cluster.nodes[..] else { panic!("two nodes") };
    // The node must know the voter in order to miss it.
    eventually("it knows the voter", PATIENCE, || {
        let group = other.get("coordination.get", &json!({}))["group"].clone();
        if group["role"] == "learner" { Ok(()) } else { Err(group.to_string()) }
    });
    cluster.lan.split(&[&[1], &[2]]);
    await_reachable_voters(other, 0);
    // The node learns of it a moment later.
    hold(Duration::from_secs(1));
    let start = |more: &[&str]| {
        let plain = ["start", "alone", "--builtin", "echo", "--class", "exclusive"];
        other.cli(&[&plain, more].concat())
    };

    let refused = start(&[]);
    assert_eq!((refused.code, &refused.json["error"]["code"]), (Some(1), &json!("no_quorum")));
    let taken = thread::scope(|scope| {
        let waits = scope.spawn(|| start(&["--wait-for-quorum", "40s"]));
        hold(Duration::from_secs(1));
        assert!(!waits.is_finished(), "no voter is reachable");
        cluster.lan.heal();
        waits.join().unwrap()
    });

    assert_eq!(taken.code, Some(0), "{taken:?}");
    eventually("it runs", PATIENCE, || {
        let agent = other.agent("alone");
        if agent["phase"] == "running" { Ok(()) } else { Err(agent.to_string()) }
    });
    for node in &cluster.nodes {
        let (lease, _) = eventually("its token and its lease are shown", PATIENCE, || {
            let lease = node.cli(&["agent", "show", "alone"]).json["lease"].clone();
            if lease["remaining_ms"].is_u64() { Ok(lease) } else { Err(lease.to_string()) }
        });
        assert_eq!(lease["node"], node.agent("alone")["node"], "{lease}");
        let [left, duration] =
            ["remaining_ms", "lease_ms"].map(|field| lease[field].as_u64().unwrap());
        assert!(left <= duration && lease["token"].as_u64() > Some(0), "{lease}");
    }
}

/// A cluster in which the agent `keeper` runs.
struct Scenario {
    cluster: Cluster,
    ledger: PathBuf,
}

/// A line of the ledger.
#[derive(Clone, Copy, Debug)]
struct Beat {
    pid: u32,
    token: u64,
    at: Duration,
}

/// Lifetime of a process, from its first heartbeat to its last.
#[derive(Clone, Copy, Debug)]
struct Lifetime {
    pid: u32,
    token: u64,
    from: Duration,
    to: Duration,
}

impl Scenario {
    fn new(cluster: Cluster) -> Self {
        await_full_voter_set(&cluster);
        let ledger = cluster.nodes[0].data().join("ledger");
        cluster.run(&keeper("keeper", &ledger), None);
        Self { cluster, ledger }
    }

    /// Returns the index of the agent's node, once all nodes agree on it.
    fn holder(&self) -> usize {
        let (node, _) = eventually("all know who runs it", PATIENCE, || {
            let seen: Vec<Value> = self
                .cluster
                .nodes
                .iter()
                .map(|node| node.agent("keeper")["node"].clone())
                .collect();
            let one = seen[0].is_string() && seen.iter().all(|node| *node == seen[0]);
            if one { Ok(seen[0].clone()) } else { Err(format!("{seen:?}")) }
        });
        self.cluster.place_of(node.as_str().unwrap())
    }

    /// Returns the complete lines. A concurrent reader may see a partial last line.
    fn beats(&self) -> Vec<Beat> {
        let text = fs::read_to_string(&self.ledger).unwrap();
        let whole = text.rfind('\n').map_or("", |end| &text[..end]);
        let beat = |line: &str| {
            let mut words = line.split(' ').skip(1);
            let mut number = || words.next().unwrap().parse::<u64>().unwrap();
            let pid = u32::try_from(number()).unwrap();
            Beat { pid, token: number(), at: Duration::from_nanos(number()) }
        };
        whole.lines().map(beat).collect()
    }

    fn last(&self) -> Option<Beat> {
        self.beats().last().copied()
    }

    fn await_other_than(&self, old: u32) {
        eventually("another one runs", TAKEN_OVER, || match self.last() {
            Some(beat) if beat.pid != old => Ok(()),
            beat => Err(format!("{beat:?}")),
        });
    }

    /// Every process that ran, in the order of their first beats.
    fn lifetimes(&self) -> Vec<Lifetime> {
        let mut lifetimes: Vec<Lifetime> = Vec::new();
        for Beat { pid, token, at } in self.beats() {
            match lifetimes.iter_mut().find(|lifetime| lifetime.pid == pid) {
                Some(lifetime) => lifetime.to = lifetime.to.max(at),
                None => lifetimes.push(Lifetime { pid, token, from: at, to: at }),
            }
        }
        lifetimes.sort_by_key(|lifetime| lifetime.from);
        lifetimes
    }

    fn assert_single_instance(&self) {
        let lifetimes = self.lifetimes();
        for pair in lifetimes.windows(2) {
            assert!(pair[0].to < pair[1].from, "two at once: {pair:?}");
            assert!(pair[0].token <= pair[1].token, "an older token: {pair:?}");
        }
    }
}
