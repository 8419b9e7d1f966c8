//! Thousands of builtin agents: start rate, and fail-over after the loss of a node.
//!
//! Three nodes: one inside the benchmark, which starts the agents and observes, and two workers,
//! one of which is killed. An agent has recovered when the first node reports it as running. Its
//! name has recovered when both survivors resolve the name to a surviving node.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use covey_node::NodeHandle;
use covey_node_logic::{Command, node::AgentView};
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
    wait::STEP_TIMEOUT,
    worker::{Worker, embed, names, resolve},
};

/// Concurrent start commands.
const CONCURRENT_STARTS: usize = 64;
/// Minimum polling interval.
const CHECK_INTERVAL: Duration = Duration::from_millis(20);
/// Ratio of the polling interval to the duration of a poll. Polls load the measured node, so slower
/// polls are made less often.
const POLL_INTERVAL_FACTOR: u32 = 20;
const MAX_CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// Pause before the loss of the node.
const SETTLE_TIME: Duration = Duration::from_secs(3);
const PREFIX: &str = "agent";

/// Measurements of one run.
struct RunResult {
    /// Time until all agents ran and their names resolved.
    start_ms: f64,
    /// Greatest deviation of a node from the mean, in percent.
    imbalance_percent: f64,
    /// Time from the loss of the node until all agents ran again.
    recovery_ms: f64,
    /// Time from the loss of the node until both survivors resolved all names to surviving nodes.
    resolve_ms: f64,
}

pub(super) async fn measure(report: &mut Report) -> Result<(), BenchError> {
    let times = measure_runs(10_000, Loss::Kill).await?;
    let samples = |field: fn(&RunResult) -> f64| times.iter().map(field).collect::<Vec<_>>();
    report.median("start_10k", "1/s", &samples(|times| 10_000.0 * 1_000.0 / times.start_ms));
    report.median("start_10k_spread", "%", &samples(|times| times.imbalance_percent));
    report.median("kill_running", "ms", &samples(|times| times.recovery_ms));
    report.median("kill_named", "ms", &samples(|times| times.resolve_ms));
    let resolve_ms =
        |times: Vec<RunResult>| times.iter().map(|times| times.resolve_ms).collect::<Vec<_>>();
    report.median("kill_1k_named", "ms", &resolve_ms(measure_runs(1_000, Loss::Kill).await?));
    let freeze_results = measure_runs(10_000, Loss::Freeze).await?;
    let failover_ms = |times: &RunResult| times.recovery_ms.max(times.resolve_ms);
    report.median(
        "freeze_failover",
        "ms",
        &freeze_results.iter().map(failover_ms).collect::<Vec<_>>(),
    );
    Ok(())
}

async fn measure_runs(agents: usize, loss: Loss) -> Result<Vec<RunResult>, BenchError> {
    let mut runs = Vec::new();
    for run in 0..=RUNS {
        let times = run_once(&names(PREFIX, agents)?, loss).await?;
        runs.extend((run > 0).then_some(times));
    }
    Ok(runs)
}

/// Starts agents on three nodes, and makes one node fail.
async fn run_once(agents: &[Name], loss: Loss) -> Result<RunResult, BenchError> {
    let site = Site::new()?;
    let node = embed(site.data("orders", Discovery::Keyed)?).await?;
    let mut survivor = Worker::start(&site.data("stays", Discovery::Keyed)?).await?;
    let mut victim_worker = Worker::start(&site.data("lost", Discovery::Keyed)?).await?;
    registry::await_convergence(&node, 3).await?;

    let started_at = shared_now();
    start(&node, agents).await?;
    // An agent whose name resolves is running. Waiting for the names first is cheaper, because
    // look-ups do not load the node.
    await_resolution(&node, agents, None).await?;
    await_running(&node, agents.len(), None).await?;
    let start_ms = ms(shared_now().saturating_sub(started_at));
    registry::await_convergence(&node, 3).await?;
    tokio::time::sleep(SETTLE_TIME).await;

    let views = node.view_now().await?;
    let imbalance_percent = max_imbalance_percent(&views.agents);
    let victim = views
        .nodes
        .iter()
        .find(|node| node.name == "lost")
        .map(|node| node.id);
    let victim = victim.ok_or_else(|| BenchError::Ended { node: "lost".to_owned() })?;
    survivor.resolve(PREFIX, agents.len(), victim).await?;
    let local_resolution = await_resolution(&node, agents, Some(victim));
    let started_at = shared_now();
    match loss {
        Loss::Freeze => victim_worker.freeze()?,
        Loss::Kill | Loss::Cable => victim_worker.kill().await?,
    }
    await_running(&node, agents.len(), Some(victim)).await?;
    let recovery_ms = ms(shared_now().saturating_sub(started_at));
    let resolve_ms = ms(survivor
        .await_completion()
        .await?
        .max(local_resolution.await?)
        .saturating_sub(started_at));
    node.kill().await;
    Ok(RunResult { start_ms, imbalance_percent, recovery_ms, resolve_ms })
}

/// Greatest deviation of a node's agent count from the mean, in percent.
fn max_imbalance_percent(agents: &[AgentView]) -> f64 {
    let mut counts: BTreeMap<NodeId, usize> = BTreeMap::new();
    for node in agents.iter().filter_map(|agent| agent.node) {
        *counts.entry(node).or_default() += 1;
    }
    let mean = float(agents.len()) / 3.0;
    let empty_node_count = (counts.len() < 3).then_some(0);
    let deviation_percent = |count: usize| 100.0 * (float(count) - mean).abs() / mean;
    counts
        .into_values()
        .chain(empty_node_count)
        .map(deviation_percent)
        .fold(0.0, f64::max)
}

/// Polls until every name resolves to a node other than `lost`, and returns the time.
fn await_resolution(
    node: &NodeHandle,
    agents: &[Name],
    lost: Option<NodeId>,
) -> impl Future<Output = Result<Duration, BenchError>> + use<> {
    let node = node.clone();
    let agents = agents.to_vec();
    let polling = tokio::task::spawn_blocking(move || resolve(&node, &agents, lost));
    async {
        polling
            .await
            .map_err(|_| BenchError::Ended { node: "a look".to_owned() })?
    }
}

/// Starts all agents, [`CONCURRENT_STARTS`] at a time.
async fn start(node: &NodeHandle, agents: &[Name]) -> Result<(), BenchError> {
    let commands = agents.iter().map(|name| {
        let spec = AgentSpec::new(name.clone(), Runtime::Builtin { agent: Builtin::Echo });
        let start = Command::StartAgent { spec: Box::new(spec), pin: None, replace: false };
        node.command(node.id(), start)
    });
    stream::iter(commands)
        .buffer_unordered(CONCURRENT_STARTS)
        .try_for_each(|_| async { Ok(()) })
        .await?;
    Ok(())
}

/// Waits until `agents` agents run, none of them on `lost`.
async fn await_running(
    node: &NodeHandle,
    agents: usize,
    lost: Option<NodeId>,
) -> Result<(), BenchError> {
    let deadline = shared_now() + STEP_TIMEOUT;
    loop {
        let started_at = Instant::now();
        let views = node.view_now().await?;
        let cost = started_at.elapsed();
        let running_count = views
            .agents
            .iter()
            .filter(|agent| agent.phase == Some(AgentPhase::Running) && agent.node != lost)
            .count();
        if running_count == agents {
            return Ok(());
        }
        if shared_now() > deadline {
            let state = format!("{running_count} of {agents} run");
            let what = "all agents run".to_owned();
            return Err(BenchError::TimedOut { what, within: STEP_TIMEOUT, state });
        }
        tokio::time::sleep(
            CHECK_INTERVAL.max((cost * POLL_INTERVAL_FACTOR).min(MAX_CHECK_INTERVAL)),
        )
        .await;
    }
}
