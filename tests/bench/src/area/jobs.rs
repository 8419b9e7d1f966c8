//! Jobs on three nodes of this machine: duration of one, and rate of many.
//!
//! GNU parallel runs the same jobs on the same CPUs; its runs alternate with those of the nodes.

use std::{io::ErrorKind, process::Stdio, time::Instant};

use tokio::process::Command;

use super::{NO_PEERS, RUNS, cluster, consensus::find_leader};
use crate::{
    error::BenchError,
    figure::{Report, ratios},
    machine::{float, ms},
    site::Site,
    wait::{STEP_TIMEOUT, until},
};

/// Number of jobs that are measured one by one.
const SINGLE_JOBS: usize = 20;
/// Jobs in a run; all runs together have 10,000.
const JOBS: usize = 2_000;

pub(super) async fn measure(report: &mut Report, peers: bool) -> Result<(), BenchError> {
    let site = Site::new()?;
    let nodes = cluster(&site, &["one", "two", "three"]).await?;
    let Some(node) = nodes.first() else { return Ok(()) };
    // Until there are three voters, a job is written to one disk only, which would be faster.
    until("there are three voters and a leader", STEP_TIMEOUT, async || find_leader(&nodes).await)
        .await?;
    let mut times = Vec::new();
    for run in 0..=SINGLE_JOBS {
        let started_at = Instant::now();
        node.covey(&["run", "--", "true"]).await?;
        times.extend((run > 0).then(|| ms(started_at.elapsed())));
    }
    report.median("run_once", "ms", &times);

    let numbers: Vec<String> = (1..=JOBS).map(|number| number.to_string()).collect();
    let numbers: Vec<&str> = numbers.iter().map(String::as_str).collect();
    let map_arguments = [&["map", "--", "true", ":::"], &*numbers].concat();
    let mut covey_rates = Vec::new();
    let mut parallel_rates = Vec::new();
    for run in 0..=RUNS {
        let started_at = Instant::now();
        node.covey(&map_arguments).await?;
        covey_rates.extend((run > 0).then(|| rate(started_at)));
        let parallel_rate = if peers { run_gnu_parallel(&numbers).await? } else { None };
        parallel_rates.extend(parallel_rate.filter(|_| run > 0));
    }
    report.median("map_jobs", "1/s", &covey_rates);
    if parallel_rates.is_empty() {
        report.absent("map_rate", NO_PEERS);
    }
    report.median("parallel_jobs", "1/s", &parallel_rates);
    report.median("map_rate", "ratio", &ratios(&covey_rates, &parallel_rates));
    Ok(())
}

/// Runs the jobs by GNU parallel, and returns the rate; `None` if it is not installed.
async fn run_gnu_parallel(numbers: &[&str]) -> Result<Option<f64>, BenchError> {
    let mut command = Command::new("parallel");
    command.args(["true", ":::"]).args(numbers).kill_on_drop(true);
    command
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    let started_at = Instant::now();
    match command.status().await {
        Ok(status) if status.success() => Ok(Some(rate(started_at))),
        Ok(status) => {
            let command = "parallel".to_owned();
            let answer = status.to_string();
            Err(BenchError::Refused { command, answer })
        }
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(BenchError::io("run GNU parallel")(error)),
    }
}

/// Returns the rate of the jobs that have run since `started_at`.
fn rate(started_at: Instant) -> f64 {
    float(JOBS) / started_at.elapsed().as_secs_f64()
}
