//! Jobs on three nodes of this machine: duration of one, and rate of many.
//!
//! GNU parallel runs the same jobs on the same CPUs, in turns with the nodes.

use std::{io::ErrorKind, process::Stdio, time::Instant};

use tokio::process::Command;

use super::{NO_PEERS, RUNS, cluster, consensus::find_leader};
use crate::{
    error::BenchError,
    figure::{Report, ratios},
    machine::{float, ms},
    site::Site,
    wait::{PATIENCE, until},
};

/// Measured single jobs.
const SINGLE: usize = 20;
/// Jobs in a run; all runs together have 10,000.
const JOBS: usize = 2_000;

pub(super) async fn measure(report: &mut Report, peers: bool) -> Result<(), BenchError> {
    let site = Site::new()?;
    let nodes = cluster(&site, &["one", "two", "three"]).await?;
    let Some(node) = nodes.first() else { return Ok(()) };
    // Until then, a job is on one disk alone.
    until("three vote, and one leads", PATIENCE, async || find_leader(&nodes).await).await?;
    let mut times = Vec::new();
    for run in 0..=SINGLE {
        let begun = Instant::now();
        node.covey(&["run", "--", "true"]).await?;
        times.extend((run > 0).then(|| ms(begun.elapsed())));
    }
    report.median("run_once", "ms", &times);

    let numbers: Vec<String> = (1..=JOBS).map(|number| number.to_string()).collect();
    let numbers: Vec<&str> = numbers.iter().map(String::as_str).collect();
    let line = [&["map", "--", "true", ":::"], &*numbers].concat();
    let mut ours = Vec::new();
    let mut theirs = Vec::new();
    for run in 0..=RUNS {
        let begun = Instant::now();
        node.covey(&line).await?;
        ours.extend((run > 0).then(|| rate(begun)));
        let peer = if peers { parallel(&numbers).await? } else { None };
        theirs.extend(peer.filter(|_| run > 0));
    }
    report.median("map_jobs", "1/s", &ours);
    if theirs.is_empty() {
        report.absent("map_rate", NO_PEERS);
    }
    report.median("parallel_jobs", "1/s", &theirs);
    report.median("map_rate", "ratio", &ratios(&ours, &theirs));
    Ok(())
}

/// Runs the jobs by GNU parallel, and returns the rate; `None` if it is not installed.
async fn parallel(numbers: &[&str]) -> Result<Option<f64>, BenchError> {
    let mut command = Command::new("parallel");
    command.args(["true", ":::"]).args(numbers).kill_on_drop(true);
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    let begun = Instant::now();
    match command.status().await {
        Ok(status) if status.success() => Ok(Some(rate(begun))),
        Ok(status) => {
            let command = "parallel".to_owned();
            let answer = status.to_string();
            Err(BenchError::Refused { command, answer })
        }
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(BenchError::io("run GNU parallel")(error)),
    }
}

/// Returns the rate of the jobs that have run since `begun`.
fn rate(begun: Instant) -> f64 {
    float(JOBS) / begun.elapsed().as_secs_f64()
}
