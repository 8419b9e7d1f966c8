//! Sessions: duration of a vote of five agents on three nodes, and votes per second.
//!
//! One node is inside the benchmark and starts all sessions; two are workers. The five agents are
//! builtin and spread over the three nodes. Every vote waits for all five ballots.

use std::time::{Duration, Instant};

use covey_cluster_logic::sessions::{SessionCommand, SessionPlan, SessionResponse, SessionState};
use covey_node::{NodeHandle, rpc::RpcCall};
use covey_node_logic::Command;
use covey_types::{
    Name, NodeId,
    agent::{AgentSpec, Builtin, Runtime},
};
use tokio::task::JoinSet;

use super::{RUNS, registry::await_convergence};
use crate::{
    error::BenchError,
    figure::{Report, median},
    machine::{float, ms},
    site::{Discovery, Site},
    wait::{STEP_TIMEOUT, until},
    worker::{Worker, embed, name},
};

/// Participants of a vote.
const VOTERS: usize = 5;
/// Sequential votes per run.
const SEQUENTIAL_VOTES: usize = 100;
/// Concurrent callers, and votes per caller and run.
const CALLERS: usize = 64;
const VOTES_PER_CALLER: usize = 20;
/// Timeout of a vote.
const VOTE_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) async fn measure(report: &mut Report) -> Result<(), BenchError> {
    let site = Site::new()?;
    let node = embed(site.data("begins", Discovery::Keyed)?).await?;
    let workers = [
        Worker::start(&site.data("votes", Discovery::Keyed)?).await?,
        Worker::start(&site.data("votes_too", Discovery::Keyed)?).await?,
    ];
    await_convergence(&node, 3).await?;
    let views = node
        .view_now()
        .await
        .map_err(|error| refused_error(&error.to_string()))?;
    let node_ids: Vec<NodeId> = views.nodes.iter().map(|member| member.id).collect();
    let mut voters = Vec::new();
    for (number, node_id) in (0..VOTERS).zip(node_ids.into_iter().cycle()) {
        let voter = name("voter", number)?;
        start_delegate(&node, voter.clone(), node_id).await?;
        voters.push(voter);
    }
    let mut medians = Vec::new();
    for run in 0..=RUNS {
        let mut times = Vec::new();
        for _ in 0..SEQUENTIAL_VOTES {
            let started_at = Instant::now();
            vote(&node, voters.clone()).await?;
            times.push(ms(started_at.elapsed()));
        }
        medians.extend((run > 0).then(|| median(times)));
    }
    report.median("vote5_p50", "ms", &medians);
    let mut rates = Vec::new();
    for run in 0..=RUNS {
        let rate = concurrent_vote_rate(&node, &voters).await?;
        rates.extend((run > 0).then_some(rate));
    }
    report.median("vote5_rate_64", "1/s", &rates);
    drop(workers);
    node.kill().await;
    Ok(())
}

/// Votes per second of concurrent callers.
async fn concurrent_vote_rate(node: &NodeHandle, voters: &[Name]) -> Result<f64, BenchError> {
    let started_at = Instant::now();
    let mut votes = JoinSet::new();
    for _ in 0..CALLERS {
        let node = node.clone();
        let voters = voters.to_vec();
        votes.spawn(async move {
            for _ in 0..VOTES_PER_CALLER {
                vote(&node, voters.clone()).await?;
            }
            Ok::<(), BenchError>(())
        });
    }
    while let Some(result) = votes.join_next().await {
        result.map_err(|error| refused_error(&error.to_string()))??;
    }
    Ok(float(CALLERS * VOTES_PER_CALLER) / started_at.elapsed().as_secs_f64())
}

/// Runs one vote by majority that waits for every agent.
async fn vote(node: &NodeHandle, voters: Vec<Name>) -> Result<(), BenchError> {
    let session_client = node.session_client();
    let mut plan = SessionPlan::new("vote", voters);
    plan.options = [("early".to_owned(), "no".to_owned())].into();
    let response = session_client
        .propose(SessionCommand::Start(Box::new(plan)), None)
        .await;
    let session = match response {
        Ok(SessionResponse::Started { session }) => session,
        other => return Err(refused_error(&format!("{other:?}"))),
    };
    let view = session_client.session(session, VOTE_TIMEOUT).await;
    let view = view.map_err(|error| refused_error(&error.to_string()))?;
    let row = view.map(|view| view.row);
    match row {
        Some(row) if row.state == SessionState::Settled && row.answered == 5 => Ok(()),
        other => Err(refused_error(&format!("{other:?}"))),
    }
}

async fn start_delegate(node: &NodeHandle, name: Name, node_id: NodeId) -> Result<(), BenchError> {
    let spec = AgentSpec::new(name.clone(), Runtime::Builtin { agent: Builtin::Delegate });
    let spec = Box::new(spec);
    let pin = Some(node_id);
    node.command(node.id(), Command::StartAgent { spec, pin, replace: false })
        .await?;
    until("an agent answers", STEP_TIMEOUT, async || {
        let call = RpcCall::new(name.clone(), "session.ended", bytes::Bytes::new(), VOTE_TIMEOUT);
        node.call(call).await.map_err(|error| error.to_string())
    })
    .await
    .map(drop)
}

fn refused_error(answer: &str) -> BenchError {
    BenchError::Refused { command: "session.start".to_owned(), answer: answer.to_owned() }
}
