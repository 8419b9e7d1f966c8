//! The border between the node and this extension.

use covey_harness::{Site, TEST_TIMEOUT, exchange, open, start, until};
use covey_node::control::Control;
use covey_node_logic::{Command, problems::ProblemKind};
use serde_json::json;
use tokio::time::timeout;

use super::lone_node;
use crate::mcp::{McpScope, faults};

#[tokio::test]
async fn models_are_served_only_with_the_extension() {
    let (_site, control) = lone_node().await;
    let bare_site = Site::with(&[]);
    let bare_control = bare_site.start("heron").await;

    let (status, list) = get(&control, "/v1/models", "").await;
    let (bare_status, refusal) = get(&bare_control, "/v1/models", "").await;

    assert_eq!((status, bare_status), (200, 501));
    assert!(list.contains(r#""data":[]"#), "{list}");
    assert!(refusal.contains("without language models"), "{refusal}");
}

#[tokio::test]
async fn routes_refuse_foreign_pages_and_clients_without_a_key() {
    let (_site, control) = lone_node().await;
    let scope: McpScope = serde_json::from_value(json!({ "covey": "read" })).unwrap();
    let scope = scope.to_query_value();

    for path in ["/mcp", &format!("/api/mcp?client=editor&scope={scope}")] {
        assert_eq!(get(&control, path, "Origin: http://example.org\r\n").await.0, 403, "{path}");
        assert_eq!(get(&control, path, "").await.0, 401, "{path}");
    }
}

#[tokio::test]
async fn follower_of_an_mcp_server_restarts_after_a_panic() {
    let (_site, control) = lone_node().await;
    // The label matches no node on purpose, because the node of this test cannot run programs.
    let spec = json!({
        "name": faults::AGENT,
        "placement": { "labels": { "room": "none" } },
        "runtime": { "kind": "program", "command": ["sleep", "600"], "stdio": "mcp" },
    });
    let spec = serde_json::from_value(spec).unwrap();

    let command = Command::StartAgent { spec, pin: None, replace: false };
    control.node().command(control.node().id(), command).await.unwrap();
    // The node searches for servers when a name changes.
    start(&control, "bystander", "echo").await;

    until(&control, |views| {
        views.status.problems.iter().any(|problem| {
            problem.kind == ProblemKind::InternalError
                && format!("{problem:?}").contains("MCP server")
        })
    })
    .await;
    timeout(TEST_TIMEOUT, faults::RESTARTED.notified()).await.unwrap();
}

/// Sends a request with further `headers`, and returns the status and the whole response.
async fn get(control: &Control, path: &str, headers: &str) -> (u16, String) {
    let head = format!("GET {path} HTTP/1.1\r\nHost: localhost\r\n{headers}");
    exchange(&open(control).await, &head, "").await
}
