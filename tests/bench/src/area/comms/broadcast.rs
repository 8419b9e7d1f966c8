//! Broadcast to a thousand agents on three nodes, until the last outcome is known.

use std::time::{Duration, Instant};

use bytes::Bytes;
use covey_node::{NodeHandle, rpc::RpcCall};
use covey_node_logic::Command;
use covey_types::{
    Name, NodeId,
    agent::{AgentSpec, Builtin, Runtime},
};
use futures::future::try_join_all;

use super::super::RUNS;
use crate::{
    error::BenchError,
    wait::{STEP_TIMEOUT, until},
    worker::name,
};

const AGENTS: usize = 1_000;
/// Bytes of the body, a JSON string.
const BODY_BYTES: usize = 1_024;

/// Duration of each measured run, in milliseconds.
pub(super) async fn durations_ms(
    node: &NodeHandle,
    nodes: [Option<NodeId>; 3],
) -> Result<Vec<f64>, BenchError> {
    let names: Vec<Name> = (0..AGENTS)
        .map(|number| name("many", number))
        .collect::<Result<_, _>>()?;
    let pins = nodes.iter().cycle();
    let starts = names.iter().zip(pins).map(|(name, pin)| {
        let runtime = Runtime::Builtin { agent: Builtin::Echo };
        let spec = Box::new(AgentSpec::new(name.clone(), runtime));
        node.command(node.id(), Command::StartAgent { spec, pin: *pin, replace: false })
    });
    try_join_all(starts).await?;
    let body = Bytes::from(format!("{:?}", "x".repeat(BODY_BYTES - 2)));
    let calls = || {
        let call = |name: &Name| RpcCall::new(name.clone(), "echo", body.clone(), STEP_TIMEOUT);
        names.iter().map(call).collect::<Vec<_>>()
    };
    let messages = node.messages();
    until("all answer", STEP_TIMEOUT, async || {
        let failures = messages
            .call_all(calls())
            .await
            .into_iter()
            .filter(Result::is_err)
            .count();
        if failures == 0 {
            Ok(())
        } else {
            Err(format!("{failures} agents do not answer"))
        }
    })
    .await?;
    let mut times = Vec::new();
    for run in 0..=RUNS {
        let calls = calls();
        let started_at = Instant::now();
        let outcomes = messages.call_all(calls).await;
        let duration = started_at.elapsed();
        outcomes.into_iter().collect::<Result<Vec<_>, _>>()?;
        times.extend((run > 0).then_some(duration.as_secs_f64() * 1e3));
        // Lets the effects of one run end before the next.
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    Ok(times)
}
