//! `cargo xtask bench`: builds a release and measures its performance.

use std::path::PathBuf;

use crate::{
    javascript,
    packages::{self, BROWSER, DISPLAY, NETWORKS, PYTHON, WINDOW},
    places, run,
    shell::{Failure, cargo, cmd, print_line, redirect_output},
};

/// Returns `true` if the tree contains benchmarks.
pub(crate) fn exists() -> bool {
    places::root().join("tests/bench/Cargo.toml").exists()
}

/// Name of the benchmark area that runs in the simulator, and needs neither a network nor a node.
const SCALE: &str = "scale";
/// Option that installs comparable programs of other projects, and measures them alternately with
/// Covey.
const PEERS: &str = "--peers";
/// Python package of `LiteLLM`, with which the model gateway is compared.
const LITELLM: &str = "litellm[proxy]==1.108.22";

/// Measures the given areas, or all; with `--json`, one object per line, and with `--peers` also other
/// projects.
pub(crate) fn bench(arguments: &[String]) -> Result<(), Failure> {
    redirect_output();
    let areas = arguments.iter().filter(|argument| !argument.starts_with("--"));
    let (scale_areas, other_areas): (Vec<&String>, Vec<&String>) =
        areas.partition(|area| *area == SCALE);
    if !scale_areas.is_empty() || other_areas.is_empty() {
        measure_scale(arguments)?;
    }
    if !scale_areas.is_empty() && other_areas.is_empty() {
        return Ok(());
    }
    let with_peers = arguments.iter().any(|argument| argument == PEERS);
    let is_for_benchmark = |argument: &&String| ![SCALE, PEERS].contains(&argument.as_str());
    let arguments: Vec<&String> = arguments.iter().filter(is_for_benchmark).collect();
    packages::ensure(&[WINDOW, NETWORKS, PYTHON, BROWSER, DISPLAY].concat())?;
    let peers = with_peers.then(install_peers).transpose()?;
    run::build_panel()?;
    javascript::install("tests/panel")?;
    print_line("a release build takes some 20 minutes on two cores");
    cargo().words("build --release --workspace --bins").run()?;
    let bench = places::target().join("release/covey-bench");
    // The benchmark runs scripts with this Node.js.
    let command = javascript::js(&bench.to_string_lossy())?.args(&arguments);
    match peers {
        Some(folder) => command.arg(PEERS).arg(folder).run_redirected(),
        None => command.run_redirected(),
    }
}

/// Installs the programs of other projects. Returns the virtual environment of `LiteLLM`.
fn install_peers() -> Result<PathBuf, Failure> {
    packages::ensure(packages::PEERS)?;
    let folder = places::target().join("litellm");
    cmd("python3").words("-m venv").arg(&folder).run()?;
    cmd(&folder.join("bin/pip").to_string_lossy()).words("install --quiet").arg(LITELLM).run()?;
    Ok(folder)
}

/// Simulates clusters of ten to a thousand nodes.
fn measure_scale(arguments: &[String]) -> Result<(), Failure> {
    let json: Vec<&String> = arguments.iter().filter(|argument| *argument == "--json").collect();
    cargo()
        .words("run --release -p covey-simulator --bin covey-scale --")
        .args(&json)
        .run_redirected()
}
