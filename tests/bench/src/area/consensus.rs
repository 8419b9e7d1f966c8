//! Consensus: throughput of three voters, and time to recover from the loss of the leader.
//!
//! Three nodes vote. The node inside the benchmark founds and leads the Raft group; the other two
//! are workers. The callers run on the leader, and wait until each change is on two disks. The loss
//! of the leader is measured from outside, in a separate cluster.

use std::time::{Duration, Instant};

use covey_cluster_logic::coordination::CoordinationCommand;
use covey_raft::{Acquire, CoordinationView, Freshness, GroupView, Primitives, RaftRole};
use covey_types::{Name, lease::LockKey};
use futures::future::{BoxFuture, try_join_all};
use serde_json::json;
use tokio::task::JoinSet;

use super::{RUNS, registry::await_convergence};
use crate::{
    error::BenchError,
    figure::Report,
    machine::{float, ms},
    node::{Node, NodeNetwork},
    site::{Discovery, Site},
    wait::{STEP_TIMEOUT, until},
    worker::{Worker, embed},
};

/// Name of a measurement, concurrent callers, and operations per caller and run.
type Load = (&'static str, usize, usize);
const PUTS: [Load; 3] = [("put_1", 1, 400), ("put_64", 64, 80), ("put_256", 256, 40)];
const GETS: [Load; 2] = [("get_1", 1, 800), ("get_64", 64, 100)];
/// Bytes per value, and number of variables.
const VALUE_LEN: usize = 256;
const VARIABLES: usize = 1_000;
/// Number of sessions that wait for the lock.
const WAITERS: usize = 100;
/// Lease and wait time of the lock, longer than the whole measurement.
const LEASE: Duration = Duration::from_mins(2);
/// Number of measured losses of the leader.
const LOSSES: usize = 10;

/// Operation that a caller executes; the `usize` is the sequence number of the operation.
type Operation = fn(Primitives, usize) -> BoxFuture<'static, Result<(), BenchError>>;

pub(super) async fn measure(report: &mut Report) -> Result<(), BenchError> {
    let site = Site::new()?;
    let node = embed(site.data("leads", Discovery::Keyed)?).await?;
    let workers = [
        Worker::start(&site.data("votes", Discovery::Keyed)?).await?,
        Worker::start(&site.data("votes_too", Discovery::Keyed)?).await?,
    ];
    await_convergence(&node, 3).await?;
    let group = node.primitives();
    until("there are three voters, and the bench node leads", STEP_TIMEOUT, async || {
        check_leadership(&group)
    })
    .await?;
    for load in PUTS {
        measure_rate(report, &group, load, put).await?;
    }
    for load in GETS {
        measure_rate(report, &group, load, get).await?;
    }
    measure_lock_handover(report, &group).await?;
    drop(workers);
    node.kill().await;
    measure_failover(report).await
}

/// Succeeds if the local node leads a Raft group of three voters.
pub(super) fn check_leadership(group: &Primitives) -> Result<(), String> {
    let view = group.view().group.ok_or("there is no Raft group")?;
    let is_leader = view.role == RaftRole::Leader && voter_count(&view) == 3;
    is_leader.then_some(()).ok_or_else(|| format!("{view:?}"))
}

async fn measure_rate(
    report: &mut Report,
    group: &Primitives,
    (name, callers, operations_per_caller): Load,
    operation: Operation,
) -> Result<(), BenchError> {
    let mut rates = Vec::new();
    for run in 0..=RUNS {
        let started_at = Instant::now();
        let mut caller_tasks = JoinSet::new();
        for caller in 0..callers {
            let group = group.clone();
            caller_tasks.spawn(async move {
                for number in 0..operations_per_caller {
                    operation(group.clone(), caller * operations_per_caller + number).await?;
                }
                Ok::<(), BenchError>(())
            });
        }
        while let Some(result) = caller_tasks.join_next().await {
            result.map_err(|error| refused_error(name, &error))??;
        }
        let rate = float(callers * operations_per_caller) / started_at.elapsed().as_secs_f64();
        rates.extend((run > 0).then_some(rate));
    }
    report.median(name, "1/s", &rates);
    Ok(())
}

fn put(group: Primitives, number: usize) -> BoxFuture<'static, Result<(), BenchError>> {
    Box::pin(async move {
        let value = format!("{number:0VALUE_LEN$}");
        let command =
            CoordinationCommand::Write { variable: variable(number)?, value, expected: None };
        let result = group.propose(command, None).await;
        result
            .map(drop)
            .map_err(|error| refused_error("variable.set", &error))
    })
}

fn get(group: Primitives, number: usize) -> BoxFuture<'static, Result<(), BenchError>> {
    Box::pin(async move {
        let result = group.variable(&variable(number)?, Freshness::Linearizable).await;
        result
            .map(drop)
            .map_err(|error| refused_error("variable.get", &error))
    })
}

fn variable(number: usize) -> Result<Name, BenchError> {
    name(&format!("key-{}", number % VARIABLES))
}

/// Measures the time from a release until the next waiter holds the lock, once for each waiter.
async fn measure_lock_handover(report: &mut Report, group: &Primitives) -> Result<(), BenchError> {
    let lock_key = LockKey::lock(name("door")?);
    let mut token = acquire(group, &lock_key, "first").await?;
    let mut waiters = JoinSet::new();
    for number in 0..WAITERS {
        let waiter_group = group.clone();
        let lock = lock_key.clone();
        waiters.spawn(async move {
            let token = acquire(&waiter_group, &lock, &format!("w-{number}")).await?;
            Ok::<_, BenchError>((token, Instant::now()))
        });
        until("the waiter is queued", STEP_TIMEOUT, async || {
            let lock_state = group.lock_state(&lock_key, Freshness::Stale).await;
            let queue_length = lock_state
                .map_err(|error| error.to_string())?
                .0
                .map_or(0, |lock| lock.queue.len());
            if queue_length > number {
                Ok(())
            } else {
                Err(format!("{queue_length} do"))
            }
        })
        .await?;
    }
    let mut times = Vec::new();
    for _ in 0..WAITERS {
        let started_at = Instant::now();
        let release = CoordinationCommand::Release { lock: lock_key.clone(), token };
        group
            .propose(release, None)
            .await
            .map_err(|error| refused_error("lease.release", &error))?;
        let next_waiter = waiters
            .join_next()
            .await
            .ok_or_else(|| refused_error("lock", &"nobody waits"))?;
        let (next_token, acquired_at) =
            next_waiter.map_err(|error| refused_error("lock", &error))??;
        times.push(ms(acquired_at.duration_since(started_at)));
        token = next_token;
    }
    report.median("lock_handover", "ms", &times);
    Ok(())
}

async fn acquire(group: &Primitives, lock: &LockKey, session: &str) -> Result<u64, BenchError> {
    let request = Acquire {
        lock: lock.clone(),
        session: name(session)?,
        permits: 1,
        lease: LEASE,
        wait: LEASE,
        key: None,
    };
    group
        .acquire(request)
        .await
        .map_err(|error| refused_error("lease.acquire", &error))
}

/// Time from the death of the leader until another node has a change acknowledged.
async fn measure_failover(report: &mut Report) -> Result<(), BenchError> {
    let site = Site::new()?;
    let mut nodes = Vec::new();
    for name in ["one", "two", "three"] {
        let mut node = Node::new(&site, name, Discovery::Keyed, NodeNetwork::Here)?;
        node.start().await?;
        nodes.push(node);
    }
    let mut times = Vec::new();
    for loss in 0..=LOSSES {
        let leader_index = until("there are three voters and a leader", STEP_TIMEOUT, async || {
            find_leader(&nodes).await
        });
        let mut leader = nodes.remove(leader_index.await?);
        leader.kill()?;
        let started_at = Instant::now();
        until("a change is acknowledged", STEP_TIMEOUT, async || {
            let survivor = nodes.first().ok_or("no node is left")?;
            let add = json!({ "counter": "hits", "by": 1 });
            survivor
                .ask("counter.add", &add)
                .await
                .map_err(|error| error.to_string())
        })
        .await?;
        times.extend((loss > 0).then(|| ms(started_at.elapsed())));
        leader.start().await?;
        nodes.push(leader);
    }
    report.median("failover", "ms", &times);
    Ok(())
}

/// Index of the leader, once all nodes report the same leader and three voters.
pub(super) async fn find_leader(nodes: &[Node]) -> Result<usize, String> {
    let groups = try_join_all(nodes.iter().map(async |node| {
        let view = node.ask("coordination.get", &json!({})).await;
        let view = view.map_err(|error| error.to_string())?;
        let view: CoordinationView =
            serde_json::from_value(view).map_err(|error| error.to_string())?;
        view.group.ok_or_else(|| "there is no Raft group".to_owned())
    }));
    let groups = groups.await?;
    let leader = groups.first().and_then(|group| group.leader);
    let has_common_leader = groups
        .iter()
        .all(|group| group.leader == leader && voter_count(group) == 3);
    let leader_index = nodes
        .iter()
        .position(|node| leader.is_some_and(|id| id.to_string() == node.id()));
    leader_index
        .filter(|_| has_common_leader)
        .ok_or_else(|| format!("{groups:?}"))
}

fn voter_count(group: &GroupView) -> usize {
    let is_voter = |role| matches!(role, RaftRole::Voter | RaftRole::Leader);
    group.members.iter().filter(|member| is_voter(member.role)).count()
}

fn name(text: &str) -> Result<Name, BenchError> {
    Name::new(text).map_err(|error| refused_error(text, &error))
}

pub(super) fn refused_error(command: &str, answer: &impl std::fmt::Display) -> BenchError {
    BenchError::Refused { command: command.to_owned(), answer: answer.to_string() }
}
