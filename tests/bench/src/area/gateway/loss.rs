//! Loss of the node of a service while clients ask a hundred times a second.

use std::time::{Duration, Instant};

use serde_json::{Value, json};
use tokio::{
    io,
    task::JoinSet,
    time::{interval, timeout},
};

use super::{
    super::{RUNS, supervision::together},
    client::{Client, Target},
    node, run,
};
use crate::{
    error::BenchError,
    figure::Report,
    machine::{float, ms},
    node::Node,
    site::Site,
    wait::{PATIENCE, until},
};

/// Requests around a loss, and the time between two of them.
const REQUESTS: usize = 300;
const INTERVAL: Duration = Duration::from_millis(10);
/// Time from the first request to the loss.
const BEFORE: Duration = Duration::from_millis(500);
/// Time for the nodes to learn where the replicas run.
const SETTLE: Duration = Duration::from_secs(1);

/// Services: name, replicas, and names of the figures.
const SERVICES: [(&str, &[&str], [&str; 2]); 2] = [
    ("single", &["single"], ["kill_failed", "kill_wait"]),
    ("double", &["double.1", "double.2"], ["kill_failed_two", "kill_wait_two"]),
];

pub(super) async fn measure(report: &mut Report) -> Result<(), BenchError> {
    let site = Site::new()?;
    let mut nodes = [node(&site, "gate")?, node(&site, "lost")?, node(&site, "stays")?];
    for node in &mut nodes {
        node.start().await?;
    }
    together(&nodes).await?;
    for (name, copies, [failures, wait]) in SERVICES {
        let [gate, lost, _] = &nodes;
        let number = u32::try_from(copies.len()).unwrap_or_default();
        let target = run(gate, lost, name, number, None).await?;
        let mut failed = Vec::new();
        let mut waits = Vec::new();
        for run in 0..=RUNS {
            place(&nodes, copies).await?;
            let requests = tokio::spawn(ask(target.clone()));
            tokio::time::sleep(BEFORE).await;
            let [_, lost, _] = &mut nodes;
            lost.kill()?;
            let ended = |_| BenchError::Ended { node: "a client".to_owned() };
            let (count, longest) = requests.await.map_err(ended)?;
            if run > 0 {
                failed.push(float(count));
                waits.push(ms(longest));
            }
            lost.start().await?;
            together(&nodes).await?;
        }
        report.median(failures, "count", &failed);
        report.median(wait, "ms", &waits);
    }
    Ok(())
}

/// Moves the first replica to the node that is lost next, and the second to the one that stays.
async fn place([gate, lost, stays]: &[Node; 3], copies: &[&str]) -> Result<(), BenchError> {
    for (copy, home) in copies.iter().zip([lost, stays]) {
        if runs_at(gate, copy, home).await.is_ok() {
            continue;
        }
        gate.ask("agent.move", &json!({ "name": copy, "to": home.id() })).await?;
        let moved = async || runs_at(gate, copy, home).await;
        until(format!("{copy} runs where it should"), PATIENCE, moved).await?;
    }
    tokio::time::sleep(SETTLE).await;
    Ok(())
}

async fn runs_at(gate: &Node, copy: &str, home: &Node) -> Result<(), String> {
    let agents = gate.ask("agent.list", &json!({})).await.map_err(|error| error.to_string())?;
    let is_there = |agent: &Value| {
        let is = |field: &str, value: &str| agent.get(field).and_then(Value::as_str) == Some(value);
        is("id", copy) && is("node", home.id()) && is("phase", "running")
    };
    let rows = agents.as_array().map(Vec::as_slice).unwrap_or_default();
    if rows.iter().any(is_there) { Ok(()) } else { Err(agents.to_string()) }
}

/// Sends requests in a fixed rhythm, each over a new connection. Returns the number that failed, and
/// the longest time to an answer.
async fn ask(target: Target) -> (usize, Duration) {
    let mut requests = JoinSet::new();
    let mut rhythm = interval(INTERVAL);
    for _ in 0..REQUESTS {
        rhythm.tick().await;
        let target = target.clone();
        requests.spawn(async move {
            let sent = Instant::now();
            let asked = async { Client::connect(&target).await?.get("/").await };
            timeout(PATIENCE, asked).await??;
            Ok::<_, io::Error>(sent.elapsed())
        });
    }
    let answers = requests.join_all().await;
    let times = answers.iter().filter_map(|answer| answer.as_ref().ok());
    let longest = times.max().copied().unwrap_or_default();
    (answers.iter().filter(|answer| answer.is_err()).count(), longest)
}
