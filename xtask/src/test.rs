//! `cargo xtask test`: runs all checks, cheapest first, until the first failure.
//!
//! `quick` is for use during development: it compiles neither network nor database nor window.
//! `deep` runs every seed and every round; the other modes run a sample.
//!
//! Warnings become errors through `-D warnings` after clippy's `--`. Setting `RUSTFLAGS` instead
//! would compile every dependency a second time.

use std::{
    collections::BTreeSet,
    time::{Duration, Instant},
};

use crate::{
    bench, cross, deb, deny, files, fuzz, installers, javascript,
    jobs::{self, Job, TestDuration},
    packages, places, run,
    shell::{Cmd, Failure, cargo, cmd, print_line},
    site,
    systems::Emulators,
    tidy, versions,
};

/// Stage of the checks.
#[derive(Clone, Copy)]
struct Stage {
    /// Name on the command line.
    word: &'static str,
    /// Description that is printed when the stage starts.
    name: &'static str,
    check: fn(&mut Run) -> Result<(), Failure>,
}

const fn stage(
    word: &'static str,
    name: &'static str,
    check: fn(&mut Run) -> Result<(), Failure>,
) -> Stage {
    Stage { word, name, check }
}

/// State of one test run: its depth, and the durations of the tests that passed.
#[derive(Debug, Default)]
struct Run {
    depth: Depth,
    times: Vec<TestDuration>,
}

/// Share of the seeds and rounds to run.
#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
enum Depth {
    Quick,
    #[default]
    Standard,
    Deep,
}

/// Number of slowest tests listed at the end.
const SLOWEST_TESTS_SHOWN: usize = 20;

impl Depth {
    /// Returns the environment variables that limit seeds, rounds and durations. Variables that the
    /// user has set take precedence.
    fn limit_variables(self) -> &'static [(&'static str, &'static str)] {
        match self {
            Self::Quick => &[("COVEY_SEED_SECONDS", "1")],
            Self::Standard => {
                &[("COVEY_LOAD_SECONDS", "10"), ("COVEY_ROUNDS", "1"), ("COVEY_SEED_SECONDS", "1")]
            }
            Self::Deep => &[
                ("COVEY_BUSY_MINUTES", "5"),
                ("COVEY_HOLDERS", "1000"),
                ("COVEY_TASKS_SECONDS", "300"),
            ],
        }
    }
}

impl Run {
    /// Runs the tests of the packages in `folders`, built by `call`.
    fn run_tests(&mut self, call: Cmd, folders: &[&str]) -> Result<(), Failure> {
        let jobs = jobs::build_and_list(call, folders)?;
        self.run_jobs(jobs, PARALLELISM)
    }

    /// Returns the `cargo test` command for the pure crates. The quick run compiles only these
    /// crates.
    ///
    /// With optimization, the tests run six times as fast but take five minutes more to compile,
    /// which pays off only for the thousands of seeds of the deep run.
    fn pure_tests_command(&self) -> Cmd {
        let command = cargo().words("test -p xtask -p covey-sim").words(LOGIC_PACKAGES);
        match self.depth {
            Depth::Quick => command,
            Depth::Standard => all_tests_command(),
            Depth::Deep => command.env("CARGO_PROFILE_TEST_OPT_LEVEL", "1"),
        }
    }

    fn run_jobs(&mut self, mut jobs: Vec<Job>, parallelism: usize) -> Result<(), Failure> {
        let is_unset = |(name, _): &&(&str, &str)| std::env::var_os(name).is_none();
        let variables: Vec<_> =
            self.depth.limit_variables().iter().filter(is_unset).copied().collect();
        for job in &mut jobs {
            job.command.envs(variables.iter().copied());
        }
        self.times.extend(jobs::run(jobs, parallelism)?);
        Ok(())
    }

    /// Prints the slowest tests.
    fn print_slowest(&mut self) {
        self.times.sort_by(|a, b| b.cmp(a));
        print_line("");
        for TestDuration { time, name } in self.times.iter().take(SLOWEST_TESTS_SHOWN) {
            print_line(&format!("{}  {name}", format_duration(*time)));
        }
    }
}

const FORMAT: Stage = stage("format", "format", format);
const TIDY: Stage = stage("tidy", "words, heads and imports", |_| tidy::tidy());
const PURITY: Stage = stage("purity", "purity of the logic", purity);
const UI: Stage = stage("ui", "panel: lints, types, units, build", panel_units);
const LOGIC: Stage = stage("logic", "units of the logic and the tasks", logic);
const SIMULATION: Stage = stage("simulation", "simulation", simulation);

const QUICK: &[Stage] = &[
    FORMAT,
    TIDY,
    PURITY,
    stage("lint-logic", "lints of the logic", lint_logic),
    LOGIC,
    SIMULATION,
    UI,
];

/// Stages of the standard run. The whole workspace is compiled once, before the first test. The
/// smaller build of the quick run has different features, so the later stages could not reuse it.
const FULL: &[Stage] = &[
    FORMAT,
    TIDY,
    PURITY,
    stage("dependencies", "licences, bans and sources of the dependencies", dependencies),
    UI,
    stage("packages", "system packages", system_packages),
    stage("lint", "lints of everything", lint),
    stage("doc", "documentation", documentation),
    stage("build", "build of everything", build),
    stage("examples", "examples in doc comments", examples),
    LOGIC,
    SIMULATION,
    stage("node", "node, desktop and the contract with the panel", node),
    stage("cluster", "cluster: processes and networks", cluster),
    stage("panel", "panel in a browser", panel_browser),
    stage("deb", "package for Debian, and its window", |_| deb::check()),
];

/// Stages that run only in `deep` or by name: they install servers, or compile for minutes.
const DEEP: &[Stage] = &[
    stage("servers", "servers of other projects, and long tests of jobs and data", servers),
    stage("site", "documents as a site, and a client of the HTTP API", |_| site::check()),
    stage("models", "real model servers and their clients", models),
    stage("cross", "lints for Windows, ARM64 Linux and macOS", |_| cross::lint()),
    stage("systems", "Windows under Wine and ARM64 under qemu", other_systems),
    stage("workflows", "workflows for hosted runners", workflows),
    stage("installers", "archives, headless package and installer for Windows", |_| {
        installers::check()
    }),
    stage("fuzz", "parsers under fuzzing, a minute for each target", |_| fuzz::fuzz(&[])),
    stage("versions", "two versions in one cluster", two_versions),
];

/// Runs the quick stages, the given stages, or all.
pub(crate) fn test(arguments: &[String]) -> Result<(), Failure> {
    let (depth, stages) = parse_arguments(arguments)?;
    let mut run = Run { depth, ..Run::default() };
    let start = Instant::now();
    let mut times = Vec::new();
    for (number, Stage { word, name, check }) in (1..).zip(&stages) {
        let time = format_duration(start.elapsed());
        print_line(&format!("\n[{time} {number}/{}] {word}: {name}", stages.len()));
        let stage_start = Instant::now();
        check(&mut run).inspect_err(|_| {
            let time = format_duration(stage_start.elapsed());
            print_line(&format!(
                "\n{word} FAILED after {}; again: cargo xtask test {word}",
                time.trim()
            ));
        })?;
        times.push((word, stage_start.elapsed()));
    }
    run.print_slowest();
    print_line("");
    for (word, time) in times {
        print_line(&format!("{}  {word}", format_duration(time)));
    }
    print_line(&format!("{}  everything passed", format_duration(start.elapsed())));
    Ok(())
}

/// Parses `[quick | deep] [STAGE…]`.
fn parse_arguments(arguments: &[String]) -> Result<(Depth, Vec<Stage>), Failure> {
    let (depth, words) = match arguments.split_first() {
        Some((first, rest)) if first == "quick" => (Depth::Quick, rest),
        Some((first, rest)) if first == "deep" => (Depth::Deep, rest),
        _ => (Depth::Standard, arguments),
    };
    if words.is_empty() {
        let stages = match depth {
            Depth::Quick => QUICK.to_vec(),
            Depth::Standard => FULL.to_vec(),
            Depth::Deep => [FULL, DEEP].concat(),
        };
        return Ok((depth, stages));
    }
    let all = || FULL.iter().chain(QUICK).chain(DEEP).copied();
    let stages = words.iter().map(|word| {
        all().find(|stage| stage.word == word).ok_or_else(|| {
            let words: BTreeSet<&str> = all().map(|stage| stage.word).collect();
            let words: Vec<&str> = words.into_iter().collect();
            let usage = "cargo xtask test [quick | deep] [STAGE…]\n\nstages: ";
            Failure::Usage(format!("{usage}{}", words.join(", ")))
        })
    });
    Ok((depth, stages.collect::<Result<_, _>>()?))
}

/// Formats minutes and seconds: `12:07`.
fn format_duration(time: Duration) -> String {
    format!("{:2}:{:02}", time.as_secs() / 60, time.as_secs() % 60)
}

fn format(_: &mut Run) -> Result<(), Failure> {
    require_component("fmt", "rustfmt")?;
    cargo().words("fmt --all --check").run()
}

fn lint_logic(_: &mut Run) -> Result<(), Failure> {
    require_component("clippy", "clippy")?;
    let call = cargo().words("clippy -p covey-sim -p xtask").words(LOGIC_PACKAGES);
    call.words("--all-targets -- -D warnings").run()
}

/// Returns an error if the toolchain lacks the component `name`, as its minimal profile does.
fn require_component(subcommand: &str, name: &str) -> Result<(), Failure> {
    if cargo().args(&[subcommand, "--version"]).succeeds() {
        return Ok(());
    }
    Err(Failure::Missing(format!(
        "this Rust has no `cargo {subcommand}`; run\n\n  rustup component add {name}\n\nand then \
         the same task again"
    )))
}

/// Packages of the logic, as arguments of cargo; the last depends on the others.
const LOGIC_PACKAGES: &str = "-p covey-types -p covey-state -p covey-core";

/// Forbidden dependencies of the logic: crates that perform I/O.
const IMPURE: &[&str] = &[
    "tokio",
    "libp2p",
    "sqlx-core",
    "mio",
    "socket2",
    "async-std",
    "smol",
    "rustix",
    "libc",
    "rand",
    "getrandom",
    "wasmtime",
];

fn purity(_: &mut Run) -> Result<(), Failure> {
    let call = cargo().words("tree -p covey-core -e normal --prefix none");
    print_line(&format!("  $ {}", call.line()));
    let tree = call.read()?;
    let lines: Vec<String> = tree
        .lines()
        .filter(|line| line.split(' ').next().is_some_and(|name| IMPURE.contains(&name)))
        .map(|line| format!("covey-core depends on {line}"))
        .collect();
    if lines.is_empty() { Ok(()) } else { Err(Failure::Findings { check: "purity", lines }) }
}

/// Checks the dependencies. Only the deep run fails on a machine without cargo-deny.
fn dependencies(run: &mut Run) -> Result<(), Failure> {
    match deny::check() {
        Err(Failure::Missing(reason)) if run.depth != Depth::Deep => {
            print_line(&format!("  skipped: {reason}"));
            Ok(())
        }
        result => result,
    }
}

fn workflows(_: &mut Run) -> Result<(), Failure> {
    let installed = cmd("actionlint").arg("--version").succeeds().then(|| cmd("actionlint"));
    let program = installed.or_else(|| packages::from_conda_forge("actionlint", "1.7"));
    program.ok_or_else(|| Failure::Missing("install actionlint, or micromamba".to_owned()))?.run()
}

fn logic(run: &mut Run) -> Result<(), Failure> {
    run.run_tests(
        run.pure_tests_command(),
        &["xtask", "node-core/types", "node-core/state", "node-core/core"],
    )
}

fn simulation(run: &mut Run) -> Result<(), Failure> {
    let mut jobs = jobs::build_and_list(run.pure_tests_command(), &["tests/support"])?;
    // A year of growth has no shorter sample.
    jobs.retain(|job| run.depth == Depth::Deep || module(job) != "growth");
    run.run_jobs(jobs, PARALLELISM)?;
    if run.depth == Depth::Quick { Ok(()) } else { bench::try_scale() }
}

/// Returns the `cargo test` command for the whole workspace, which reuses the output of the stage
/// `build`.
fn all_tests_command() -> Cmd {
    cargo().words("test --workspace --all-targets")
}

fn panel_units(run: &mut Run) -> Result<(), Failure> {
    javascript::install("ui")?;
    let mut jobs = Vec::new();
    for script in ["lint", "check", "test"] {
        let call = javascript::js("npm")?.args(&["run", script]).folder("ui");
        jobs.push(Job { name: format!("ui {script}"), command: call.into_command() });
    }
    run.run_jobs(jobs, PARALLELISM)?;
    javascript::js("npm")?.words("run build").folder("ui").run()
}

fn system_packages(_: &mut Run) -> Result<(), Failure> {
    packages::ensure(packages::BUILD)?;
    packages::ensure(packages::TEST)
}

fn build(_: &mut Run) -> Result<(), Failure> {
    cargo().words("build --workspace --all-targets").run()
}

fn lint(_: &mut Run) -> Result<(), Failure> {
    cargo().words("clippy --workspace --all-targets -- -D warnings").run()
}

/// Runs the examples in doc comments. `--workspace` keeps the features of the stage `build`, so that
/// only the examples are compiled.
fn examples(_: &mut Run) -> Result<(), Failure> {
    cargo().words("test --workspace --doc").run()
}

fn documentation(_: &mut Run) -> Result<(), Failure> {
    cargo().words("doc --workspace --no-deps").env("RUSTDOCFLAGS", "-D warnings").run()
}

/// Folders of the crates that perform I/O; the stage `node` runs their tests.
const NODE: &[&str] = &[
    "node-core/os",
    "node-core/net",
    "node-core/store",
    "node-core/raft",
    "node-core/host",
    "node-core/content",
    "node-core/import",
    "node-core/node",
    "node-core/cli",
    "src-tauri",
    "tests/bench",
];

fn node(run: &mut Run) -> Result<(), Failure> {
    run.run_tests(all_tests_command(), NODE)
}

/// Number of parallel tests that use the CPU most of the time: one per CPU of the smallest
/// supported machine.
const PARALLELISM: usize = 2;

/// Number of parallel cluster tests, which wait most of the time.
const CLUSTER_PARALLELISM: usize = 4;

/// Cluster tests that run alone, as they use the CPU fully.
const CPU_BOUND_MODULES: [&str; 4] = ["cpu_load", "many_agents", "opinions", "tasks"];

/// Cluster tests that run in pairs: they mostly wait, and depend on short timeouts.
const TIMING_SENSITIVE_MODULES: [&str; 12] = [
    "rolling",
    "consensus",
    "coordination",
    "exclusive",
    "failover",
    "first_hour",
    "frozen",
    "guard",
    "name_leases",
    "lan",
    "settings",
    "intruder",
];

/// Cluster tests that take half a minute or more. They start first, so that the run does not end
/// with a single long test.
const LONG_MODULES: [&str; 10] = [
    "burst",
    "data",
    "http2",
    "compatibility",
    "market",
    "outages",
    "panel",
    "sessions",
    "network_status",
    "threat_model",
];

/// Runs the cluster tests; each builds its own hosts, switches and processes.
fn cluster(run: &mut Run) -> Result<(), Failure> {
    let mut jobs = cluster_jobs()?;
    jobs.retain(|job| module(job) != VERSIONS_MODULE && !SERVER_MODULES.contains(&module(job)));
    jobs.retain(|job| module(job) != SYSTEMS_MODULE);
    jobs.retain(|job| !module(job).starts_with(MODEL_MODULES_PREFIX));
    let (cpu_bound_jobs, other_jobs): (Vec<Job>, Vec<Job>) =
        jobs.into_iter().partition(|job| CPU_BOUND_MODULES.contains(&module(job)));
    let (timing_sensitive_jobs, mut other_jobs): (Vec<Job>, Vec<Job>) =
        other_jobs.into_iter().partition(|job| TIMING_SENSITIVE_MODULES.contains(&module(job)));
    other_jobs.sort_by_key(|job| !LONG_MODULES.contains(&module(job)));
    let results =
        [(other_jobs, CLUSTER_PARALLELISM), (timing_sensitive_jobs, 2), (cpu_bound_jobs, 1)]
            .map(|(jobs, parallelism)| run.run_jobs(jobs, parallelism));
    results.into_iter().collect()
}

/// Lists the cluster tests, and provides Node.js for those that open the panel in a browser.
fn cluster_jobs() -> Result<Vec<Job>, Failure> {
    javascript::install("tests/panel")?;
    let mut jobs = jobs::build_and_list(all_tests_command(), &["tests/cluster"])?;
    if let Some(path) = javascript::extended_path()? {
        for job in &mut jobs {
            job.command.env("PATH", &path);
        }
    }
    Ok(jobs)
}

/// Returns the module of a test.
fn module(job: &Job) -> &str {
    let test = job.name.rsplit(' ').next().unwrap_or_default();
    test.split("::").next().unwrap_or_default()
}

/// Cluster tests that need further packages or take minutes, and form a separate stage.
const SERVER_MODULES: &[&str] = &[
    "chat",
    "clocks",
    "days",
    "data_partition",
    "lan_software",
    "dependencies",
    "large_files",
    "images",
    "projects",
    "requirements",
    "reservations",
    "router",
    "scheduled_runs",
    "servers",
    "slow",
    "soak",
    "spares",
    "mcp_interop",
    "tls",
    "tutorials",
    "two_computers",
];

fn servers(run: &mut Run) -> Result<(), Failure> {
    system_packages(run)?;
    packages::ensure(packages::SERVERS)?;
    let mut jobs = cluster_jobs()?;
    jobs.retain(|job| SERVER_MODULES.contains(&module(job)));
    run.run_jobs(jobs, 1)
}

/// Start of the names of the cluster tests that use real model servers, and form a separate stage.
const MODEL_MODULES_PREFIX: &str = "real_";

fn models(run: &mut Run) -> Result<(), Failure> {
    system_packages(run)?;
    packages::ensure(packages::MODELS)?;
    if !cmd("micromamba").arg("--version").succeeds() {
        return Err(Failure::Missing(
            "the model servers come from conda-forge; install `micromamba`, and then run the same \
             task again"
                .to_owned(),
        ));
    }
    let mut jobs = cluster_jobs()?;
    jobs.retain(|job| module(job).starts_with(MODEL_MODULES_PREFIX));
    run.run_jobs(jobs, 1)
}

/// Module of the cluster tests that need emulators, and form a separate stage.
const SYSTEMS_MODULE: &str = "systems";

fn other_systems(run: &mut Run) -> Result<(), Failure> {
    system_packages(run)?;
    let emulators = Emulators::prepare()?;
    let mut jobs = jobs::build_and_list(all_tests_command(), &["tests/cluster"])?;
    jobs.retain(|job| module(job) == SYSTEMS_MODULE);
    jobs.iter_mut().for_each(|job| emulators.pass_to(&mut job.command));
    // The tests share one prefix of Wine.
    let cluster_result = run.run_jobs(jobs, 1);
    emulators.run_unit_tests().and(cluster_result)
}

/// Module of the cluster tests that need a build of the next version, and form a separate stage.
const VERSIONS_MODULE: &str = "versions";

fn two_versions(run: &mut Run) -> Result<(), Failure> {
    let next_program = versions::build_next()?;
    let mut jobs = jobs::build_and_list(all_tests_command(), &["tests/cluster"])?;
    jobs.retain(|job| module(job) == VERSIONS_MODULE);
    for job in &mut jobs {
        job.command.env("COVEY_NEXT", &next_program);
    }
    run.run_jobs(jobs, PARALLELISM)
}

/// Panel tests that run alone: they assert durations, or use three nodes and three windows.
const SERIAL_PANEL_TESTS: [&str; 3] = ["load.", "moves.", "real."];

fn panel_browser(run: &mut Run) -> Result<(), Failure> {
    let folder = places::root().join("tests/panel");
    javascript::install("tests/panel")?;
    run::build_panel()?;
    build(run)?;
    let covey = places::target().join("debug/covey");
    let mut jobs = Vec::new();
    let mut scripts = files::below(&folder, ".test.mjs")?;
    // The longest script starts first, so that it does not end long after the others.
    scripts.sort_by_key(|script| !script.ends_with("pages.test.mjs"));
    for script in scripts {
        let Some(name) = script.file_name().and_then(|name| name.to_str()) else { continue };
        if name != javascript::WINDOW {
            let call = javascript::js("node")?.arg("--test").arg(&script).env("COVEY_BIN", &covey);
            jobs.push(Job { name: format!("panel {name}"), command: call.into_command() });
        }
    }
    let is_serial = |job: &Job| {
        let file = job.name.rsplit(' ').next().unwrap_or_default();
        SERIAL_PANEL_TESTS.iter().any(|prefix| file.starts_with(prefix))
    };
    let (serial_jobs, parallel_jobs) = jobs.into_iter().partition(is_serial);
    let parallel_result = run.run_jobs(parallel_jobs, PARALLELISM);
    run.run_jobs(serial_jobs, 1).and(parallel_result)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stage_is_chosen_by_its_word() {
        let words = |arguments: &[&str]| {
            let arguments: Vec<String> = arguments.iter().map(|&word| word.to_owned()).collect();
            parse_arguments(&arguments).map(|(depth, stages)| {
                (depth, stages.iter().map(|stage| stage.word).collect::<Vec<_>>())
            })
        };

        assert_eq!(words(&["node", "tidy"]).unwrap(), (Depth::Standard, vec!["node", "tidy"]));
        assert_eq!(words(&["deep", "node"]).unwrap(), (Depth::Deep, vec!["node"]));
        assert_eq!(words(&["quick"]).unwrap().1.last(), Some(&"ui"));
        assert_eq!(words(&[]).unwrap().1.last(), Some(&"deb"));
        assert_eq!(words(&["deep"]).unwrap().1.last(), Some(&"versions"));
        assert!(words(&["slow"]).is_err());
    }

    #[test]
    fn duration_is_formatted_as_minutes_and_seconds() {
        assert_eq!(format_duration(Duration::from_secs(727)), "12:07");
    }
}
