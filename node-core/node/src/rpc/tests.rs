//! Calls between nodes, with test doubles for the links.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, OnceLock},
    time::Duration,
};

use bytes::Bytes;
use covey_cluster_logic::{
    call_limits::{GuardError, Quota, QuotaRequest, QuotaState, TokenGrant},
    settings::Values,
};
use covey_node_logic::outbox::{Detours, Route};
use covey_types::{
    Epoch, Name, NodeId, Wall,
    agent::{LogFilter, LogLine, LogStream},
    attestation::Attestation,
    certificate::Role,
};
use ed25519_dalek::SigningKey;
use futures::future::{BoxFuture, join_all};
use tokio::{
    sync::{mpsc, watch},
    task::{JoinHandle, unconstrained},
    time::{Instant, sleep},
};

use super::*;
use crate::call_limits::{Guard, Rules, TokenSource};

const A: NodeId = NodeId([1; 32]);
const B: NodeId = NodeId([2; 32]);

#[test]
fn routes_list_the_replicas_of_a_service_across_any_gap() {
    let routes = Routes::default();
    let replicas = || {
        let replicas = routes.replicas(&name("web")).into_iter();
        replicas
            .map(|(name, route)| (name.to_string(), route))
            .collect::<Vec<_>>()
    };
    for agent in ["web.200", "web.1", "web.3", "web.01", "web.x", "web.1.1", "web.2024", "webs.2"] {
        routes.set(name(agent), Some(route(A, 1)));
    }

    routes.set(name("web.3"), None);
    routes.set(name("web.200"), Some(route(B, 2)));

    assert_eq!(
        replicas(),
        [("web.1".to_owned(), route(A, 1)), ("web.200".to_owned(), route(B, 2))]
    );
    routes.set(name("web.1"), None);
    routes.set(name("web.200"), None);
    assert_eq!(replicas(), []);
}

#[tokio::test]
async fn call_is_answered_by_the_node_that_runs_the_agent() {
    let mut pair = Pair::new();
    pair.b.agents.run("echo", 1);
    pair.a.rpc.routes().set(name("echo"), Some(route(B, 1)));

    let reply = pair.a.rpc.call(call("echo", "echo")).await.unwrap();

    assert_eq!((&reply.value[..], reply.node), (&b"{}"[..], B));
    assert_eq!(pair.a.rpc.counts()[&B], (1, 1));
    assert_eq!(pair.b.rpc.counts()[&A], (1, 1));
    assert!(pair.a.route_requests.try_recv().is_err());
}

#[tokio::test]
async fn agent_on_this_node_is_called_without_a_frame() {
    let pair = Pair::new();
    pair.a.agents.run("echo", 1);
    pair.a.rpc.routes().set(name("echo"), Some(route(A, 1)));

    let reply = pair.a.rpc.call(call("echo", "echo")).await.unwrap();

    assert_eq!(reply.node, A);
    assert_eq!(pair.a.rpc.counts()[&B], (0, 0));
}

#[tokio::test]
async fn call_to_an_older_instance_follows_the_new_route() {
    let mut pair = Pair::new();
    pair.a.agents.run("echo", 2);
    pair.a.rpc.routes().set(name("echo"), Some(route(B, 1)));
    let rpc = pair.a.rpc.clone();
    let pending_call = tokio::spawn(async move { rpc.call(call("echo", "echo")).await });

    let request = pair.a.route_requests.recv().await.unwrap();
    assert_eq!(request.after, PreviousAttempt::NotHere(route(B, 1)));
    request.reply.send(Ok(route(A, 2))).unwrap();

    assert_eq!(pending_call.await.unwrap().unwrap().node, A);
}

#[tokio::test]
async fn call_for_one_instance_does_not_reach_the_next() {
    let pair = Pair::new();
    pair.b.agents.run("echo", 2);
    pair.a.rpc.routes().set(name("echo"), Some(route(B, 2)));
    let call = |latest| RpcCall { latest: Some(Epoch(latest)), ..call("echo", "echo") };

    let error = pair.a.rpc.call(call(1)).await.unwrap_err();

    assert_eq!(error, AgentCallError::Stopped { name: name("echo") });
    pair.a.rpc.call(call(2)).await.unwrap();
}

/// A message to an unknown name fails with a specific error instead of a timeout.
#[tokio::test]
async fn unknown_name_is_reported_as_unknown() {
    let mut pair = Pair::new();
    let rpc = pair.a.rpc.clone();
    let pending_call = tokio::spawn(async move { rpc.call(call("nobody", "echo")).await });

    pair.a
        .route_requests
        .recv()
        .await
        .unwrap()
        .reply
        .send(Err(RouteError::Unknown))
        .unwrap();

    assert_eq!(pending_call.await.unwrap(), Err(AgentCallError::Unknown { name: name("nobody") }));
}

#[tokio::test(start_paused = true)]
async fn call_without_a_route_ends_at_its_deadline() {
    let pair = Pair::new();

    let error = pair.a.rpc.call(call("echo", "echo")).await.unwrap_err();

    assert_eq!(error, AgentCallError::Unreachable { name: name("echo"), node: None });
    assert!(!error.may_have_run());
}

#[tokio::test(start_paused = true)]
async fn agent_that_does_not_answer_times_out() {
    let pair = Pair::new();
    pair.b.agents.run("echo", 1);
    pair.a.rpc.routes().set(name("echo"), Some(route(B, 1)));

    let error = pair.a.rpc.call(call("echo", "never")).await.unwrap_err();

    assert_eq!(error, AgentCallError::TimedOut { name: name("echo"), node: B });
    assert!(error.may_have_run());
}

#[tokio::test]
async fn lost_connection_ends_the_calls_that_wait() {
    let pair = Pair::new();
    pair.b.agents.run("echo", 1);
    pair.a.rpc.routes().set(name("echo"), Some(route(B, 1)));
    let rpc = pair.a.rpc.clone();
    let pending_call = tokio::spawn(async move { rpc.call(call("echo", "never")).await });
    while pair.a.rpc.counts()[&B].0 == 0 {
        tokio::task::yield_now().await;
    }

    pair.a.rpc.disconnected(B);

    assert_eq!(pending_call.await.unwrap(), Err(AgentCallError::Lost { node: B }));
}

/// The connection stays open, as after a power loss. The second call is that of a task's attempt.
#[tokio::test(start_paused = true)]
async fn calls_and_attempts_end_when_their_node_is_declared_down() {
    let pair = Pair::new();
    pair.b.agents.run("echo", 1);
    pair.a.rpc.routes().set(name("echo"), Some(route(B, 1)));
    let handling_timeout = Some(Duration::from_mins(2));
    let plain = pair.a.begin(call("echo", "never")).await;
    let attempt = pair
        .a
        .begin(RpcCall { handling_timeout, ..keyed("never", "task") })
        .await;
    let declared_at = Instant::now();

    pair.a.rpc.set_detours(down(B));

    for pending_call in [plain, attempt] {
        assert_eq!(pending_call.await.unwrap(), Err(AgentCallError::Lost { node: B }));
    }
    assert_eq!(declared_at.elapsed(), Duration::ZERO);
}

#[tokio::test(start_paused = true)]
async fn call_ends_when_its_node_sleeps_or_has_left() {
    let pair = Pair::new();
    pair.b.agents.run("echo", 1);
    pair.a.rpc.routes().set(name("echo"), Some(route(B, 1)));
    let pending_call = pair.a.begin(call("echo", "never")).await;

    pair.a.cable.is_peer_lost.send_replace(true);

    assert_eq!(pending_call.await.unwrap(), Err(AgentCallError::Lost { node: B }));
}

/// A name that consensus has granted keeps its route until its lease expires.
#[tokio::test(start_paused = true)]
async fn call_is_not_sent_to_a_node_that_is_down() {
    let mut pair = Pair::new();
    pair.b.agents.run("echo", 1);
    pair.a.rpc.routes().set(name("echo"), Some(route(B, 1)));
    pair.a.rpc.set_detours(down(B));

    let pending_call = pair.a.begin(call("echo", "echo")).await;

    let request = pair.a.route_requests.try_recv().unwrap();
    assert_eq!(request.after, PreviousAttempt::NotConnected(route(B, 1)));
    assert_eq!(pair.a.rpc.counts()[&B], (0, 0));
    assert_eq!(pair.a.rpc.set_detours(Detours::default()), [B]);
    request.answer(Ok(route(B, 1)));
    assert_eq!(pending_call.await.unwrap().unwrap().node, B);
}

#[tokio::test(start_paused = true)]
async fn retry_follows_a_failover_under_the_same_key() {
    for own_key in [None, Some("order-7")] {
        let Pair { mut a, b } = Pair::new();
        b.agents.run("echo", 1);
        a.rpc.routes().set(name("echo"), Some(route(B, 1)));
        let key = own_key.map(Into::into);
        let pending_call = a.begin(RpcCall { key, retry: true, ..call("echo", "later") }).await;

        a.rpc.set_detours(down(B));
        a.agents.run("echo", 2);
        a.route_requests.recv().await.unwrap().answer(Ok(route(A, 2)));

        assert_eq!(pending_call.await.unwrap().unwrap().node, A);
        let [first] = &b.agents.keys()[..] else {
            panic!("{:?}", b.agents.keys())
        };
        assert_eq!(a.agents.keys(), std::slice::from_ref(first));
        assert!(own_key.is_none_or(|key| **first == *key), "{first}");
    }
}

#[tokio::test(start_paused = true)]
async fn retry_after_a_broken_connection_joins_the_first_execution() {
    let pair = Pair::new();
    pair.b.agents.run("echo", 1);
    pair.a.rpc.routes().set(name("echo"), Some(route(B, 1)));
    let first = pair.a.begin(RpcCall { retry: true, ..call("echo", "later") }).await;
    let second = pair.a.begin(RpcCall { retry: true, ..call("echo", "later") }).await;

    pair.a.rpc.disconnected(B);

    first.await.unwrap().unwrap();
    second.await.unwrap().unwrap();
    assert_eq!(pair.b.agents.keys().len(), 2, "each call has its own key, and runs once");
}

/// Within five seconds, retries follow pauses of 0.1, 0.2, 0.4, 0.8 and 1.6 seconds.
#[tokio::test(start_paused = true)]
async fn call_that_crashes_its_agent_is_retried_on_request_and_with_backoff() {
    for (retry, deliveries) in [(false, 1), (true, 6)] {
        let pair = Pair::new();
        pair.b.agents.run("echo", 1);
        pair.a.rpc.routes().set(name("echo"), Some(route(B, 1)));

        let result = pair.a.rpc.call(RpcCall { retry, ..keyed("crash", "one") }).await;

        assert_eq!(result, Err(AgentCallError::Crashed { name: name("echo"), node: B }));
        assert_eq!(pair.b.agents.keys().len(), deliveries);
    }
}

#[tokio::test(start_paused = true)]
async fn unfinished_call_and_error_of_the_agent_are_not_retried() {
    let pair = Pair::new();
    pair.b.agents.run("echo", 1);
    pair.a.rpc.routes().set(name("echo"), Some(route(B, 1)));
    let retried = |method| pair.a.rpc.call(RpcCall { retry: true, ..call("echo", method) });

    let unfinished = retried("unfinished").await.unwrap_err();
    let refusal = retried("break").await.unwrap_err();

    assert_eq!(unfinished, AgentCallError::Unfinished { name: name("echo"), node: B });
    assert!(matches!(refusal, AgentCallError::Agent { .. }), "{refusal}");
    assert_eq!(pair.a.rpc.counts()[&B], (2, 2));
}

#[tokio::test(start_paused = true)]
async fn retry_that_reaches_no_agent_reports_the_interruption() {
    let pair = Pair::new();
    pair.b.agents.run("echo", 1);
    pair.a.rpc.routes().set(name("echo"), Some(route(B, 1)));
    let pending_call = pair.a.begin(RpcCall { retry: true, ..call("echo", "never") }).await;

    pair.a.rpc.set_detours(down(B));

    assert_eq!(pending_call.await.unwrap(), Err(AgentCallError::Lost { node: B }));
}

#[tokio::test]
async fn call_to_a_node_that_is_not_connected_waits_for_a_better_route() {
    let mut pair = Pair::new();
    pair.a.agents.run("echo", 2);
    let disconnected_node = NodeId([3; 32]);
    pair.a
        .rpc
        .routes()
        .set(name("echo"), Some(route(disconnected_node, 1)));
    let rpc = pair.a.rpc.clone();
    let pending_call = tokio::spawn(async move { rpc.call(call("echo", "echo")).await });

    let request = pair.a.route_requests.recv().await.unwrap();
    assert_eq!(request.after, PreviousAttempt::NotConnected(route(disconnected_node, 1)));
    request.reply.send(Ok(route(A, 2))).unwrap();

    assert!(pending_call.await.unwrap().is_ok());
}

#[tokio::test]
async fn agent_error_keeps_its_code() {
    let pair = Pair::new();
    pair.b.agents.run("echo", 1);
    pair.a.rpc.routes().set(name("echo"), Some(route(B, 1)));

    let error = pair.a.rpc.call(call("echo", "fail")).await.unwrap_err();

    assert_eq!(
        error,
        AgentCallError::Agent {
            code: -32_601,
            message: "no such method".to_owned(),
            data: Bytes::new()
        }
    );
}

#[tokio::test]
async fn observer_may_not_call() {
    let pair = Pair::new();
    pair.b.agents.run("echo", 1);
    pair.a.rpc.routes().set(name("echo"), Some(route(B, 1)));
    pair.b.rpc.set_roles([(A, Role::Observer), (B, Role::Worker)].into());

    let error = pair.a.rpc.call(call("echo", "echo")).await.unwrap_err();

    assert_eq!(error, AgentCallError::Refused);
}

/// Regression: queries and requests for logs were answered for any sender.
#[tokio::test]
async fn request_is_served_only_for_a_role_that_permits_it() {
    #[derive(serde::Serialize, serde::Deserialize)]
    struct AdminQuery;

    impl PeerQuery for AdminQuery {
        const NAME: &'static str = "admin";
        const ROLE: Role = Role::Admin;
        const TIMEOUT: Duration = Duration::from_mins(1);
        type Response = bool;
    }

    let pair = Pair::new();
    pair.b.agents.run("echo", 1);
    pair.a.rpc.routes().set(name("echo"), Some(route(B, 1)));
    pair.b.rpc.register(|_, AdminQuery| std::future::ready(Some(true)));

    for (role, expected) in [
        (Some(Role::Admin), [true, true, true]),
        (Some(Role::Worker), [true, true, false]),
        (Some(Role::Observer), [true, false, false]),
        (None, [false, false, false]),
    ] {
        let sender = role.map(|role| (A, role));
        pair.b
            .rpc
            .set_roles(sender.into_iter().chain([(B, Role::Admin)]).collect());

        let logs = pair.a.rpc.logs(B, &name("echo"), 2, None, AdminQuery::TIMEOUT).await;
        let reply = pair.a.rpc.call(call("echo", "echo")).await;
        let response = pair.a.rpc.query(B, &AdminQuery).await;

        assert_eq!([logs.is_ok(), reply.is_ok(), response.is_some()], expected, "{role:?}");
    }
}

#[tokio::test]
async fn flood_of_one_peer_is_refused_as_busy() {
    let pair = Pair::new();
    for agent in ["echo", "other"] {
        pair.b.agents.run(agent, 1);
        pair.a.rpc.routes().set(name(agent), Some(route(B, 1)));
    }
    let rpc = &pair.a.rpc;
    let flood = (0..MAX_SERVED_CALLS).map(|_| {
        let rpc = rpc.clone();
        tokio::spawn(async move { rpc.call(call("echo", "never")).await })
    });
    let flood: Vec<_> = flood.collect();
    while rpc.counts()[&B].0 < u64::try_from(MAX_SERVED_CALLS).unwrap() {
        tokio::task::yield_now().await;
    }

    // Calls another agent, because further calls to the first would queue here.
    let error = rpc.call(call("other", "echo")).await.unwrap_err();

    assert_eq!(error, AgentCallError::Busy { name: name("other") });
    flood.iter().for_each(JoinHandle::abort);
}

#[tokio::test]
async fn oversized_parameters_are_refused_before_sending() {
    let pair = Pair::new();
    let params = Bytes::from(vec![b' '; MAX_BODY_LEN + 1]);

    let error = pair
        .a
        .rpc
        .call(RpcCall { params, ..call("echo", "echo") })
        .await
        .unwrap_err();

    assert_eq!(error, AgentCallError::TooBig);
}

#[tokio::test]
async fn logs_come_from_the_node_that_has_them() {
    let pair = Pair::new();
    pair.b.agents.run("echo", 1);

    let timeout = Duration::from_secs(60);
    let lines = pair.a.rpc.logs(B, &name("echo"), 2, None, timeout).await.unwrap();

    let lines: Vec<_> = lines.iter().map(|line| (line.text.as_str(), line.node)).collect();
    assert_eq!(lines, [("one", Some(B)), ("two", Some(B))]);
}

#[tokio::test]
async fn log_is_refused_to_a_member_that_may_not_read_it() {
    let pair = Pair::new();

    let result = pair
        .a
        .rpc
        .logs(B, &name("private"), 2, None, Duration::from_secs(60))
        .await;

    assert_eq!(result.unwrap_err(), AgentCallError::Refused);
}

#[tokio::test]
async fn log_replicas_are_stored_for_their_sender_unless_it_runs_no_agents() {
    let pair = Pair::new();
    let agent = name("echo");
    let copy = |max_len| {
        pair.a
            .rpc
            .copy_logs(B, &agent, pair.a.agents.logs(&agent, 2, None), max_len)
    };

    assert!(copy(100));
    assert!(copy(1_000));
    pair.b.rpc.set_roles([(A, Role::Observer), (B, Role::Worker)].into());
    assert!(copy(1_000));

    let copies = pair.b.agents.copies.lock().unwrap();
    assert_eq!(*copies, [(A, agent.clone(), vec![2]), (A, agent.clone(), vec![1, 2])]);
    assert_eq!(pair.b.rpc.counts()[&A], (0, 0), "state copies do not count as messages");
}

#[tokio::test]
async fn garbage_of_a_peer_is_dropped() {
    let pair = Pair::new();
    let version = frame::VERSION;
    let garbage =
        [vec![], vec![version + 1, 0], vec![version], vec![version, 0], vec![version, 4, 0, 3]];

    pair.a.rpc.deliver(B, garbage.map(Bytes::from).to_vec());

    assert_eq!(pair.a.rpc.counts()[&B], (0, 5));
}

/// Failures on one node open the breaker on the other node, too.
#[tokio::test(start_paused = true)]
async fn breaker_that_opens_stops_calls_on_the_other_node_too() {
    let pair = Pair::new();
    pair.b.agents.run("bad", 1);
    for side in [&pair.a, &pair.b] {
        side.rpc.routes().set(name("bad"), Some(route(B, 1)));
    }
    let fail = async |side: &Side| side.rpc.call(call("bad", "break")).await.unwrap_err();

    for _ in 0..Values::default().breaker_failures {
        assert!(matches!(fail(&pair.a).await, AgentCallError::Agent { .. }));
    }
    let errors = [fail(&pair.a).await, fail(&pair.b).await];

    for error in errors {
        let AgentCallError::Guarded(reason) = error else {
            panic!("{error}")
        };
        assert!(matches!(*reason, GuardError::Breaker { by: A, .. }), "{reason}");
    }
    assert_eq!(pair.a.rpc.reset_breakers(None), [name("bad")]);
    assert!(matches!(fail(&pair.b).await, AgentCallError::Agent { .. }), "both are closed");
}

/// Calls to a silent node time out until the node is known to be down.
#[tokio::test(start_paused = true)]
async fn breaker_closes_after_a_failover_and_not_after_a_restart() {
    let pair = Pair::new();
    let rpc = &pair.a.rpc;
    let echo = name("echo");
    pair.b.agents.run("echo", 1);
    rpc.set_route(&echo, Some(route(B, 1)));
    for _ in 0..Values::default().breaker_failures {
        let short_call = RpcCall { timeout: Duration::from_millis(200), ..call("echo", "never") };
        rpc.call(short_call).await.unwrap_err();
    }
    let call_at = async |side: &Side, route: Route| {
        side.agents.run("echo", route.epoch.0);
        rpc.set_route(&echo, None);
        rpc.set_route(&echo, Some(route));
        rpc.call(call("echo", "echo")).await.map(|reply| reply.node)
    };

    let after_restart = call_at(&pair.b, route(B, 2)).await;
    let after_failover = call_at(&pair.a, route(A, 3)).await;

    assert!(matches!(after_restart, Err(AgentCallError::Guarded(_))), "{after_restart:?}");
    assert_eq!(after_failover, Ok(A));
}

#[tokio::test(start_paused = true)]
async fn caller_errors_do_not_open_the_breaker() {
    let pair = Pair::new();
    pair.b.agents.run("echo", 1);
    pair.a.rpc.routes().set(name("echo"), Some(route(B, 1)));

    for _ in 0..3 * Values::default().breaker_failures {
        let error = pair.a.rpc.call(call("echo", "fail")).await.unwrap_err();
        assert!(matches!(error, AgentCallError::Agent { code: -32_601, .. }), "{error}");
    }
}

/// A retry under the same key gets the same response, even while the first call is in progress or
/// after its caller timed out.
#[tokio::test(start_paused = true)]
async fn call_with_an_idempotency_key_runs_once() {
    for agent_node in [A, B] {
        let pair = Pair::new();
        let side = if agent_node == A { &pair.a } else { &pair.b };
        side.agents.run("echo", 1);
        pair.a.rpc.routes().set(name("echo"), Some(route(agent_node, 1)));
        let rpc = &pair.a.rpc;
        let short_timeout = Duration::from_secs(1);
        let keyed = |timeout| RpcCall { timeout, ..keyed("later", "one") };

        let timeout_error = rpc.call(keyed(short_timeout)).await.unwrap_err();
        let (first, retry) = tokio::join!(
            rpc.call(keyed(Duration::from_secs(5))),
            rpc.call(keyed(Duration::from_secs(5)))
        );
        let late_retry = rpc.call(keyed(short_timeout)).await;

        assert_eq!(
            timeout_error,
            AgentCallError::TimedOut { name: name("echo"), node: agent_node }
        );
        for reply in [first, retry, late_retry] {
            assert_eq!(&reply.unwrap().value[..], b"{}");
        }
        assert_eq!(side.agents.delivered.lock().unwrap().len(), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn responses_move_to_the_target_of_a_hand_off_alone() {
    for (target, repetitions) in [(Some(B), 0), (None, 2)] {
        let Pair { a, b } = Pair::new();
        a.rpc.offer_responses(move |_| std::future::ready(target));
        a.agents.run("echo", 1);
        a.rpc.routes().set(name("echo"), Some(route(A, 1)));
        let reply = a.rpc.call(keyed("echo", "one")).await.unwrap();
        a.rpc.call(keyed("break", "two")).await.unwrap_err();

        b.rpc.fetch_responses(A, &name("echo")).await;

        b.agents.run("echo", 2);
        a.rpc.routes().set(name("echo"), Some(route(B, 2)));
        assert_eq!(a.rpc.call(keyed("echo", "one")).await.unwrap().value, reply.value);
        let error = a.rpc.call(keyed("break", "two")).await.unwrap_err();
        assert!(matches!(error, AgentCallError::Agent { .. }), "{error}");
        assert_eq!(b.agents.delivered.lock().unwrap().len(), repetitions);
    }
}

#[test]
fn responses_query_keeps_its_encoding() {
    check_corpus::<handoff::ResponsesQuery>();
}

/// The agent begins after eight seconds and answers three seconds later.
#[tokio::test(start_paused = true)]
async fn call_timeout_can_start_when_the_agent_begins() {
    for agent_node in [A, B] {
        let pair = Pair::new();
        let side = if agent_node == A { &pair.a } else { &pair.b };
        side.agents.run("echo", 1);
        pair.a.rpc.routes().set(name("echo"), Some(route(agent_node, 1)));
        let call_with_timeouts = async |key, timeout, handling| {
            let timeout = Duration::from_secs(timeout);
            let handling = Duration::from_secs(handling);
            let call = RpcCall { timeout, handling_timeout: Some(handling), ..keyed("waits", key) };
            pair.a.rpc.call(call).await
        };

        assert_eq!(&call_with_timeouts("one", 10, 4).await.unwrap().value[..], b"{}");
        let timeout_error = AgentCallError::TimedOut { name: name("echo"), node: agent_node };
        assert_eq!(call_with_timeouts("two", 10, 2).await, Err(timeout_error));
        assert_eq!(
            &call_with_timeouts("two", 10, 2).await.unwrap().value[..],
            b"{}",
            "the call continued after the timeout"
        );
        let busy_error = call_with_timeouts("three", 5, 4).await.unwrap_err();
        assert!(!busy_error.may_have_run(), "{busy_error}");
        assert_eq!(side.agents.delivered.lock().unwrap().len(), 3);
    }
}

/// The state may have gone back since, and then the change has to be made again.
#[tokio::test]
async fn retry_of_a_saved_change_is_left_to_the_state() {
    let pair = Pair::new();
    pair.b.agents.run("echo", 1);
    pair.a.rpc.routes().set(name("echo"), Some(route(B, 1)));

    for key in ["saved", "other", "saved", "other"] {
        pair.a.rpc.call(keyed("echo", key)).await.unwrap();
    }

    assert_eq!(pair.b.agents.keys(), ["saved".into(), "other".into(), "saved".into()]);
}

#[tokio::test]
async fn reused_or_oversized_idempotency_key_is_refused() {
    let pair = Pair::new();
    pair.b.agents.run("echo", 1);
    pair.a.rpc.routes().set(name("echo"), Some(route(B, 1)));
    pair.a.rpc.call(keyed("echo", "one")).await.unwrap();

    let reused_key = pair.a.rpc.call(keyed("fail", "one")).await.unwrap_err();
    let bad_key = pair.a.rpc.call(keyed("echo", &"k".repeat(65))).await.unwrap_err();

    assert_eq!(reused_key, AgentCallError::KeyReused { name: name("echo") });
    assert_eq!(bad_key, AgentCallError::BadKey);
    assert!(!reused_key.may_have_run() && !bad_key.may_have_run());
}

/// A notification completes once it is in the agent's mailbox. Delivery errors are reported as for
/// a call.
#[tokio::test]
async fn notification_gets_no_response_but_reports_delivery_errors() {
    let mut pair = Pair::new();
    pair.b.agents.run("echo", 1);
    pair.a.rpc.routes().set(name("echo"), Some(route(B, 1)));
    let notification = |agent| RpcCall { expects_response: false, ..call(agent, "never") };

    let reply = pair.a.rpc.call(notification("echo")).await.unwrap();
    let rpc = pair.a.rpc.clone();
    let unknown_call = tokio::spawn(async move { rpc.call(notification("nobody")).await });
    pair.a
        .route_requests
        .recv()
        .await
        .unwrap()
        .reply
        .send(Err(RouteError::Unknown))
        .unwrap();

    assert_eq!((&reply.value[..], reply.node), (&b""[..], B));
    assert_eq!(unknown_call.await.unwrap(), Err(AgentCallError::Unknown { name: name("nobody") }));
}

/// The order also holds for slow calls, and for calls with keys.
#[tokio::test]
async fn messages_of_one_caller_are_delivered_in_order() {
    let pair = Pair::new();
    pair.b.agents.run("echo", 1);
    pair.a.rpc.routes().set(name("echo"), Some(route(B, 1)));
    let rpc = &pair.a.rpc;
    let message = |number: usize| {
        let method = if number.is_multiple_of(7) { "never" } else { "echo" };
        let key = number.is_multiple_of(3).then(|| number.to_string().into());
        let params = Bytes::from(number.to_string());
        RpcCall { key, params, expects_response: !number.is_multiple_of(2), ..call("echo", method) }
    };

    // Starts the calls in order, without yielding to other tasks in between.
    let calls = (0..2_000).map(|number| unconstrained(rpc.call(message(number))));
    let result = tokio::time::timeout(Duration::from_millis(100), join_all(calls)).await;

    assert!(result.is_err(), "some are never answered");
    let delivered = pair.b.agents.delivered.lock().unwrap();
    let numbers: Vec<usize> = delivered
        .iter()
        .map(|message| std::str::from_utf8(&message.params).unwrap().parse().unwrap())
        .collect();
    assert_eq!(numbers, (0..2_000).collect::<Vec<_>>());
}

#[tokio::test]
async fn response_is_signed_by_the_node_that_runs_the_agent() {
    let pair = Pair::new();
    pair.b.agents.run("echo", 1);
    pair.a.rpc.routes().set(name("echo"), Some(route(B, 1)));
    let call = RpcCall { signed: true, ..keyed("echo", "one") };

    let reply = pair.a.rpc.call(call).await.unwrap();

    let agent = name("echo");
    let key = SigningKey::from_bytes(&B.0).verifying_key();
    let attestation =
        Attestation { key: "one", agent: &agent, epoch: Epoch(1), value: &reply.value };
    assert!(attestation.is_signed_by(NodeId(key.to_bytes()), &reply.signature.unwrap()));
}

fn keyed(method: &str, key: &str) -> RpcCall {
    RpcCall { key: Some(key.into()), ..call("echo", method) }
}

/// Source of quota tokens that never grants any, as on a node without a Raft group.
struct NoTokenSource;

impl TokenSource for NoTokenSource {
    fn request_tokens(&self, _: QuotaRequest, _: Duration) -> BoxFuture<'_, Option<TokenGrant>> {
        Box::pin(async { None })
    }

    fn quota_state(&self, _: &str, _: &Quota) -> Option<QuotaState> {
        None
    }
}

struct Side {
    rpc: Rpc<FakeAgents, Cable>,
    agents: FakeAgents,
    cable: Cable,
    route_requests: mpsc::Receiver<RouteRequest>,
}

impl Side {
    /// Starts a call, and returns once it can make no more progress. Requires paused time.
    async fn begin(&self, call: RpcCall) -> JoinHandle<Result<CallReply, AgentCallError>> {
        let rpc = self.rpc.clone();
        let pending_call = tokio::spawn(async move { rpc.call(call).await });
        sleep(Duration::from_millis(1)).await;
        pending_call
    }
}

/// Two nodes, connected by a `Cable` in each direction.
struct Pair {
    a: Side,
    b: Side,
}

impl Pair {
    fn new() -> Self {
        let cables = [Cable::default(), Cable::default()];
        let [a, b] = [(A, B, &cables[0]), (B, A, &cables[1])].map(|(id, peer, cable)| {
            let (sender, route_requests) = mpsc::channel(16);
            let agents = FakeAgents::default();
            let guard = Guard::new(id, Rules::from(&Values::default()), Arc::new(NoTokenSource));
            let identity = SigningKey::from_bytes(&id.0);
            let parts = (agents.clone(), cable.clone());
            let rpc = Rpc::new(id, identity, parts.0, parts.1, Arc::default(), sender, guard);
            rpc.set_roles([(A, Role::Worker), (B, Role::Worker)].into());
            cable.end.set((id, peer, OnceLock::new())).ok().unwrap();
            Side { rpc, agents, cable: cable.clone(), route_requests }
        });
        for (cable, end) in [(&cables[0], &b), (&cables[1], &a)] {
            cable.end.get().unwrap().2.set(end.rpc.clone()).ok().unwrap();
        }
        Self { a, b }
    }
}

/// Local node, remote node, and the remote RPC layer.
type CableEnd = (NodeId, NodeId, OnceLock<Rpc<FakeAgents, Cable>>);

/// Transport that delivers frames to the peer's RPC layer synchronously.
#[derive(Clone, Default)]
struct Cable {
    end: Arc<OnceLock<CableEnd>>,
    is_peer_lost: watch::Sender<bool>,
}

impl FrameTransport for Cable {
    fn send(&self, to: NodeId, frame: Bytes) -> Result<(), UnsentReason> {
        let (own_id, peer, peer_rpc) = self.end.get().unwrap();
        if to != *peer {
            return Err(UnsentReason::NotConnected);
        }
        peer_rpc.get().unwrap().deliver(*own_id, vec![frame]);
        Ok(())
    }

    async fn until_lost(&self, _: NodeId) {
        self.is_peer_lost
            .subscribe()
            .wait_for(|is_lost| *is_lost)
            .await
            .unwrap();
    }
}

type CopiedLines = (NodeId, Name, Vec<u64>);

#[derive(Clone, Default)]
struct FakeAgents {
    instances: Arc<Mutex<HashMap<Name, Epoch>>>,
    /// Messages delivered to agents.
    delivered: Arc<Mutex<Vec<AgentMessage>>>,
    /// Numbers of replicated log lines, with their node and agent.
    copies: Arc<Mutex<Vec<CopiedLines>>>,
}

impl FakeAgents {
    fn run(&self, agent: &str, epoch: u64) {
        self.instances.lock().unwrap().insert(name(agent), Epoch(epoch));
    }

    /// Returns the idempotency keys of the delivered messages.
    fn keys(&self) -> Vec<Arc<str>> {
        let delivered = self.delivered.lock().unwrap();
        delivered.iter().filter_map(|message| message.key.clone()).collect()
    }
}

impl Agents for FakeAgents {
    async fn call(
        &self,
        (name, epoch): (&Name, Epoch),
        message: AgentMessage,
        deadline: Instant,
    ) -> Result<Bytes, RpcFault> {
        let is_running = self.instances.lock().unwrap().get(name) == Some(&epoch);
        if is_running {
            self.delivered.lock().unwrap().push(message.clone());
        }
        match &*message.method {
            _ if !is_running => Err(RpcFault::NotHere),
            _ if !message.expects_response => Ok(Bytes::new()),
            "echo" => Ok(message.params),
            "later" => {
                sleep(Duration::from_secs(3)).await;
                Ok(message.params)
            }
            "waits" => {
                let begin_time = Instant::now() + Duration::from_secs(8);
                tokio::time::sleep_until(begin_time.min(deadline)).await;
                if deadline < begin_time {
                    return Err(RpcFault::Busy);
                }
                message.begun.unwrap().send_replace(true);
                sleep(Duration::from_secs(3)).await;
                Ok(message.params)
            }
            "never" => std::future::pending().await,
            "crash" => Err(RpcFault::Crashed),
            "unfinished" => Err(RpcFault::Unfinished),
            "break" => {
                Err(RpcFault::Agent { code: 1, message: "broken".to_owned(), data: Bytes::new() })
            }
            _ => Err(RpcFault::Agent {
                code: -32_601,
                message: "no such method".to_owned(),
                data: Bytes::new(),
            }),
        }
    }

    fn has_saved_key(&self, _: &Name, key: &str) -> bool {
        key == "saved"
    }

    fn logs(&self, _: &Name, lines: usize, _: Option<&LogFilter>) -> Vec<LogLine> {
        let line = |(seq, text): (u64, &str)| LogLine {
            seq,
            at: Wall(1),
            stream: LogStream::Stderr,
            text: text.to_owned(),
            times: 1,
            node: None,
        };
        [(1, "one"), (2, "two")].into_iter().map(line).take(lines).collect()
    }

    fn may_read_log(&self, name: &Name, _: NodeId) -> impl Future<Output = bool> + Send {
        std::future::ready(name.as_str() != "private")
    }

    fn store_log_copies(&self, from: NodeId, name: &Name, lines: Vec<LogLine>) {
        let numbers = lines.iter().map(|line| line.seq).collect();
        self.copies.lock().unwrap().push((from, name.clone(), numbers));
    }
}

fn name(name: &str) -> Name {
    Name::new(name).unwrap()
}

fn route(node: NodeId, epoch: u64) -> Route {
    Route { node, epoch: Epoch(epoch), token: None }
}

fn down(node: NodeId) -> Detours {
    Detours { down: [node].into(), ..Detours::default() }
}

fn call(agent: &str, method: &str) -> RpcCall {
    RpcCall::new(name(agent), method, Bytes::from_static(b"{}"), Duration::from_secs(5))
}
