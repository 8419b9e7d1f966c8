//! Sessions: duration of a vote of five agents on three nodes, and votes per second.
//!
//! One node is inside the benchmark and starts all sessions; two are workers. The agents are
//! builtin,
//! two on one node, two on another and one on the third, and each is asked.

use std::time::{Duration, Instant};

use covey_core::Command;
use covey_node::{NodeHandle, rpc::RpcCall};
use covey_state::sessions::{SessionCommand, SessionPlan, SessionResponse, SessionState};
use covey_types::{
    Name, NodeId,
    agent::{AgentSpec, Builtin, Runtime},
};
use tokio::task::JoinSet;

use super::{RUNS, registry::together};
use crate::{
    error::BenchError,
    figure::{Report, median},
    machine::{float, ms},
    site::{Discovery, Site},
    wait::{PATIENCE, until},
    worker::{Worker, embed, name},
};

/// Participants of a vote.
const VOTERS: usize = 5;
/// Sequential votes per run.
const TIMED: usize = 100;
/// Concurrent callers, and votes per caller and run.
const CALLERS: usize = 64;
const EACH: usize = 20;
/// Timeout of a vote.
const LIMIT: Duration = Duration::from_secs(10);

pub(super) async fn measure(report: &mut Report) -> Result<(), BenchError> {
    let site = Site::new()?;
    let node = embed(site.data("begins", Discovery::Keyed)?).await?;
    let workers = [
        Worker::start(&site.data("votes", Discovery::Keyed)?).await?,
        Worker::start(&site.data("votes_too", Discovery::Keyed)?).await?,
    ];
    together(&node, 3).await?;
    let views = node.view_now().await.map_err(|error| refused(&error.to_string()))?;
    let places: Vec<NodeId> = views.nodes.iter().map(|it| it.id).collect();
    let mut voters = Vec::new();
    for (number, place) in (0..VOTERS).zip(places.into_iter().cycle()) {
        let voter = name("voter", number)?;
        delegate(&node, voter.clone(), place).await?;
        voters.push(voter);
    }
    let mut medians = Vec::new();
    for run in 0..=RUNS {
        let mut times = Vec::new();
        for _ in 0..TIMED {
            let begun = Instant::now();
            vote(&node, voters.clone()).await?;
            times.push(ms(begun.elapsed()));
        }
        medians.extend((run > 0).then(|| median(times)));
    }
    report.median("vote5_p50", "ms", &medians);
    let mut rates = Vec::new();
    for run in 0..=RUNS {
        let rate = together_at_once(&node, &voters).await?;
        rates.extend((run > 0).then_some(rate));
    }
    report.median("vote5_rate_64", "1/s", &rates);
    drop(workers);
    node.kill().await;
    Ok(())
}

/// Votes per second of concurrent callers.
async fn together_at_once(node: &NodeHandle, voters: &[Name]) -> Result<f64, BenchError> {
    let begun = Instant::now();
    let mut votes = JoinSet::new();
    for _ in 0..CALLERS {
        let node = node.clone();
        let voters = voters.to_vec();
        votes.spawn(async move {
            for _ in 0..EACH {
                vote(&node, voters.clone()).await?;
            }
            Ok::<(), BenchError>(())
        });
    }
    while let Some(done) = votes.join_next().await {
        done.map_err(|error| refused(&error.to_string()))??;
    }
    Ok(float(CALLERS * EACH) / begun.elapsed().as_secs_f64())
}

/// Runs one vote by majority that waits for every agent.
async fn vote(node: &NodeHandle, voters: Vec<Name>) -> Result<(), BenchError> {
    let session_client = node.session_client();
    let mut plan = SessionPlan::new("vote", voters);
    plan.options = [("early".to_owned(), "no".to_owned())].into();
    let done = session_client.propose(SessionCommand::Start(Box::new(plan)), None).await;
    let session = match done {
        Ok(SessionResponse::Started { session }) => session,
        other => return Err(refused(&format!("{other:?}"))),
    };
    let view = session_client.session(session, LIMIT).await;
    let view = view.map_err(|error| refused(&error.to_string()))?;
    let row = view.map(|view| view.row);
    match row {
        Some(row) if row.state == SessionState::Settled && row.answered == 5 => Ok(()),
        other => Err(refused(&format!("{other:?}"))),
    }
}

async fn delegate(node: &NodeHandle, name: Name, place: NodeId) -> Result<(), BenchError> {
    let spec = AgentSpec::new(name.clone(), Runtime::Builtin { agent: Builtin::Delegate });
    let spec = Box::new(spec);
    let pin = Some(place);
    node.command(node.id(), Command::StartAgent { spec, pin, replace: false }).await?;
    until("an agent answers", PATIENCE, async || {
        let call = RpcCall::new(name.clone(), "session.ended", bytes::Bytes::new(), LIMIT);
        node.call(call).await.map_err(|error| error.to_string())
    })
    .await
    .map(drop)
}

fn refused(answer: &str) -> BenchError {
    BenchError::Refused { command: "session.start".to_owned(), answer: answer.to_owned() }
}
