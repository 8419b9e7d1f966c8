//! Thousands of builtin agents: start rate, and fail-over after the loss of a node.
//!
//! Three nodes: one inside the benchmark, which starts the agents and observes, and two workers,
//! one of
//! which is killed. An agent has recovered when the first node reports it as running, its name when
//! both survivors resolve it to another node.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use covey_core::{Command, node::AgentView};
use covey_node::NodeHandle;
use covey_types::{
    Name, NodeId,
    agent::{AgentPhase, AgentSpec, Builtin, Runtime},
};
use futures::{StreamExt as _, TryStreamExt as _, stream};

use super::{
    super::{RUNS, registry},
    Loss,
};
use crate::{
    error::BenchError,
    figure::Report,
    machine::{float, ms, shared_now},
    site::{Discovery, Site},
    wait::PATIENCE,
    worker::{Worker, embed, names, resolve},
};

/// Concurrent start commands.
const ORDERS: usize = 64;
/// Minimum polling interval, its ratio to the cost of a poll, and its maximum: the measured node
/// bears that cost.
const CHECK_INTERVAL: Duration = Duration::from_millis(20);
const LOOK_SHARE: u32 = 20;
const MAX_CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// Pause before the loss of the node.
const SETTLE: Duration = Duration::from_secs(3);
const PREFIX: &str = "agent";

/// Durations in milliseconds, and the deviation from an even spread.
struct Times {
    started: f64,
    /// Greatest deviation of a node from the mean, in percent.
    uneven: f64,
    run: f64,
    named: f64,
}

pub(super) async fn measure(report: &mut Report) -> Result<(), BenchError> {
    let times = runs(10_000, Loss::Kill).await?;
    let each = |of: fn(&Times) -> f64| times.iter().map(of).collect::<Vec<_>>();
    report.median("start_10k", "1/s", &each(|times| 10_000.0 * 1_000.0 / times.started));
    report.median("start_10k_spread", "%", &each(|times| times.uneven));
    report.median("kill_running", "ms", &each(|times| times.run));
    report.median("kill_named", "ms", &each(|times| times.named));
    let named = |times: Vec<Times>| times.iter().map(|times| times.named).collect::<Vec<_>>();
    report.median("kill_1k_named", "ms", &named(runs(1_000, Loss::Kill).await?));
    let frozen = runs(10_000, Loss::Freeze).await?;
    let later = |times: &Times| times.run.max(times.named);
    report.median("freeze_failover", "ms", &frozen.iter().map(later).collect::<Vec<_>>());
    Ok(())
}

async fn runs(agents: usize, loss: Loss) -> Result<Vec<Times>, BenchError> {
    let mut runs = Vec::new();
    for run in 0..=RUNS {
        let times = live(&names(PREFIX, agents)?, loss).await?;
        runs.extend((run > 0).then_some(times));
    }
    Ok(runs)
}

/// Starts agents on three nodes, and makes one node fail.
async fn live(agents: &[Name], loss: Loss) -> Result<Times, BenchError> {
    let site = Site::new()?;
    let node = embed(site.data("orders", Discovery::Keyed)?).await?;
    let mut other = Worker::start(&site.data("stays", Discovery::Keyed)?).await?;
    let mut lost = Worker::start(&site.data("lost", Discovery::Keyed)?).await?;
    registry::together(&node, 3).await?;

    let begun = shared_now();
    start(&node, agents).await?;
    // An agent whose name resolves runs, and look-ups do not load the node.
    found(&node, agents, None).await?;
    running(&node, agents.len(), None).await?;
    let started = ms(shared_now().saturating_sub(begun));
    registry::together(&node, 3).await?;
    tokio::time::sleep(SETTLE).await;

    let views = node.view_now().await?;
    let uneven = uneven(&views.agents);
    let victim = views.nodes.iter().find(|node| node.name == "lost").map(|node| node.id);
    let victim = victim.ok_or_else(|| BenchError::Ended { node: "lost".to_owned() })?;
    other.resolve(PREFIX, agents.len(), victim).await?;
    let here = found(&node, agents, Some(victim));
    let begun = shared_now();
    match loss {
        Loss::Freeze => lost.freeze()?,
        Loss::Kill | Loss::Cable => lost.kill().await?,
    }
    running(&node, agents.len(), Some(victim)).await?;
    let run = ms(shared_now().saturating_sub(begun));
    let named = ms(other.answer().await?.max(here.await?).saturating_sub(begun));
    node.kill().await;
    Ok(Times { started, uneven, run, named })
}

/// Greatest deviation of a node's agent count from the mean, in percent.
fn uneven(agents: &[AgentView]) -> f64 {
    let mut counts: BTreeMap<NodeId, usize> = BTreeMap::new();
    for node in agents.iter().filter_map(|agent| agent.node) {
        *counts.entry(node).or_default() += 1;
    }
    let mean = float(agents.len()) / 3.0;
    let missing = (counts.len() < 3).then_some(0);
    let differs = |count: usize| 100.0 * (float(count) - mean).abs() / mean;
    counts.into_values().chain(missing).map(differs).fold(0.0, f64::max)
}

/// Polls until every name resolves to a node other than `lost`, and returns the time.
fn found(
    node: &NodeHandle,
    agents: &[Name],
    lost: Option<NodeId>,
) -> impl Future<Output = Result<Duration, BenchError>> + use<> {
    let node = node.clone();
    let agents = agents.to_vec();
    let looks = tokio::task::spawn_blocking(move || resolve(&node, &agents, lost));
    async { looks.await.map_err(|_| BenchError::Ended { node: "a look".to_owned() })? }
}

/// Starts all agents, [`ORDERS`] at a time.
async fn start(node: &NodeHandle, agents: &[Name]) -> Result<(), BenchError> {
    let orders = agents.iter().map(|name| {
        let spec = AgentSpec::new(name.clone(), Runtime::Builtin { agent: Builtin::Echo });
        let start = Command::StartAgent { spec: Box::new(spec), pin: None, replace: false };
        node.command(node.id(), start)
    });
    stream::iter(orders).buffer_unordered(ORDERS).try_for_each(|_| async { Ok(()) }).await?;
    Ok(())
}

/// Waits until `agents` agents run, none of them on `lost`.
async fn running(node: &NodeHandle, agents: usize, lost: Option<NodeId>) -> Result<(), BenchError> {
    let end = shared_now() + PATIENCE;
    loop {
        let begun = Instant::now();
        let views = node.view_now().await?;
        let cost = begun.elapsed();
        let runs = views
            .agents
            .iter()
            .filter(|agent| agent.phase == Some(AgentPhase::Running) && agent.node != lost)
            .count();
        if runs == agents {
            return Ok(());
        }
        if shared_now() > end {
            let state = format!("{runs} of {agents} run");
            let what = "all agents run".to_owned();
            return Err(BenchError::Late { what, within: PATIENCE, state });
        }
        tokio::time::sleep(CHECK_INTERVAL.max((cost * LOOK_SHARE).min(MAX_CHECK_INTERVAL))).await;
    }
}
