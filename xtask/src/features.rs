//! The stage `features` of `cargo xtask lint`: all builds give a library the same features.
//!
//! Otherwise cargo compiles the library again, with everything that depends on it.
//! `tests/same-features/src/lib.rs` explains how the tests of a single crate avoid that.

use std::collections::BTreeSet;

use crate::{
    shell::{Failure, cargo, read},
    workspace,
};

/// Line that a crate needs among its dev-dependencies.
const DEPENDENCY: &str = "covey-same-features = { workspace = true }";

/// Crates whose tests use no library.
const EXEMPT: [&str; 4] =
    ["xtask", "covey-fuzz", "covey-history-checker", "covey-typescript-derive"];

/// Compares the features of the programs with those of all tests, and of the tests of one crate.
pub(crate) fn check() -> Result<(), Failure> {
    let mut lines = Vec::new();
    for member in workspace::members()? {
        let manifest = member.folder.join("Cargo.toml");
        if !EXEMPT.contains(&member.name.as_str()) && !read(&manifest)?.contains(DEPENDENCY) {
            lines.push(format!("{}: add `{DEPENDENCY}` to [dev-dependencies]", manifest.display()));
        }
    }

    let of_programs = libraries("--workspace --edges no-dev")?;
    for library in of_programs.difference(&libraries("--workspace")?) {
        lines.push(format!("a dev-dependency adds a feature to {library}: turn it on for all"));
    }

    // This crate asks for the least by itself.
    for library in of_programs.difference(&libraries("-p covey-types")?) {
        lines.push(format!("tests/same-features/programs/Cargo.toml lacks a user of {library}"));
    }

    if lines.is_empty() {
        Ok(())
    } else {
        Err(Failure::Findings { check: "features", lines })
    }
}

/// Returns the name, version and features of each crate in a `selection` of `cargo tree`.
fn libraries(selection: &str) -> Result<BTreeSet<String>, Failure> {
    let call = cargo()
        .words("tree --color never --prefix none --format")
        .arg("{p} [{f}]");
    let tree = call.words(selection).read()?;

    let mut libraries = BTreeSet::new();
    for line in tree.lines() {
        if line.split_once(' ').is_some_and(|(name, _)| !EXEMPT.contains(&name)) {
            libraries.insert(line.trim_end_matches(" (*)").to_owned());
        }
    }

    Ok(libraries)
}
