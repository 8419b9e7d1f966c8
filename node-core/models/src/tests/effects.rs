//! Effects of each command, observed through other commands.

use std::cell::RefCell;

use covey_harness::{Person, start};
use covey_node::control::ErrorCode;
use serde_json::json;

use super::lone_node;
use crate::commands::COMMANDS;

#[tokio::test]
async fn every_command_has_its_documented_effect() {
    let (_site, control) = lone_node().await;
    let executed = RefCell::default();
    let person = Person::new(control, &executed).await;

    tools(&person).await;
    models(&person).await;
    assistants(&person).await;
    model_keys(&person).await;

    person.assert_executed(COMMANDS);
}

async fn tools(person: &Person<'_>) {
    start(&person.control, "adder", "counter").await;
    let tools = person.run("agent.tools", json!({ "name": "adder" })).await;
    assert_eq!(tools, json!([]), "it is not an MCP server");
}

/// Tests the model commands on a cluster without any model.
async fn models(person: &Person<'_>) {
    assert_eq!(person.run("model.list", json!({})).await["models"], json!([]));
    let refusal = person
        .expect_error("model.chat", json!({ "model": "llama", "messages": [] }))
        .await;
    let ErrorCode::Unavailable { reason } = refusal else {
        panic!("{refusal:?}")
    };
    assert!(reason.contains("`llama`"), "{reason}");
}

/// Tests the commands for the keys of assistants.
async fn assistants(person: &Person<'_>) {
    let name = || json!({ "name": "editor" });
    let empty = json!({ "name": "editor", "scope": {} });
    let refusal = person.expect_error("assistant.add_key", empty).await;
    assert!(matches!(refusal, ErrorCode::BadArguments { .. }), "{refusal:?}");
    let request = json!({ "name": "editor", "scope": { "covey": "read" } });
    let first_key = person.run("assistant.add_key", request).await;
    assert_ne!(person.run("assistant.replace_key", name()).await, first_key);
    assert_eq!(person.run("assistant.keys", json!({})).await[0]["scope"]["covey"], "read");
    person.run("assistant.revoke_key", name()).await;
    assert_eq!(person.run("assistant.keys", json!({})).await, json!([]));
}

async fn model_keys(person: &Person<'_>) {
    let phone = || json!({ "name": "phone" });
    let secret = person.run("model.add_key", phone()).await["key"].take();
    let keys = person.run("model.keys", json!({})).await;
    assert_eq!(keys[0]["account"], format!("owner/{}", person.control.node().id()));
    assert_eq!(keys[0]["status"], "active");
    assert!(!keys.to_string().contains(secret.as_str().unwrap()));
    for refused in [phone(), json!({ "name": "thief", "account": "escrow" })] {
        let refusal = person.expect_error("model.add_key", refused).await;
        assert!(matches!(refusal, ErrorCode::BadArguments { .. }), "{refusal:?}");
    }

    let budget = json!({ "tokens": 0, "period": "month" });
    person
        .run("model.set_budget", json!({ "name": "phone", "budget": budget }))
        .await;
    assert_eq!(person.run("model.keys", json!({})).await[0]["status"], "used_up");

    person.run("model.revoke_key", phone()).await;
    assert_eq!(person.run("model.keys", json!({})).await, json!([]));
}
