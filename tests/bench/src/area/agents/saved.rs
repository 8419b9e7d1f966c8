//! Calls of a Python agent that change 100 bytes of another agent's state, beside virtual objects
//! of Restate.
//!
//! Both systems have three nodes, and answer once two of them have the change on disk. One caller
//! writes ten keys in turn, and then 64 callers write a key each. Covey's state then grows from
//! 1 kB to 5 MB, and the single caller runs again.

use std::{fs, path::Path, process::Stdio};

use serde::Deserialize;
use serde_json::{Value, json};
use tokio::process::Command;

use super::{NO_BYTECODE, NO_PEERS, RUNS, SCRIPTS, call, refused_error, start_agent, start_nodes};
use crate::{
    error::BenchError,
    figure::{Report, ratios},
    node::Node,
    site::Site,
    wait::{STEP_TIMEOUT, until},
};

const CALLER: &str = "saving_caller";
const SAVER: &str = "saver";

/// Result of one run.
#[derive(Debug, Deserialize)]
struct SavedSample {
    /// Median time of a single call.
    latency_us: f64,
    /// Calls a second of 64 callers.
    rate: f64,
}

pub(super) async fn measure(
    report: &mut Report,
    private: bool,
    peers: Option<&Path>,
) -> Result<(), BenchError> {
    let restate_folder = match peers {
        Some(folder) if private => Ok(folder.join("restate")),
        Some(_) => Err("Restate serves any client on fixed ports, so it needs a network namespace"),
        None => Err(NO_PEERS),
    };
    if let Err(reason) = &restate_folder {
        report.absent("saved_p50, saved_rate", reason);
    }

    let mut covey = Vec::new();
    let mut large_latencies_us = Vec::new();
    let mut restate = Vec::new();
    for _ in 0..RUNS {
        let (sample, large_latency_us) = run_covey().await?;
        covey.push(sample);
        large_latencies_us.push(large_latency_us);
        if let Ok(folder) = &restate_folder {
            restate.push(run_restate(folder).await?);
        }
    }

    let (covey_latencies_us, covey_rates) = columns(&covey);
    let (restate_latencies_us, restate_rates) = columns(&restate);
    report.median("covey_saved_p50", "µs", &covey_latencies_us);
    report.median("restate_saved_p50", "µs", &restate_latencies_us);
    report.median("saved_p50", "ratio", &ratios(&covey_latencies_us, &restate_latencies_us));

    report.median("covey_saved_rate", "1/s", &covey_rates);
    report.median("restate_saved_rate", "1/s", &restate_rates);
    report.median("saved_rate", "ratio", &ratios(&covey_rates, &restate_rates));

    report.median("covey_saved_large_p50", "µs", &large_latencies_us);
    report.median("saved_growth", "ratio", &ratios(&large_latencies_us, &covey_latencies_us));
    Ok(())
}

/// Returns the latencies and the rates.
fn columns(samples: &[SavedSample]) -> (Vec<f64>, Vec<f64>) {
    samples.iter().map(|sample| (sample.latency_us, sample.rate)).unzip()
}

/// Returns the sample with a small state, and the time of a call with a large one in microseconds.
async fn run_covey() -> Result<(SavedSample, f64), BenchError> {
    let site = Site::new()?;
    let [one, _two, _three] = start_nodes(&site).await?;
    start_agent(&one, CALLER, &["--on", "one"]).await?;
    start_agent(&one, SAVER, &["--on", "two", "--keep-state"]).await?;

    // Until its standby is in sync, the agent answers after a write to one disk.
    await_standby(&one).await?;
    let sample = call(&one, CALLER, "measure", json!({})).await?;

    call::<()>(&one, CALLER, "grow", json!({})).await?;
    await_standby(&one).await?;
    let large_latency_us = call(&one, CALLER, "latency_us", json!({})).await?;
    Ok((sample, large_latency_us))
}

async fn await_standby(node: &Node) -> Result<(), BenchError> {
    until("the standby is in sync", STEP_TIMEOUT, async || {
        let agents = node.ask("agent.list", &json!({})).await;
        let agents = agents.map_err(|error| error.to_string())?;

        let is_in_sync = agents.as_array().into_iter().flatten().any(|agent| {
            agent.pointer("/replication/state").and_then(Value::as_str) == Some("in_sync")
        });
        if is_in_sync { Ok(()) } else { Err(agents.to_string()) }
    })
    .await
}

/// Measures Restate. `folder` is a virtual environment with its SDK, and has its server from npm.
async fn run_restate(folder: &Path) -> Result<SavedSample, BenchError> {
    let site = Site::new()?;

    let mut command = Command::new(folder.join("bin/python"));
    command
        .arg(format!("{SCRIPTS}/restate_objects.py"))
        .arg(folder.join("node_modules/restate-server/bin/restate-server"))
        .arg(site.path())
        .env(NO_BYTECODE, "1")
        .stdin(Stdio::null())
        .kill_on_drop(true);
    let output = command.output().await.map_err(BenchError::io("run Restate"))?;
    if !output.status.success() {
        return Err(refused_error("restate_objects.py", &String::from_utf8_lossy(&output.stderr)));
    }

    let sample = fs::read(site.path().join("sample.json"));
    let sample = sample.map_err(BenchError::io("read the sample of Restate"))?;
    serde_json::from_slice(&sample).map_err(|error| refused_error("restate_objects.py", &error))
}
