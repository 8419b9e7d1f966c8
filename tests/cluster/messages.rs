//! Messages between agents on different nodes.

use covey_cluster::{
    Cluster, TIMEOUT, agent_call,
    api::{
        AgentView, CallAgent, CallAnswer, ErrorCode, EventsSubscribed, ListMembers, Notified,
        Published,
    },
    await_eq, await_ok, broadcast_to, eventually, field, messenger, named,
};
use serde_json::{Value, json};

use crate::{questions::check_first_answer_or_default_counts, traces::request_is_one_trace};

const NAMES: [&str; 3] = ["m1", "m2", "m3"];

/// One agent on each of three nodes. They call and notify each other, publish and subscribe.
#[test]
fn agents_on_three_nodes_send_each_other_messages() {
    let Some(cluster) = cluster_with_agents() else { return };

    let call_response = ask(&cluster, 0, "agent.call", &json!({ "name": "m3", "method": "who" }));
    assert_eq!(field::<CallAnswer>(&call_response, "/result").value, "m3");
    let impersonating_call = json!({ "name": "m3", "method": "who", "session": "m2" });
    assert!(
        ask(&cluster, 0, "agent.call", &impersonating_call)["error"]["code"].is_i64(),
        "not its own name"
    );

    for number in 0..100 {
        let notice = json!({ "name": "m2", "method": "note", "params": number });
        let response = ask(&cluster, 0, "agent.notify", &notice);
        assert_eq!(field::<Notified>(&response, "/result").node, cluster.nodes[1].id());
    }
    let notices = received_messages(&cluster, 1);
    assert_eq!(notices, json!((0..100).collect::<Vec<_>>()), "in their order, each once");

    let outcomes = cluster.nodes[2].request(&broadcast_to("hear", "who"));
    let responders: Vec<_> = outcomes
        .into_iter()
        .map(|outcome| outcome.answer.unwrap().value)
        .collect();
    assert_eq!(responders, NAMES);

    check_first_answer_or_default_counts(&cluster);
    request_is_one_trace(&cluster);
}

/// A call that is retried under its key, through another node, is not executed again.
#[test]
fn call_with_an_idempotency_key_runs_once_through_any_node() {
    let Some(cluster) = cluster_with_agents() else { return };
    let call =
        |key: &str| CallAgent { key: Some(key.to_owned()), ..agent_call("m2", "note", json!(key)) };

    for node in &cluster.nodes {
        assert_eq!(node.request(&call("one")).value, 1);
    }
    assert_eq!(cluster.nodes[2].request(&call("two")).value, 2);
    let conflicting_call = CallAgent { params: json!(7), ..call("one") };
    let error = cluster.nodes[0].try_request(&conflicting_call).unwrap_err();
    assert!(matches!(error.code, Some(ErrorCode::KeyReused { .. })), "{error}");

    assert_eq!(received_messages(&cluster, 1), json!(["one", "two"]));
}

/// Subscribers receive messages from every node; a lost agent is no longer subscribed, and its next
/// instance has to subscribe again.
#[test]
fn subscribers_on_all_nodes_receive_a_publication() {
    let Some(mut cluster) = cluster_with_agents() else {
        return;
    };
    for index in 0..3 {
        ask(&cluster, index, "topic.subscribe", &json!({ "topic": "news" }));
    }
    await_subscribers(&cluster, 3);

    let publish = |cluster: &Cluster, index: usize, body: u32| {
        let request = json!({ "topic": "news", "body": body });
        field::<Published>(&ask(cluster, index, "topic.publish", &request), "/result")
    };
    for (index, body) in [(0, 1), (1, 2), (2, 3)] {
        assert_eq!(publish(&cluster, index, body), Published { delivered: 3, failed: Vec::new() });
    }
    for index in 0..3 {
        let bodies: Vec<_> = received_messages(&cluster, index)
            .as_array()
            .unwrap()
            .iter()
            .map(|message| message["body"].clone())
            .collect();
        assert_eq!(bodies, [1, 2, 3].map(Value::from));
    }
    assert_eq!(received_messages(&cluster, 0)[1]["from"], "m2");

    ask(&cluster, 0, "event.subscribe", &json!({ "kinds": ["shop."] }));
    for kind in ["bank.paid", "shop.order"] {
        ask(&cluster, 1, "event.append", &json!({ "events": [{ "type": kind }] }));
    }
    eventually("the agent receives the event", TIMEOUT, || {
        let event_kind = received_messages(&cluster, 0)[3]["payload"].clone();
        let is_expected =
            (&event_kind["type"], &event_kind["source"]) == (&json!("shop.order"), &json!("m2"));
        if is_expected {
            Ok(())
        } else {
            Err(event_kind.to_string())
        }
    });
    check_resumed_subscription(&cluster);
    let agents: Vec<AgentView> = field(&ask(&cluster, 0, "agent.list", &json!({})), "/result");
    assert_eq!(agents.len(), 3, "{agents:?}");

    cluster.nodes[2].kill();
    await_subscribers(&cluster, 2);
    assert_eq!(publish(&cluster, 0, 4).delivered, 2);
}

/// An agent on the last node continues after the event that the first agent has received.
fn check_resumed_subscription(cluster: &Cluster) {
    let position: String = field(&received_messages(cluster, 0), "/3/position");
    ask(cluster, 1, "event.append", &json!({ "events": [{ "type": "shop.missed" }] }));

    let request = json!({ "kinds": ["shop."], "position": position });
    let reply: EventsSubscribed = field(&ask(cluster, 2, "event.subscribe", &request), "/result");
    assert_eq!(reply.position, position);

    let kind = await_ok("the agent receives an event", || {
        let messages = received_messages(cluster, 2);
        messages[3]["payload"]
            .get("type")
            .cloned()
            .ok_or_else(|| messages.to_string())
    });
    assert_eq!(kind, "shop.missed");
}

pub(crate) fn cluster_with_agents() -> Option<Cluster> {
    let cluster = Cluster::new(3, 0)?;
    for (name, node) in NAMES.iter().zip(&cluster.nodes) {
        cluster.run(messenger(name).on(node));
    }
    Some(cluster)
}

/// Lets the agent at `index` send a request to its node, and returns the response.
fn ask(cluster: &Cluster, index: usize, method: &str, params: &Value) -> Value {
    let request = json!({ "method": method, "params": params });
    cluster.nodes[index]
        .request(&agent_call(NAMES[index], "ask", request))
        .value
}

fn received_messages(cluster: &Cluster, index: usize) -> Value {
    cluster.nodes[index].call(NAMES[index], "heard").unwrap().value
}

fn await_subscribers(cluster: &Cluster, count: usize) {
    for node in cluster.running() {
        let query = ListMembers { group: named("topic/news") };
        await_eq("the agents are subscribed", || node.request(&query).len(), count);
    }
}
