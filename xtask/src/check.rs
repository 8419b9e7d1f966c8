//! Runs the stages of `cargo xtask test` and `cargo xtask lint`, and gives the verdict.
//!
//! A check continues after a failed test, so that one run of several hours shows all failures. It
//! ends at a step that fails, such as the build. What this machine cannot run is skipped, and named
//! in the verdict. If the variable `CI` is set, a skip fails the check.

use std::{
    collections::{BTreeMap, BTreeSet},
    env,
    time::{Duration, Instant},
};

use crate::{
    jobs::{self, Job, Outcome, TestResult},
    packages,
    shell::{Failure, print_line},
};

/// Number of slowest tests that are listed before the verdict.
const SLOWEST_TESTS_SHOWN: usize = 15;
/// Number of skipped tests that the verdict names for each reason.
const SKIPPED_TESTS_SHOWN: usize = 8;

/// Part of a check that can be run by its name.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Stage {
    /// Name on the command line.
    pub(crate) name: &'static str,
    description: &'static str,
    /// Groups of system packages without which the stage is skipped.
    packages: &'static [&'static [&'static str]],
    work: Work,
}

/// What a stage does.
#[derive(Clone, Copy, Debug)]
enum Work {
    /// Does the work directly; a failure ends the check.
    Step(fn(Depth) -> Result<(), Failure>),
    /// Lists tests for the test runner.
    Tests(fn(Depth) -> Result<Vec<Job>, Failure>),
}

impl Stage {
    /// Returns a stage that runs by itself.
    pub(crate) const fn step(
        name: &'static str,
        description: &'static str,
        step: fn(Depth) -> Result<(), Failure>,
    ) -> Self {
        Self { name, description, packages: &[], work: Work::Step(step) }
    }

    /// Returns a stage whose tests share one queue with the tests of the adjacent stages.
    pub(crate) const fn tests(
        name: &'static str,
        description: &'static str,
        list: fn(Depth) -> Result<Vec<Job>, Failure>,
    ) -> Self {
        Self { name, description, packages: &[], work: Work::Tests(list) }
    }

    /// Sets the system packages of the stage.
    pub(crate) const fn needs(mut self, packages: &'static [&'static [&'static str]]) -> Self {
        self.packages = packages;
        self
    }

    fn has_tests(&self) -> bool {
        matches!(self.work, Work::Tests(_))
    }
}

/// Share of the tests, seeds and rounds to run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Depth {
    Quick,
    Standard,
    Deep,
}

impl Depth {
    /// Returns the environment variables that limit seeds, rounds and durations, except for those
    /// that the user has set.
    fn variables(self) -> impl Iterator<Item = (&'static str, &'static str)> {
        let variables = match self {
            Self::Quick | Self::Standard => {
                [("COVEY_LOAD_SECONDS", "10"), ("COVEY_ROUNDS", "1"), ("COVEY_SEED_SECONDS", "0")]
            }
            Self::Deep => [
                ("COVEY_BUSY_MINUTES", "5"),
                ("COVEY_HOLDERS", "40"),
                ("COVEY_TASKS_SECONDS", "300"),
            ],
        };
        variables.into_iter().filter(|(name, _)| env::var_os(name).is_none())
    }
}

/// Splits `STAGE… [-- FILTER…]` into the names of stages and the filters.
pub(crate) fn split_filters(arguments: &[String]) -> (&[String], &[String]) {
    let mut parts = arguments.splitn(2, |argument| argument == "--");
    let names = parts.next().unwrap_or_default();
    let filters = parts.next().unwrap_or_default();
    (names, filters)
}

/// Returns the stages with the given names, in the order of `all`.
///
/// # Errors
///
/// `usage` and the list of stages, if a name is unknown.
pub(crate) fn select(all: &[Stage], names: &[String], usage: &str) -> Result<Vec<Stage>, Failure> {
    let are_known = names.iter().all(|name| all.iter().any(|stage| stage.name == name));
    if !are_known {
        let rows: Vec<String> = all
            .iter()
            .map(|stage| format!("  {:14}{}", stage.name, stage.description))
            .collect();
        return Err(Failure::Usage(format!("{usage}\n\n{}", rows.join("\n"))));
    }

    Ok(all
        .iter()
        .filter(|stage| names.iter().any(|name| name == stage.name))
        .copied()
        .collect())
}

/// A selection of stages and tests.
#[derive(Debug)]
pub(crate) struct Check<'a> {
    /// Arguments of `cargo xtask` before the names of stages, such as `test deep`.
    pub(crate) task: &'static str,
    pub(crate) depth: Depth,
    pub(crate) stages: Vec<Stage>,
    /// Texts of which the name of a test must contain one; empty for all tests.
    pub(crate) filters: &'a [String],
}

/// Results so far.
#[derive(Debug, Default)]
struct Report {
    stage_times: Vec<(String, Duration)>,
    passed_tests: Vec<(Duration, String)>,
    /// For each failed test, the command that repeats it.
    failed_tests: Vec<String>,
    /// Skipped stages and tests, by reason.
    skipped: BTreeMap<String, Vec<String>>,
}

impl Check<'_> {
    /// Installs the packages of all stages, runs the stages, and prints the verdict.
    pub(crate) fn run(&self) -> Result<(), Failure> {
        let start = Instant::now();
        let mut report = Report::default();

        let needed: Vec<&str> =
            self.stages.iter().flat_map(|stage| stage.packages.concat()).collect();
        let missing = packages::offer(&needed)?;
        report
            .stage_times
            .push(("system packages".to_owned(), start.elapsed()));

        for group in self.stages.chunk_by(|first, second| self.share_queue(first, second)) {
            let names = group.iter().map(|stage| stage.name).collect::<Vec<_>>().join(" ");
            print_line(&format!("\n[{}] {names}", format_duration(start.elapsed())));

            let group_start = Instant::now();
            self.run_group(group, &missing, &mut report)?;
            report.stage_times.push((names, group_start.elapsed()));
        }

        if !self.filters.is_empty() && report.is_empty() {
            return Err(Failure::Usage(format!("no test matches {}", self.filters.join(" "))));
        }

        report.print_times();
        let is_ci = env::var_os("CI").is_some_and(|value| !value.is_empty());
        let verdict = report.verdict(is_ci)?;
        print_line(&format!("{}  {verdict}", format_duration(start.elapsed())));
        Ok(())
    }

    /// Returns `true` if the tests of two adjacent stages may run at the same time.
    fn share_queue(&self, first: &Stage, second: &Stage) -> bool {
        // The tests of `deep` keep the machine busy without the help of other stages.
        self.depth != Depth::Deep && first.has_tests() && second.has_tests()
    }

    /// Runs stages that share a queue, and adds their results to `report`.
    fn run_group(
        &self,
        group: &[Stage],
        missing_packages: &BTreeSet<&str>,
        report: &mut Report,
    ) -> Result<(), Failure> {
        let mut queue = Vec::new();
        for stage in group {
            match self.begin(stage, missing_packages) {
                Ok(jobs) => queue.extend(jobs),
                Err(Failure::Unsupported(reason)) => {
                    report.skip(format!("the stage {}", stage.name), reason);
                }
                Err(failure) => {
                    let Stage { name, .. } = stage;
                    print_line(&format!(
                        "\n{name} FAILED; again: cargo xtask {} {name}",
                        self.task
                    ));
                    return Err(failure);
                }
            }
        }

        for TestResult { name, time, outcome } in jobs::run(queue) {
            match outcome {
                Outcome::Passed => report.passed_tests.push((time, name)),
                Outcome::Skipped(reason) => report.skip(name, reason),
                Outcome::Failed(_) => {
                    // The name `STAGE TEST` becomes the arguments `STAGE -- TEST`.
                    let selection = name.replacen(' ', " -- ", 1);
                    report
                        .failed_tests
                        .push(format!("cargo xtask {} {selection}", self.task));
                }
            }
        }

        Ok(())
    }

    /// Runs a step, or lists the selected tests of a stage, each named `STAGE TEST`.
    fn begin(&self, stage: &Stage, missing_packages: &BTreeSet<&str>) -> Result<Vec<Job>, Failure> {
        let mut missing = stage.packages.concat();
        missing.retain(|package| missing_packages.contains(package));
        if !missing.is_empty() {
            return Err(Failure::Unsupported(format!("{} not installed", missing.join(", "))));
        }

        let mut jobs = match stage.work {
            Work::Step(step) => {
                step(self.depth)?;
                return Ok(Vec::new());
            }
            Work::Tests(list) => list(self.depth)?,
        };

        if !self.filters.is_empty() {
            jobs.retain(|job| self.filters.iter().any(|filter| job.name.contains(filter)));
        }

        for job in &mut jobs {
            job.name = format!("{} {}", stage.name, job.name);
            job.command.envs(self.depth.variables());
        }

        Ok(jobs)
    }
}

impl Report {
    fn is_empty(&self) -> bool {
        self.passed_tests.is_empty() && self.failed_tests.is_empty() && self.skipped.is_empty()
    }

    fn skip(&mut self, name: String, reason: String) {
        self.skipped.entry(reason).or_default().push(name);
    }

    fn print_times(&mut self) {
        self.passed_tests.sort();
        print_line("");
        for (time, name) in self.passed_tests.iter().rev().take(SLOWEST_TESTS_SHOWN) {
            print_line(&format!("{}  {name}", format_duration(*time)));
        }

        print_line("");
        for (names, time) in &self.stage_times {
            print_line(&format!("{}  {names}", format_duration(*time)));
        }
    }

    /// Returns the last lines of the check: as an error if it has failed.
    fn verdict(&self, is_ci: bool) -> Result<String, Failure> {
        if !self.failed_tests.is_empty() {
            let check = "FAILED; these commands repeat the failed tests";
            return Err(Failure::Findings { check, lines: self.failed_tests.clone() });
        }

        if self.skipped.is_empty() {
            return Ok(match self.passed_tests.len() {
                0 => "passed; nothing was skipped".to_owned(),
                count => format!("{count} tests passed; nothing was skipped"),
            });
        }

        let mut lines = Vec::new();
        for (reason, names) in &self.skipped {
            lines.push(format!("skipped ({reason}):"));
            lines.extend(names.iter().take(SKIPPED_TESTS_SHOWN).map(|name| format!("  {name}")));
            if names.len() > SKIPPED_TESTS_SHOWN {
                lines.push(format!("  and {} more", names.len() - SKIPPED_TESTS_SHOWN));
            }
        }

        if is_ci {
            return Err(Failure::Findings { check: "FAILED, because CI may skip nothing", lines });
        }

        Ok(format!(
            "in all\n\n{}\n\nINCOMPLETE: nothing failed and {} tests passed, but the {} tests or \
             stages above were skipped",
            lines.join("\n"),
            self.passed_tests.len(),
            self.skipped.values().map(Vec::len).sum::<usize>(),
        ))
    }
}

/// Formats minutes and seconds: `12:07`.
fn format_duration(time: Duration) -> String {
    format!("{:2}:{:02}", time.as_secs() / 60, time.as_secs() % 60)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{jobs::Load, shell::cmd};

    const CHECK: Check<'_> =
        Check { task: "test", depth: Depth::Standard, stages: Vec::new(), filters: &[] };

    #[test]
    fn skips_leave_the_rest_running_are_in_the_verdict_and_fail_in_ci() {
        let stages = [
            Stage::tests("panel", "", |_| panic!("it has no browser")).needs(&[&["chromium"]]),
            Stage::tests("window", "", |_| Err(Failure::Unsupported("not Linux".to_owned()))),
            Stage::tests("cluster", "", |_| {
                Ok(vec![script("docker", "echo SKIPPED: not root"), script("pairing", "true")])
            }),
        ];
        let mut report = Report::default();

        CHECK
            .run_group(&stages, &BTreeSet::from(["chromium"]), &mut report)
            .unwrap();

        let verdict = report.verdict(false).unwrap();
        assert!(verdict.contains("(chromium not installed):\n  the stage panel"), "{verdict}");
        assert!(verdict.contains("(not Linux):\n  the stage window"), "{verdict}");
        assert!(verdict.contains("(not root):\n  cluster docker"), "{verdict}");
        assert!(verdict.lines().last().unwrap().starts_with("INCOMPLETE"), "{verdict}");
        assert_eq!(report.passed_tests.len(), 1);
        assert!(report.verdict(true).is_err());
    }

    #[test]
    fn failed_test_fails_the_check_with_the_command_that_repeats_it() {
        let stage = Stage::tests("node", "", |_| Ok(vec![script("a::b", "false")]));

        let mut report = Report::default();
        CHECK.run_group(&[stage], &BTreeSet::new(), &mut report).unwrap();

        let verdict = report.verdict(false).unwrap_err().to_string();
        assert!(verdict.ends_with("\ncargo xtask test node -- a::b"), "{verdict}");
    }

    #[test]
    fn duration_is_formatted_as_minutes_and_seconds() {
        assert_eq!(format_duration(Duration::from_secs(727)), "12:07");
    }

    fn script(name: &str, text: &str) -> Job {
        Job::new(name, cmd("sh").args(&["-c", text]), Load::ONE_CORE)
    }
}
