//! `cargo xtask fuzz`: builds the targets of `tests/fuzz` with coverage instrumentation, and runs
//! them under libFuzzer.
//!
//! During the build this program also wraps rustc, because a stable cargo cannot give flags to
//! single crates. Instrumenting every dependency would slow signatures and hashes many times over.

use std::{
    env,
    fs::{self, File},
    path::{Path, PathBuf},
    process::{Command, ExitCode},
    thread,
};

use crate::{
    packages, places,
    shell::{Failure, cargo, cmd, io_failure, print_line},
};

/// Targets of `tests/fuzz/src/main.rs`.
const TARGETS: [&str; 6] = ["messages", "node", "consensus", "texts", "content", SHELL];
/// Target that needs the network and the database, and the feature that compiles it.
const SHELL: &str = "shell";
/// Default duration of a target, in seconds.
const DEFAULT_SECONDS: u32 = 60;
/// Number of parallel targets: one per CPU of the smallest supported machine.
const PARALLELISM: usize = 2;
/// Limits of one input: 8 KiB hold every kind of message, and 20 s mean a hang even on a busy
/// machine.
const LIMITS: &str = "-max_len=8192 -timeout=20";
/// Number of lines of the log that are printed after a finding.
const FINDING_LINES: usize = 60;

/// Variable that is set while cargo runs this program in place of rustc.
const WRAPPER_VARIABLE: &str = "COVEY_FUZZ_WRAPPER";
/// Beginnings of the names of the instrumented crates: Covey, and the parsers that it uses.
const INSTRUMENTED: [&str; 7] =
    ["covey_", "croner", "saphyr", "serde_json", "shlex", "tar", "toml"];
/// Flags with which cargo-fuzz instruments a crate. Its sanitizer needs a nightly compiler, and
/// finds nothing in code without `unsafe`.
const COVERAGE_FLAGS: [&str; 6] = [
    "-Cpasses=sancov-module",
    "-Cllvm-args=-sanitizer-coverage-level=4",
    "-Cllvm-args=-sanitizer-coverage-inline-8bit-counters",
    "-Cllvm-args=-sanitizer-coverage-pc-table",
    "-Cllvm-args=-sanitizer-coverage-trace-compares",
    "-Cllvm-args=-simplifycfg-branch-fold-threshold=0",
];

/// Runs the given targets, or all. The other targets still run after a finding.
pub(crate) fn fuzz(arguments: &[String]) -> Result<(), Failure> {
    let (targets, seconds) = parse_arguments(arguments)?;
    let program = build(&targets)?;
    let program = program.as_path();

    let mut lines = Vec::new();
    for batch in targets.chunks(PARALLELISM) {
        thread::scope(|scope| {
            let mut threads = Vec::new();
            for target in batch {
                threads.push(scope.spawn(move || run(program, target, seconds)));
            }

            for thread in threads {
                match thread.join() {
                    Ok(Ok(())) => {}
                    Ok(Err(failure)) => lines.push(failure.to_string()),
                    Err(panic) => std::panic::resume_unwind(panic),
                }
            }
        });
    }

    if lines.is_empty() {
        Ok(())
    } else {
        Err(Failure::Findings { check: "fuzz", lines })
    }
}

/// Runs rustc if cargo started this program as its wrapper; `None` otherwise.
pub(crate) fn wrap_rustc(arguments: &[String]) -> Option<ExitCode> {
    env::var_os(WRAPPER_VARIABLE)?;
    let (rustc, arguments) = arguments.split_first()?;

    let mut command = Command::new(rustc);
    command.args(arguments);
    if is_instrumented(arguments) {
        command.args(COVERAGE_FLAGS);
    }

    let has_succeeded = command.status().is_ok_and(|status| status.success());
    Some(if has_succeeded {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    })
}

/// Returns `true` for the arguments of rustc that compile an instrumented crate. Build scripts,
/// macros and their dependencies have no `--target`, and do not link libFuzzer.
fn is_instrumented(arguments: &[String]) -> bool {
    let Some(name) = arguments
        .iter()
        .skip_while(|argument| *argument != "--crate-name")
        .nth(1)
    else {
        return false;
    };

    let is_listed = INSTRUMENTED.iter().any(|start| name.starts_with(start));
    let has_target = arguments.iter().any(|argument| argument == "--target");
    is_listed && has_target
}

/// Parses `[TARGET…] [--seconds N]`.
fn parse_arguments(arguments: &[String]) -> Result<(Vec<&'static str>, u32), Failure> {
    let mut targets = Vec::new();
    let mut seconds = DEFAULT_SECONDS;

    let mut words = arguments.iter();
    while let Some(word) = words.next() {
        if word == "--seconds" {
            // Zero is refused, because libFuzzer would run without a limit.
            seconds = match words.next().map(|number| number.parse::<u32>()) {
                Some(Ok(number)) if number > 0 => number,
                _ => return Err(usage()),
            };
        } else {
            let target = TARGETS.into_iter().find(|target| target == word).ok_or_else(usage)?;
            targets.push(target);
        }
    }

    if targets.is_empty() {
        targets = TARGETS.to_vec();
    }
    Ok((targets, seconds))
}

fn usage() -> Failure {
    let targets = TARGETS.join(", ");
    Failure::Usage(format!("cargo xtask fuzz [TARGET…] [--seconds N]\n\ntargets: {targets}"))
}

/// Builds the program that contains `targets`, and returns its path.
fn build(targets: &[&str]) -> Result<PathBuf, Failure> {
    // libFuzzer is C++.
    packages::ensure(packages::CPP_COMPILER)?;

    let platform = cmd("rustc").words("--print host-tuple").read()?;
    let platform = platform.trim();
    let wrapper = env::current_exe().map_err(|source| io_failure(Path::new("xtask"), source))?;
    let feature = if targets.contains(&SHELL) { SHELL } else { "libfuzzer" };

    cargo()
        .words("build -p covey-fuzz --profile fuzz")
        .args(&["--features", feature, "--target", platform])
        .env("RUSTC_WRAPPER", wrapper)
        .env(WRAPPER_VARIABLE, "1")
        .run()?;

    Ok(places::target().join(platform).join("fuzz/covey-fuzz"))
}

/// Runs a target. Its folder keeps the log, the failed inputs, and the corpus for the next run.
fn run(program: &Path, target: &str, seconds: u32) -> Result<(), Failure> {
    let folder = places::target().join("fuzzing").join(target);
    let corpus = folder.join("corpus");
    let log = folder.join("log");
    fs::create_dir_all(&corpus).map_err(|source| io_failure(&corpus, source))?;
    let log_file = File::create(&log).map_err(|source| io_failure(&log, source))?;

    let call = cmd(&program.to_string_lossy())
        .env("COVEY_FUZZ_TARGET", target)
        .env("COVEY_FUZZ_CORPUS", &corpus)
        .words(LIMITS)
        .arg(format!("-max_total_time={seconds}"))
        .arg(format!("-artifact_prefix={}/", folder.display()))
        .arg(&corpus);
    let command = call.line();
    print_line(&format!("  $ {command}"));
    let status = call
        .into_command()
        .stderr(log_file)
        .status()
        .map_err(|source| io_failure(program, source))?;

    let output = fs::read(&log).map_err(|source| io_failure(&log, source))?;
    let output = String::from_utf8_lossy(&output);
    if status.success() {
        let summary = output.lines().rfind(|line| line.contains("DONE")).unwrap_or_default();
        print_line(&format!("{target}: no finding; {summary}"));
        return Ok(());
    }

    let skipped = output.lines().count().saturating_sub(FINDING_LINES);
    let end: Vec<&str> = output.lines().skip(skipped).collect();
    print_line(&format!("\n{target} FAILED; end of {}:\n{}", log.display(), end.join("\n")));
    Err(Failure::Program { command })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn targets_and_duration_are_parsed() {
        let parse = |line: &str| parse_arguments(&words(line)).ok();

        assert_eq!(parse(""), Some((TARGETS.to_vec(), DEFAULT_SECONDS)));
        assert_eq!(parse("node --seconds 600 texts"), Some((vec!["node", "texts"], 600)));
        assert_eq!([parse("nodes"), parse("--seconds"), parse("--seconds 0")], [None, None, None]);
    }

    #[test]
    fn only_parsers_in_the_program_are_instrumented() {
        assert!(is_instrumented(&words("--crate-name covey_node_logic --target a")));
        assert!(!is_instrumented(&words("--crate-name serde_json")));
        assert!(!is_instrumented(&words("--crate-name blake3 --target a")));
    }

    fn words(line: &str) -> Vec<String> {
        line.split_whitespace().map(str::to_owned).collect()
    }
}
