//! `cargo xtask test`: builds everything once, and runs the tests.
//!
//! The standard check has one test for each promise. `deep` adds the variants, every seed and every
//! round. `quick` is for use during development: it compiles no network, database or window.

mod plan;

use std::sync::OnceLock;

use crate::{
    check::{self, Check, Depth, Stage},
    cross, files, fuzz, installers, javascript,
    jobs::{Job, Load, libtest::Binaries},
    packages::{
        self, BROWSER, COMPILER, DISPLAY, DOCKER, MODELS, NETWORKS, NODE_JS, PODMAN, PYTHON,
        SERVERS, SHELLS, WINDOW,
    },
    places, run,
    shell::{Failure, cargo, cmd},
    site,
    systems::Emulators,
    versions, workspace,
};

const USAGE: &str = "cargo xtask test [quick | deep] [STAGE…] [-- PART_OF_A_TEST_NAME…]";

const LOGIC: Stage = Stage::tests("logic", "units of the logic and of these tasks", logic);
const SIMULATION: Stage = Stage::tests("simulation", "clusters on simulated time", simulation);
const UI: Stage = Stage::tests("ui", "units of the panel", panel_units).needs(&[NODE_JS]);

const QUICK: &[Stage] = &[UI, SIMULATION, LOGIC];

/// Stages of the standard check. Their tests start in this order: the long ones first, so that the
/// short ones fill the gaps at the end.
const STANDARD: &[Stage] =
    &[
        Stage::step("build", "the panel, the programs and the tests", |_| build().map(drop))
            .needs(&[COMPILER, NODE_JS]),
        Stage::tests("cluster", "real nodes in test networks", |depth| cluster("cluster", depth))
            .needs(&[NETWORKS, PYTHON, BROWSER, packages::DOMAIN]),
        Stage::tests("docker", "real nodes with Docker", |depth| cluster("docker", depth))
            .needs(&[NETWORKS, PYTHON, BROWSER, DOCKER, packages::DOMAIN]),
        Stage::tests("panel", "the panel in a browser", panel).needs(&[PYTHON, BROWSER]),
        Stage::tests("window", "the app on a virtual display", window).needs(&[WINDOW, DISPLAY]),
        UI,
        Stage::tests("cli", "the command line", command_line).needs(&[PYTHON, SHELLS]),
        Stage::tests("node", "the crates that perform I/O", node)
            .needs(&[PYTHON, packages::RESTIC]),
        SIMULATION,
        LOGIC,
    ];

/// Stages that run only in `deep` or by name: they install servers, or compile for minutes.
const DEEP: &[Stage] = &[
    Stage::tests("podman", "real nodes with Podman", |depth| cluster_as_root("podman", depth))
        .needs(&[NETWORKS, PYTHON, DOCKER, PODMAN]),
    Stage::tests("compose", "stacks beside current Compose, and behind Traefik", compose).needs(&[
        NETWORKS,
        DOCKER,
        packages::DOMAIN,
    ]),
    Stage::tests("servers", "servers of other projects", |depth| cluster_as_root("servers", depth))
        .needs(&[NETWORKS, PYTHON, BROWSER, DOCKER, PODMAN, SERVERS]),
    Stage::tests("storage", "backups to OpenSSH, S3 and rclone", storage)
        .needs(&[NETWORKS, packages::STORAGE]),
    Stage::step("site", "documents as a site, and a client of the HTTP API", |_| site::check())
        .needs(&[BROWSER]),
    Stage::tests("models", "real model servers and their clients", models)
        .needs(&[NETWORKS, PODMAN, MODELS]),
    Stage::step("cross", "lints for Windows and macOS", |_| cross::lint())
        .needs(&[packages::CROSS]),
    Stage::tests("systems", "Windows under Wine and ARM64 under qemu", other_systems).needs(&[
        NETWORKS,
        packages::CROSS,
        packages::EMULATORS,
    ]),
    Stage::step("workflows", "workflows for hosted runners", workflows),
    Stage::step("installers", "archives, headless package, Windows", |_| installers::check())
        .needs(&[WINDOW, packages::CROSS, packages::EMULATORS, packages::INSTALLERS]),
    Stage::step("arm64", "the optimised package for ARM64 under qemu", |_| {
        installers::check_arm64()
    })
    .needs(&[NETWORKS, packages::CROSS, packages::EMULATORS]),
    Stage::step("fuzz", "parsers under fuzzing, a minute for each target", |_| fuzz::fuzz(&[])),
    Stage::tests("versions", "two versions in one cluster", two_versions).needs(&[NETWORKS]),
];

/// Runs the stages that `arguments` select.
pub(crate) fn test(arguments: &[String]) -> Result<(), Failure> {
    parse_arguments(arguments)?.run()
}

fn parse_arguments(arguments: &[String]) -> Result<Check<'_>, Failure> {
    let (depth, rest) = match arguments {
        [first, rest @ ..] if first == "quick" => (Depth::Quick, rest),
        [first, rest @ ..] if first == "deep" => (Depth::Deep, rest),
        rest => (Depth::Standard, rest),
    };

    let all = [STANDARD, DEEP].concat();
    let (task, default_stages) = match depth {
        Depth::Quick => ("test quick", QUICK),
        Depth::Standard => ("test", STANDARD),
        Depth::Deep => ("test deep", all.as_slice()),
    };

    let (names, filters) = check::split_filters(rest);
    let stages = match names {
        [] => default_stages.to_vec(),
        names => check::select(&all, names, USAGE)?,
    };

    Ok(Check { task, depth, stages, filters })
}

/// Builds the panel, the programs and all tests, at the first call.
fn build() -> Result<&'static Binaries, Failure> {
    static BINARIES: OnceLock<Binaries> = OnceLock::new();

    if let Some(binaries) = BINARIES.get() {
        return Ok(binaries);
    }

    run::build_panel()?;
    let binaries = Binaries::build(workspace::command("build").words("--bins --tests"))?;
    Ok(BINARIES.get_or_init(|| binaries))
}

/// Lists the tests of crates that perform no I/O.
fn pure_tests(depth: Depth, folders: &[&str]) -> Result<Vec<Job>, Failure> {
    let call = cargo()
        .words("test --no-run -p xtask -p covey-simulator -p covey-history-checker")
        .words("-p covey-types -p covey-cluster-logic -p covey-node-logic");
    let binaries = match depth {
        Depth::Quick => &Binaries::build(call)?,
        Depth::Standard => build()?,
        // Optimised tests run six times as fast, but take five minutes more to compile. That pays
        // off only for thousands of seeds.
        Depth::Deep => &Binaries::build(call.env("CARGO_PROFILE_TEST_OPT_LEVEL", "1"))?,
    };

    binaries.tests(folders, Load::Background)
}

fn logic(depth: Depth) -> Result<Vec<Job>, Failure> {
    let folders = ["xtask", "node-core/types", "node-core/cluster-logic", "node-core/node-logic"];
    let jobs = pure_tests(depth, &folders)?;
    plan::LOGIC.apply(jobs, depth)
}

fn simulation(depth: Depth) -> Result<Vec<Job>, Failure> {
    let jobs = pure_tests(depth, &["tests/simulator", "tests/history-checker"])?;
    let mut jobs = plan::SIMULATION.apply(jobs, depth)?;

    if depth == Depth::Deep {
        let scale = cmd(&places::program("covey-scale").to_string_lossy()).arg("30x300");
        jobs.push(Job::new("benchmark_of_thirty_nodes", scale, Load::Background));
    }

    Ok(jobs)
}

fn node(depth: Depth) -> Result<Vec<Job>, Failure> {
    let mut folders = vec![
        "node-core/raft",
        "node-core/node",
        "node-core/net",
        "node-core/database",
        "node-core/blobs",
        "node-core/restic",
        "node-core/acme",
        "node-core/vip",
        "node-core/runner",
        "node-core/import",
        "node-core/os",
    ];
    if workspace::require_linux().is_ok() {
        folders.push("tests/bench");
    }

    let jobs = build()?.tests(&folders, plan::NODE_LOAD)?;
    plan::NODE.apply(jobs, depth)
}

fn command_line(_: Depth) -> Result<Vec<Job>, Failure> {
    build()?.tests(&["node-core/cli"], plan::NODE_LOAD)
}

/// Arguments of `unshare` that make any user the root of new namespaces, with a `/run` in which
/// `ip` can register the hosts of a test.
const USER_NAMESPACE: &[&str] = &[
    "--map-root-user",
    "--mount",
    "--net",
    "sh",
    "-c",
    "PATH=$PATH:/usr/sbin:/sbin; mount -t tmpfs tmpfs /run && ip link set lo up && exec \"$@\"",
    "sh",
];

/// Lists the tests of `tests/cluster` that belong to `stage`.
fn cluster(stage: &str, depth: Depth) -> Result<Vec<Job>, Failure> {
    workspace::require_linux()?;
    javascript::install("tests/panel")?;

    let jobs = build()?.tests(&["tests/cluster"], plan::CLUSTER_LOAD)?;
    let mut jobs = plan::CLUSTER.apply(jobs, depth)?;
    jobs.retain(|job| plan::cluster_stage(job) == stage);

    let path = javascript::extended_path()?;
    let uses_user_namespace =
        !packages::is_root() && cmd("unshare").args(USER_NAMESPACE).arg("true").succeeds();
    for job in &mut jobs {
        if let Some(path) = &path {
            job.command.env("PATH", path);
        }
        if uses_user_namespace {
            job.wrap("unshare", USER_NAMESPACE);
        }
    }

    Ok(jobs)
}

/// Like [`cluster`], for a stage whose software does not run in a user namespace.
fn cluster_as_root(stage: &str, depth: Depth) -> Result<Vec<Job>, Failure> {
    if !packages::is_root() {
        return Err(Failure::Unsupported("this user is not root".to_owned()));
    }

    cluster(stage, depth)
}

fn panel_units(_: Depth) -> Result<Vec<Job>, Failure> {
    javascript::install("ui")?;
    let call = javascript::js("npm")?.words("run test").folder("ui");
    Ok(vec![Job::new("units", call, Load::ONE_CORE)])
}

/// File in `tests/panel` that needs a display.
const WINDOW_TEST: &str = "window.test.mjs";

/// Lists the browser tests: one job for each script in `tests/panel`.
fn panel(depth: Depth) -> Result<Vec<Job>, Failure> {
    build()?;
    javascript::install("tests/panel")?;

    let folder = places::root().join("tests/panel");
    let mut jobs = Vec::new();
    for script in files::below(&folder, ".test.mjs")? {
        let name = script.strip_prefix(&folder).unwrap_or(&script);
        let needs_display = name.ends_with(WINDOW_TEST);
        let is_too_deep = name.starts_with("deep") && depth != Depth::Deep;
        if needs_display || is_too_deep {
            continue;
        }

        let call = javascript::js("node")?
            .arg("--test")
            .arg(&script)
            .env("COVEY_BIN", places::program("covey"));
        jobs.push(Job::new(&name.to_string_lossy(), call, Load::ONE_CORE));
    }

    Ok(jobs)
}

/// Lists the unit tests of the app, and the test that drives it on a virtual display.
fn window(_: Depth) -> Result<Vec<Job>, Failure> {
    workspace::require_linux()?;
    let mut jobs = build()?.tests(&["src-tauri"], plan::NODE_LOAD)?;
    javascript::install("tests/panel")?;

    let call = javascript::js("xvfb-run")?
        .args(&["-a", "-s", "-screen 0 1280x800x24", "dbus-run-session", "--"])
        // Without the option, a process that outlives its test keeps the run waiting.
        .args(&["node", "--test", "--test-force-exit", &format!("tests/panel/{WINDOW_TEST}")])
        .env("COVEY_DESKTOP", places::program("covey-desktop"));
    jobs.push(Job::new(WINDOW_TEST, call, Load::ONE_CORE));
    Ok(jobs)
}

/// Lists the tests that need a current Compose and Traefik, and passes both programs to them.
fn compose(depth: Depth) -> Result<Vec<Job>, Failure> {
    let mut jobs = cluster_as_root("compose", depth)?;

    for (variable, name, version) in
        [("COVEY_COMPOSE", "docker-compose", "5.5"), ("COVEY_TRAEFIK", "traefik", "3.7")]
    {
        let Some(program) = packages::from_conda_forge(name, version) else {
            return Err(Failure::Unsupported(format!("no micromamba that installs {name}")));
        };

        let program = program.into_command();
        for job in &mut jobs {
            job.command.env(variable, program.get_program());
        }
    }

    Ok(jobs)
}

fn storage(depth: Depth) -> Result<Vec<Job>, Failure> {
    let mut jobs = cluster_as_root("storage", depth)?;
    let Some(program) = packages::program_from_conda_forge("seaweedfs", "4.18", "weed") else {
        return Err(Failure::Unsupported("no micromamba that installs seaweedfs".to_owned()));
    };

    let program = program.into_command();
    for job in &mut jobs {
        job.command.env("COVEY_SEAWEEDFS", program.get_program());
    }
    Ok(jobs)
}

fn models(depth: Depth) -> Result<Vec<Job>, Failure> {
    if !cmd("micromamba").arg("--version").succeeds() {
        return Err(Failure::Unsupported("micromamba not installed".to_owned()));
    }

    cluster_as_root("models", depth)
}

fn other_systems(depth: Depth) -> Result<Vec<Job>, Failure> {
    let mut jobs = cluster_as_root("systems", depth)?;

    let emulators = Emulators::prepare()?;
    for job in &mut jobs {
        emulators.pass_to(&mut job.command);
    }

    jobs.extend(emulators.unit_tests()?);
    Ok(jobs)
}

/// Lints the CI workflows with actionlint.
fn workflows(_: Depth) -> Result<(), Failure> {
    if cmd("actionlint").arg("--version").succeeds() {
        return cmd("actionlint").run();
    }

    match packages::from_conda_forge("actionlint", "1.7") {
        Some(actionlint) => actionlint.run(),
        None => Err(Failure::Unsupported("neither actionlint nor micromamba installed".to_owned())),
    }
}

fn two_versions(depth: Depth) -> Result<Vec<Job>, Failure> {
    let mut jobs = cluster("versions", depth)?;

    let next_program = versions::build_next()?;
    for job in &mut jobs {
        job.command.env("COVEY_NEXT", &next_program);
    }

    Ok(jobs)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arguments_select_depth_stages_and_tests() {
        assert_eq!(parse("node cluster").unwrap(), "Standard cluster node []");
        assert_eq!(parse("deep node -- raft").unwrap(), r#"Deep node ["raft"]"#);
        assert_eq!(parse("quick").unwrap(), "Quick ui simulation logic []");
        assert!(parse("").unwrap().ends_with("logic []"));
        assert!(parse("deep").unwrap().ends_with("versions []"));
        assert!(parse("slow").is_err());
    }

    fn parse(line: &str) -> Result<String, Failure> {
        let arguments: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
        let check = parse_arguments(&arguments)?;
        let names: Vec<&str> = check.stages.iter().map(|stage| stage.name).collect();
        Ok(format!("{:?} {} {:?}", check.depth, names.join(" "), check.filters))
    }
}
