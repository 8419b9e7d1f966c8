//! `cargo xtask test`: the stages of the tests, and the runs that select from them.
//!
//! The standard check has one test for each promise. `quick` is for use during development: it
//! compiles no network, database or window. `deep` has three runs, which together have every test,
//! seed and round, and which resume after an interruption.

mod build;
mod plan;

use crate::{
    bindings, booted, bundle,
    check::{self, Check, Depth, Scope, Stage},
    cross, files, fuzz, installers, javascript,
    jobs::{Job, Load},
    lint,
    packages::{
        self, APPS, ARM64_COMPILER, BROWSER, COMPILER, CPP_COMPILER, DISKS, DISPLAY, DOCKER,
        DOMAIN, GIT, INSTALLERS, MINGW, MODELS, NETWORKS, NODE_JS, NSIS, PODMAN, PYTHON,
        PYTHON_TOOLS, QEMU, REPOSITORY, RESTIC, SERVERS, SHELLS, STORAGE, WINDOW, WINE,
    },
    places,
    shell::{Failure, cmd},
    site,
    systems::Emulators,
    versions, workspace,
};

const USAGE: &str = "cargo xtask test [quick | --lint | deep RUN] [STAGE…] [-- PART_OF_A_TEST_NAME…]\n\n\
    RUN is behaviour, platforms or soak. `cargo xtask test deep` does all three.\n\
    --lint adds the stages of `cargo xtask lint`, except doc and deb.";

/// All stages. Their tests start in this order: the long ones first, so that the short ones fill
/// the gaps at the end.
const STAGES: &[Stage] = &[
    Stage::step("build", "the panel, the programs and the tests", |_| build::everything())
        .needs(&[COMPILER])
        .wants(&[NODE_JS]),
    Stage::tests("storage", "backups to OpenSSH, S3 and rclone", storage)
        .needs(&[COMPILER, NODE_JS, NETWORKS, PYTHON, STORAGE]),
    Stage::tests("cluster", "real nodes in test networks", |scope| cluster("cluster", scope))
        .needs(&[COMPILER, NODE_JS, NETWORKS, PYTHON])
        .wants(&[BROWSER, DOMAIN, RESTIC]),
    Stage::tests("docker", "real nodes with Docker", |scope| cluster("docker", scope))
        .needs(&[COMPILER, NODE_JS, NETWORKS, PYTHON, DOCKER, DOMAIN])
        .wants(&[BROWSER]),
    Stage::tests("podman", "real nodes with Podman", |scope| cluster_as_root("podman", scope))
        .needs(&[COMPILER, NODE_JS, NETWORKS, PYTHON, DOCKER, PODMAN])
        .wants(&[BROWSER]),
    Stage::tests("compose", "stacks beside current Compose, and behind Traefik", compose)
        .needs(&[COMPILER, NODE_JS, NETWORKS, DOCKER, DOMAIN]),
    Stage::tests("panel", "the panel in a browser", panel)
        .needs(&[COMPILER, NODE_JS, PYTHON, BROWSER]),
    Stage::tests("window", "the app on a virtual display", window)
        .needs(&[NODE_JS, WINDOW, DISPLAY]),
    Stage::tests("ui", "units of the panel", panel_units).needs(&[NODE_JS]),
    Stage::tests("python", "the Python library and its types", python_library)
        .needs(&[PYTHON, PYTHON_TOOLS]),
    Stage::tests("cli", "the command line", command_line)
        .needs(&[COMPILER, NODE_JS, PYTHON, SHELLS]),
    Stage::tests("node", "the crates that perform I/O", node)
        .needs(&[COMPILER, PYTHON, RESTIC])
        .wants(&[DISKS]),
    Stage::tests("simulation", "clusters on simulated time", simulation),
    Stage::tests("logic", "units of the logic and of these tasks", logic).wants(&[REPOSITORY]),
    Stage::tests("servers", "servers of other projects", |scope| cluster_as_root("servers", scope))
        .needs(&[COMPILER, NODE_JS, NETWORKS, PYTHON, BROWSER, DOCKER, PODMAN, GIT, SERVERS]),
    Stage::tests("apps", "Home Assistant, Gitea and WordPress at each address", apps)
        .needs(&[COMPILER, NODE_JS, NETWORKS, PYTHON, DOCKER, DOMAIN, GIT, APPS]),
    Stage::tests("models", "real model servers and their clients", models)
        .needs(&[COMPILER, NODE_JS, NETWORKS, PODMAN, MODELS])
        .wants(&[BROWSER]),
    Stage::tests("versions", "two versions in one cluster", two_versions)
        .needs(&[COMPILER, NODE_JS, NETWORKS, PYTHON, GIT]),
    Stage::step("bindings", "the generator reproduces the panel's types", |_| {
        bindings::check_generated()
    })
    .needs(&[COMPILER]),
    Stage::step("lints", "doc comments, and the package for Debian", |_| lint::deep()),
    Stage::step("site", "documents as a site, and a client of the HTTP API", |_| site::check())
        .needs(&[COMPILER, NODE_JS, BROWSER]),
    Stage::step("cross", "lints for Windows and macOS", |_| cross::lint()).needs(&[MINGW]),
    Stage::tests("systems", "Windows under Wine and ARM64 under qemu", other_systems).needs(&[
        COMPILER,
        NODE_JS,
        NETWORKS,
        MINGW,
        WINE,
        ARM64_COMPILER,
        QEMU,
    ]),
    Stage::step("workflows", "workflows for hosted runners", workflows),
    Stage::step("installers", "archives, headless package, Windows", |_| installers::check())
        .needs(&[NODE_JS, WINDOW, MINGW, WINE, NSIS, ARM64_COMPILER, QEMU, INSTALLERS]),
    Stage::step("booted", "packages on hosts that boot, with Docker and ufw", |_| booted::check())
        .needs(&[COMPILER, NODE_JS, PYTHON, WINDOW, NETWORKS, DOCKER, INSTALLERS, REPOSITORY]),
    Stage::step("arm64", "the optimised package for ARM64 under qemu", |_| {
        installers::check_arm64()
    })
    .needs(&[NODE_JS, NETWORKS, ARM64_COMPILER, QEMU]),
    Stage::step("fuzz", "parsers under fuzzing, a minute for each target", |_| fuzz::fuzz(&[]))
        .needs(&[CPP_COMPILER]),
];

/// A selection of stages at one depth.
#[derive(Debug)]
struct Run {
    /// Arguments of `cargo xtask test` that select the run.
    words: &'static [&'static str],
    depth: Depth,
    /// Names of the stages, separated by spaces.
    stages: &'static str,
}

const STANDARD: Run = Run {
    words: &[],
    depth: Depth::Standard,
    stages: "build cluster docker panel window ui python cli node simulation logic",
};

const QUICK: Run = Run { words: &["quick"], depth: Depth::Standard, stages: "ui simulation logic" };

const DEEP: [Run; 3] = [
    // This run must fit into two hours on two cores, with its build.
    Run {
        words: &["deep", "behaviour"],
        depth: Depth::Variants,
        stages: "build storage cluster docker podman compose panel window ui python cli node \
                 simulation logic",
    },
    Run {
        words: &["deep", "platforms"],
        depth: Depth::Full,
        stages: "servers apps models versions bindings lints site cross systems workflows \
                 installers booted arm64",
    },
    // Has each stage of `behaviour` whose plan can leave a test out.
    Run {
        words: &["deep", "soak"],
        depth: Depth::Soak,
        stages: "cluster docker panel node simulation logic fuzz",
    },
];

/// Runs the stages that `arguments` select.
pub(crate) fn test(arguments: &[String]) -> Result<(), Failure> {
    if arguments != ["deep"] {
        return parse_arguments(arguments)?.run();
    }

    // The runs are independent, so one failure does not keep the others from running.
    let mut lines = Vec::new();
    for run in &DEEP {
        if let Err(failure) = run.check(&[])?.run() {
            lines.push(failure.to_string());
        }
    }

    if lines.is_empty() {
        Ok(())
    } else {
        Err(Failure::Findings { check: "deep", lines })
    }
}

fn parse_arguments(arguments: &[String]) -> Result<Check<'_>, Failure> {
    for run in DEEP.iter().chain([&QUICK]) {
        if let Some((words, rest)) = arguments.split_at_checked(run.words.len())
            && words == run.words
        {
            return run.check(rest);
        }
    }

    match arguments.split_first() {
        Some((option, rest)) if option == "--lint" => standard_with_lints(rest),
        _ => STANDARD.check(arguments),
    }
}

/// Returns one check of the standard tests and the lints, which ends sooner than two in a row.
fn standard_with_lints(arguments: &[String]) -> Result<Check<'_>, Failure> {
    let (names, filters) = check::split_filters(arguments);
    let mut stages = [STANDARD.check(&[])?.stages, lint::stages_after_tests()].concat();
    if !names.is_empty() {
        stages = check::select(&stages, names, USAGE)?;
    }

    let scope = Scope { depth: STANDARD.depth, filters };
    Ok(Check { task: "test --lint".to_owned(), scope, stages, journal: None })
}

impl Run {
    /// Returns the check for the arguments `[STAGE…] [-- FILTER…]`.
    fn check<'a>(&self, arguments: &'a [String]) -> Result<Check<'a>, Failure> {
        let (names, filters) = check::split_filters(arguments);
        let names = match names {
            [] => self.stages.split(' ').map(str::to_owned).collect(),
            names => names.to_vec(),
        };

        let journal = match self.words {
            ["deep", name] => Some(places::target().join(format!("deep-{name}.log"))),
            _ => None,
        };

        Ok(Check {
            task: [&["test"], self.words].concat().join(" "),
            scope: Scope { depth: self.depth, filters },
            stages: check::select(STAGES, &names, USAGE)?,
            journal,
        })
    }
}

/// Lists the tests of a stage whose crates perform no I/O.
fn pure_tests(stage: &str, scope: Scope<'_>) -> Result<Vec<Job>, Failure> {
    match scope.depth {
        Depth::Standard | Depth::Variants => build::tests(stage, scope.filters, Load::Background),
        Depth::Soak | Depth::Full => build::optimised_tests(stage, scope.filters),
    }
}

fn logic(scope: Scope<'_>) -> Result<Vec<Job>, Failure> {
    plan::LOGIC.apply(pure_tests("logic", scope)?, scope)
}

fn simulation(scope: Scope<'_>) -> Result<Vec<Job>, Failure> {
    let mut jobs = plan::SIMULATION.apply(pure_tests("simulation", scope)?, scope)?;

    if scope.depth == Depth::Soak {
        let scale = cmd(&places::program("covey-scale").to_string_lossy()).arg("30x300");
        jobs.push(Job::new("benchmark_of_thirty_nodes", scale, Load::Background));
    }

    Ok(jobs)
}

fn node(scope: Scope<'_>) -> Result<Vec<Job>, Failure> {
    let jobs = build::tests("node", scope.filters, plan::NODE_LOAD)?;
    plan::NODE.apply(jobs, scope)
}

fn command_line(scope: Scope<'_>) -> Result<Vec<Job>, Failure> {
    build::programs(&[])?;
    build::tests("cli", scope.filters, plan::NODE_LOAD)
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
fn cluster(stage: &str, scope: Scope<'_>) -> Result<Vec<Job>, Failure> {
    workspace::require_linux()?;
    javascript::install("tests/panel")?;

    build::programs(&["covey-example-orders", "covey-example-shop"])?;
    let jobs = build::tests("cluster", &[], plan::CLUSTER_LOAD)?;
    let mut jobs = plan::CLUSTER.apply(jobs, scope)?;
    jobs.retain(|job| plan::cluster_stage(job) == stage);

    let path = javascript::extended_path()?;
    let browser = packages::find_browser().unwrap_or_default();
    let uses_user_namespace =
        !packages::is_root() && cmd("unshare").args(USER_NAMESPACE).arg("true").succeeds();
    for job in &mut jobs {
        job.command.env("CHROMIUM", &browser);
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
fn cluster_as_root(stage: &str, mut scope: Scope<'_>) -> Result<Vec<Job>, Failure> {
    if !packages::is_root() {
        return Err(Failure::Unsupported("this user is not root".to_owned()));
    }

    // Such a stage belongs to only one run of `deep`, which therefore takes all its tests.
    if scope.depth != Depth::Standard {
        scope.depth = Depth::Full;
    }

    cluster(stage, scope)
}

fn panel_units(_: Scope<'_>) -> Result<Vec<Job>, Failure> {
    javascript::install("ui")?;
    let call = javascript::js("npm")?.words("run test").folder("ui");
    Ok(vec![Job::new("units", call, Load::ONE_CORE)])
}

#[expect(clippy::unnecessary_wraps, reason = "all stages have this signature")]
fn python_library(scope: Scope<'_>) -> Result<Vec<Job>, Failure> {
    let mut suites = vec![
        "test_agents",
        "test_state",
        "test_random_blocks",
        "test_protocol",
        "test_documents.Documents",
        "test_documents.Types",
    ];
    // pip downloads the tool that builds the package.
    if scope.depth != Depth::Standard {
        suites.push("test_documents.Package");
    }

    let job = |suite| {
        let call = cmd("python3").words("-B -m unittest").arg(format!("tests.{suite}"));
        Job::new(suite, call.folder("libraries/python"), Load::ONE_CORE)
    };
    Ok(suites.into_iter().map(job).collect())
}

/// File in `tests/panel` that needs a display.
const WINDOW_TEST: &str = "window.test.mjs";

/// Lists the browser tests: one job for each script in `tests/panel`.
fn panel(scope: Scope<'_>) -> Result<Vec<Job>, Failure> {
    build::programs(&[])?;
    javascript::install("tests/panel")?;

    let folder = places::root().join("tests/panel");
    let mut jobs = Vec::new();
    for script in files::below(&folder, ".test.mjs")? {
        let name = script.trim_prefix(&folder);
        if name.ends_with(WINDOW_TEST) {
            continue;
        }

        let call = javascript::js("node")?
            .arg("--test")
            .arg(&script)
            .env("COVEY_BIN", places::program("covey"));
        jobs.push(Job::new(&name.to_string_lossy().replace('\\', "/"), call, Load::ONE_CORE));
    }

    plan::PANEL.apply(jobs, scope)
}

/// Lists the unit tests of the app, and the test that drives it on a virtual display.
fn window(scope: Scope<'_>) -> Result<Vec<Job>, Failure> {
    workspace::require_linux()?;
    build::programs(&[bundle::APP])?;
    let mut jobs = build::tests("window", scope.filters, plan::NODE_LOAD)?;
    javascript::install("tests/panel")?;

    let call = javascript::js("xvfb-run")?
        .args(&["-a", "-s", "-screen 0 1280x800x24", "dbus-run-session", "--"])
        // Without the option, a process that outlives its test keeps the run waiting.
        .args(&["node", "--test", "--test-force-exit", &format!("tests/panel/{WINDOW_TEST}")])
        .env("COVEY_DESKTOP", places::program("covey-desktop"));
    jobs.push(Job::new(WINDOW_TEST, call, Load::ONE_CORE));
    Ok(jobs)
}

/// A program of conda-forge: the variable that passes it to tests, its name, and its version.
type CondaProgram = (&'static str, &'static str, &'static str);

const CURRENT_COMPOSE: CondaProgram = ("COVEY_COMPOSE", "docker-compose", "5.5");
const TRAEFIK: CondaProgram = ("COVEY_TRAEFIK", "traefik", "3.7");

fn compose(scope: Scope<'_>) -> Result<Vec<Job>, Failure> {
    with_programs(cluster_as_root("compose", scope)?, &[CURRENT_COMPOSE, TRAEFIK])
}

fn apps(scope: Scope<'_>) -> Result<Vec<Job>, Failure> {
    // Compose 1 refuses `ports` beside `network_mode: host`, which Home Assistant has.
    with_programs(cluster_as_root("apps", scope)?, &[CURRENT_COMPOSE])
}

/// Installs `programs`, and passes them to each test.
fn with_programs(mut jobs: Vec<Job>, programs: &[CondaProgram]) -> Result<Vec<Job>, Failure> {
    for &(variable, name, version) in programs {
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

fn storage(scope: Scope<'_>) -> Result<Vec<Job>, Failure> {
    let mut jobs = cluster_as_root("storage", scope)?;
    let Some(program) = packages::program_from_conda_forge("seaweedfs", "4.18", "weed") else {
        return Err(Failure::Unsupported("no micromamba that installs seaweedfs".to_owned()));
    };

    let program = program.into_command();
    for job in &mut jobs {
        job.command.env("COVEY_SEAWEEDFS", program.get_program());
    }
    Ok(jobs)
}

fn models(scope: Scope<'_>) -> Result<Vec<Job>, Failure> {
    if !cmd("micromamba").arg("--version").succeeds() {
        return Err(Failure::Unsupported("micromamba not installed".to_owned()));
    }

    cluster_as_root("models", scope)
}

fn other_systems(scope: Scope<'_>) -> Result<Vec<Job>, Failure> {
    let mut jobs = cluster_as_root("systems", scope)?;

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

fn two_versions(scope: Scope<'_>) -> Result<Vec<Job>, Failure> {
    let mut jobs = cluster("versions", scope)?;

    let next_program = versions::build_next()?;
    let old_program = versions::build_format_13()?;
    for job in &mut jobs {
        job.command.env("COVEY_NEXT", &next_program);
        job.command.env("COVEY_FORMAT_13", &old_program);
    }

    Ok(jobs)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arguments_select_depth_stages_and_tests() {
        assert_eq!(parse("node cluster").unwrap(), "Standard cluster node []");
        assert_eq!(parse("deep soak node -- raft").unwrap(), r#"Soak node ["raft"]"#);
        assert_eq!(parse("quick").unwrap(), "Standard ui simulation logic []");
        assert!(parse("").unwrap().ends_with("logic []"));
        assert!(parse("deep platforms").unwrap().ends_with("arm64 []"));
        assert!(parse("deep node").is_err());
        assert!(parse("slow").is_err());
    }

    #[test]
    fn long_lints_share_the_queue_of_the_tests() {
        assert!(parse("--lint").unwrap().contains(" logic clippy ui format "));
        assert_eq!(parse("--lint clippy -- work").unwrap(), r#"Standard clippy ["work"]"#);
    }

    #[test]
    fn each_stage_is_in_a_run_of_deep() {
        let stages = DEEP.map(|run| run.check(&[]).unwrap().stages).concat();

        for stage in STAGES {
            assert!(stages.iter().any(|other| other.name == stage.name), "{}", stage.name);
        }
    }

    fn parse(line: &str) -> Result<String, Failure> {
        let arguments: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
        let check = parse_arguments(&arguments)?;
        let names: Vec<&str> = check.stages.iter().map(|stage| stage.name).collect();
        Ok(format!("{:?} {} {:?}", check.scope.depth, names.join(" "), check.scope.filters))
    }
}
