//! Calls from one Python agent to another on a second node, beside the same calls between actors
//! of Ray.
//!
//! Each run starts a new cluster of three nodes and ends it, so neither system runs during the turn
//! of the other. The caller takes the times, with `agents/timing.py`: after a warm-up, it makes
//! single calls, and then keeps 64 in flight. Finally it sends SIGKILL to the callee's node and to
//! the callee, and waits for an answer from a surviving node.
//!
//! `saved` measures calls that change a state.

mod saved;

use std::{fs, path::Path, process::Stdio};

use serde::{Deserialize, de::DeserializeOwned};
use serde_json::{Value, json};
use tokio::process::Command;

use super::{
    NO_PEERS, RUNS, cluster,
    consensus::{find_leader, refused_error},
};
use crate::{
    error::BenchError,
    figure::{Report, ratios},
    node::Node,
    site::Site,
    wait::{STEP_TIMEOUT, until},
};

/// Folder of the Python programs.
const SCRIPTS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/src/area/agents");
/// Environment variable that keeps Python's caches out of [`SCRIPTS`].
const NO_BYTECODE: &str = "PYTHONDONTWRITEBYTECODE";
/// Time limit of the caller's measurements, which take up to nine seconds.
const MEASURE_TIMEOUT_MS: u64 = 14_000;

/// Result of one run.
#[derive(Debug, Deserialize)]
struct Sample {
    /// Median time of a single call.
    latency_us: f64,
    /// Calls a second, with 64 in flight.
    rate: f64,
    /// Time from the kill to the next answer.
    recovery_ms: f64,
}

/// Results of all runs of one system.
#[derive(Debug, Default)]
struct Series {
    latencies_us: Vec<f64>,
    rates: Vec<f64>,
    recoveries_ms: Vec<f64>,
}

impl Series {
    fn push(&mut self, sample: &Sample) {
        self.latencies_us.push(sample.latency_us);
        self.rates.push(sample.rate);
        self.recoveries_ms.push(sample.recovery_ms);
    }
}

pub(super) async fn measure(
    report: &mut Report,
    private: bool,
    peers: Option<&Path>,
) -> Result<(), BenchError> {
    let ray_python = match peers {
        Some(folder) if private => Ok(folder.join("ray/bin/python")),
        Some(_) => Err("Ray runs the code of any client, so it needs a network namespace"),
        None => Err(NO_PEERS),
    };
    if let Err(reason) = &ray_python {
        report.absent("call_p50, call_rate, recover", reason);
    }

    let mut covey = Series::default();
    let mut ray = Series::default();
    for _ in 0..RUNS {
        covey.push(&run_covey().await?);
        if let Ok(python) = &ray_python {
            ray.push(&run_ray(python).await?);
        }
    }

    report.median("covey_call_p50", "µs", &covey.latencies_us);
    report.median("ray_call_p50", "µs", &ray.latencies_us);
    report.median("call_p50", "ratio", &ratios(&covey.latencies_us, &ray.latencies_us));

    report.median("covey_call_rate", "1/s", &covey.rates);
    report.median("ray_call_rate", "1/s", &ray.rates);
    report.median("call_rate", "ratio", &ratios(&covey.rates, &ray.rates));

    report.median("covey_recover", "ms", &covey.recoveries_ms);
    report.median("ray_recover", "ms", &ray.recoveries_ms);
    report.median("recover", "ratio", &ratios(&covey.recoveries_ms, &ray.recoveries_ms));

    saved::measure(report, private, peers).await
}

async fn run_covey() -> Result<Sample, BenchError> {
    let site = Site::new()?;
    let [one, two, _three] = start_nodes(&site).await?;

    start_agent(&one, "caller", &["--on", "one"]).await?;
    start_agent(&one, "callee", &["--on", "two"]).await?;

    call(&one, "caller", "measure", json!({ "node_pid": two.pid()? })).await
}

/// Starts the nodes `one`, `two` and `three`.
async fn start_nodes(site: &Site) -> Result<[Node; 3], BenchError> {
    let nodes = cluster(site, &["one", "two", "three"]).await?;
    // Otherwise, the cluster would still be forming during the calls.
    until("there are three voters and a leader", STEP_TIMEOUT, async || find_leader(&nodes).await)
        .await?;

    nodes
        .try_into()
        .map_err(|_| BenchError::Ended { node: "a node".to_owned() })
}

/// Starts the script `name` as an agent with further `options`, and waits until it runs.
async fn start_agent(node: &Node, name: &str, options: &[&str]) -> Result<(), BenchError> {
    let script = format!("{SCRIPTS}/{name}.py");
    let variable = format!("{NO_BYTECODE}=1");
    let start = ["start", name, "--messages", "--env", &variable];
    node.covey(&[&start, options, &["--", "python3", &script]].concat())
        .await?;
    Ok(())
}

/// Calls a method of an agent that measures, and returns its result.
async fn call<T: DeserializeOwned>(
    node: &Node,
    agent: &str,
    method: &str,
    params: Value,
) -> Result<T, BenchError> {
    let call = json!({
        "name": agent,
        "method": method,
        "params": params,
        "timeout_ms": MEASURE_TIMEOUT_MS,
    });
    let answer = node.ask("agent.call", &call).await?;
    let result = answer.get("value").and_then(|value| T::deserialize(value).ok());
    result.ok_or_else(|| refused_error(method, &answer))
}

/// Measures Ray with the interpreter of its virtual environment.
async fn run_ray(python: &Path) -> Result<Sample, BenchError> {
    let site = Site::new()?;
    // Ray logs to both standard streams, so the sample goes to a file.
    let sample_path = site.path().join("sample.json");

    let mut command = Command::new(python);
    command
        .arg(format!("{SCRIPTS}/ray_actors.py"))
        .arg(&sample_path)
        .env(NO_BYTECODE, "1")
        .env("RAY_TMPDIR", site.path())
        .env("RAY_USAGE_STATS_ENABLED", "0")
        .stdin(Stdio::null())
        .kill_on_drop(true);
    let output = command.output().await.map_err(BenchError::io("run Ray"))?;
    if !output.status.success() {
        return Err(refused_error("ray_actors.py", &String::from_utf8_lossy(&output.stderr)));
    }

    let sample = fs::read(sample_path).map_err(BenchError::io("read the sample of Ray"))?;
    serde_json::from_slice(&sample).map_err(|error| refused_error("ray_actors.py", &error))
}
