//! `cargo xtask bench`: measures the programs as they are shipped.
//!
//! The measurements are grouped into *areas*, which are named on the command line. The area `scale`
//! runs in the simulator; all others are measured by the program in `tests/bench`.

use std::path::PathBuf;

use crate::{
    bundle::{
        self, Profile,
        headless::{self, Architecture},
    },
    javascript,
    packages::{self, BROWSER, DISPLAY, NETWORKS, PYTHON, WINDOW},
    panel, places,
    shell::{Failure, cargo, cmd, print_line, redirect_output},
};

/// Returns `true` if the tree contains benchmarks.
pub(crate) fn exists() -> bool {
    places::root().join("tests/bench/Cargo.toml").exists()
}

/// Name of the benchmark area that runs in the simulator, and needs neither a network nor a node.
const SCALE: &str = "scale";
/// Name of the only area that runs the app.
const START: &str = "start";
/// Option that installs comparable programs of other projects, and measures them alternately with
/// Covey.
const PEERS: &str = "--peers";
/// Python package of `LiteLLM`, with which the model gateway is compared.
const LITELLM: &str = "litellm[proxy]==1.108.22";

/// Measures the given areas, or all.
///
/// `--json` prints one object per line, and `--peers` also measures other projects.
pub(crate) fn bench(arguments: &[String]) -> Result<(), Failure> {
    redirect_output();

    let areas: Vec<&str> = arguments
        .iter()
        .map(String::as_str)
        .filter(|argument| !argument.starts_with("--"))
        .collect();
    let wants_all = areas.is_empty();

    if wants_all || areas.contains(&SCALE) {
        measure_scale(arguments)?;
    }
    if wants_all || areas.iter().any(|area| *area != SCALE) {
        measure_release(arguments, wants_all || areas.contains(&START))?;
    }

    Ok(())
}

/// Builds a release, and measures the areas other than `scale` with it.
fn measure_release(arguments: &[String], needs_app: bool) -> Result<(), Failure> {
    packages::ensure(&[WINDOW, NETWORKS, PYTHON, BROWSER, DISPLAY].concat())?;
    let with_peers = arguments.iter().any(|argument| argument == PEERS);
    let peers = if with_peers { Some(install_peers()?) } else { None };

    panel::build()?;
    javascript::install("tests/panel")?;
    print_line("a release build takes half an hour or more on two cores");
    let bench = build(needs_app)?.join("covey-bench");

    let mut bench_arguments = arguments.to_vec();
    bench_arguments.retain(|argument| argument != SCALE && argument != PEERS);

    // The benchmark runs scripts, so it needs Node.js in its `PATH`.
    let command = javascript::js(&bench.to_string_lossy())?.args(&bench_arguments);
    match peers {
        Some(folder) => command.arg(PEERS).arg(folder).run_redirected(),
        None => command.run_redirected(),
    }
}

/// Builds the benchmark and the programs that it measures, and returns their folder.
fn build(needs_app: bool) -> Result<PathBuf, Failure> {
    let Some(architecture) = Architecture::native() else {
        let names = [&bundle::PROGRAMS[..], &[bundle::APP, "covey-bench"]].concat();
        return bundle::build(Profile::Dist, &names);
    };

    // The benchmark is static too, so that all libraries are compiled once.
    let programs = headless::build(architecture, "-p covey-bench")?;
    if needs_app {
        let app = bundle::build(Profile::Dist, &[bundle::APP])?.join(bundle::APP);
        cmd("cp").arg(app).arg(&programs).run()?;
    }

    Ok(programs)
}

/// Installs the programs of other projects. Returns the virtual environment of `LiteLLM`.
fn install_peers() -> Result<PathBuf, Failure> {
    packages::ensure(packages::PEERS)?;

    let folder = places::target().join("litellm");
    cmd("python3").words("-m venv").arg(&folder).run()?;
    cmd(&folder.join("bin/pip").to_string_lossy())
        .words("install --quiet")
        .arg(LITELLM)
        .run()?;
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
