//! Auction of a thousand paid tasks over five nodes with agents of different speed.
//!
//! The duration is compared with the best static split in hindsight, in which all agents are busy
//! until the end, each at the pace that it reached in a separate run. The benchmark also checks
//! that every task is done and paid exactly once.

use std::{collections::BTreeMap, time::Instant};

use covey_cluster::worker;
use covey_cluster_logic::{
    market::ledger,
    tasks::{NewTask, Pay, StrategyKind, TaskPhase, TaskView},
};
use covey_node::NodeHandle;
use covey_node_logic::Command;
use covey_raft::Freshness;
use covey_types::{Credits, NodeId, account::Account};

use super::{RUNS, refused_error, task_for_queue};
use crate::{
    area::registry::await_convergence,
    error::BenchError,
    figure::Report,
    machine::float,
    site::{Discovery, Site},
    wait::{STEP_TIMEOUT, until},
    worker::{Worker, embed, name},
};

/// Task duration of the agent on each node, in seconds.
const TASK_SECONDS: [f64; 5] = [0.01, 0.02, 0.03, 0.04, 0.05];
/// Number of auctioned tasks, and the maximum price of each.
const TASKS: u32 = 1_000;
const MAX_PRICE: u32 = 10;
/// Tasks per agent in the measurement of its pace.
const PACE_TASKS: usize = 50;

pub(super) async fn measure(report: &mut Report) -> Result<(), BenchError> {
    let site = Site::new()?;
    let node = embed(site.data("pays", Discovery::Keyed)?).await?;
    let mut workers = Vec::new();
    for number in 1..TASK_SECONDS.len() {
        workers
            .push(Worker::start(&site.data(&format!("bids_{number}"), Discovery::Keyed)?).await?);
    }
    await_convergence(&node, 5).await?;
    let view = node
        .view_now()
        .await
        .map_err(|error| refused_error("node.list", &error))?;
    let node_ids = view.nodes.iter().map(|member| member.id);
    for (number, (task_seconds, node_id)) in TASK_SECONDS.into_iter().zip(node_ids).enumerate() {
        start(&node, number, task_seconds, &site, node_id).await?;
    }
    let mut ideal_tasks_per_second = 0.0;
    for number in 0..TASK_SECONDS.len() {
        ideal_tasks_per_second += 1.0 / seconds_per_task(&node, number).await?;
    }
    prepare_auctions(&node).await?;
    let mut ratios = Vec::new();
    for run in 0..=RUNS {
        let seconds = auction(&node).await?;
        ratios.extend((run > 0).then_some(seconds * ideal_tasks_per_second / float(TASKS)));
    }
    report.median("auction_split", "ratio", &ratios);
    drop(workers);
    node.kill().await;
    Ok(())
}

/// Starts agent `number` on the node `node_id`. The agent has one capability that no other agent
/// has, so that its pace can be measured separately.
async fn start(
    node: &NodeHandle,
    number: usize,
    task_seconds: f64,
    site: &Site,
    node_id: NodeId,
) -> Result<(), BenchError> {
    let name = name("bidder", number)?;
    let effects = site.path().join(format!("effects-{number}"));
    let mut spec = worker(name.as_str(), &effects, task_seconds).spec;
    spec.capabilities.push(exclusive_capability(number));
    let start = Command::StartAgent { spec: Box::new(spec), pin: Some(node_id), replace: false };
    node.command(node.id(), start).await?;
    until(format!("{name} runs"), STEP_TIMEOUT, async || {
        node.lookup(&name)
            .map(drop)
            .ok_or_else(|| "the agent has no route".to_owned())
    })
    .await
}

fn exclusive_capability(number: usize) -> String {
    format!("alone-{number}")
}

/// Returns the seconds per task of agent `number` while it is always busy and the other agents are
/// idle.
async fn seconds_per_task(node: &NodeHandle, number: usize) -> Result<f64, BenchError> {
    let task = task_for_queue(&exclusive_capability(number))?;
    let started_at = Instant::now();
    run_tasks(node, vec![task; PACE_TASKS]).await?;
    Ok(started_at.elapsed().as_secs_f64() / float(PACE_TASKS))
}

/// Issues credits to the owner of the embedded node, and selects the auction strategy.
async fn prepare_auctions(node: &NodeHandle) -> Result<(), BenchError> {
    // The amount covers all runs, because credits paid to other owners do not come back.
    let amount = credits(MAX_PRICE * TASKS * 10)?;
    let issue = ledger::LedgerCommand::Issue { to: Account::Owner(node.id()), amount };
    let issue_result = node.market().propose(issue, None).await;
    issue_result.map_err(|error| refused_error("ledger.issue", &error))?;
    let result = node
        .task_client()
        .set_strategy(None, Some(StrategyKind::Auction))
        .await;
    result.map_err(|error| refused_error("balancer.set", &error))
}

/// Seconds from the submission of all tasks to the end of the last; checks that each was paid once.
async fn auction(node: &NodeHandle) -> Result<f64, BenchError> {
    let pay = Some(Pay { max: credits(MAX_PRICE)?, by: None });
    let paid_task = NewTask { pay, ..task_for_queue("work")? };
    let started_at = Instant::now();
    let tasks = (0..TASKS).map(|_| paid_task.clone()).collect();
    let ended_tasks = run_tasks(node, tasks).await?;
    let seconds = started_at.elapsed().as_secs_f64();
    let payments = read_payments(node).await?;
    let is_paid_once = |task: &&TaskView| {
        task.price
            .is_some_and(|price| payments.get(&task.task) == Some(&(1, price)))
    };
    match ended_tasks.iter().find(|task| !is_paid_once(task)) {
        None => Ok(seconds),
        Some(task) => {
            let number = task.task;
            let price = task.price;
            let payments = payments.get(&task.task);
            Err(refused_error("task.wait", &format!("task {number}: {price:?}, paid {payments:?}")))
        }
    }
}

/// Number and amount of the payments for each task.
async fn read_payments(node: &NodeHandle) -> Result<BTreeMap<u64, (u32, Credits)>, BenchError> {
    let market = node.market();
    let payments = market.read(Freshness::Linearizable, |economics, _| {
        let mut payments = BTreeMap::<u64, (u32, Credits)>::new();
        for posting in economics.ledger().postings() {
            if let (ledger::PostingReason::Captured(_), Some(task)) =
                (posting.reason, posting.within.task)
            {
                let (count, price) = payments.entry(task).or_default();
                (*count, *price) = (*count + 1, posting.amount);
            }
        }
        payments
    });
    payments.await.map_err(|error| refused_error("ledger.export", &error))
}

async fn run_tasks(node: &NodeHandle, tasks: Vec<NewTask>) -> Result<Vec<TaskView>, BenchError> {
    let task_client = node.task_client();
    let ids = task_client
        .submit(tasks)
        .await
        .map_err(|error| refused_error("task.submit", &error))?;
    let wait_result = task_client.wait(ids, STEP_TIMEOUT).await;
    let wait_result = wait_result.map_err(|error| refused_error("task.wait", &error))?;
    match wait_result.tasks.iter().find(|task| task.state != TaskPhase::Done) {
        None => Ok(wait_result.tasks),
        Some(task) => {
            Err(refused_error("task.wait", &format!("{:?}: {:?}", task.state, task.reason)))
        }
    }
}

fn credits(amount: u32) -> Result<Credits, BenchError> {
    Credits::new(u64::from(amount)).map_err(|error| refused_error("ledger.issue", &error))
}
