//! Migration of an agent with its state, as observed by a caller that calls continuously.

use std::time::{Duration, Instant};

use bytes::Bytes;
use covey_node::{NodeHandle, rpc::RpcCall};
use covey_node_logic::Command;
use covey_types::{
    Name, NodeId,
    agent::{AgentSpec, Builtin, Handoff, Runtime},
};

use super::super::registry;
use crate::{
    error::BenchError,
    figure::Report,
    machine::ms,
    node::{Node, NodeNetwork},
    site::{Discovery, Site},
    wait::STEP_TIMEOUT,
    worker::{embed, name},
};

/// Measured migrations, and warm-up migrations before.
const MOVES: usize = 100;
const WARM_UP: usize = 5;
/// Time for which the caller continues after the first answer from the target.
const TRAILING_CALL_TIME: Duration = Duration::from_millis(100);
/// Timeout of a call that waits for the state transfer.
const CALL_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) async fn measure(report: &mut Report) -> Result<(), BenchError> {
    let site = Site::new()?;
    let node = embed(site.data("caller", Discovery::Keyed)?).await?;
    let mut hosts = Vec::new();
    for name in ["one", "two"] {
        let mut host = Node::new(&site, name, Discovery::Keyed, NodeNetwork::Here)?;
        host.start().await?;
        hosts.push(host);
    }
    registry::await_convergence(&node, 3).await?;
    let ids: Vec<NodeId> = hosts.iter().filter_map(|host| host.id().parse().ok()).collect();
    let counter = name("counter", 0)?;
    start(&node, &counter, ids.first().copied()).await?;

    let mut caller = Caller { node: &node, counter: counter.clone(), count: 0 };
    caller.until_answered_by(ids.first().copied()).await?;
    let mut gaps = Vec::new();
    for (turn, to) in ids.iter().cycle().skip(1).take(WARM_UP + MOVES).enumerate() {
        let command = Command::MoveAgent { name: counter.clone(), to: Some(*to) };
        node.command(node.id(), command).await?;
        let gap = caller.until_answered_by(Some(*to)).await?;
        gaps.extend((turn >= WARM_UP).then(|| ms(gap)));
    }
    report.median("handoff_pause_p50", "ms", &gaps);
    report.quantile("handoff_pause_p99", "ms", &gaps, 99);
    node.kill().await;
    Ok(())
}

async fn start(node: &NodeHandle, name: &Name, pin: Option<NodeId>) -> Result<(), BenchError> {
    let spec = AgentSpec::new(name.clone(), Runtime::Builtin { agent: Builtin::Counter });
    let handoff = Handoff::STATE;
    let spec = Box::new(AgentSpec { handoff, ..spec });
    node.command(node.id(), Command::StartAgent { spec, pin, replace: false })
        .await?;
    Ok(())
}

/// Caller that increments a counter and checks the answers.
struct Caller<'a> {
    node: &'a NodeHandle,
    counter: Name,
    count: u64,
}

impl Caller<'_> {
    /// Calls continuously until `host` has answered for `TRAILING_CALL_TIME`. Returns the longest
    /// time without a response. A lost or repeated increment is an error.
    async fn until_answered_by(&mut self, host: Option<NodeId>) -> Result<Duration, BenchError> {
        let started_at = Instant::now();
        let mut longest_gap = Duration::ZERO;
        let mut last_reply_at = started_at;
        let mut moved_at = None;
        loop {
            let params = Bytes::from_static(br#"{"by":1}"#);
            let answer = self
                .node
                .call(RpcCall::new(self.counter.clone(), "add", params, CALL_TIMEOUT))
                .await;
            let now = Instant::now();
            if let Ok(reply) = answer {
                self.count += 1;
                let count = std::str::from_utf8(&reply.value)
                    .ok()
                    .and_then(|text| text.parse().ok());
                if count != Some(self.count) {
                    let answer = format!("{:?} instead of {}", reply.value, self.count);
                    return Err(BenchError::Refused { command: "add".to_owned(), answer });
                }
                longest_gap = longest_gap.max(now - last_reply_at);
                last_reply_at = now;
                if host == Some(reply.node) {
                    moved_at = moved_at.or(Some(now));
                }
            } else if self.count > 0 {
                let answer = format!("{answer:?}");
                return Err(BenchError::Refused { command: "add".to_owned(), answer });
            }
            if moved_at.is_some_and(|moved_at| now - moved_at > TRAILING_CALL_TIME) {
                return Ok(longest_gap);
            }
            if now - started_at > STEP_TIMEOUT {
                let what = "it moves".to_owned();
                let state = format!("{} answers", self.count);
                return Err(BenchError::TimedOut { what, within: STEP_TIMEOUT, state });
            }
        }
    }
}
