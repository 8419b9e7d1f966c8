//! `cargo xtask bench`: measures the programs as they are shipped.
//!
//! The measurements are grouped into *areas*, which are named on the command line. The area `scale`
//! runs in the simulator; all others are measured by the program in `tests/bench`.

use std::{env::consts::ARCH, path::PathBuf};

use crate::{
    bundle::{
        self, Profile,
        headless::{self, Architecture},
    },
    javascript,
    packages::{self, APPS, BROWSER, DISPLAY, DOCKER, NETWORKS, PYTHON, WINDOW},
    panel, places,
    shell::{Cmd, Failure, cargo, cmd, print_line, redirect_output},
};

/// Returns `true` if the tree contains benchmarks.
pub(crate) fn exists() -> bool {
    places::root().join("tests/bench/Cargo.toml").exists()
}

/// Name of the benchmark area that runs in the simulator, and needs neither a network nor a node.
const SCALE: &str = "scale";
/// Name of the only area that runs the app.
const START: &str = "start";
/// Name of the area that runs the apps of a home server.
const HOUSEHOLD: &str = "household";
/// Option that installs comparable programs of other projects, and measures them alternately with
/// Covey.
const PEERS: &str = "--peers";
/// Peers that pip installs: the area, the name of the virtual environment, and the packages.
const PYTHON_PEERS: [(&str, &str, &str); 3] = [
    ("agents", "ray", "ray==2.61.0"),
    ("agents", "restate", "restate-sdk==1.2.0 granian==2.8.7 uvloop==0.23.0"),
    ("models", "litellm", "litellm[proxy]==1.108.22"),
];
/// Version of Restate's server, which its makers publish on npm.
const RESTATE_VERSION: &str = "1.8.1";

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

    if is_selected(&areas, SCALE) {
        measure_scale(arguments)?;
    }
    if areas.is_empty() || areas.iter().any(|area| *area != SCALE) {
        measure_release(arguments, &areas)?;
    }

    Ok(())
}

/// Returns `true` if `area` is measured. An empty list selects all areas.
fn is_selected(areas: &[&str], area: &str) -> bool {
    areas.is_empty() || areas.contains(&area)
}

/// Builds a release, and measures the areas other than `scale` with it.
fn measure_release(arguments: &[String], areas: &[&str]) -> Result<(), Failure> {
    packages::ensure(&[WINDOW, NETWORKS, PYTHON, BROWSER, DISPLAY].concat())?;
    let with_peers = arguments.iter().any(|argument| argument == PEERS);
    let peers = if with_peers { Some(install_peers(areas)?) } else { None };

    panel::build()?;
    javascript::install("tests/panel")?;
    print_line("a release build takes half an hour or more on two cores");
    let bench = build(is_selected(areas, START))?.join("covey-bench");

    let mut bench_arguments = arguments.to_vec();
    bench_arguments.retain(|argument| argument != SCALE && argument != PEERS);

    // The benchmark runs scripts, so it needs Node.js in its `PATH`.
    let mut command = javascript::js(&bench.to_string_lossy())?.args(&bench_arguments);
    if is_selected(areas, HOUSEHOLD) {
        command = with_home_apps(command)?;
    }

    match peers {
        Some(folder) => command.arg(PEERS).arg(folder).run_redirected(),
        None => command.run_redirected(),
    }
}

/// Installs Compose and the apps of a home server, and passes them to the benchmark. Without
/// micromamba it installs nothing, and the benchmark reports their figures as absent.
fn with_home_apps(bench: Cmd) -> Result<Cmd, Failure> {
    let Some(compose) = packages::from_conda_forge("docker-compose", "5.5") else {
        return Ok(bench);
    };
    let compose = compose.into_command();
    packages::ensure(&[DOCKER, APPS].concat())?;

    // The tests use the same folder, so the apps are installed once for both.
    let folder = places::target().join("tmp/home-apps");
    cmd("sh")
        .arg("tests/cluster/home_apps/install.sh")
        .arg(&folder)
        .run()?;

    Ok(bench
        .env("COVEY_COMPOSE", compose.get_program())
        .env("COVEY_APPS", folder.join("apps.tar")))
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

/// Installs the programs of other projects with which `areas` compare Covey. Returns the folder
/// that contains their virtual environments.
fn install_peers(areas: &[&str]) -> Result<PathBuf, Failure> {
    let needs: Vec<_> = packages::PEERS
        .iter()
        .filter(|(area, _)| is_selected(areas, area))
        .map(|(_, need)| *need)
        .collect();
    packages::ensure(&needs)?;

    for (area, name, packages) in PYTHON_PEERS {
        if !is_selected(areas, area) {
            continue;
        }

        let folder = places::target().join(name);
        cmd("python3").words("-m venv").arg(&folder).run()?;
        cmd(&folder.join("bin/pip").to_string_lossy())
            .words("install --quiet")
            .words(packages)
            .run()?;
    }

    if is_selected(areas, "agents") {
        // The package of one platform has only the program. The general package would also install
        // a script that reports the installation.
        let processor = if ARCH == "aarch64" { "arm64" } else { "x64" };
        let package = format!("@restatedev/restate-server-linux-{processor}@{RESTATE_VERSION}");
        javascript::js("npm")?
            .words("install --ignore-scripts --no-audit --no-fund --no-save --prefix")
            .arg(places::target().join("restate"))
            .arg(format!("restate-server@npm:{package}"))
            .run()?;
    }

    Ok(places::target())
}

/// Simulates clusters of ten to a thousand nodes.
fn measure_scale(arguments: &[String]) -> Result<(), Failure> {
    let json: Vec<&String> = arguments.iter().filter(|argument| *argument == "--json").collect();
    cargo()
        .words("run --release -p covey-simulator --bin covey-scale --")
        .args(&json)
        .run_redirected()
}
