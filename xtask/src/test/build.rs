//! Builds what a stage runs, and no more.
//!
//! The stage `build` compiles everything in one call of cargo, which keeps all cores busy. Without
//! that stage, each stage builds its own tests. Both ways share what they compile with
//! `cargo xtask run`, thanks to `tests/same-features`.

use std::sync::OnceLock;

use crate::{
    bundle::{self, Profile},
    files,
    jobs::{Job, Load, libtest::Binaries},
    packages, panel,
    shell::{Cmd, Failure, cargo, read},
    workspace::{self, Member},
};

/// Result of the stage `build`, if it has run.
static EVERYTHING: OnceLock<Binaries> = OnceLock::new();

/// Builds the panel, the programs and all tests.
pub(super) fn everything() -> Result<(), Failure> {
    // Without Node.js, the stages that need the panel are skipped, and the others still run.
    if packages::missing(packages::NODE_JS).is_empty() {
        panel::build()?;
    }

    let binaries = Binaries::build(workspace::command("build").words("--bins --tests"))?;
    EVERYTHING.get_or_init(|| binaries);
    Ok(())
}

/// Builds the panel, `covey` with its helpers, and `further` programs.
pub(super) fn programs(further: &[&str]) -> Result<(), Failure> {
    if EVERYTHING.get().is_none() {
        panel::build()?;
        bundle::build(Profile::Debug, &[&bundle::PROGRAMS, further].concat())?;
    }

    Ok(())
}

/// Builds and lists the tests of the crates of `stage`, except crates that `filters` rule out.
pub(super) fn tests(stage: &str, filters: &[String], load: Load) -> Result<Vec<Job>, Failure> {
    let members = members_of(stage, filters)?;
    match EVERYTHING.get() {
        Some(binaries) => binaries.tests(&members, load),
        None => build_tests(cargo(), &members, load),
    }
}

/// Like [`tests`], with optimisation. Such tests run six times as fast, but take five minutes more
/// to compile, which pays off only for thousands of seeds.
pub(super) fn optimised_tests(stage: &str, filters: &[String]) -> Result<Vec<Job>, Failure> {
    let call = cargo().env("CARGO_PROFILE_TEST_OPT_LEVEL", "1");
    build_tests(call, &members_of(stage, filters)?, Load::Background)
}

fn build_tests(cargo: Cmd, members: &[Member], load: Load) -> Result<Vec<Job>, Failure> {
    // Without a package, cargo would build all.
    if members.is_empty() {
        return Ok(Vec::new());
    }

    let mut call = cargo.words("test --no-run --tests");
    for member in members {
        call = call.arg("-p").arg(&member.name);
    }

    Binaries::build(call)?.tests(members, load)
}

/// Returns the stage that runs the tests of a crate; `None` if it has none on this system.
fn stage_of(package: &str) -> Option<&'static str> {
    match package {
        "xtask" | "covey-types" | "covey-cluster-logic" | "covey-node-logic" => Some("logic"),
        "covey-simulator" | "covey-history-checker" => Some("simulation"),
        "covey" | "covey-cli" => Some("cli"),
        "covey-cluster" => Some("cluster"),
        "covey-desktop" => Some("window"),
        "covey-fuzz" => None,
        "covey-bench" if workspace::require_linux().is_err() => None,
        // A new crate is tested without an entry here.
        _ => Some("node"),
    }
}

/// Returns the crates of `stage` that may have a test for one of `filters`; all without filters.
fn members_of(stage: &str, filters: &[String]) -> Result<Vec<Member>, Failure> {
    let mut members = workspace::members()?;
    members.retain(|member| stage_of(&member.name) == Some(stage));
    if filters.is_empty() {
        return Ok(members);
    }

    let mut candidates = Vec::new();
    for member in members {
        for filter in filters {
            if may_have_test(&member, filter)? {
                candidates.push(member);
                break;
            }
        }
    }

    Ok(candidates)
}

/// Returns `false` if no test of the crate can have `filter` in its name. A name consists of a
/// target, modules and a function, all of which are spelled out in the files of the crate.
fn may_have_test(member: &Member, filter: &str) -> Result<bool, Failure> {
    let library = member.name.replace('-', "_");
    if let Some((target, _)) = filter.split_once("::")
        && target.starts_with("covey_")
    {
        return Ok(target == library);
    }

    let mut text = library + &read(&member.folder.join("Cargo.toml"))?;
    // A target outside the folder, as the simulation is, would escape the search.
    if text.contains("\npath = \"../") {
        return Ok(true);
    }

    for path in files::below(&member.folder, ".rs")? {
        text.push_str(&path.to_string_lossy());
        text.push_str(&read(&path)?);
    }

    Ok(filter.split(':').all(|part| text.contains(part)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn filter_builds_only_the_crates_that_can_match() {
        assert_eq!(crates("node", "covey_raft::tests"), ["covey-raft"]);
        assert_eq!(crates("logic", "tests::filter_builds_only_the"), ["xtask"]);
        assert_eq!(crates("simulation", "day_of_churn"), ["covey-simulator"]);
        assert!(crates("cli", "no_such_test").is_empty());
    }

    fn crates(stage: &str, filter: &str) -> Vec<String> {
        let members = members_of(stage, &[filter.to_owned()]).unwrap();
        members.into_iter().map(|member| member.name).collect()
    }
}
