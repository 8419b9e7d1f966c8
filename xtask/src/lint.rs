//! `cargo xtask lint`: format, lints, documentation and the package, cheapest first.
//!
//! Warnings become errors through `-D warnings` after clippy's `--`. Setting `RUSTFLAGS` instead
//! would compile every dependency a second time.

use std::{env::consts::EXE_EXTENSION, path::Path};

use crate::{
    bindings, borders,
    check::{self, Check, Depth, Scope, Stage},
    deb, deny, features, javascript,
    jobs::{Job, Load},
    packages::{COMPILER, GIT, NODE_JS, WINDOW},
    panel,
    shell::{Failure, cargo, cmd},
    tidy, workspace,
};

const STAGES: &[Stage] = &[
    Stage::step("format", "format of the Rust code", format),
    Stage::step("tidy", "docs, links and imports", |_| tidy::tidy()).needs(&[GIT]),
    Stage::step("borders", "what a crate must not depend on", |_| borders::check()),
    Stage::step("features", "one set of features for all builds", |_| features::check()),
    Stage::step("bindings", "the panel's types are current", |_| bindings::check_checksum()),
    Stage::step("dependencies", "licences, bans and sources", |_| deny::check()),
    Stage::tests("clippy", "lints of the Rust code", clippy).needs(&[COMPILER, WINDOW, NODE_JS]),
    Stage::tests("ui", "lints, format and types of the panel", panel).needs(&[NODE_JS]),
    Stage::tests("doc", "doc comments and their examples", documentation).needs(&[COMPILER]),
    Stage::step("deb", "package for Debian", |_| deb::check()).needs(&[COMPILER, WINDOW, NODE_JS]),
];

/// Runs the stages that `arguments` name, or all.
pub(crate) fn lint(arguments: &[String]) -> Result<(), Failure> {
    let (names, filters) = check::split_filters(arguments);
    let stages = match names {
        [] => STAGES.to_vec(),
        names => check::select(STAGES, names, "cargo xtask lint [STAGE…]")?,
    };

    let scope = Scope { depth: Depth::Standard, filters };
    Check { task: "lint".to_owned(), scope, stages, journal: None }.run()
}

/// Stages that would take CI beyond its time, and that `deep platforms` runs instead.
const DEEP_STAGES: [&str; 2] = ["doc", "deb"];

/// Runs the stages that CI leaves out.
pub(crate) fn deep() -> Result<(), Failure> {
    lint(&DEEP_STAGES.map(str::to_owned))
}

/// Returns CI's stages, in the order in which they follow the tests. The long ones come first: they
/// then share the queue of the tests, and use the CPU time in which real nodes wait.
pub(crate) fn stages_after_tests() -> Vec<Stage> {
    let mut stages = STAGES.to_vec();
    stages.retain(|stage| !DEEP_STAGES.contains(&stage.name));
    stages.sort_by_key(|stage| !stage.has_tests());
    stages
}

fn format(_: Depth) -> Result<(), Failure> {
    require_component("fmt", "rustfmt")?;
    cargo().words("fmt --all --check").run()
}

fn clippy(_: Scope<'_>) -> Result<Vec<Job>, Failure> {
    require_component("clippy", "clippy")?;
    panel::build()?;

    let call = workspace::command("clippy").words("--all-targets --quiet --keep-going");
    Ok(vec![Job::new("workspace", call.words("-- -D warnings"), Load::Background)])
}

/// Returns the checks of the panel. They use the core that is idle while clippy and rustdoc work
/// through the largest crates.
fn panel(_: Scope<'_>) -> Result<Vec<Job>, Failure> {
    javascript::install("ui")?;

    let mut jobs = Vec::new();
    for script in ["lint", "check"] {
        let call = javascript::js("npm")?.args(&["run", script]).folder("ui");
        jobs.push(Job::new(script, call, Load::Background));
    }

    Ok(jobs)
}

/// Returns the checks of the doc comments and of the examples in them.
fn documentation(_: Scope<'_>) -> Result<Vec<Job>, Failure> {
    require_component("clippy", "clippy")?;
    let toolchain = cmd("rustc").words("--print sysroot").read()?;
    let driver = Path::new(toolchain.trim()).join("bin/clippy-driver");

    // With the variables that `cargo clippy` sets, cargo reuses the crates that clippy has checked.
    let comments = workspace::command("doc")
        .words("--no-deps --keep-going")
        .env("RUSTDOCFLAGS", "-D warnings")
        .env("RUSTC_WORKSPACE_WRAPPER", driver.with_extension(EXE_EXTENSION))
        .env("CLIPPY_ARGS", "-D__CLIPPY_HACKERY__warnings__CLIPPY_HACKERY__");
    let examples = workspace::command("test").words("--doc --quiet");

    Ok(vec![
        Job::new("comments", comments, Load::Background),
        Job::new("examples", examples, Load::Background),
    ])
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
