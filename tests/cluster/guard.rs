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

const PATIENCE: Duration = Duration::from_secs(30);
/// A second, and at once.
const RATE: u64 = 40;
const BURST: u64 = 10;
/// Duration of the load.
const SPAN: Duration = Duration::from_secs(9);

/// The nodes admit at most the burst plus the rate over the duration and one more second. They also
/// admit a fair part of that.
#[test]
fn nodes_keep_a_rate_together_though_their_leader_dies() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    set(&cluster.nodes[0], "voters.probation=1s");
    await_voters(&cluster, 3);
    set(
        &cluster.nodes[0],
        &format!("rates.rules=counter.get {RATE}/s burst {BURST} cluster together"),
    );
    for node in &cluster.nodes {
        eventually("it has the rule", PATIENCE, || {
            let rates = node.get("guard.get", &json!({}))["rates"].clone();
            if rates[0]["burst"] == BURST { Ok(()) } else { Err(rates.to_string()) }
        });
    }
    let leader = cluster.place_of(&leader_of(&cluster.nodes[0]));
    let passed = Mutex::new(Vec::new());

    let begun = Instant::now();
    let places = cluster.nodes.iter_mut().enumerate();
    let (doomed, others): (Vec<_>, Vec<_>) = places.partition(|(place, _)| *place == leader);
    thread::scope(|scope| {
        let passed = &passed;
        for (_, node) in others {
            scope.spawn(move || ask_on(node, passed, begun + SPAN));
        }
        for (_, node) in doomed {
            scope.spawn(move || {
                ask_on(node, passed, begun + SPAN / 3);
                node.kill();
            });
        }
    });
    let took = begun.elapsed();

    let passed = u64::try_from(passed.into_inner().unwrap().len()).unwrap();
    let worth = RATE * u64::try_from(took.as_millis()).unwrap() / 1_000;
    let most = BURST + worth + RATE;
    println!("{passed} passed in {} ms, of {most} at most", took.as_millis());
    assert!(passed <= most, "{passed} in {took:?}");
    // There is a leader for at least two thirds of the time, and all returned tokens are requested.
    assert!(passed >= worth / 2, "{passed} in {took:?}");
}

/// Failed calls on one node open the breaker on all nodes, until one node resets it.
#[test]
fn breaker_opens_for_all_nodes_and_is_reset_on_all() {
    let Some(cluster) = Cluster::new(3, 0) else { return };
    let [first, second, third] = [0, 1, 2].map(|place| &cluster.nodes[place]);
    let spec = json!({ "name": "sleeper", "runtime": { "kind": "builtin", "agent": "echo" } });
    first.get("agent.start", &json!({ "spec": spec }));
    eventually("all reach it", PATIENCE, || {
        let reached = [first, second, third].map(|node| node.ask("agent.call", &well()).is_ok());
        if reached == [true; 3] { Ok(()) } else { Err(format!("{reached:?}")) }
    });
    set(first, "breakers.recovery=1h");
    for node in [first, second, third] {
        eventually("it follows", PATIENCE, || {
            let list = node.get("setting.list", &json!({}))["settings"].clone();
            let set =
                list.as_array().into_iter().flatten().any(|setting| {
                    setting["key"] == "breakers.recovery" && setting["value"] == "1h"
                });
            if set { Ok(()) } else { Err("not yet".to_owned()) }
        });
    }

    let failures = fail_until_refused(second);
    assert!((20..=30).contains(&failures), "{failures} failed");
    for node in [first, third] {
        let (error, took) = eventually("it is told", PATIENCE, || {
            node.ask("agent.call", &well()).err().ok_or_else(|| "it passed".to_owned())
        });
        println!("{} is told within {} ms", node.name(), took.as_millis());
        assert_eq!(error.code, "guard_rejected", "{error}");
    }
    let open = third.get("guard.get", &json!({}))["gates"][0]["breaker"].clone();
    assert_eq!((&open["phase"], &open["by"]), (&json!("open"), &json!(second.id())));

    third.does(&["guard", "reset", "sleeper"]);

    for node in [first, second, third] {
        eventually("calls pass", PATIENCE, || {
            node.ask("agent.call", &well()).map_err(|error| error.to_string())
        });
    }
    eventually("each turn is told once", PATIENCE, || {
        let query = json!({ "kinds": ["breaker_changed"] });
        let events = first.get("event.query", &query)["events"].clone();
        let reported = events.as_array().into_iter().flatten();
        let reported: Vec<_> =
            reported.map(|event| (&event["origin"], &event["fact"]["to"])).collect();
        let once =
            [(third, "reset"), (second, "opened")].map(|(node, to)| (json!(node.id()), json!(to)));
        let once: Vec<_> = once.iter().map(|(node, to)| (node, to)).collect();
        if reported == once { Ok(()) } else { Err(events.to_string()) }
    });
}

/// The remaining tokens and the refill time are reported correctly. A reset on one node applies to
/// all, for per-node and for cluster-wide rates.
#[test]
fn rate_that_is_reset_on_one_node_is_refilled_on_all() {
    let Some(cluster) = Cluster::new(3, 0) else { return };
    let [first, second, third] = [0, 1, 2].map(|place| &cluster.nodes[place]);
    let rules = "counter.get 1/h cluster together; decision.get 1/h together";
    set(first, &format!("rates.rules={rules}"));
    let all = [first, second, third];
    for node in all {
        eventually("it has the rules", PATIENCE, || {
            let rates = rates_of(node);
            if rates.as_array().map(Vec::len) == Some(2) { Ok(()) } else { Err(rates.to_string()) }
        });
    }
    let use_up = || {
        eventually("the rate of the cluster is used up", PATIENCE, || {
            let passed = all.map(|node| asks(node, "counter.get"));
            if passed == [false; 3] { Ok(()) } else { Err(format!("{passed:?}")) }
        });
        all.map(|node| [asks(node, "decision.get"), asks(node, "decision.get")])
    };
    assert_eq!(use_up(), [[true, false]; 3]);
    for rate in rates_of(second).as_array().unwrap() {
        let full_ms = rate["full_ms"].as_u64().unwrap();
        assert!((3_500_000..=3_600_000).contains(&full_ms), "{rate}");
        assert_eq!(rate["remaining"], 0, "{rate}");
    }
    assert_eq!(rates_of(second)[0]["cluster_remaining"], 0);

    third.does(&["guard", "reset-rate", "counter.get"]);
    third.does(&["guard", "reset-rate", "decision.get"]);

    for node in all {
        eventually("the rate is reset", Duration::from_secs(2), || {
            if asks(node, "decision.get") { Ok(()) } else { Err(rates_of(node).to_string()) }
        });
    }
    eventually("so does the cluster's", Duration::from_secs(2), || {
        if asks(first, "counter.get") { Ok(()) } else { Err(rates_of(first).to_string()) }
    });
    assert!(!asks(second, "counter.get"), "it was one for all");
    eventually("it is told who did it", PATIENCE, || {
        let events =
            first.get("event.query", &json!({ "kinds": ["rate_reset"] }))["events"].clone();
        let by = events[0]["actor"] == third.id() && events[1]["actor"] == third.id();
        if by { Ok(()) } else { Err(events.to_string()) }
    });
}

fn rates_of(node: &Node) -> Value {
    node.get("guard.get", &json!({}))["rates"].clone()
}

/// Returns `true` if the rate limit admits a request.
fn asks(node: &Node, command: &str) -> bool {
    let named = if command == "counter.get" { "counter" } else { "question" };
    match node.ask(command, &json!({ named: "hits", "stale": true })) {
        Ok(_) => true,
        Err(error) => {
            assert_eq!(error.code, "guard_rejected", "{error}");
            false
        }
    }
}

fn well() -> Value {
    json!({ "name": "sleeper", "method": "echo" })
}

/// Makes calls that time out until one is refused, and returns the number that failed.
fn fail_until_refused(node: &Node) -> usize {
    let params = json!({ "ms": 600_000 });
    let late = json!({ "name": "sleeper", "method": "sleep", "params": params, "timeout_ms": 20 });
    for failures in 0..100 {
        let error = node.ask("agent.call", &late).unwrap_err();
        if error.code == "guard_rejected" {
            return failures;
        }
        assert_eq!(error.code, "no_answer", "{error}");
    }
    panic!("a hundred calls failed, and the breaker is closed")
}

/// Sends requests continuously until `end`, and records the time of each admitted one.
fn ask_on(node: &Node, passed: &Mutex<Vec<Instant>>, end: Instant) {
    let read = json!({ "counter": "hits", "stale": true });
    while Instant::now() < end {
        match node.ask("counter.get", &read) {
            Ok(_) => passed.lock().unwrap().push(Instant::now()),
            Err(error) => assert_eq!(error.code, "guard_rejected", "{error}"),
        }
    }
}

fn set(node: &Node, setting: &str) {
    eventually("the group agrees", PATIENCE, || {
        let answer = node.cli(&["setting", "set", setting]);
        if answer.code == Some(0) { Ok(()) } else { Err(format!("{answer:?}")) }
    });
}
