//! Agent calls, local and remote.
//!
//! The caller is a node inside the benchmark; the remote node is a separate process. Bodies are
//! JSON
//! strings of 64 bytes.

mod broadcast;
mod isolation;

use std::time::{Duration, Instant};

use bytes::Bytes;
use covey_core::Command;
use covey_node::{NodeHandle, rpc::RpcCall};
use covey_types::{
    Name, NodeId,
    agent::{AgentSpec, Builtin, Runtime},
};

use super::{RUNS, consensus::refused, registry::together};
use crate::{
    error::BenchError,
    figure::{Report, median},
    machine::float,
    node::{Node, Place},
    site::{Discovery, Site},
    wait::{PATIENCE, until},
    worker::{embed, name},
};

/// Length of a run.
const RUN: Duration = Duration::from_secs(2);
/// Sequential calls per latency measurement.
const TIMED: usize = 2_000;
/// Concurrent callers of a remote agent, and of a local agent.
const REMOTE_CALLERS: usize = 64;
const LOCAL_CALLERS: usize = 8;
/// Parameters of a call that sleeps for 100 ms.
const SLEEP: &str = r#"{"ms":100}"#;

pub(super) async fn measure(report: &mut Report) -> Result<(), BenchError> {
    let site = Site::new()?;
    let node = embed(site.data("caller", Discovery::Keyed)?).await?;
    let mut other = Node::new(&site, "other", Discovery::Keyed, Place::Here)?;
    other.start().await?;
    together(&node, 2).await?;
    let there = other.id().parse().ok();
    for (number, place) in [(0, there), (1, Some(node.id())), (2, Some(node.id()))] {
        echo(&node, name("echo", number)?, place).await?;
    }
    let body = Bytes::from(format!("{:?}", "x".repeat(62)));
    let call = |number, method: &str, params| {
        let name = name("echo", number)?;
        Ok::<_, BenchError>(RpcCall::new(name, method, params, Duration::from_secs(10)))
    };
    let far = call(0, "echo", body.clone())?;
    let near = call(1, "echo", body)?;
    let slow = call(2, "sleep", Bytes::from_static(SLEEP.as_bytes()))?;

    let rates = rates(&node, &far, REMOTE_CALLERS).await?;
    report.median("remote_rate_64", "1/s", &rates);
    let mut medians = Vec::new();
    for run in 0..=RUNS {
        let median = round_trip(&node, &far).await?;
        medians.extend((run > 0).then_some(median));
    }
    report.median("remote_p50_1", "µs", &medians);
    let local = self::rates(&node, &near, LOCAL_CALLERS).await?;
    report.median("local_rate", "1/s", &local);
    report.median("beside_slow", "ratio", &isolation::ratios(&node, &near, &slow).await?);
    let mut third = Node::new(&site, "third", Discovery::Keyed, Place::Here)?;
    third.start().await?;
    together(&node, 3).await?;
    let nodes = [Some(node.id()), there, third.id().parse().ok()];
    report.median("broadcast_1k", "ms", &broadcast::times(&node, nodes).await?);
    node.kill().await;
    Ok(())
}

/// Starts an echo agent and waits for its answer; `pin` selects the node.
async fn echo(node: &NodeHandle, name: Name, pin: Option<NodeId>) -> Result<(), BenchError> {
    let spec = AgentSpec::new(name.clone(), Runtime::Builtin { agent: Builtin::Echo });
    let start = Command::StartAgent { spec: Box::new(spec), pin, replace: false };
    node.command(node.id(), start).await?;
    until(format!("{name} answers"), PATIENCE, async || {
        let name = name.clone();
        let params = Bytes::from_static(b"null");
        let call = RpcCall::new(name, "echo", params, Duration::from_secs(5));
        let reply = node.call(call).await.map_err(|error| error.to_string())?;
        let placed = pin.is_none_or(|pin| pin == reply.node);
        if placed { Ok(()) } else { Err("it answers from elsewhere".to_owned()) }
    })
    .await
}

async fn rates(node: &NodeHandle, call: &RpcCall, callers: usize) -> Result<Vec<f64>, BenchError> {
    let mut rates = Vec::new();
    for run in 0..=RUNS {
        let rate = rate(node, call, callers).await?;
        rates.extend((run > 0).then_some(rate));
    }
    Ok(rates)
}

/// Calls per second of `callers` concurrent callers; each waits for its answer before the next
/// call, and has a separate request.
async fn rate(node: &NodeHandle, call: &RpcCall, callers: usize) -> Result<f64, BenchError> {
    let begun = Instant::now();
    let requests: Vec<RpcCall> = (0..callers).map(|_| own(call)).collect::<Result<_, _>>()?;
    let callers: Vec<_> = requests
        .into_iter()
        .map(|call| {
            let node = node.clone();
            tokio::spawn(async move {
                let mut answered = 0_u32;
                while begun.elapsed() < RUN {
                    node.call(call.clone()).await?;
                    answered += 1;
                }
                Ok::<_, BenchError>(answered)
            })
        })
        .collect();
    let mut answered = 0;
    for caller in callers {
        let ended = |_| BenchError::Ended { node: "a caller".to_owned() };
        answered += caller.await.map_err(ended)??;
    }
    Ok(float(answered) / begun.elapsed().as_secs_f64())
}

/// Copies a request into separate memory, without shared reference counts.
fn own(call: &RpcCall) -> Result<RpcCall, BenchError> {
    let name = Name::new(call.name.as_str()).map_err(|error| refused("a name", &error))?;
    Ok(RpcCall::new(name, &*call.method, Bytes::copy_from_slice(&call.params), call.timeout))
}

/// Median latency of sequential calls, in microseconds.
async fn round_trip(node: &NodeHandle, call: &RpcCall) -> Result<f64, BenchError> {
    let mut times = Vec::new();
    for _ in 0..TIMED {
        let begun = Instant::now();
        node.call(call.clone()).await?;
        times.push(begun.elapsed().as_secs_f64() * 1e6);
    }
    Ok(median(times))
}
