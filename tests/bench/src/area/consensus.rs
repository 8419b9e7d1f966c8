//! Consensus: throughput of three voters, and time to recover from the loss of the leader.
//!
//! Three nodes vote: one inside the benchmark, the founder and leader of the Raft group, and two
//! workers. Every change is on two disks before it is acknowledged; callers wait for that on the
//! leader. The loss of the leader is measured from outside, on separate nodes.

use std::time::{Duration, Instant};

use covey_raft::{Acquire, CoordinationView, Freshness, GroupView, Primitives, RaftRole};
use covey_state::coordination::CoordinationCommand;
use covey_types::{Name, lease::LockKey};
use futures::future::{BoxFuture, try_join_all};
use serde_json::json;
use tokio::task::JoinSet;

use super::{RUNS, registry::together};
use crate::{
    error::BenchError,
    figure::Report,
    machine::{float, ms},
    node::{Node, Place as Where},
    site::{Discovery, Site},
    wait::{PATIENCE, until},
    worker::{Worker, embed},
};

/// Name of a measurement, concurrent callers, and operations per caller and run.
type Load = (&'static str, usize, usize);
const PUTS: [Load; 3] = [("put_1", 1, 400), ("put_64", 64, 80), ("put_256", 256, 40)];
const GETS: [Load; 2] = [("get_1", 1, 800), ("get_64", 64, 100)];
/// Bytes per value, and number of variables.
const VALUE_LEN: usize = 256;
const VARIABLES: usize = 1_000;
/// Length of the queue for the lock.
const WAITERS: usize = 100;
/// Lease and wait time, longer than the whole measurement.
const LEASE: Duration = Duration::from_mins(2);
/// Measured losses of the leader.
const LOSSES: usize = 10;

/// Operation of a caller, with its number.
type Operation = fn(Primitives, usize) -> BoxFuture<'static, Result<(), BenchError>>;

pub(super) async fn measure(report: &mut Report) -> Result<(), BenchError> {
    let site = Site::new()?;
    let node = embed(site.data("leads", Discovery::Keyed)?).await?;
    let workers = [
        Worker::start(&site.data("votes", Discovery::Keyed)?).await?,
        Worker::start(&site.data("votes_too", Discovery::Keyed)?).await?,
    ];
    together(&node, 3).await?;
    let group = node.primitives();
    until("three vote, and the bench leads", PATIENCE, async || leads(&group)).await?;
    for load in PUTS {
        rate(report, &group, load, put).await?;
    }
    for load in GETS {
        rate(report, &group, load, get).await?;
    }
    hand_over(report, &group).await?;
    drop(workers);
    node.kill().await;
    failover(report).await
}

pub(super) fn leads(group: &Primitives) -> Result<(), String> {
    let view = group.view().group.ok_or("there is no group")?;
    let is_leader = view.role == RaftRole::Leader && voters(&view) == 3;
    is_leader.then_some(()).ok_or_else(|| format!("{view:?}"))
}

async fn rate(
    report: &mut Report,
    group: &Primitives,
    (name, callers, each): Load,
    operation: Operation,
) -> Result<(), BenchError> {
    let mut rates = Vec::new();
    for run in 0..=RUNS {
        let begun = Instant::now();
        let mut made = JoinSet::new();
        for caller in 0..callers {
            let group = group.clone();
            made.spawn(async move {
                for number in 0..each {
                    operation(group.clone(), caller * each + number).await?;
                }
                Ok::<(), BenchError>(())
            });
        }
        while let Some(done) = made.join_next().await {
            done.map_err(|error| refused(name, &error))??;
        }
        let rate = float(callers * each) / begun.elapsed().as_secs_f64();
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
        let done = group.propose(command, None).await;
        done.map(drop).map_err(|error| refused("variable.set", &error))
    })
}

fn get(group: Primitives, number: usize) -> BoxFuture<'static, Result<(), BenchError>> {
    Box::pin(async move {
        let read = group.variable(&variable(number)?, Freshness::Linearizable).await;
        read.map(drop).map_err(|error| refused("variable.get", &error))
    })
}

fn variable(number: usize) -> Result<Name, BenchError> {
    name(&format!("key-{}", number % VARIABLES))
}

/// Time from a release until the next waiter holds the lock, a hundred times.
async fn hand_over(report: &mut Report, group: &Primitives) -> Result<(), BenchError> {
    let lock_key = LockKey::lock(name("door")?);
    let mut token = acquire(group, &lock_key, "first").await?;
    let mut waiting = JoinSet::new();
    for number in 0..WAITERS {
        let asker = group.clone();
        let lock = lock_key.clone();
        waiting.spawn(async move {
            let token = acquire(&asker, &lock, &format!("w-{number}")).await?;
            Ok::<_, BenchError>((token, Instant::now()))
        });
        until("it stands in line", PATIENCE, async || {
            let read = group.lock_state(&lock_key, Freshness::Stale).await;
            let line =
                read.map_err(|error| error.to_string())?.0.map_or(0, |lock| lock.queue.len());
            if line > number { Ok(()) } else { Err(format!("{line} do")) }
        })
        .await?;
    }
    let mut times = Vec::new();
    for _ in 0..WAITERS {
        let begun = Instant::now();
        let release = CoordinationCommand::Release { lock: lock_key.clone(), token };
        group.propose(release, None).await.map_err(|error| refused("lease.release", &error))?;
        let next = waiting.join_next().await.ok_or_else(|| refused("lock", &"nobody waits"))?;
        let (held, at) = next.map_err(|error| refused("lock", &error))??;
        times.push(ms(at.duration_since(begun)));
        token = held;
    }
    report.median("lock_handover", "ms", &times);
    Ok(())
}

async fn acquire(group: &Primitives, lock: &LockKey, session: &str) -> Result<u64, BenchError> {
    let asked = Acquire {
        lock: lock.clone(),
        session: name(session)?,
        permits: 1,
        lease: LEASE,
        wait: LEASE,
        key: None,
    };
    group.acquire(asked).await.map_err(|error| refused("lease.acquire", &error))
}

/// Time from the death of the leader until another node has a change acknowledged.
async fn failover(report: &mut Report) -> Result<(), BenchError> {
    let site = Site::new()?;
    let mut nodes = Vec::new();
    for name in ["one", "two", "three"] {
        let mut node = Node::new(&site, name, Discovery::Keyed, Where::Here)?;
        node.start().await?;
        nodes.push(node);
    }
    let mut times = Vec::new();
    for loss in 0..=LOSSES {
        let led = until("three vote, and one leads", PATIENCE, async || find_leader(&nodes).await);
        let mut lost = nodes.remove(led.await?);
        lost.kill()?;
        let begun = Instant::now();
        until("a change is acknowledged", PATIENCE, async || {
            let other = nodes.first().ok_or("nobody is left")?;
            let add = json!({ "counter": "hits", "by": 1 });
            other.ask("counter.add", &add).await.map_err(|error| error.to_string())
        })
        .await?;
        times.extend((loss > 0).then(|| ms(begun.elapsed())));
        lost.start().await?;
        nodes.push(lost);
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
        view.group.ok_or_else(|| "there is no group".to_owned())
    }));
    let groups = groups.await?;
    let leader = groups.first().and_then(|group| group.leader);
    let same_leader = groups.iter().all(|group| group.leader == leader && voters(group) == 3);
    let place = nodes.iter().position(|node| leader.is_some_and(|id| id.to_string() == node.id()));
    place.filter(|_| same_leader).ok_or_else(|| format!("{groups:?}"))
}

fn voters(group: &GroupView) -> usize {
    let votes = |standing| matches!(standing, RaftRole::Voter | RaftRole::Leader);
    group.members.iter().filter(|member| votes(member.role)).count()
}

fn name(text: &str) -> Result<Name, BenchError> {
    Name::new(text).map_err(|error| refused(text, &error))
}

pub(super) fn refused(command: &str, answer: &impl std::fmt::Display) -> BenchError {
    BenchError::Refused { command: command.to_owned(), answer: answer.to_string() }
}
