//! Guards on real nodes: a cluster-wide rate limit during the loss of the leader, and a circuit
//! breaker that opens on all nodes.

use std::{
    sync::Mutex,
    thread,
    time::{Duration, Instant},
};

use covey_cluster::{Cluster, Node, eventually};
use serde_json::{Value, json};

use crate::consensus::{await_voters, leader_of};

const TIMEOUT: Duration = Duration::from_secs(30);
/// Cluster-wide rate limit, in requests per second.
const RATE: u64 = 40;
/// Number of requests that the limit admits at once.
const BURST: u64 = 10;
/// Duration of the load.
const LOAD_DURATION: Duration = Duration::from_secs(9);

/// Together, the nodes admit at most the burst, plus the rate for the duration and for one more
/// second. They admit at least half of what the rate allows.
#[test]
fn cluster_wide_rate_limit_holds_although_the_leader_dies() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    set_setting(&cluster.nodes[0], "voters.probation=1s");
    await_voters(&cluster, 3);
    set_setting(
        &cluster.nodes[0],
        &format!("rates.rules=counter.get {RATE}/s burst {BURST} cluster together"),
    );
    for node in &cluster.nodes {
        eventually("the node has the rule", TIMEOUT, || {
            let rates = node.get("guard.get", &json!({}))["rates"].clone();
            if rates[0]["burst"] == BURST { Ok(()) } else { Err(rates.to_string()) }
        });
    }
    let leader = cluster.index_of(&leader_of(&cluster.nodes[0]));
    let admissions = Mutex::new(Vec::new());

    let started_at = Instant::now();
    let indexed_nodes = cluster.nodes.iter_mut().enumerate();
    let (leaders, followers): (Vec<_>, Vec<_>) =
        indexed_nodes.partition(|(index, _)| *index == leader);
    thread::scope(|scope| {
        let admissions = &admissions;
        for (_, node) in followers {
            scope.spawn(move || send_until(node, admissions, started_at + LOAD_DURATION));
        }
        for (_, node) in leaders {
            scope.spawn(move || {
                send_until(node, admissions, started_at + LOAD_DURATION / 3);
                node.kill();
            });
        }
    });
    let elapsed = started_at.elapsed();

    let admissions = u64::try_from(admissions.into_inner().unwrap().len()).unwrap();
    let allowance = RATE * u64::try_from(elapsed.as_millis()).unwrap() / 1_000;
    let max_admissions = BURST + allowance + RATE;
    println!("{admissions} passed in {} ms, of {max_admissions} at most", elapsed.as_millis());
    assert!(admissions <= max_admissions, "{admissions} in {elapsed:?}");
    // There is a leader for at least two thirds of the time, and the callers use up every refilled
    // token.
    assert!(admissions >= allowance / 2, "{admissions} in {elapsed:?}");
}

/// Failed calls on one node open the breaker on all nodes, until one node resets it.
#[test]
fn breaker_opens_for_all_nodes_and_is_reset_on_all() {
    let Some(cluster) = Cluster::new(3, 0) else { return };
    let [first, second, third] = [0, 1, 2].map(|index| &cluster.nodes[index]);
    let spec = json!({ "name": "sleeper", "runtime": { "kind": "builtin", "agent": "echo" } });
    first.get("agent.start", &json!({ "spec": spec }));
    eventually("all nodes reach the agent", TIMEOUT, || {
        let successes =
            [first, second, third].map(|node| node.ask("agent.call", &echo_call()).is_ok());
        if successes == [true; 3] { Ok(()) } else { Err(format!("{successes:?}")) }
    });
    set_setting(first, "breakers.recovery=1h");
    for node in [first, second, third] {
        eventually("it follows", TIMEOUT, || {
            let list = node.get("setting.list", &json!({}))["settings"].clone();
            let is_set =
                list.as_array().into_iter().flatten().any(|setting| {
                    setting["key"] == "breakers.recovery" && setting["value"] == "1h"
                });
            if is_set { Ok(()) } else { Err("not yet".to_owned()) }
        });
    }

    let failures = fail_until_refused(second);
    assert!((20..=30).contains(&failures), "{failures} failed");
    for node in [first, third] {
        let (error, elapsed) = eventually("the open breaker rejects the call", TIMEOUT, || {
            node.ask("agent.call", &echo_call()).err().ok_or_else(|| "it passed".to_owned())
        });
        println!("{} is notified within {} ms", node.name(), elapsed.as_millis());
        assert_eq!(error.code, "guard_rejected", "{error}");
    }
    let breaker = third.get("guard.get", &json!({}))["gates"][0]["breaker"].clone();
    assert_eq!((&breaker["phase"], &breaker["by"]), (&json!("open"), &json!(second.id())));

    third.cli_ok(&["guard", "reset", "sleeper"]);

    for node in [first, second, third] {
        eventually("calls pass", TIMEOUT, || {
            node.ask("agent.call", &echo_call()).map_err(|error| error.to_string())
        });
    }
    eventually("each transition is reported once", TIMEOUT, || {
        let query = json!({ "kinds": ["breaker_changed"] });
        let events = first.get("event.query", &query)["events"].clone();
        let transitions = events.as_array().into_iter().flatten();
        let transitions: Vec<_> =
            transitions.map(|event| (&event["origin"], &event["payload"]["to"])).collect();
        let expected_transitions =
            [(third, "reset"), (second, "opened")].map(|(node, to)| (json!(node.id()), json!(to)));
        let expected_transitions: Vec<_> =
            expected_transitions.iter().map(|(node, to)| (node, to)).collect();
        if transitions == expected_transitions { Ok(()) } else { Err(events.to_string()) }
    });
}

/// The remaining tokens and the refill time are reported correctly. A reset on one node applies to
/// all, for per-node and for cluster-wide rates.
#[test]
fn rate_that_is_reset_on_one_node_is_refilled_on_all() {
    let Some(cluster) = Cluster::new(3, 0) else { return };
    let [first, second, third] = [0, 1, 2].map(|index| &cluster.nodes[index]);
    let rules = "counter.get 1/h cluster together; decision.get 1/h together";
    set_setting(first, &format!("rates.rules={rules}"));
    let nodes = [first, second, third];
    for node in nodes {
        eventually("the node has the rules", TIMEOUT, || {
            let rates = rates_of(node);
            if rates.as_array().map(Vec::len) == Some(2) { Ok(()) } else { Err(rates.to_string()) }
        });
    }
    let use_up = || {
        eventually("the rate of the cluster is used up", TIMEOUT, || {
            let admissions = nodes.map(|node| is_admitted(node, "counter.get"));
            if admissions == [false; 3] { Ok(()) } else { Err(format!("{admissions:?}")) }
        });
        nodes.map(|node| [is_admitted(node, "decision.get"), is_admitted(node, "decision.get")])
    };
    assert_eq!(use_up(), [[true, false]; 3]);
    for rate in rates_of(second).as_array().unwrap() {
        let full_ms = rate["full_ms"].as_u64().unwrap();
        assert!((3_500_000..=3_600_000).contains(&full_ms), "{rate}");
        assert_eq!(rate["remaining"], 0, "{rate}");
    }
    assert_eq!(rates_of(second)[0]["cluster_remaining"], 0);

    third.cli_ok(&["guard", "reset-rate", "counter.get"]);
    third.cli_ok(&["guard", "reset-rate", "decision.get"]);

    for node in nodes {
        eventually("the rate is reset", Duration::from_secs(2), || {
            if is_admitted(node, "decision.get") { Ok(()) } else { Err(rates_of(node).to_string()) }
        });
    }
    eventually("the cluster-wide rate is reset as well", Duration::from_secs(2), || {
        if is_admitted(first, "counter.get") { Ok(()) } else { Err(rates_of(first).to_string()) }
    });
    assert!(!is_admitted(second, "counter.get"), "all nodes shared one rate");
    eventually("the event names the actor", TIMEOUT, || {
        let events =
            first.get("event.query", &json!({ "kinds": ["rate_reset"] }))["events"].clone();
        let is_by_third = events[0]["actor"] == third.id() && events[1]["actor"] == third.id();
        if is_by_third { Ok(()) } else { Err(events.to_string()) }
    });
}

fn rates_of(node: &Node) -> Value {
    node.get("guard.get", &json!({}))["rates"].clone()
}

/// Returns `true` if the rate limit admits a request.
fn is_admitted(node: &Node, command: &str) -> bool {
    let name_field = if command == "counter.get" { "counter" } else { "question" };
    match node.ask(command, &json!({ name_field: "hits", "stale": true })) {
        Ok(_) => true,
        Err(error) => {
            assert_eq!(error.code, "guard_rejected", "{error}");
            false
        }
    }
}

fn echo_call() -> Value {
    json!({ "name": "sleeper", "method": "echo" })
}

/// Makes calls that time out until one is refused, and returns the number that failed.
fn fail_until_refused(node: &Node) -> usize {
    let params = json!({ "ms": 600_000 });
    let slow_call =
        json!({ "name": "sleeper", "method": "sleep", "params": params, "timeout_ms": 20 });
    for failures in 0..100 {
        let error = node.ask("agent.call", &slow_call).unwrap_err();
        if error.code == "guard_rejected" {
            return failures;
        }
        assert_eq!(error.code, "no_answer", "{error}");
    }
    panic!("a hundred calls failed, and the breaker is closed")
}

/// Sends requests continuously until `end`, and records the time of each admitted one.
fn send_until(node: &Node, admissions: &Mutex<Vec<Instant>>, end: Instant) {
    let request = json!({ "counter": "hits", "stale": true });
    while Instant::now() < end {
        match node.ask("counter.get", &request) {
            Ok(_) => admissions.lock().unwrap().push(Instant::now()),
            Err(error) => assert_eq!(error.code, "guard_rejected", "{error}"),
        }
    }
}

fn set_setting(node: &Node, setting: &str) {
    eventually("the Raft group commits", TIMEOUT, || {
        let output = node.cli(&["setting", "set", setting]);
        if output.code == Some(0) { Ok(()) } else { Err(format!("{output:?}")) }
    });
}
