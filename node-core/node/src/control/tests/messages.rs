//! Broadcasts, topics, and responses that are fetched later.

use serde_json::{Value, json};

use super::{alone, refused, start};
use crate::control::{ErrorCode, message::CallAgent};

#[tokio::test]
async fn methods_of_nodes_are_refused() {
    let (_site, control) = alone().await;
    let call = json!({ "name": "adder", "method": "topic.message" });
    let task = json!({ "capabilities": ["add"], "method": "session.vote" });

    for (command, asked) in [
        ("agent.call", call.clone()),
        ("agent.notify", call.clone()),
        ("agent.submit", json!({ "call": call })),
        ("agent.broadcast", json!({ "names": ["adder"], "method": "covey/restore" })),
        ("task.submit", json!({ "tasks": [task] })),
    ] {
        let refusal = control.call(command, asked).await.unwrap_err();
        assert!(refusal.why.contains("only nodes send"), "{command}: {refusal}");
    }
}

/// An agent could otherwise run programs on every node.
#[tokio::test]
async fn task_runs_no_command() {
    let (_site, control) = alone().await;
    let task = json!({ "capabilities": ["covey-run"], "method": "run" });

    let refusal = refused(&control, "task.submit", json!({ "tasks": [task] })).await;

    let ErrorCode::BadArguments { reason } = refusal else { panic!("{refusal:?}") };
    assert!(reason.contains("job.run"), "{reason}");
}

#[tokio::test]
async fn absent_parameters_are_sent_as_empty() {
    let (_site, control) = alone().await;

    let params = [json!({}), json!({ "params": null }), json!({ "params": {} })].map(|asked| {
        let mut asked = asked;
        asked["name"] = json!("adder");
        asked["method"] = json!("x");
        let asked: CallAgent = serde_json::from_value(asked).unwrap();
        asked.into_rpc_call(&control.caller).unwrap().params
    });

    assert_eq!(params, [&b""[..], b"", b"{}"]);
}

#[tokio::test]
async fn each_of_many_agents_has_an_outcome_of_its_own() {
    let (_site, control) = alone().await;
    start(&control, "adder", "counter").await;
    start(&control, "parrot", "echo").await;
    let asked = json!({ "names": ["parrot", "adder", "adder"], "method": "get" });

    let outcomes = control.call("agent.broadcast", asked).await.unwrap();

    let outcomes = outcomes.as_array().unwrap();
    assert_eq!(outcomes.len(), 2, "each once");
    let adder = (&outcomes[0]["name"], &outcomes[0]["answer"]["value"]);
    assert_eq!(adder, (&json!("adder"), &json!(0)));
    let parrot = (&outcomes[1]["name"], &outcomes[1]["error"]["code"]);
    assert_eq!(parrot, (&json!("parrot"), &json!("agent_error")));
}

#[tokio::test]
async fn recipients_are_selected_by_name_or_capability() {
    let (_site, control) = alone().await;

    for extra in [json!({}), json!({ "names": ["a"], "capabilities": ["b"] })] {
        let mut asked = extra;
        asked["method"] = json!("add");
        let refusal = refused(&control, "agent.broadcast", asked).await;
        assert!(matches!(refusal, ErrorCode::BadArguments { .. }), "{refusal:?}");
    }
}

#[tokio::test]
async fn too_many_recipients_are_refused() {
    let (_site, control) = alone().await;
    let names: Vec<_> = (0..=10_000).map(|number| format!("a{number}")).collect();

    let asked = json!({ "names": names, "method": "add" });
    let refusal = refused(&control, "agent.broadcast", asked).await;

    assert!(matches!(refusal, ErrorCode::TooManyRequests { .. }), "{refusal:?}");
}

/// An open breaker keeps the publication from `late`. The node itself receives no messages.
#[tokio::test]
async fn failed_deliveries_of_a_publication_are_reported() {
    let (_site, control) = alone().await;
    let ask = async |command, arguments| control.call(command, arguments).await.unwrap();
    for name in ["adder", "late"] {
        start(&control, name, "echo").await;
        ask("topic.subscribe", json!({ "topic": "news", "agent": name })).await;
    }
    ask("group.join", json!({ "group": "topic/news" })).await;
    let fragile = json!({ "key": "breakers.failures", "value": "1" });
    ask("setting.change", json!({ "changes": [fragile] })).await;
    let sleep = json!({ "ms": 600_000 });
    let late = json!({ "name": "late", "method": "sleep", "params": sleep, "timeout_ms": 20 });
    assert_eq!(refused(&control, "agent.call", late).await, ErrorCode::NoAnswer);

    let published = ask("topic.publish", json!({ "topic": "news", "body": 1 })).await;

    assert_eq!(published["delivered"], 1);
    let failed: &Value = &published["failed"];
    assert_eq!((failed.as_array().unwrap().len(), &failed[0]["name"]), (1, &json!("late")));
}

#[tokio::test]
async fn topic_with_a_namespace_is_refused() {
    let (_site, control) = alone().await;

    let asked = json!({ "topic": "a/b", "agent": "adder" });
    let refusal = refused(&control, "topic.subscribe", asked).await;

    assert!(matches!(refusal, ErrorCode::BadValue { .. }), "{refusal:?}");
}

#[tokio::test]
async fn response_can_be_fetched_later() {
    let (_site, control) = alone().await;
    start(&control, "parrot", "echo").await;
    let submit = async |method: &str, params: Value| {
        let call = json!({ "name": "parrot", "method": method, "params": params });
        control.call("agent.submit", json!({ "call": call })).await.unwrap()["handle"].clone()
    };
    let result = async |handle: Value, wait_ms: u64| {
        control.call("agent.result", json!({ "handle": handle, "wait_ms": wait_ms })).await
    };

    let asleep = submit("sleep", json!({ "ms": 600_000 })).await;
    let awake = submit("echo", json!([7])).await;

    assert_eq!(result(asleep, 0).await.unwrap(), json!({ "pending": true }));
    assert_eq!(result(awake, 30_000).await.unwrap()["answer"]["value"], json!([7]));
    let unknown = result(json!("0000000000000000"), 0).await.unwrap_err();
    assert!(matches!(unknown.cause, ErrorCode::UnknownCall { .. }), "{unknown}");
}
