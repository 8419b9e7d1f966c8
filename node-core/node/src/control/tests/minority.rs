//! A node whose cluster lost its majority.

use covey_core::problems::{ProblemKind, ProblemView};
use serde_json::json;

use super::{Site, builtin, eventually, join, refused, until};
use crate::control::{Control, ErrorCode};

/// A node, after the only voter of its cluster was killed.
async fn cut_off() -> (Site, Control) {
    let site = Site::new();
    let voter = site.start("otter").await;
    let left = site.start("heron").await;
    join(&left, &voter, "admin").await;
    voter.call("counter.add", json!({ "counter": "hits", "by": 7 })).await.unwrap();
    // Waits until this node has applied the voter's entries.
    let read = async || left.call("counter.get", json!({ "counter": "hits" })).await.ok();
    eventually(&left, async || read().await.filter(|read| read["found"]["value"] == "7")).await;
    voter.node.kill().await;
    (site, left)
}

/// Voters count as reachable for some seconds after they were cut off.
#[tokio::test]
async fn exclusive_agent_is_started_only_if_a_majority_answers() {
    let (_site, control) = cut_off().await;
    let mut exclusive = builtin("new", "echo");
    exclusive["spec"]["class"] = json!("exclusive");

    let refusal = refused(&control, "agent.start", exclusive).await;

    assert!(matches!(refusal, ErrorCode::NoLeader | ErrorCode::NoQuorum { .. }), "{refusal:?}");
    assert_eq!(control.call("agent.list", json!({})).await.unwrap(), json!([]));
    control.call("agent.start", builtin("new", "echo")).await.unwrap();
}

/// The last known cluster state stays readable, and writes resume after a recovery.
#[tokio::test]
async fn without_a_majority_only_stale_reads_are_answered() {
    let (_site, control) = cut_off().await;
    let lacks = |problem: &ProblemView| problem.kind == ProblemKind::NoQuorum;
    until(&control, |views| views.status.problems.iter().any(lacks)).await;
    let read = async |stale: bool| {
        let asked = json!({ "counter": "hits", "stale": stale });
        control.call("counter.get", asked).await.map_err(|refusal| refusal.cause)
    };

    let none = ErrorCode::NoQuorum { have: 0, need: 1 };
    assert_eq!(read(false).await, Err(none.clone()));
    assert_eq!(refused(&control, "variable.remove", json!({ "variable": "mode" })).await, none);
    assert_eq!(read(true).await.unwrap()["found"]["value"], "7");

    let preview = control.call("coordination.recovery", json!({})).await.unwrap();
    let recovered = control.call("coordination.recover", json!({})).await.unwrap();
    assert_eq!(recovered["revision"], preview["revision"]);
    assert_eq!(eventually(&control, async || read(false).await.ok()).await["found"]["value"], "7");
}
