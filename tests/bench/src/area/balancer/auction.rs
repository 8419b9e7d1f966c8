//! Auction of a thousand paid tasks over five nodes with agents of different speed.
//!
//! The duration is compared with the best static split in hindsight: all agents busy until the end,
//! each at the pace measured before, alone. Every task is done, and paid once.

use std::{collections::BTreeMap, time::Instant};

use covey_cluster::worker;
use covey_core::Command;
use covey_node::NodeHandle;
use covey_raft::Freshness;
use covey_state::{
    balancer::{NewTask, Pay, StrategyKind, TaskPhase, TaskView},
    economics::ledger,
};
use covey_types::{Credits, NodeId, account::Account, agent::AgentSpec};

use super::{RUNS, refused, task_of};
use crate::{
    area::registry::together,
    error::BenchError,
    figure::Report,
    machine::float,
    site::{Discovery, Site},
    wait::{PATIENCE, until},
    worker::{Worker, embed, name},
};

/// Task duration of the agent on each node, in seconds.
const TAKES: [f64; 5] = [0.01, 0.02, 0.03, 0.04, 0.05];
/// Number of auctioned tasks, and the maximum price of each.
const TASKS: u32 = 1_000;
const MOST: u32 = 10;
/// Tasks per agent in the measurement of its pace.
const ALONE: usize = 50;

pub(super) async fn measure(report: &mut Report) -> Result<(), BenchError> {
    let site = Site::new()?;
    let node = embed(site.data("pays", Discovery::Keyed)?).await?;
    let mut workers = Vec::new();
    for number in 1..TAKES.len() {
        workers
            .push(Worker::start(&site.data(&format!("bids_{number}"), Discovery::Keyed)?).await?);
    }
    together(&node, 5).await?;
    let view = node.view_now().await.map_err(|error| refused("node.list", &error))?;
    let places = view.nodes.iter().map(|it| it.id);
    for (number, (takes, place)) in TAKES.into_iter().zip(places).enumerate() {
        start(&node, number, takes, &site, place).await?;
    }
    let mut each_second = 0.0;
    for number in 0..TAKES.len() {
        each_second += 1.0 / pace(&node, number).await?;
    }
    prepare(&node).await?;
    let mut ratios = Vec::new();
    for run in 0..=RUNS {
        let took = auction(&node).await?;
        ratios.extend((run > 0).then_some(took * each_second / float(TASKS)));
    }
    report.median("auction_split", "ratio", &ratios);
    drop(workers);
    node.kill().await;
    Ok(())
}

/// Starts an agent on a node. The agent has an additional capability that no other agent has.
async fn start(
    node: &NodeHandle,
    number: usize,
    takes: f64,
    site: &Site,
    place: NodeId,
) -> Result<(), BenchError> {
    let name = name("bidder", number)?;
    let effects = site.path().join(format!("effects-{number}"));
    let mut spec = worker(name.as_str(), &effects, takes);
    if let Some(capabilities) = spec.get_mut("capabilities") {
        *capabilities = serde_json::json!(["work", alone(number)]);
    }
    let spec: AgentSpec =
        serde_json::from_value(spec).map_err(|error| refused("agent.start", &error))?;
    let start = Command::StartAgent { spec: Box::new(spec), pin: Some(place), replace: false };
    node.command(node.id(), start).await?;
    until(format!("{name} runs"), PATIENCE, async || {
        node.lookup(&name).map(drop).ok_or_else(|| "it has no route".to_owned())
    })
    .await
}

fn alone(number: usize) -> String {
    format!("alone-{number}")
}

/// Seconds per task of an agent that is always busy while no other works.
async fn pace(node: &NodeHandle, number: usize) -> Result<f64, BenchError> {
    let one = task_of(&alone(number))?;
    let begun = Instant::now();
    all_done(node, vec![one; ALONE]).await?;
    Ok(begun.elapsed().as_secs_f64() / float(ALONE))
}

/// Issues credits to the owner of the embedded node, and selects the auction strategy.
async fn prepare(node: &NodeHandle) -> Result<(), BenchError> {
    // Payments to other owners do not return during a run.
    let amount = credits(MOST * TASKS * 10)?;
    let issue = ledger::LedgerCommand::Issue { to: Account::Owner(node.id()), amount };
    let issued = node.market().propose(issue, None).await;
    issued.map_err(|error| refused("ledger.issue", &error))?;
    let chosen = node.task_client().choose(None, Some(StrategyKind::Auction)).await;
    chosen.map_err(|error| refused("balancer.set", &error))
}

/// Seconds from the submission of all tasks to the end of the last; checks that each was paid once.
async fn auction(node: &NodeHandle) -> Result<f64, BenchError> {
    let pay = Some(Pay { max: credits(MOST)?, by: None });
    let one = NewTask { pay, ..task_of("work")? };
    let begun = Instant::now();
    let tasks = (0..TASKS).map(|_| one.clone()).collect();
    let ended = all_done(node, tasks).await?;
    let took = begun.elapsed().as_secs_f64();
    let paid = paid(node).await?;
    let once = |task: &&TaskView| {
        task.price.is_some_and(|price| paid.get(&task.task) == Some(&(1, price)))
    };
    match ended.iter().find(|task| !once(task)) {
        None => Ok(took),
        Some(task) => {
            let number = task.task;
            let price = task.price;
            let paid = paid.get(&task.task);
            Err(refused("task.wait", &format!("task {number}: {price:?}, paid {paid:?}")))
        }
    }
}

/// Number and amount of the payments for each task.
async fn paid(node: &NodeHandle) -> Result<BTreeMap<u64, (u32, Credits)>, BenchError> {
    let market = node.market();
    let paid = market.read(Freshness::Linearizable, |economics, _| {
        let mut paid = BTreeMap::<u64, (u32, Credits)>::new();
        for posting in economics.ledger().postings() {
            if let (ledger::PostingReason::Captured(_), Some(task)) =
                (posting.reason, posting.within.task)
            {
                let (times, price) = paid.entry(task).or_default();
                (*times, *price) = (*times + 1, posting.amount);
            }
        }
        paid
    });
    paid.await.map_err(|error| refused("ledger.export", &error))
}

async fn all_done(node: &NodeHandle, tasks: Vec<NewTask>) -> Result<Vec<TaskView>, BenchError> {
    let task_client = node.task_client();
    let ids = task_client.submit(tasks).await.map_err(|error| refused("task.submit", &error))?;
    let ended = task_client.wait(ids, PATIENCE).await;
    let ended = ended.map_err(|error| refused("task.wait", &error))?;
    match ended.tasks.iter().find(|task| task.state != TaskPhase::Done) {
        None => Ok(ended.tasks),
        Some(task) => Err(refused("task.wait", &format!("{:?}: {:?}", task.state, task.reason))),
    }
}

fn credits(amount: u32) -> Result<Credits, BenchError> {
    Credits::new(u64::from(amount)).map_err(|error| refused("ledger.issue", &error))
}
