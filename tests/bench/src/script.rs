//! Measurements in a browser or window, taken by the scripts of the panel's tests.

use std::{process::Stdio, time::Duration};

use serde::Deserialize;
use tokio::{
    io::{AsyncBufReadExt as _, BufReader},
    process::Command,
};

use crate::{error::BenchError, figure::Report, site};

/// Folder of the scripts. The path is fixed at compile time, because the benchmark runs in the tree
/// in which it was built.
const FOLDER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../panel");
/// Time limit of a script.
const SCRIPT_TIMEOUT: Duration = Duration::from_secs(480);

/// Figure that a script measures: name, unit and percentile to report.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FigureSpec(pub(crate) &'static str, pub(crate) &'static str, pub(crate) usize);

/// Samples of one measurement.
#[derive(Debug, Deserialize)]
struct FigureSamples {
    name: String,
    samples: Vec<f64>,
}

/// Runs `measure.mjs SCENARIO` and reports the figures in `specs`; figures without samples are
/// omitted. `wrapper` is a command that starts the script, and may be empty.
pub(crate) async fn measure(
    report: &mut Report,
    wrapper: &[&str],
    scenario: &str,
    specs: &[FigureSpec],
) -> Result<(), BenchError> {
    let mut results = Vec::new();
    let outcome = tokio::time::timeout(SCRIPT_TIMEOUT, run(wrapper, scenario, &mut results)).await;
    for FigureSpec(name, unit, percent) in specs {
        match results.iter().find(|figure| figure.name == *name) {
            Some(figure) => report.quantile(name, unit, &figure.samples, *percent),
            None => report.absent(name, "its script did not finish"),
        }
    }
    outcome.unwrap_or(Err(BenchError::AreaTimedOut))
}

async fn run(
    wrapper: &[&str],
    scenario: &str,
    results: &mut Vec<FigureSamples>,
) -> Result<(), BenchError> {
    let covey = site::covey()?;
    let words: Vec<&str> = wrapper
        .iter()
        .copied()
        .chain(["node", "measure.mjs", scenario])
        .collect();
    let Some((program, arguments)) = words.split_first() else {
        return Ok(());
    };
    let mut child = Command::new(program)
        .args(arguments)
        .current_dir(FOLDER)
        .env("COVEY_DESKTOP", covey.with_file_name("covey-desktop"))
        .env("COVEY_BIN", covey)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .kill_on_drop(true)
        .spawn()
        .map_err(BenchError::io("run Node.js"))?;
    let Some(output) = child.stdout.take() else {
        return Ok(());
    };
    let mut lines = BufReader::new(output).lines();
    while let Some(line) = lines
        .next_line()
        .await
        .map_err(BenchError::io("read the output of a script"))?
    {
        match serde_json::from_str(&line) {
            Ok(figure) => results.push(figure),
            // Programs that the session bus starts write to the same stream.
            Err(_) => eprintln!("{line}"),
        }
    }
    let status = child.wait().await.map_err(BenchError::io("run Node.js"))?;
    if status.success() {
        return Ok(());
    }
    Err(BenchError::Ended { node: format!("measure.mjs {scenario}") })
}
