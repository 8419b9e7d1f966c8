//! Task balancing: choice of agents, and the effect of a slow agent.
//!
//! The choices measure the strategy alone, on one core. The tasks go through the log of a node
//! inside
//! the benchmark with ten agents, one of them ten times slower. Auctioned tasks go through five
//! nodes
//! with one agent each.

mod auction;

use std::{
    collections::VecDeque,
    hint::black_box,
    time::{Duration, Instant},
};

use covey_cluster::worker;
use covey_core::Command;
use covey_node::NodeHandle;
use covey_state::balancer::{
    AgentWorker, Bid, LoadLimits, NewTask, Pool, QueueError, RandomSource, StrategyKind,
    TaskPayload, TaskPhase,
};
use covey_types::{
    Name, NodeId,
    agent::{AgentSpec, TaskPriority},
    credits::Ask,
};
use tokio::time::sleep;

use super::RUNS;
use crate::{
    error::BenchError,
    figure::Report,
    machine::float,
    site::{Discovery, Site},
    wait::{PATIENCE, until},
    worker::{embed, name},
};

/// Number of candidates, and of choices per run.
const AGENTS: usize = 1_000;
const CHOICES: usize = 500_000;
/// Agents and tasks in the measurement of fairness.
const SPREAD: (usize, u32) = (50, 1_000);
/// Number of agents, and the task durations of the fast agents and of the first, in seconds.
const WORKERS: usize = 10;
const FAST: f64 = 0.01;
const SLOW: f64 = 0.1;
/// Tasks per run, and the interval between them: 40 % of the slow agent's capacity, if all agents
/// had equal shares.
const TASKS: usize = 500;
const PACE: Duration = Duration::from_millis(25);

pub(super) async fn measure(report: &mut Report) -> Result<(), BenchError> {
    for kind in StrategyKind::ALL {
        let mut rates = Vec::new();
        for run in 0..=RUNS {
            let rate = decide(*kind);
            rates.extend((run > 0).then_some(rate));
        }
        // Leaked: few names, which live as long as the report.
        report.median(format!("decide_{kind}").leak(), "1/s", &rates);
        let spreads: Vec<f64> = (1..).take(RUNS).map(|seed| spread(*kind, seed)).collect();
        report.median(format!("spread_{kind}").leak(), "ratio", &spreads);
    }
    let site = Site::new()?;
    let node = embed(site.data("steward", Discovery::Keyed)?).await?;
    for number in 0..WORKERS {
        let takes = if number == 0 { SLOW } else { FAST };
        start(&node, name("worker", number)?, &site, takes).await?;
    }
    let mut even = Vec::new();
    let mut better = Vec::new();
    let mut ratios = Vec::new();
    for run in 0..=RUNS {
        let one = slowest(&node, StrategyKind::RoundRobin).await?;
        let other = slowest(&node, StrategyKind::PowerOfTwo).await?;
        if run > 0 {
            even.push(one);
            better.push(other);
            ratios.push(other / one.max(1.0));
        }
    }
    report.median("p99_round_robin", "ms", &even);
    report.median("p99_power_of_two", "ms", &better);
    report.median("p99_ratio", "ratio", &ratios);
    node.kill().await;
    auction::measure(report).await
}

/// Choices per second; each task ends after 500 later choices.
fn decide(kind: StrategyKind) -> f64 {
    let mut pool = pool(kind, AGENTS);
    let mut chance = RandomSource::new(1);
    let mut in_flight = VecDeque::<Name>::with_capacity(501);
    let begun = Instant::now();
    for _ in 0..CHOICES {
        if let Ok(agent) = pool.choose(&mut chance) {
            in_flight.push_back(agent);
        }
        if in_flight.len() > 500
            && let Some(agent) = in_flight.pop_front()
        {
            pool.on_task_end(&agent);
        }
    }
    black_box(&pool);
    float(CHOICES) / begun.elapsed().as_secs_f64()
}

/// Tasks of the busiest agent relative to the mean.
fn spread(kind: StrategyKind, seed: u64) -> f64 {
    let (agents, tasks) = SPREAD;
    let mut pool = pool(kind, agents);
    let mut chance = RandomSource::new(seed);
    for _ in 0..tasks {
        drop(pool.choose(&mut chance));
    }
    let most = pool.workers().map(|(_, worker)| worker.in_flight).max().unwrap_or(0);
    f64::from(most) * float(agents) / f64::from(tasks)
}

fn pool(kind: StrategyKind, agents: usize) -> Pool {
    let limits = LoadLimits { in_flight: u32::MAX, ..LoadLimits::default() };
    let mut pool = Pool::new(kind, limits);
    let speed = Some(10_000);
    let node = NodeId([1; 32]);
    let bid = Ask::new(1_000).map(|ask| Bid { node, ask });
    let known = AgentWorker { latency_us: speed, pace_us: speed, bid, ..AgentWorker::default() };
    for number in 0..agents {
        if let Ok(name) = name("agent", number) {
            pool.set(&name, known);
        }
    }
    pool
}

/// Starts a worker agent and waits for its route.
async fn start(node: &NodeHandle, name: Name, site: &Site, takes: f64) -> Result<(), BenchError> {
    let spec = worker(name.as_str(), &site.path().join("effects"), takes);
    let spec: AgentSpec =
        serde_json::from_value(spec).map_err(|error| refused("agent.start", &error))?;
    let start = Command::StartAgent { spec: Box::new(spec), pin: None, replace: false };
    node.command(node.id(), start).await?;
    until(format!("{name} runs"), PATIENCE, async || {
        node.lookup(&name).map(drop).ok_or_else(|| "it has no route".to_owned())
    })
    .await
}

/// 99th percentile of the task duration, from acceptance to end, in milliseconds.
async fn slowest(node: &NodeHandle, kind: StrategyKind) -> Result<f64, BenchError> {
    let task_client = node.task_client();
    let chosen = task_client.choose(None, Some(kind)).await;
    chosen.map_err(|error| refused("balancer.set", &error))?;
    let mut ids = Vec::new();
    for _ in 0..TASKS {
        let next = Instant::now() + PACE;
        let accepted = task_client.submit(vec![task()?]).await;
        ids.extend(accepted.map_err(|error| refused("task.submit", &error))?);
        sleep(next.saturating_duration_since(Instant::now())).await;
    }
    let ended = task_client.wait(ids, PATIENCE).await;
    let ended = ended.map_err(|error| refused("task.wait", &error))?;
    let done = ended.tasks.iter().filter(|task| task.state == TaskPhase::Done);
    let mut ages: Vec<u64> = done.map(|task| task.elapsed_ms).collect();
    ages.sort_unstable();
    let place = (ages.len() * 99).div_ceil(100).saturating_sub(1);
    let slow = ages.get(place).copied().unwrap_or(u64::MAX);
    Ok(Duration::from_millis(slow).as_secs_f64() * 1_000.0)
}

fn task_of(queue: &str) -> Result<NewTask, BenchError> {
    let queue = queue.parse().map_err(|error: QueueError| refused("task.submit", &error))?;
    Ok(NewTask { queue, ..task()? })
}

fn task() -> Result<NewTask, BenchError> {
    let queue = "work".parse().map_err(|error: QueueError| refused("task.submit", &error))?;
    Ok(NewTask {
        queue,
        payload: TaskPayload::Call { method: "work".to_owned(), params: "1".to_owned() },
        priority: TaskPriority::Normal,
        ttl_ms: None,
        timeout_ms: NewTask::TIMEOUT_MS,
        attempts: NewTask::ATTEMPTS,
        key: None,
        session: None,
        pay: None,
        check: None,
        trace: None,
    })
}

fn refused(command: &str, error: &impl ToString) -> BenchError {
    BenchError::Refused { command: command.to_owned(), answer: error.to_string() }
}
