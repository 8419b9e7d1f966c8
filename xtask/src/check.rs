//! Runs the stages of `cargo xtask test` and `cargo xtask lint`, and gives the verdict.
//!
//! A check continues after a failed test, so that one run of several hours shows all failures. It
//! ends at a step that fails, such as the build. What this machine cannot run is skipped, and named
//! in the verdict. If the variable `CI` is set, a skip fails the check.

mod journal;

use std::{
    collections::{BTreeMap, BTreeSet},
    env,
    path::PathBuf,
    time::{Duration, Instant},
};

use self::journal::Journal;
use crate::{
    jobs::{self, Job, Outcome, TestResult},
    packages::{self, Need},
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
    /// Groups of needs without which the stage is skipped.
    needs: &'static [&'static [Need]],
    /// Groups of needs of single tests. They are installed too, but the stage runs without them.
    wants: &'static [&'static [Need]],
    work: Work,
}

/// What a stage does.
#[derive(Clone, Copy, Debug)]
enum Work {
    /// Does the work directly; a failure ends the check.
    Step(fn(Depth) -> Result<(), Failure>),
    /// Lists tests for the test runner.
    Tests(fn(Scope<'_>) -> Result<Vec<Job>, Failure>),
}

impl Stage {
    /// Returns a stage that runs by itself.
    pub(crate) const fn step(
        name: &'static str,
        description: &'static str,
        step: fn(Depth) -> Result<(), Failure>,
    ) -> Self {
        Self { name, description, needs: &[], wants: &[], work: Work::Step(step) }
    }

    /// Returns a stage whose tests share one queue with the tests of the adjacent stages.
    pub(crate) const fn tests(
        name: &'static str,
        description: &'static str,
        list: fn(Scope<'_>) -> Result<Vec<Job>, Failure>,
    ) -> Self {
        Self { name, description, needs: &[], wants: &[], work: Work::Tests(list) }
    }

    /// Sets the needs of the whole stage.
    pub(crate) const fn needs(mut self, needs: &'static [&'static [Need]]) -> Self {
        self.needs = needs;
        self
    }

    /// Sets the needs that only a part of the stage has.
    pub(crate) const fn wants(mut self, wants: &'static [&'static [Need]]) -> Self {
        self.wants = wants;
        self
    }

    /// Returns `true` if the stage lists tests, instead of running by itself.
    pub(crate) fn has_tests(&self) -> bool {
        matches!(self.work, Work::Tests(_))
    }
}

/// Share of the tests, seeds and rounds to run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Depth {
    /// One test for each promise, with one seed and one round.
    Standard,
    /// Also the further cases of each promise.
    Variants,
    /// The tests that `Variants` leaves out or shortens, with every seed and round.
    Soak,
    /// All tests, with every seed and round.
    Full,
}

/// The tests that a check asks of its stages.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Scope<'a> {
    pub(crate) depth: Depth,
    /// Texts of which the name of a test must contain one; empty for all tests.
    pub(crate) filters: &'a [String],
}

impl Depth {
    /// Returns the environment variables that limit seeds, rounds and durations, except for those
    /// that the user has set.
    fn variables(self) -> impl Iterator<Item = (&'static str, &'static str)> {
        let variables = match self {
            Self::Standard | Self::Variants => {
                [("COVEY_LOAD_SECONDS", "10"), ("COVEY_ROUNDS", "1"), ("COVEY_SEED_SECONDS", "0")]
            }
            Self::Soak | Self::Full => [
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
    /// Arguments of `cargo xtask` before the names of stages, such as `test deep soak`.
    pub(crate) task: String,
    pub(crate) scope: Scope<'a>,
    pub(crate) stages: Vec<Stage>,
    /// File from which the check resumes; `None` if it always runs everything.
    pub(crate) journal: Option<PathBuf>,
}

/// Results so far.
#[derive(Debug, Default)]
struct Report {
    journal: Journal,
    has_tree_changed: bool,
    /// Tests that did not run, because they have passed in an earlier run.
    reused_tests: usize,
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

        let mut needs = Vec::new();
        for stage in &self.stages {
            needs.extend(stage.needs.concat());
            needs.extend(stage.wants.concat());
        }
        let missing = packages::offer(&needs);
        report
            .stage_times
            .push(("system packages".to_owned(), start.elapsed()));

        if let Some(path) = &self.journal {
            print_line(&format!("Results and times are kept in {}.", path.display()));
            report.journal = Journal::open(path, journal::fingerprint()?)?;
        }

        for group in self.stages.chunk_by(|first, second| self.share_queue(first, second)) {
            let names = group.iter().map(|stage| stage.name).collect::<Vec<_>>().join(" ");
            print_line(&format!("\n[{}] {names}", format_duration(start.elapsed())));

            let group_start = Instant::now();
            self.run_group(group, &missing, &mut report)?;
            report.journal.record_stages(&names, group_start.elapsed());
            report.stage_times.push((names, group_start.elapsed()));
        }

        if !self.scope.filters.is_empty() && report.is_empty() {
            return Err(Failure::Usage(format!(
                "no test matches {}",
                self.scope.filters.join(" ")
            )));
        }

        report.print_times();
        for remark in report.remarks() {
            print_line(&remark);
        }

        let is_ci = env::var_os("CI").is_some_and(|value| !value.is_empty());
        let verdict = report.verdict(is_ci)?;
        print_line(&format!("{}  {verdict}", format_duration(start.elapsed())));
        Ok(())
    }

    /// Returns `true` if the tests of two adjacent stages may run at the same time.
    fn share_queue(&self, first: &Stage, second: &Stage) -> bool {
        // Long tests keep the machine busy without the help of other stages.
        let are_short = matches!(self.scope.depth, Depth::Standard | Depth::Variants);
        are_short && first.has_tests() && second.has_tests()
    }

    /// Runs stages that share a queue, and adds their results to `report`.
    fn run_group(
        &self,
        group: &[Stage],
        missing: &BTreeSet<Need>,
        report: &mut Report,
    ) -> Result<(), Failure> {
        let mut queue = Vec::new();
        for stage in group {
            match self.begin(stage, missing, report) {
                Ok(jobs) => queue.extend(jobs),
                Err(Failure::Unsupported(reason)) => {
                    report.skip_stage(stage.name, reason);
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

        // Builds and tests both read the tree, and take long enough for an edit to slip in.
        report.has_tree_changed |= report.journal.discard_if_outdated()?;
        self.run_tests(queue, report);
        report.has_tree_changed |= report.journal.discard_if_outdated()?;
        Ok(())
    }

    fn run_tests(&self, queue: Vec<Job>, report: &mut Report) {
        let results = jobs::run(queue, |test| match test.outcome {
            Outcome::Passed => report.journal.record_pass(&test.name, test.time),
            Outcome::Failed(_) => report.journal.record_failure(&test.name, test.time),
            Outcome::Skipped(_) => {}
        });

        for TestResult { name, time, outcome } in results {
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
    }

    /// Runs a step, or lists the tests of a stage that are due, each named `STAGE TEST`.
    fn begin(
        &self,
        stage: &Stage,
        missing: &BTreeSet<Need>,
        report: &mut Report,
    ) -> Result<Vec<Job>, Failure> {
        packages::require(&stage.needs.concat(), missing)?;

        let Scope { depth, filters } = self.scope;
        let mut jobs = match stage.work {
            Work::Step(step) => {
                run_step(stage.name, || step(depth), &report.journal)?;
                return Ok(Vec::new());
            }
            Work::Tests(list) => list(self.scope)?,
        };

        if !filters.is_empty() {
            jobs.retain(|job| filters.iter().any(|filter| job.name.contains(filter)));
        }

        let mut due = Vec::new();
        for mut job in jobs {
            job.name = format!("{} {}", stage.name, job.name);
            job.command.envs(depth.variables());

            // A test that is asked for by name always runs.
            if filters.is_empty() && report.journal.passed.contains(&job.name) {
                report.reused_tests += 1;
            } else if let Err(reason) = packages::require(&job.needs, missing) {
                report.skip(job.name, reason.to_string());
            } else {
                due.push(job);
            }
        }

        Ok(due)
    }
}

/// Runs a step, unless it has passed in an earlier run.
fn run_step(
    name: &str,
    step: impl Fn() -> Result<(), Failure>,
    journal: &Journal,
) -> Result<(), Failure> {
    if journal.passed.contains(name) {
        print_line("  passed in an earlier run");
        return Ok(());
    }

    let start = Instant::now();
    let result = step();
    match result {
        Ok(()) => journal.record_pass(name, start.elapsed()),
        Err(Failure::Unsupported(_)) => {}
        Err(_) => journal.record_failure(name, start.elapsed()),
    }

    result
}

impl Report {
    fn is_empty(&self) -> bool {
        self.passed_tests.is_empty() && self.failed_tests.is_empty() && self.skipped.is_empty()
    }

    fn skip(&mut self, name: String, reason: String) {
        self.skipped.entry(reason).or_default().push(name);
    }

    /// Lists a stage before the single tests, of which the verdict shows only the first.
    fn skip_stage(&mut self, name: &str, reason: String) {
        self.skipped
            .entry(reason)
            .or_default()
            .insert(0, format!("the stage {name}"));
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

    /// Returns the lines that qualify the verdict.
    fn remarks(&self) -> Vec<String> {
        let mut lines = Vec::new();
        if self.reused_tests > 0 {
            lines
                .push(format!("{} tests passed in an earlier run on this tree", self.reused_tests));
        }

        // Resuming must not hide a flaky test.
        for name in &self.journal.failed {
            lines.push(format!("FAILED in an earlier run on this tree: {name}"));
        }

        if self.has_tree_changed {
            lines.push("the tree CHANGED during this run, so its results are not kept".to_owned());
        }

        // The verdict of a failed check names only the failures.
        if !self.failed_tests.is_empty() {
            lines.extend(self.skip_lines());
        }

        lines
    }

    fn skip_lines(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for (reason, names) in &self.skipped {
            lines.push(format!("skipped ({reason}):"));
            lines.extend(names.iter().take(SKIPPED_TESTS_SHOWN).map(|name| format!("  {name}")));
            if names.len() > SKIPPED_TESTS_SHOWN {
                lines.push(format!("  and {} more", names.len() - SKIPPED_TESTS_SHOWN));
            }
        }

        lines
    }

    /// Returns the last lines of the check: as an error if it has failed.
    fn verdict(&self, is_ci: bool) -> Result<String, Failure> {
        if !self.failed_tests.is_empty() {
            let check = "FAILED; these commands repeat the failed tests";
            return Err(Failure::Findings { check, lines: self.failed_tests.clone() });
        }

        let passed = self.passed_tests.len() + self.reused_tests;
        if self.skipped.is_empty() {
            return Ok(match passed {
                0 => "passed; nothing was skipped".to_owned(),
                count => format!("{count} tests passed; nothing was skipped"),
            });
        }

        let lines = self.skip_lines();
        if is_ci {
            return Err(Failure::Findings { check: "FAILED, because CI may skip nothing", lines });
        }

        Ok(format!(
            "in all\n\n{}\n\nINCOMPLETE: nothing failed and {} tests passed, but the {} tests or \
             stages above were skipped",
            lines.join("\n"),
            passed,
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
    use crate::{jobs::Load, packages::BROWSER, places, shell::cmd};

    #[test]
    fn skips_leave_the_rest_running_are_in_the_verdict_and_fail_in_ci() {
        let stages = [
            Stage::tests("panel", "", |_| panic!("it has no browser")).needs(&[BROWSER]),
            Stage::tests("window", "", |_| Err(Failure::Unsupported("not Linux".to_owned()))),
            Stage::tests("cluster", "", |_| {
                let page = Job { needs: BROWSER.to_vec(), ..script("page", "false") };
                Ok(vec![
                    page,
                    script("docker", "echo SKIPPED: not root"),
                    script("pairing", "true"),
                ])
            }),
        ];
        let mut report = Report::default();

        check()
            .run_group(&stages, &BTreeSet::from([BROWSER[0]]), &mut report)
            .unwrap();

        let verdict = report.verdict(false).unwrap();
        let without_browser = "(Chromium not installed):\n  the stage panel\n  cluster page";
        assert!(verdict.contains(without_browser), "{verdict}");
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
        check().run_group(&[stage], &BTreeSet::new(), &mut report).unwrap();

        let verdict = report.verdict(false).unwrap_err().to_string();
        assert!(verdict.ends_with("\ncargo xtask test node -- a::b"), "{verdict}");
    }

    #[test]
    fn resumed_run_repeats_only_what_has_not_passed_and_recalls_failures() {
        let path = places::scratch_folder("resume").join("log");
        let tests = Stage::tests("node", "", |_| {
            Ok(vec![script("a", "true"), script("b", "false"), script("c", "echo SKIPPED: no")])
        });
        let steps =
            [Stage::step("site", "", |_| Ok(())), Stage::step("site", "", |_| panic!("repeated"))];

        let mut report = Report::default();
        for (step, due) in steps.iter().zip([3, 2]) {
            let journal = Journal::open(&path, "tree".to_owned()).unwrap();
            report = Report { journal, ..Report::default() };

            check().begin(step, &BTreeSet::new(), &mut report).unwrap();
            let queue = check().begin(&tests, &BTreeSet::new(), &mut report).unwrap();
            assert_eq!(queue.len(), due);
            check().run_tests(queue, &mut report);
        }

        let remarks = report.remarks().join("\n");
        assert!(remarks.contains("FAILED in an earlier run on this tree: node b"), "{remarks}");
        assert!(remarks.ends_with("skipped (no):\n  node c"), "{remarks}");
    }

    #[test]
    fn duration_is_formatted_as_minutes_and_seconds() {
        assert_eq!(format_duration(Duration::from_secs(727)), "12:07");
    }

    fn check() -> Check<'static> {
        let scope = Scope { depth: Depth::Standard, filters: &[] };
        Check { task: "test".to_owned(), scope, stages: Vec::new(), journal: None }
    }

    fn script(name: &str, text: &str) -> Job {
        Job::new(name, cmd("sh").args(&["-c", text]), Load::ONE_CORE)
    }
}
