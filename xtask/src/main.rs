//! The tasks of `cargo xtask`: each installs all that a fresh machine needs.
//!
//! The tasks use only the standard library, so the first build on a new machine takes seconds. A
//! task installs system packages if the user has the right to, and otherwise prints the command.
//! npm packages come from the lock files, and cargo-deny from conda-forge if micromamba is
//! installed. Standard libraries for other systems come from rustup, or their sources from
//! conda-forge.

mod bench;
mod bundle;
mod cross;
mod deb;
mod deny;
mod depends;
mod files;
mod fuzz;
mod icons;
mod installers;
mod javascript;
mod jobs;
mod packages;
mod pictures;
mod places;
mod run;
mod shell;
mod site;
mod systems;
mod test;
mod tidy;
mod versions;
mod wine;

use std::{env, process::ExitCode};

use shell::{Failure, print_error, print_line};

fn main() -> ExitCode {
    let arguments: Vec<String> = env::args().skip(1).collect();
    if let Some(code) = fuzz::wrap_rustc(&arguments) {
        return code;
    }
    let (task, rest) = arguments
        .split_first()
        .map_or(("help", &[] as &[String]), |(first, rest)| (first.as_str(), rest));

    match perform(task, rest) {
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
        "bench" if bench::exists() => bench::bench(rest),
        "fuzz" => fuzz::fuzz(rest),
        "bundle" => bundle::bundle(rest),
        "cross" => cross::cross(rest),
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
        "cargo xtask test            every check, cheapest first",
        "cargo xtask test deep       the same with every seed and every round; takes hours",
        "cargo xtask test quick      the checks that need no network library, database or window",
        "cargo xtask test STAGE…     the stages named; `cargo xtask test help` lists them",
        "cargo xtask fuzz [TARGET…] [--seconds N]   fuzz the parsers of untrusted bytes",
        "cargo xtask bundle [KIND]   make packages (release build); `bundle help` lists the kinds",
        "cargo xtask cross SYSTEM [CARGO ARGUMENT…]   compile for windows, linux-arm64 or macos",
        "cargo xtask icons           draw every icon from icons/covey.svg",
        "cargo xtask site            build the documents as a web site",
    ];
    if bench::exists() {
        lines.insert(5, "cargo xtask bench [AREA…] [--json] [--peers]   measure a release build");
    }
    lines.join("\n")
}
