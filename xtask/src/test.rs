//! `cargo xtask test`: runs all checks, cheapest first, until the first failure.
//!
//! `quick` stops before network, database and window are compiled, for the inner loop. `deep` runs
//! every seed and every round; the other modes run a sample. Warnings become errors by
//! `-D warnings` behind clippy's `--` instead of RUSTFLAGS, which would compile every dependency a
//! second time.

use std::{
    collections::BTreeSet,
    time::{Duration, Instant},
};

use crate::{
    bench, deb, files, javascript,
    jobs::{self, Job, Timed},
    packages, places, run,
    shell::{Cmd, Failure, cargo, print_line},
    tidy, versions,
};

/// Stage of the checks.
#[derive(Clone, Copy)]
struct Stage {
    /// Name on the command line.
    word: &'static str,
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

/// Depth of the checks, and durations of the tests.
#[derive(Debug, Default)]
struct Run {
    depth: Depth,
    times: Vec<Timed>,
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
const SHOWN: usize = 20;

impl Depth {
    /// Returns variables that limit seeds, rounds and durations; variables already set take
    /// precedence.
    fn bounds(self) -> &'static [(&'static str, &'static str)] {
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
    fn tests(&mut self, call: Cmd, folders: &[&str]) -> Result<(), Failure> {
        let jobs = jobs::built_by(call, folders)?;
        self.jobs(jobs, PLACES)
    }

    /// Tests of the pure crates. The quick run compiles nothing else. With optimization, the tests
    /// run six times as fast but take five minutes more to compile, which pays off only for
    /// thousands of seeds.
    fn pure(&self) -> Cmd {
        let pure = cargo().words("test -p xtask -p covey-sim").words(LOGIC_PACKAGES);
        match self.depth {
            Depth::Quick => pure,
            Depth::Standard => all_tests(),
            Depth::Deep => pure.env("CARGO_PROFILE_TEST_OPT_LEVEL", "1"),
        }
    }

    fn jobs(&mut self, mut jobs: Vec<Job>, places: usize) -> Result<(), Failure> {
        let is_free = |(name, _): &&(&str, &str)| std::env::var_os(name).is_none();
        let bounds: Vec<_> = self.depth.bounds().iter().filter(is_free).copied().collect();
        for job in &mut jobs {
            job.command.envs(bounds.iter().copied());
        }
        self.times.extend(jobs::run(jobs, places)?);
        Ok(())
    }

    /// Prints the slowest tests.
    fn report(&mut self) {
        self.times.sort_by(|one, other| other.cmp(one));
        print_line("");
        for Timed { time, name } in self.times.iter().take(SHOWN) {
            print_line(&format!("{}  {name}", clock(*time)));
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

/// Compiles everything once, before the first test: the build of the quick run has different
/// features, and is of no use to other stages.
const FULL: &[Stage] = &[
    FORMAT,
    TIDY,
    PURITY,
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
    stage("versions", "two versions in one cluster", two_versions),
];

/// Runs the quick stages, the given stages, or all.
pub(crate) fn test(arguments: &[String]) -> Result<(), Failure> {
    let (depth, stages) = chosen(arguments)?;
    let mut run = Run { depth, ..Run::default() };
    let start = Instant::now();
    let mut times = Vec::new();
    for (number, Stage { word, name, check }) in (1..).zip(&stages) {
        let time = clock(start.elapsed());
        print_line(&format!("\n[{time} {number}/{}] {word}: {name}", stages.len()));
        let begun = Instant::now();
        check(&mut run).inspect_err(|_| {
            let time = clock(begun.elapsed());
            print_line(&format!(
                "\n{word} FAILED after {}; again: cargo xtask test {word}",
                time.trim()
            ));
        })?;
        times.push((word, begun.elapsed()));
    }
    run.report();
    print_line("");
    for (word, time) in times {
        print_line(&format!("{}  {word}", clock(time)));
    }
    print_line(&format!("{}  everything passed", clock(start.elapsed())));
    Ok(())
}

/// Parses `[quick | deep] [STAGE…]`.
fn chosen(arguments: &[String]) -> Result<(Depth, Vec<Stage>), Failure> {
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
fn clock(time: Duration) -> String {
    format!("{:2}:{:02}", time.as_secs() / 60, time.as_secs() % 60)
}

fn format(_: &mut Run) -> Result<(), Failure> {
    component("fmt", "rustfmt")?;
    cargo().words("fmt --all --check").run()
}

fn lint_logic(_: &mut Run) -> Result<(), Failure> {
    component("clippy", "clippy")?;
    let call = cargo().words("clippy -p covey-sim -p xtask").words(LOGIC_PACKAGES);
    call.words("--all-targets -- -D warnings").run()
}

/// Returns an error if a component is missing, as in the minimal profile of a toolchain.
fn component(subcommand: &str, name: &str) -> Result<(), Failure> {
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

fn logic(run: &mut Run) -> Result<(), Failure> {
    run.tests(run.pure(), &["xtask", "node-core/types", "node-core/state", "node-core/core"])
}

fn simulation(run: &mut Run) -> Result<(), Failure> {
    run.tests(run.pure(), &["tests/support"])?;
    if run.depth == Depth::Quick { Ok(()) } else { bench::try_scale() }
}

/// Tests of everything, as compiled by the stage `build`.
fn all_tests() -> Cmd {
    cargo().words("test --workspace --all-targets")
}

fn panel_units(run: &mut Run) -> Result<(), Failure> {
    javascript::install("ui")?;
    let mut jobs = Vec::new();
    for script in ["lint", "check", "test"] {
        let call = javascript::js("npm")?.args(&["run", script]).folder("ui");
        jobs.push(Job { name: format!("ui {script}"), command: call.into_command() });
    }
    run.jobs(jobs, PLACES)?;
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

/// Folders of the crates around the logic.
const NODE: &[&str] = &[
    "node-core/os",
    "node-core/net",
    "node-core/store",
    "node-core/raft",
    "node-core/host",
    "node-core/content",
    "node-core/node",
    "node-core/cli",
    "src-tauri",
    "tests/bench",
];

fn node(run: &mut Run) -> Result<(), Failure> {
    run.tests(all_tests(), NODE)
}

/// Number of parallel tests that use the CPU most of the time: one per CPU of the smallest
/// supported machine.
const PLACES: usize = 2;

/// Number of parallel cluster tests, which wait most of the time.
const CLUSTER_PLACES: usize = 4;

/// Cluster tests that run alone, as they use the CPU fully.
const ALONE: [&str; 3] = ["cpu_load", "many_agents", "tasks"];

/// Cluster tests that run in pairs: they mostly wait, and depend on short timeouts.
const PUNCTUAL: [&str; 12] = [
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

/// Cluster tests of half a minute and more: they start first, so that none ends long after the others.
const LONG: [&str; 9] = [
    "burst",
    "data",
    "http2",
    "compatibility",
    "market",
    "outages",
    "panel",
    "sessions",
    "network_status",
];

/// Runs the cluster tests; each builds its own hosts, switches and processes.
fn cluster(run: &mut Run) -> Result<(), Failure> {
    // The browser in it compares the panel with the real state.
    javascript::install("tests/panel")?;
    let mut jobs = jobs::built_by(all_tests(), &["tests/cluster"])?;
    jobs.retain(|job| module(job) != VERSIONS && !SERVERS.contains(&module(job)));
    let (alone, others): (Vec<Job>, Vec<Job>) =
        jobs.into_iter().partition(|job| ALONE.contains(&module(job)));
    let (punctual, mut others): (Vec<Job>, Vec<Job>) =
        others.into_iter().partition(|job| PUNCTUAL.contains(&module(job)));
    others.sort_by_key(|job| !LONG.contains(&module(job)));
    let results = [(others, CLUSTER_PLACES), (punctual, 2), (alone, 1)]
        .map(|(jobs, places)| run.jobs(jobs, places));
    results.into_iter().collect()
}

/// Returns the module of a cluster test.
fn module(job: &Job) -> &str {
    let test = job.name.rsplit(' ').next().unwrap_or_default();
    test.split("::").next().unwrap_or_default()
}

/// Cluster tests that need further packages or take minutes, and form a separate stage.
const SERVERS: &[&str] = &[
    "chat",
    "clocks",
    "days",
    "data_partition",
    "large_files",
    "images",
    "router",
    "scheduled_runs",
    "servers",
    "slow",
    "mcp_interop",
    "tls",
    "two_computers",
];

fn servers(run: &mut Run) -> Result<(), Failure> {
    system_packages(run)?;
    packages::ensure(packages::SERVERS)?;
    // A browser starts one of them.
    javascript::install("tests/panel")?;
    let mut jobs = jobs::built_by(all_tests(), &["tests/cluster"])?;
    jobs.retain(|job| SERVERS.contains(&module(job)));
    run.jobs(jobs, 1)
}

/// Cluster tests that need the next version, and form a separate stage.
const VERSIONS: &str = "versions";

fn two_versions(run: &mut Run) -> Result<(), Failure> {
    let next = versions::build_next()?;
    let mut jobs = jobs::built_by(all_tests(), &["tests/cluster"])?;
    jobs.retain(|job| module(job) == VERSIONS);
    for job in &mut jobs {
        job.command.env("COVEY_NEXT", &next);
    }
    run.jobs(jobs, CLUSTER_PLACES)
}

/// Panel tests that run alone: they assert durations, or use three nodes and three windows.
const PANEL_ALONE: [&str; 3] = ["load.", "moves.", "real."];

fn panel_browser(run: &mut Run) -> Result<(), Failure> {
    let folder = places::root().join("tests/panel");
    javascript::install("tests/panel")?;
    run::build_panel()?;
    build(run)?;
    let covey = places::target().join("debug/covey");
    let mut jobs = Vec::new();
    let mut scripts = files::below(&folder, ".test.mjs")?;
    // The longest starts first, so that it does not end long after the others.
    scripts.sort_by_key(|script| !script.ends_with("pages.test.mjs"));
    for script in scripts {
        let Some(name) = script.file_name().and_then(|name| name.to_str()) else { continue };
        if name != javascript::WINDOW {
            let call = javascript::js("node")?.arg("--test").arg(&script).env("COVEY_BIN", &covey);
            jobs.push(Job { name: format!("panel {name}"), command: call.into_command() });
        }
    }
    let is_alone = |job: &Job| {
        let file = job.name.rsplit(' ').next().unwrap_or_default();
        PANEL_ALONE.iter().any(|beginning| file.starts_with(beginning))
    };
    let (alone, others) = jobs.into_iter().partition(is_alone);
    let beside = run.jobs(others, PLACES);
    run.jobs(alone, 1).and(beside)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stage_is_chosen_by_its_word() {
        let words = |arguments: &[&str]| {
            let arguments: Vec<String> = arguments.iter().map(|&word| word.to_owned()).collect();
            chosen(&arguments).map(|(depth, stages)| {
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
    fn clock_shows_minutes_and_seconds() {
        assert_eq!(clock(Duration::from_secs(727)), "12:07");
    }
}
