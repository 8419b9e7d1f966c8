//! Agent calls, local and remote.
//!
//! The caller is a node inside the benchmark; the remote node is a separate process. Bodies are
//! JSON strings of 64 bytes.

mod broadcast;
mod isolation;

use std::time::{Duration, Instant};

use bytes::Bytes;
use covey_node::{NodeHandle, rpc::RpcCall};
use covey_node_logic::Command;
use covey_types::{
    Name, NodeId,
    agent::{AgentSpec, Builtin, Runtime},
};

use super::{RUNS, consensus::refused_error, registry::await_convergence};
use crate::{
    error::BenchError,
    figure::{Report, median},
    machine::float,
    node::{Node, NodeNetwork},
    site::{Discovery, Site},
    wait::{STEP_TIMEOUT, until},
    worker::{embed, name},
};

/// Length of a run.
const RUN_DURATION: Duration = Duration::from_secs(2);
/// Sequential calls per latency measurement.
const LATENCY_CALLS: usize = 2_000;
/// Concurrent callers of a remote agent, and of a local agent.
const REMOTE_CALLERS: usize = 64;
const LOCAL_CALLERS: usize = 8;
/// Parameters of a call that sleeps for 100 ms.
const SLEEP_PARAMS: &str = r#"{"ms":100}"#;

pub(super) async fn measure(report: &mut Report) -> Result<(), BenchError> {
    let site = Site::new()?;
    let node = embed(site.data("caller", Discovery::Keyed)?).await?;
    let mut remote_node = Node::new(&site, "other", Discovery::Keyed, NodeNetwork::Here)?;
    remote_node.start().await?;
    await_convergence(&node, 2).await?;
    let remote_id = remote_node.id().parse().ok();
    for (number, pin) in [(0, remote_id), (1, Some(node.id())), (2, Some(node.id()))] {
        start_echo(&node, name("echo", number)?, pin).await?;
    }
    let body = Bytes::from(format!("{:?}", "x".repeat(62)));
    let call = |number, method: &str, params| {
        let name = name("echo", number)?;
        Ok::<_, BenchError>(RpcCall::new(name, method, params, Duration::from_secs(10)))
    };
    let remote_call = call(0, "echo", body.clone())?;
    let local_call = call(1, "echo", body)?;
    let slow_call = call(2, "sleep", Bytes::from_static(SLEEP_PARAMS.as_bytes()))?;

    let rates = call_rates(&node, &remote_call, REMOTE_CALLERS).await?;
    report.median("remote_rate_64", "1/s", &rates);
    let mut medians = Vec::new();
    for run in 0..=RUNS {
        let median = median_round_trip_us(&node, &remote_call).await?;
        medians.extend((run > 0).then_some(median));
    }
    report.median("remote_p50_1", "µs", &medians);
    let local_rates = call_rates(&node, &local_call, LOCAL_CALLERS).await?;
    report.median("local_rate", "1/s", &local_rates);
    report.median(
        "beside_slow",
        "ratio",
        &isolation::ratios(&node, &local_call, &slow_call).await?,
    );
    let mut third_node = Node::new(&site, "third", Discovery::Keyed, NodeNetwork::Here)?;
    third_node.start().await?;
    await_convergence(&node, 3).await?;
    let nodes = [Some(node.id()), remote_id, third_node.id().parse().ok()];
    report.median("broadcast_1k", "ms", &broadcast::durations_ms(&node, nodes).await?);
    node.kill().await;
    Ok(())
}

/// Starts an echo agent and waits for its answer; `pin` selects the node.
async fn start_echo(node: &NodeHandle, name: Name, pin: Option<NodeId>) -> Result<(), BenchError> {
    let spec = AgentSpec::new(name.clone(), Runtime::Builtin { agent: Builtin::Echo });
    let start = Command::StartAgent { spec: Box::new(spec), pin, replace: false };
    node.command(node.id(), start).await?;
    until(format!("{name} answers"), STEP_TIMEOUT, async || {
        let name = name.clone();
        let params = Bytes::from_static(b"null");
        let call = RpcCall::new(name, "echo", params, Duration::from_secs(5));
        let reply = node.call(call).await.map_err(|error| error.to_string())?;
        let is_placed = pin.is_none_or(|pin| pin == reply.node);
        if is_placed {
            Ok(())
        } else {
            Err("the agent answers from another node".to_owned())
        }
    })
    .await
}

async fn call_rates(
    node: &NodeHandle,
    call: &RpcCall,
    callers: usize,
) -> Result<Vec<f64>, BenchError> {
    let mut rates = Vec::new();
    for run in 0..=RUNS {
        let rate = call_rate(node, call, callers).await?;
        rates.extend((run > 0).then_some(rate));
    }
    Ok(rates)
}

/// Returns the calls per second of `callers` concurrent callers. Each caller has its own copy of
/// the request, and waits for the response before the next call.
async fn call_rate(node: &NodeHandle, call: &RpcCall, callers: usize) -> Result<f64, BenchError> {
    let started_at = Instant::now();
    let requests: Vec<RpcCall> = (0..callers).map(|_| deep_copy(call)).collect::<Result<_, _>>()?;
    let callers: Vec<_> = requests
        .into_iter()
        .map(|call| {
            let node = node.clone();
            tokio::spawn(async move {
                let mut responses = 0_u32;
                while started_at.elapsed() < RUN_DURATION {
                    node.call(call.clone()).await?;
                    responses += 1;
                }
                Ok::<_, BenchError>(responses)
            })
        })
        .collect();
    let mut responses = 0;
    for caller in callers {
        let caller_ended = |_| BenchError::Ended { node: "a caller".to_owned() };
        responses += caller.await.map_err(caller_ended)??;
    }
    Ok(float(responses) / started_at.elapsed().as_secs_f64())
}

/// Copies a request into separate memory, without shared reference counts.
fn deep_copy(call: &RpcCall) -> Result<RpcCall, BenchError> {
    let name = Name::new(call.name.as_str()).map_err(|error| refused_error("a name", &error))?;
    Ok(RpcCall::new(name, &*call.method, Bytes::copy_from_slice(&call.params), call.timeout))
}

/// Median latency of sequential calls, in microseconds.
async fn median_round_trip_us(node: &NodeHandle, call: &RpcCall) -> Result<f64, BenchError> {
    let mut times = Vec::new();
    for _ in 0..LATENCY_CALLS {
        let started_at = Instant::now();
        node.call(call.clone()).await?;
        times.push(started_at.elapsed().as_secs_f64() * 1e6);
    }
    Ok(median(times))
}
