//! A node whose cluster lost its majority.

use covey_node_logic::problems::{ProblemKind, ProblemView};
use serde_json::json;

use super::{Site, builtin, eventually, expect_error, join, until};
use crate::control::{Control, ErrorCode};

/// Returns the remaining node of a two-node cluster whose only voter was killed.
async fn node_without_quorum() -> (Site, Control) {
    let site = Site::new();
    let voter = site.start("otter").await;
    let survivor = site.start("heron").await;
    join(&survivor, &voter, "admin").await;
    voter
        .call("counter.add", json!({ "counter": "hits", "by": 7 }))
        .await
        .unwrap();
    // Waits until this node has applied the voter's entries.
    let read = async || survivor.call("counter.get", json!({ "counter": "hits" })).await.ok();
    eventually(&survivor, async || read().await.filter(|read| read["found"]["value"] == "7")).await;
    voter.node.kill().await;
    (site, survivor)
}

/// Voters count as reachable for some seconds after they were cut off.
#[tokio::test]
async fn exclusive_agent_is_started_only_if_a_majority_answers() {
    let (_site, control) = Box::pin(node_without_quorum()).await;
    let mut exclusive = builtin("new", "echo");
    exclusive["spec"]["class"] = json!("exclusive");

    let refusal = expect_error(&control, "agent.start", exclusive).await;

    assert!(matches!(refusal, ErrorCode::NoLeader | ErrorCode::NoQuorum { .. }), "{refusal:?}");
    assert_eq!(control.call("agent.list", json!({})).await.unwrap(), json!([]));
    control.call("agent.start", builtin("new", "echo")).await.unwrap();
}

/// The last known cluster state stays readable, and writes resume after a recovery.
#[tokio::test]
async fn without_a_majority_only_stale_reads_are_answered() {
    let (_site, control) = Box::pin(node_without_quorum()).await;
    let is_no_quorum = |problem: &ProblemView| problem.kind == ProblemKind::NoQuorum;
    until(&control, |views| views.status.all_problems().any(is_no_quorum)).await;
    let read = async |stale: bool| {
        let arguments = json!({ "counter": "hits", "stale": stale });
        control
            .call("counter.get", arguments)
            .await
            .map_err(|refusal| refusal.cause)
    };

    let no_quorum = ErrorCode::NoQuorum { have: 0, need: 1 };
    assert_eq!(read(false).await, Err(no_quorum.clone()));
    let refusal = control
        .call("variable.remove", json!({ "variable": "mode" }))
        .await
        .unwrap_err();
    assert_eq!(refusal.cause, no_quorum);
    assert!(refusal.why.ends_with("Missing: otter."), "{refusal:?}");
    assert_eq!(read(true).await.unwrap()["found"]["value"], "7");

    let preview = control.call("coordination.recovery", json!({})).await.unwrap();
    let recovery = control.call("coordination.recover", json!({})).await.unwrap();
    assert_eq!(recovery["revision"], preview["revision"]);
    assert_eq!(eventually(&control, async || read(false).await.ok()).await["found"]["value"], "7");
}
