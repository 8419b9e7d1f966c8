//! The tasks of `cargo xtask`: each installs all that a fresh machine needs.
//!
//! The tasks use only the standard library, so the first build on a new machine takes seconds. A
//! task lists the system packages that are missing, and asks before it installs them.
//! npm packages come from the lock files, and cargo-deny from conda-forge if micromamba is
//! installed. Standard libraries for other systems come from rustup, or their sources from
//! conda-forge.

mod bench;
mod bindings;
mod booted;
mod borders;
mod bundle;
mod check;
mod cross;
mod deb;
mod deny;
mod features;
mod files;
mod fuzz;
mod icons;
mod installers;
mod javascript;
mod jobs;
mod lint;
mod packages;
mod panel;
mod pictures;
mod places;
mod release;
mod run;
mod shell;
mod site;
mod systems;
mod test;
mod tidy;
mod versions;
mod wine;
mod workspace;

use std::{env, process::ExitCode};

use shell::{Failure, print_error, print_line};

fn main() -> ExitCode {
    let arguments: Vec<String> = env::args().skip(1).collect();

    // During `cargo xtask fuzz`, cargo starts this program in place of rustc.
    if let Some(code) = fuzz::wrap_rustc(&arguments) {
        return code;
    }

    let result = match arguments.split_first() {
        Some((task, rest)) => perform(task, rest),
        None => perform("help", &[]),
    };

    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            print_error(&failure.to_string());
            ExitCode::FAILURE
        }
    }
}

fn perform(task: &str, rest: &[String]) -> Result<(), Failure> {
    match task {
        "run" => run::run(rest),
        "test" => test::test(rest),
        "lint" => lint::lint(rest),
        "bench" if bench::exists() => bench::bench(rest),
        "fuzz" => fuzz::fuzz(rest),
        "bundle" => bundle::bundle(rest),
        "release" => release::release(rest),
        "cross" => cross::cross(rest),
        "bindings" if rest.is_empty() => bindings::write(),
        "icons" => icons::icons(rest),
        "site" => site::site(rest),
        "help" | "-h" | "--help" => {
            print_line(&usage());
            Ok(())
        }
        other => Err(Failure::Usage(format!("there is no task {other}\n\n{}", usage()))),
    }
}

fn usage() -> String {
    let mut lines = vec![
        "cargo xtask run [OPTION…]   build Covey and open its window; options go to the app",
        "cargo xtask test            the tests: one for each promise",
        "cargo xtask test deep [RUN] the long runs: behaviour, platforms, soak; each resumes",
        "cargo xtask test quick      the tests that need no network library, database or window",
        "cargo xtask test STAGE…     the stages named; `cargo xtask test help` lists them",
        "cargo xtask test --lint     the tests and the lints side by side, as in CI",
        "cargo xtask lint [STAGE…]   format, lints, documentation and the package",
        "cargo xtask fuzz [TARGET…] [--seconds N]   fuzz the parsers of untrusted bytes",
        "cargo xtask bundle [KIND]   make packages (release build); `bundle help` lists the kinds",
        "cargo xtask release --key FILE   make the signed release for Linux, with its apt repository",
        "cargo xtask cross SYSTEM [CARGO ARGUMENT…]   compile for windows, linux-arm64 or macos",
        "cargo xtask bindings        write the panel's TypeScript types, after a change of a command",
        "cargo xtask icons           draw every icon from icons/covey.svg",
        "cargo xtask site            build the documents as a web site",
    ];
    if bench::exists() {
        lines.insert(6, "cargo xtask bench [AREA…] [--json] [--peers]   measure a release build");
    }

    lines.join("\n")
}
