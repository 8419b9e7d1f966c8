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

use covey_cluster::{
    Cluster, TIMEOUT, agent_call,
    api::{
        AgentLeaseView, ErrorCode, Fence, LockKey, ProblemKind, RaftRole, SetVariable, StartAgent,
        VariableSet,
    },
    await_some, await_state, eventually, field, from_json, hold, keeper, move_agent, named,
    rounds_or, set_variable,
};
use serde_json::json;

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
        let victim_index = scenario.cluster.host_index("keeper");
        let split_at = Instant::now();
        let old_pid = scenario.last_heartbeat().unwrap().pid;
        let host = cluster.nodes[victim_index].host();
        let other_hosts: Vec<u8> = (1..=3).filter(|candidate| *candidate != host).collect();

        cluster.lan.split(&[&[host], &other_hosts]);
        scenario.await_new_instance(old_pid);
        println!(
            "round {round}: the agent runs elsewhere {} ms after the split",
            split_at.elapsed().as_millis()
        );
        cluster.nodes[victim_index].await_problem(ProblemKind::NoQuorum);
        let start = keeper("another", &scenario.ledger).into_request();
        let error = cluster.nodes[victim_index].try_request(&start).unwrap_err();
        assert!(error.is_no_quorum(), "round {round}: {error}");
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
        let victim_index = scenario.cluster.host_index("keeper");
        let old_heartbeat = scenario.last_heartbeat().unwrap();

        cluster.nodes[victim_index].freeze();
        scenario.await_new_instance(old_heartbeat.pid);
        scenario.assert_single_instance();
        cluster.nodes[victim_index].thaw();
        let fence = Fence { lock: LockKey::agent(named("keeper")), token: old_heartbeat.token };
        let late_write = SetVariable { fence: Some(fence), ..set_variable("page", "late") };
        cluster.await_all();
        await_state(
            "the late write is fenced",
            || cluster.nodes[victim_index].try_request(&late_write).unwrap_err().code,
            |code| matches!(code, Some(ErrorCode::CoordinationRejected { .. })),
        );
        hold(Duration::from_secs(2));

        scenario.assert_single_instance();
        let write = agent_call("keeper", "write", json!(format!("round {round}")));
        let answer = cluster.nodes[victim_index].request(&write);
        assert!(field::<VariableSet>(&answer.value, "/result").version > 0, "round {round}");
    }
    assert!(scenario.lifetimes().len() > rounds as usize, "{:?}", scenario.lifetimes());
}

/// The process of the node is killed: another node waits for the end of the lease.
#[test]
fn agent_of_a_killed_node_runs_elsewhere_once() {
    let Some(cluster) = Cluster::new(3, 0) else { return };
    let mut scenario = Scenario::new(cluster);

    for _ in 0..rounds_or(FAULTS) {
        let victim_index = scenario.cluster.host_index("keeper");
        let old_pid = scenario.last_heartbeat().unwrap().pid;

        scenario.cluster.nodes[victim_index].kill();
        scenario.await_new_instance(old_pid);
        scenario.cluster.nodes[victim_index].start();
        scenario.cluster.await_all();

        scenario.assert_single_instance();
    }
}

/// Of two nodes, only one votes. Cut off from the voter, the learner stops the agent and refuses a
/// new agent at once. A start that waits for a quorum succeeds when the voter returns.
#[test]
fn voter_of_two_nodes_runs_the_agent() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let ledger = cluster.nodes[0].data().join("ledger");
    cluster.run(keeper("keeper", &ledger).on(&cluster.nodes[1]));
    let scenario = Scenario { cluster, ledger };
    let cluster = &scenario.cluster;
    let [voter, learner] = &cluster.nodes[..] else {
        panic!("two nodes")
    };
    let old_pid = scenario.last_heartbeat().unwrap().pid;
    voter.request(&move_agent("keeper", None));

    cluster.lan.split(&[&[1], &[2]]);
    scenario.await_new_instance(old_pid);

    assert_eq!(voter.await_answer("keeper", "where").node, voter.id());
    learner.await_problem(ProblemKind::NoQuorum);
    let start = |wait_ms: u64| {
        let request = keeper("another", &voter.data().join("other-ledger")).into_request();
        learner.try_request(&StartAgent { wait_for_quorum_ms: Some(wait_ms), ..request })
    };
    assert!(start(0).unwrap_err().is_no_quorum());
    let result = thread::scope(|scope| {
        let waiting_start = scope.spawn(|| start(40_000));
        hold(Duration::from_secs(1));
        cluster.lan.heal();
        waiting_start.join().unwrap()
    });
    assert!(result.is_ok(), "{result:?}");
    scenario.assert_single_instance();
}

/// On the command line, the start fails at once, and succeeds when the voter has returned.
#[test]
fn start_needs_a_majority() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [_, learner] = &cluster.nodes[..] else {
        panic!("two nodes")
    };
    // The node must know the voter in order to miss it.
    learner.await_raft_group("it is a learner", |group| group.role == RaftRole::Learner);
    cluster.lan.split(&[&[1], &[2]]);
    learner.await_reachable_voters(0);
    // The node's state machine learns of the loss a moment after the Raft group.
    learner.await_problem(ProblemKind::NoQuorum);
    let start = || learner.cli(&["start", "alone", "--builtin", "echo", "--class", "exclusive"]);

    assert!(matches!(start().refusal(), ErrorCode::NoQuorum { .. }));
    cluster.lan.heal();
    await_some("the start succeeds", || {
        let output = start();
        let has_started = output.code == Some(0);
        assert!(has_started || matches!(output.refusal(), ErrorCode::NoQuorum { .. }));
        has_started.then_some(())
    });

    let host = learner.await_running("alone").node;
    for node in &cluster.nodes {
        let lease = await_some("its token and its lease are shown", || {
            let output = node.cli(&["agent", "show", "alone"]);
            let lease: Option<AgentLeaseView> = from_json(output.json.get("lease")?);
            lease.filter(|lease| lease.remaining_ms.is_some())
        });
        assert_eq!(Some(lease.node), host);
        assert!(lease.remaining_ms <= Some(lease.lease_ms) && lease.token > 0, "{lease:?}");
    }
}

/// A cluster in which the agent `keeper` runs.
struct Scenario {
    cluster: Cluster,
    /// File to which all instances append their heartbeats.
    ledger: PathBuf,
}

/// A line of the ledger.
#[derive(Clone, Copy, Debug)]
struct Heartbeat {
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
        cluster.await_full_voter_set();
        let ledger = cluster.nodes[0].data().join("ledger");
        cluster.run(keeper("keeper", &ledger));
        Self { cluster, ledger }
    }

    /// Returns the complete lines. A concurrent reader may see a partial last line.
    fn heartbeats(&self) -> Vec<Heartbeat> {
        let text = fs::read_to_string(&self.ledger).unwrap();
        let complete_lines = text.rfind('\n').map_or("", |end| &text[..end]);
        let parse_heartbeat = |line: &str| {
            let mut words = line.split(' ').skip(1);
            let mut number = || words.next().unwrap().parse::<u64>().unwrap();
            let pid = u32::try_from(number()).unwrap();
            Heartbeat { pid, token: number(), at: Duration::from_nanos(number()) }
        };
        complete_lines.lines().map(parse_heartbeat).collect()
    }

    fn last_heartbeat(&self) -> Option<Heartbeat> {
        self.heartbeats().last().copied()
    }

    fn await_new_instance(&self, old_pid: u32) {
        eventually("another instance runs", TIMEOUT, || match self.last_heartbeat() {
            Some(beat) if beat.pid != old_pid => Ok(()),
            beat => Err(format!("{beat:?}")),
        });
    }

    /// Every process that ran, in the order of their first beats.
    fn lifetimes(&self) -> Vec<Lifetime> {
        let mut lifetimes: Vec<Lifetime> = Vec::new();
        for Heartbeat { pid, token, at } in self.heartbeats() {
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
            assert!(pair[0].to < pair[1].from, "two instances at once: {pair:?}");
            assert!(pair[0].token <= pair[1].token, "an older token: {pair:?}");
        }
    }
}
