//! Task balancing: choice of agents, and the effect of a slow agent.
//!
//! The rate and fairness of choices are measured on the strategy alone, on one core. For task
//! latency, tasks go through the log of a node inside the benchmark to ten agents, one of which is
//! ten times slower. Auctioned tasks go through five nodes with one agent each.

mod auction;

use std::{
    collections::VecDeque,
    hint::black_box,
    time::{Duration, Instant},
};

use covey_cluster::worker;
use covey_cluster_logic::tasks::{
    AgentWorker, Bid, LoadLimits, NewTask, Pool, QueueError, RandomSource, StrategyKind,
    TaskPayload, TaskPhase,
};
use covey_node::NodeHandle;
use covey_node_logic::Command;
use covey_types::{Name, NodeId, agent::TaskPriority, credits::Ask};
use tokio::time::sleep;

use super::RUNS;
use crate::{
    error::BenchError,
    figure::Report,
    machine::float,
    site::{Discovery, Site},
    wait::{STEP_TIMEOUT, until},
    worker::{embed, name},
};

/// Number of candidates, and of choices per run.
const AGENTS: usize = 1_000;
const CHOICES: usize = 500_000;
/// Numbers of agents and of tasks in the measurement of fairness.
const FAIRNESS_SIZE: (usize, u32) = (50, 1_000);
/// Number of agents in the latency measurement. The first agent is the slow agent.
const WORKERS: usize = 10;
/// Task durations of the fast agents and of the slow agent.
const FAST_TASK_SECONDS: f64 = 0.01;
const SLOW_TASK_SECONDS: f64 = 0.1;
/// Number of tasks per run.
const TASKS: usize = 500;
/// Time between two tasks. With equal shares, the slow agent is loaded to 40 % of its capacity.
const SUBMIT_INTERVAL: Duration = Duration::from_millis(25);

pub(super) async fn measure(report: &mut Report) -> Result<(), BenchError> {
    for kind in StrategyKind::ALL {
        let mut rates = Vec::new();
        for run in 0..=RUNS {
            let rate = choice_rate(*kind);
            rates.extend((run > 0).then_some(rate));
        }
        // The report needs `'static` names, so these few are leaked.
        report.median(format!("decide_{kind}").leak(), "1/s", &rates);
        let spreads: Vec<f64> = (1..).take(RUNS).map(|seed| max_load_ratio(*kind, seed)).collect();
        report.median(format!("spread_{kind}").leak(), "ratio", &spreads);
    }
    let site = Site::new()?;
    let node = embed(site.data("steward", Discovery::Keyed)?).await?;
    for number in 0..WORKERS {
        let task_seconds = if number == 0 {
            SLOW_TASK_SECONDS
        } else {
            FAST_TASK_SECONDS
        };
        start_worker(&node, name("worker", number)?, &site, task_seconds).await?;
    }
    let mut round_robin_samples = Vec::new();
    let mut power_of_two_samples = Vec::new();
    let mut ratios = Vec::new();
    for run in 0..=RUNS {
        let round_robin_p99 = p99_task_duration_ms(&node, StrategyKind::RoundRobin).await?;
        let power_of_two_p99 = p99_task_duration_ms(&node, StrategyKind::PowerOfTwo).await?;
        if run > 0 {
            round_robin_samples.push(round_robin_p99);
            power_of_two_samples.push(power_of_two_p99);
            ratios.push(power_of_two_p99 / round_robin_p99.max(1.0));
        }
    }
    report.median("p99_round_robin", "ms", &round_robin_samples);
    report.median("p99_power_of_two", "ms", &power_of_two_samples);
    report.median("p99_ratio", "ratio", &ratios);
    node.kill().await;
    auction::measure(report).await
}

/// Returns the choices per second. Each task ends 500 choices after its own.
fn choice_rate(kind: StrategyKind) -> f64 {
    let mut pool = pool(kind, AGENTS);
    let mut random = RandomSource::new(1);
    let mut in_flight = VecDeque::<Name>::with_capacity(501);
    let started_at = Instant::now();
    for _ in 0..CHOICES {
        if let Ok(agent) = pool.choose(&mut random) {
            in_flight.push_back(agent);
        }
        if in_flight.len() > 500
            && let Some(agent) = in_flight.pop_front()
        {
            pool.on_task_end(&agent);
        }
    }
    black_box(&pool);
    float(CHOICES) / started_at.elapsed().as_secs_f64()
}

/// Returns the number of tasks of the busiest agent, relative to the mean.
fn max_load_ratio(kind: StrategyKind, seed: u64) -> f64 {
    let (agents, tasks) = FAIRNESS_SIZE;
    let mut pool = pool(kind, agents);
    let mut random = RandomSource::new(seed);
    for _ in 0..tasks {
        // Only the resulting task counts of the pool matter.
        drop(pool.choose(&mut random));
    }
    let max_in_flight = pool.workers().map(|(_, worker)| worker.in_flight).max().unwrap_or(0);
    f64::from(max_in_flight) * float(agents) / f64::from(tasks)
}

fn pool(kind: StrategyKind, agents: usize) -> Pool {
    let limits = LoadLimits { in_flight: u32::MAX, ..LoadLimits::default() };
    let mut pool = Pool::new(kind, limits);
    let duration_us = Some(10_000);
    let node = NodeId([1; 32]);
    let bid = Ask::new(1_000).map(|ask| Bid { node, ask });
    let worker_state = AgentWorker {
        latency_us: duration_us,
        pace_us: duration_us,
        bid,
        ..AgentWorker::default()
    };
    for number in 0..agents {
        if let Ok(name) = name("agent", number) {
            pool.set(&name, worker_state);
        }
    }
    pool
}

/// Starts a worker agent and waits for its route.
async fn start_worker(
    node: &NodeHandle,
    name: Name,
    site: &Site,
    task_seconds: f64,
) -> Result<(), BenchError> {
    let spec = worker(name.as_str(), &site.path().join("effects"), task_seconds).spec;
    let start = Command::StartAgent { spec: Box::new(spec), pin: None, replace: false };
    node.command(node.id(), start).await?;
    until(format!("{name} runs"), STEP_TIMEOUT, async || {
        node.lookup(&name)
            .map(drop)
            .ok_or_else(|| "the agent has no route".to_owned())
    })
    .await
}

/// 99th percentile of the task duration, from acceptance to end, in milliseconds.
async fn p99_task_duration_ms(node: &NodeHandle, kind: StrategyKind) -> Result<f64, BenchError> {
    let task_client = node.task_client();
    let result = task_client.set_strategy(None, Some(kind)).await;
    result.map_err(|error| refused_error("balancer.set", &error))?;
    let mut ids = Vec::new();
    for _ in 0..TASKS {
        let next_submit_at = Instant::now() + SUBMIT_INTERVAL;
        let submit_result = task_client.submit(vec![task()?]).await;
        ids.extend(submit_result.map_err(|error| refused_error("task.submit", &error))?);
        sleep(next_submit_at.saturating_duration_since(Instant::now())).await;
    }
    let wait_result = task_client.wait(ids, STEP_TIMEOUT).await;
    let wait_result = wait_result.map_err(|error| refused_error("task.wait", &error))?;
    // The slowest tasks are the likeliest to fail, so a percentile without them would be too low.
    if let Some(task) = wait_result.tasks.iter().find(|task| task.state != TaskPhase::Done) {
        return Err(refused_error("task.wait", &format!("{:?}: {:?}", task.state, task.reason)));
    }
    let mut durations_ms: Vec<u64> = wait_result.tasks.iter().map(|task| task.elapsed_ms).collect();
    durations_ms.sort_unstable();
    let index = (durations_ms.len() * 99).div_ceil(100).saturating_sub(1);
    let p99_ms = durations_ms.get(index).copied().unwrap_or(u64::MAX);
    Ok(Duration::from_millis(p99_ms).as_secs_f64() * 1_000.0)
}

fn task_for_queue(queue: &str) -> Result<NewTask, BenchError> {
    let queue = queue
        .parse()
        .map_err(|error: QueueError| refused_error("task.submit", &error))?;
    Ok(NewTask { queue, ..task()? })
}

fn task() -> Result<NewTask, BenchError> {
    let queue = "work"
        .parse()
        .map_err(|error: QueueError| refused_error("task.submit", &error))?;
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
        trace: None,
        map: None,
        signature: None,
    })
}

fn refused_error(command: &str, error: &impl ToString) -> BenchError {
    BenchError::Refused { command: command.to_owned(), answer: error.to_string() }
}
