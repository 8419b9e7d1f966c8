//! Guards on real nodes: a cluster-wide rate limit during the loss of the leader, and a circuit
//! breaker that opens on all nodes.

use std::{
    sync::atomic::{AtomicU64, Ordering},
    thread,
    time::Instant,
};

use covey_cluster::{
    Cluster, ErrorResponse, Node, TIMEOUT, agent_call,
    api::{
        BreakerPhase, BreakerTransition, Builtin, CallAgent, CommandRequest, ErrorCode, EventKind,
        EventQuery, GetGuard, RateView, ReadCounter, ReadDecision,
    },
    await_eq, await_some, builtin, get_counter, named, until,
};
use serde_json::json;

/// Cluster-wide rate limit, in requests per second.
const RATE: u64 = 40;
/// Number of requests that the limit admits at once.
const BURST: u64 = 10;
/// Number of admissions before the death of the leader, and again after it: those of three seconds.
const ADMISSIONS_PER_PHASE: u64 = 3 * RATE;

/// Together, the nodes admit at most the burst, plus the rate for the duration and for one more
/// second. The survivors keep admitting requests.
#[test]
fn cluster_wide_rate_limit_holds_although_the_leader_dies() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    cluster.await_full_voter_set();
    let rule = format!("rates.rules=counter.get {RATE}/s burst {BURST} cluster together");
    cluster.nodes[0].configure(&[&rule]);
    for node in &cluster.nodes {
        let burst = || rates_of(node).first().map(|rate| u64::from(rate.burst));
        await_eq("the node has the rule", burst, Some(BURST));
    }
    let leader = cluster.leader_index();
    let admissions = AtomicU64::new(0);

    let started_at = Instant::now();
    send_until(&cluster, &admissions, ADMISSIONS_PER_PHASE);
    cluster.nodes[leader].kill();
    send_until(&cluster, &admissions, 2 * ADMISSIONS_PER_PHASE);
    let elapsed = started_at.elapsed();

    let admissions = admissions.into_inner();
    let allowance = RATE * u64::try_from(elapsed.as_millis()).unwrap() / 1_000;
    let max_admissions = BURST + allowance + RATE;
    println!("{admissions} passed in {} ms, of {max_admissions} at most", elapsed.as_millis());
    assert!(admissions <= max_admissions, "{admissions} in {elapsed:?}");
}

/// Failed calls on one node open the breaker on all nodes, until one node resets it.
#[test]
fn breaker_opens_for_all_nodes_and_is_reset_on_all() {
    let Some(cluster) = Cluster::new(3, 0) else { return };
    let [first, second, third] = [0, 1, 2].map(|index| &cluster.nodes[index]);
    cluster.start(builtin("sleeper", Builtin::Echo));
    first.configure(&["breakers.recovery=1h"]);
    for node in [first, second, third] {
        node.await_answer("sleeper", "echo");
        node.await_setting("breakers.recovery", "1h");
    }

    let failures = fail_until_refused(second);
    assert!((20..=30).contains(&failures), "{failures} failed");
    for node in [first, third] {
        let error = await_some("the breaker opens", || node.call("sleeper", "echo").err());
        assert!(is_rejection(&error), "{error}");
    }
    let breaker = third.request(&GetGuard {}).gates.remove(0).breaker;
    assert!(matches!(breaker, BreakerPhase::Open { by, .. } if by == second.id()), "{breaker:?}");

    third.cli_ok(&["guard", "reset", "sleeper"]);

    for node in [first, second, third] {
        node.await_answer("sleeper", "echo");
    }
    let transitions = || {
        let mut transitions = Vec::new();
        for event in first.query_events(EventQuery::default()) {
            if let EventKind::BreakerChanged { to, .. } = event.payload.base_kind() {
                transitions.push((event.origin, *to));
            }
        }
        transitions
    };
    let expected =
        [(third.id(), BreakerTransition::Reset), (second.id(), BreakerTransition::Opened)];
    await_eq("each transition is reported once", transitions, expected);
}

/// The remaining tokens and the refill time are reported correctly. A reset on one node applies to
/// all, for per-node and for cluster-wide rates.
#[test]
fn rate_that_is_reset_on_one_node_is_refilled_on_all() {
    let Some(cluster) = Cluster::new(3, 0) else { return };
    let [first, second, third] = [0, 1, 2].map(|index| &cluster.nodes[index]);
    let rules = "counter.get 1/h cluster together; decision.get 1/h together";
    first.configure(&[&format!("rates.rules={rules}")]);
    let counter = ReadCounter { stale: true, ..get_counter("hits") };
    let decision = ReadDecision { question: named("hits"), stale: true };
    let nodes = [first, second, third];
    for node in nodes {
        await_eq("the node has the rules", || rates_of(node).len(), 2);
    }
    let admissions = || nodes.map(|node| is_admitted(node, &counter));
    await_eq("the rate of the cluster is used up", admissions, [false; 3]);
    for node in nodes {
        assert_eq!([is_admitted(node, &decision), is_admitted(node, &decision)], [true, false]);
    }
    for rate in rates_of(second) {
        assert!((3_500_000..=3_600_000).contains(&rate.full_ms), "{rate:?}");
        assert_eq!(rate.remaining, 0, "{rate:?}");
    }
    assert_eq!(rates_of(second)[0].cluster_remaining, Some(0));

    third.cli_ok(&["guard", "reset-rate", "counter.get"]);
    third.cli_ok(&["guard", "reset-rate", "decision.get"]);

    for node in nodes {
        until("the rate is reset", || is_admitted(node, &decision));
    }
    until("the cluster-wide rate is reset as well", || is_admitted(first, &counter));
    assert!(!is_admitted(second, &counter), "all nodes shared one rate");
    let actors = || {
        let resets = first.events(|event| matches!(event, EventKind::RateReset { .. }));
        resets.iter().map(|event| event.actor).collect::<Vec<_>>()
    };
    await_eq("the events name the actor", actors, [Some(third.id()); 2]);
}

fn rates_of(node: &Node) -> Vec<RateView> {
    node.request(&GetGuard {}).rates
}

/// Returns `true` if the rate limit admits a request.
fn is_admitted(node: &Node, request: &impl CommandRequest) -> bool {
    let Err(error) = node.try_request(request) else {
        return true;
    };
    assert!(is_rejection(&error), "{error}");
    false
}

fn is_rejection(error: &ErrorResponse) -> bool {
    matches!(error.code, Some(ErrorCode::GuardRejected { .. }))
}

/// Makes calls that time out until one is refused, and returns the number that failed.
fn fail_until_refused(node: &Node) -> usize {
    let params = json!({ "ms": 600_000 });
    let slow_call = CallAgent { timeout_ms: Some(20), ..agent_call("sleeper", "sleep", params) };
    for failures in 0..100 {
        let error = node.try_request(&slow_call).unwrap_err();
        if is_rejection(&error) {
            return failures;
        }
        assert_eq!(error.code, Some(ErrorCode::NoAnswer));
    }
    panic!("a hundred calls failed, and the breaker is closed")
}

/// Sends requests to all running nodes without a pause, until `admissions` reaches `total`.
fn send_until(cluster: &Cluster, admissions: &AtomicU64, total: u64) {
    let request = &ReadCounter { stale: true, ..get_counter("hits") };
    let deadline = Instant::now() + TIMEOUT;

    thread::scope(|scope| {
        for node in cluster.running() {
            scope.spawn(move || {
                while admissions.load(Ordering::Relaxed) < total {
                    assert!(
                        Instant::now() < deadline,
                        "only {admissions:?} requests were admitted"
                    );
                    admissions.fetch_add(u64::from(is_admitted(node, request)), Ordering::Relaxed);
                }
            });
        }
    });
}
