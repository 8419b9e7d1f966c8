//! Exports of metrics of many agents.

use std::collections::BTreeSet;

use covey_os::clock;
use serde_json::{Value, json};

use super::{Control, ErrorCode, eventually, expect_error, lone_node, start};

#[tokio::test]
async fn export_with_the_defaults_has_each_value_of_many_agents_once() {
    const AGENTS: usize = 40;
    let (_site, control) = lone_node().await;
    let begin_ms = clock::wall().0 / 10_000 * 10_000;
    for number in 0..AGENTS {
        start(&control, &format!("adder-{number}"), "counter").await;
    }

    let rows = eventually(&control, async || {
        let rows = export_agents(&control).await;
        let agents: BTreeSet<_> = rows.iter().map(|row| row["agent"].to_string()).collect();
        (agents.len() == AGENTS).then_some(rows)
    })
    .await;

    let mut seen = BTreeSet::new();
    for row in &rows {
        let time = row["time"].as_u64().unwrap();
        assert!((begin_ms..=clock::wall().0).contains(&time), "{row}");
        assert!(seen.insert((time, row["agent"].as_str(), row["metric"].as_str())), "{row}");
    }

    let by_the_second = json!({ "format": "csv", "subject_kind": "agent", "step_s": 1 });
    let refusal = expect_error(&control, "metrics.export", by_the_second).await;
    assert!(matches!(refusal, ErrorCode::TooManyPoints { max: 500_000, .. }), "{refusal:?}");
}

async fn export_agents(control: &Control) -> Vec<Value> {
    let request = json!({ "format": "json", "subject_kind": "agent" });
    let reply = control.call("metrics.export", request).await.unwrap();

    let export: Value = serde_json::from_str(reply["text"].as_str().unwrap()).unwrap();
    export["values"].as_array().unwrap().clone()
}
