//! Good and broken updates of a service while clients send a hundred requests a second.

use std::time::Duration;

use serde_json::{Value, json};

use super::{
    super::{RUNS, supervision::await_convergence},
    client::Target,
    loss::send_requests,
    new_node, start_service,
};
use crate::{
    error::BenchError,
    figure::Report,
    machine::{float, ms},
    node::Node,
    site::Site,
    wait::until,
};

/// Rounds of requests per update. Three rounds of three seconds cover the trial of the new instance,
/// and the end of the former one.
const ROUNDS: usize = 3;

pub(super) async fn measure(report: &mut Report) -> Result<(), BenchError> {
    let site = Site::new()?;
    let mut nodes = [new_node(&site, "gate")?, new_node(&site, "host")?];
    for node in &mut nodes {
        node.start().await?;
    }
    await_convergence(&nodes).await?;
    let [gateway, host_node] = &nodes;
    let target = start_service(gateway, host_node, "site", 1, None).await?;
    let first = gateway.ask("agent.spec", &json!({ "name": "site" })).await?;
    let mut failure_counts = Vec::new();
    let mut waits = Vec::new();
    for run in 0..=RUNS {
        let good = with(&first, "/runtime/env", json!({ "RUN": run.to_string() }));
        let broken = with(&first, "/runtime/command", json!(["false"]));
        let (good_count, good_wait) = update(gateway, &target, good, "current").await?;
        let (broken_count, broken_wait) = update(gateway, &target, broken, "failed").await?;
        if run > 0 {
            failure_counts.push(float(good_count + broken_count));
            waits.push(ms(good_wait.max(broken_wait)));
        }
    }
    report.median("update_failed", "count", &failure_counts);
    report.median("update_wait", "ms", &waits);
    Ok(())
}

/// Returns `spec` with `value` at the JSON pointer `pointer`.
fn with(spec: &Value, pointer: &str, value: Value) -> Value {
    let mut spec = spec.clone();
    if let Some(field) = spec.pointer_mut(pointer) {
        *field = value;
    }
    spec
}

/// Sends requests until an update has reached the state `outcome`. Returns the number of failed
/// requests, and the longest time to a response.
async fn update(
    gateway: &Node,
    target: &Target,
    spec: Value,
    outcome: &str,
) -> Result<(usize, Duration), BenchError> {
    gateway.ask("agent.update", &json!({ "spec": spec })).await?;
    let (mut failure_count, mut longest_wait) = (0, Duration::ZERO);
    for _ in 0..ROUNDS {
        let (count, wait) = send_requests(target.clone()).await;
        failure_count += count;
        longest_wait = longest_wait.max(wait);
    }
    // Waits only briefly, because the requests must have covered the whole update.
    let check = async || {
        let name = json!({ "name": "site" });
        let history = gateway
            .ask("agent.history", &name)
            .await
            .map_err(|error| error.to_string())?;
        let state = history.pointer("/0/state/kind").and_then(Value::as_str);
        if state == Some(outcome) {
            Ok(())
        } else {
            Err(history.to_string())
        }
    };
    until(format!("the update is {outcome}"), Duration::from_secs(1), check).await?;
    Ok((failure_count, longest_wait))
}
