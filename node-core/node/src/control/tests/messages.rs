//! Broadcasts, topics, and responses that are fetched later.

use serde_json::{Value, json};

use super::{expect_error, lone_node, start};
use crate::control::{ErrorCode, message::CallAgent};

#[tokio::test]
async fn methods_reserved_for_nodes_are_refused() {
    let (_site, control) = lone_node().await;
    let call = json!({ "name": "adder", "method": "topic.message" });
    let task = json!({ "capabilities": ["add"], "method": "session.vote" });

    for (command, arguments) in [
        ("agent.call", call.clone()),
        ("agent.notify", call.clone()),
        ("agent.submit", json!({ "call": call })),
        ("agent.broadcast", json!({ "names": ["adder"], "method": "covey/restore" })),
        ("task.submit", json!({ "tasks": [task] })),
    ] {
        let refusal = control.call(command, arguments).await.unwrap_err();
        assert!(refusal.why.contains("only nodes send"), "{command}: {refusal}");
    }
}

#[tokio::test]
async fn refusal_names_the_limit_and_does_not_repeat_a_long_value() {
    let (_site, control) = lone_node().await;
    let long = "x".repeat(1 << 20);
    let deep = (0..100).fold(json!(1), |value, _| json!([value]));
    let task = |params: &Value| json!({ "capabilities": ["a"], "method": "m", "params": params });

    for (command, arguments, limit) in [
        ("agent.call", json!({ "name": "a", "method": "m", "params": deep }), "64 levels"),
        ("task.submit", json!({ "tasks": [task(&deep)] }), "64 levels"),
        ("agent.call", json!({ "name": "a", "method": long }), "the limit is 256"),
        ("agent.call", json!({ "name": "a", "method": "m", "timeout_ms": 0 }), "1 to 600000"),
        ("agent.call", json!({ "name": "a", "method": "m", "key": long }), "1 to 64 bytes"),
        ("agent.call", json!({ "name": "a", "method": "m", "retry": long }), "expected a boolean"),
        ("counter.add", json!({ "counter": "c", "by": 1, "key": long }), "1 to 64 bytes"),
        ("task.list", json!({ "limit": 1_001 }), "from 1 to 1000"),
    ] {
        let refusal = control.call(command, arguments).await.unwrap_err();

        let len = serde_json::to_string(&refusal).unwrap().len();
        assert!(len < 4_096, "{command}, {limit}: {len} bytes");
        assert!(refusal.to_string().contains(limit), "{command}: {refusal}");
    }
}

/// An agent could otherwise run programs on every node.
#[tokio::test]
async fn task_for_the_job_queue_is_refused() {
    let (_site, control) = lone_node().await;
    let task = json!({ "capabilities": ["covey-run"], "method": "run" });

    let refusal = expect_error(&control, "task.submit", json!({ "tasks": [task] })).await;

    let ErrorCode::BadArguments { reason } = refusal else {
        panic!("{refusal:?}")
    };
    assert!(reason.contains("job.run"), "{reason}");
}

#[tokio::test]
async fn absent_parameters_are_sent_as_empty() {
    let (_site, control) = lone_node().await;

    let params = [json!({}), json!({ "params": null }), json!({ "params": {} })].map(|arguments| {
        let mut arguments = arguments;
        arguments["name"] = json!("adder");
        arguments["method"] = json!("x");
        let arguments: CallAgent = serde_json::from_value(arguments).unwrap();
        arguments.into_rpc_call(&control.caller).unwrap().params
    });

    assert_eq!(params, [&b""[..], b"", b"{}"]);
}

#[tokio::test]
async fn broadcast_returns_one_outcome_per_agent() {
    let (_site, control) = lone_node().await;
    start(&control, "adder", "counter").await;
    start(&control, "parrot", "echo").await;
    let arguments = json!({ "names": ["parrot", "adder", "adder"], "method": "get" });

    let outcomes = control.call("agent.broadcast", arguments).await.unwrap();

    let outcomes = outcomes.as_array().unwrap();
    assert_eq!(outcomes.len(), 2, "each once");
    let adder = (&outcomes[0]["name"], &outcomes[0]["answer"]["value"]);
    assert_eq!(adder, (&json!("adder"), &json!(0)));
    let parrot = (&outcomes[1]["name"], &outcomes[1]["error"]["code"]);
    assert_eq!(parrot, (&json!("parrot"), &json!("agent_error")));
}

#[tokio::test]
async fn recipients_are_selected_by_name_or_capability() {
    let (_site, control) = lone_node().await;

    for extra in [json!({}), json!({ "names": ["a"], "capabilities": ["b"] })] {
        let mut arguments = extra;
        arguments["method"] = json!("add");
        let refusal = expect_error(&control, "agent.broadcast", arguments).await;
        assert!(matches!(refusal, ErrorCode::BadArguments { .. }), "{refusal:?}");
    }
}

#[tokio::test]
async fn too_many_recipients_are_refused() {
    let (_site, control) = lone_node().await;
    let names: Vec<_> = (0..=10_000).map(|number| format!("a{number}")).collect();

    let arguments = json!({ "names": names, "method": "add" });
    let refusal = expect_error(&control, "agent.broadcast", arguments).await;

    assert!(matches!(refusal, ErrorCode::TooManyRequests { .. }), "{refusal:?}");
}

/// An open circuit breaker makes the delivery to `slow_call` fail. The node itself also joins the
/// topic's group, but is no recipient.
#[tokio::test]
async fn failed_deliveries_of_a_publication_are_reported() {
    let (_site, control) = lone_node().await;
    let call = async |command, arguments| control.call(command, arguments).await.unwrap();
    for name in ["adder", "late"] {
        start(&control, name, "echo").await;
        call("topic.subscribe", json!({ "topic": "news", "agent": name })).await;
    }
    call("group.join", json!({ "group": "topic/news" })).await;
    let breaker_setting = json!({ "key": "breakers.failures", "value": "1" });
    call("setting.change", json!({ "changes": [breaker_setting] })).await;
    let sleep = json!({ "ms": 600_000 });
    let slow_call = json!({ "name": "late", "method": "sleep", "params": sleep, "timeout_ms": 20 });
    assert_eq!(expect_error(&control, "agent.call", slow_call).await, ErrorCode::NoAnswer);

    let report = call("topic.publish", json!({ "topic": "news", "body": 1 })).await;

    assert_eq!(report["delivered"], 1);
    let failures: &Value = &report["failed"];
    assert_eq!((failures.as_array().unwrap().len(), &failures[0]["name"]), (1, &json!("late")));
}

#[tokio::test]
async fn topic_with_a_namespace_is_refused() {
    let (_site, control) = lone_node().await;

    let arguments = json!({ "topic": "a/b", "agent": "adder" });
    let refusal = expect_error(&control, "topic.subscribe", arguments).await;

    assert!(matches!(refusal, ErrorCode::BadValue { .. }), "{refusal:?}");
}

#[tokio::test]
async fn response_can_be_fetched_later() {
    let (_site, control) = lone_node().await;
    start(&control, "parrot", "echo").await;
    let submit = async |method: &str, params: Value| {
        let call = json!({ "name": "parrot", "method": method, "params": params });
        control.call("agent.submit", json!({ "call": call })).await.unwrap()["handle"].clone()
    };
    let result = async |handle: Value, wait_ms: u64| {
        control
            .call("agent.result", json!({ "handle": handle, "wait_ms": wait_ms }))
            .await
    };

    let pending_handle = submit("sleep", json!({ "ms": 600_000 })).await;
    let answered_handle = submit("echo", json!([7])).await;

    assert_eq!(result(pending_handle, 0).await.unwrap(), json!({ "pending": true }));
    assert_eq!(result(answered_handle, 30_000).await.unwrap()["answer"]["value"], json!([7]));
    let error = result(json!("0000000000000000"), 0).await.unwrap_err();
    assert!(matches!(error.cause, ErrorCode::UnknownCall { .. }), "{error}");
}
