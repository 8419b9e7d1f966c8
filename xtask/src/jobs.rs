//! Test runner: each test in a separate process, several in parallel, with the duration of each.
//!
//! libtest reports no durations on a stable toolchain, and cannot group tests. This runner lets
//! tests that depend on timing run alone, and the rest in parallel.

use std::{
    fs::{self, File},
    path::{Path, PathBuf},
    process::{Child, Command, ExitStatus, Stdio},
    sync::{
        Mutex, PoisonError,
        atomic::{AtomicUsize, Ordering},
    },
    thread,
    time::{Duration, Instant},
};

use crate::{
    places,
    shell::{Cmd, Failure, io_failure, print_line},
};

/// Timeout of a test, so that a hanging test does not block the run. The longest test takes a tenth
/// of this time.
const TEST_TIMEOUT: Duration = Duration::from_secs(30 * 60);

/// Prefix of the output line in which a test reports why it is skipped on this machine.
const SKIP_MARKER: &str = "SKIPPED: ";

/// A test and the command that runs it.
#[derive(Debug)]
pub(crate) struct Job {
    pub(crate) name: String,
    pub(crate) command: Command,
}

/// Duration of a test that passed.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct TestDuration {
    pub(crate) time: Duration,
    pub(crate) name: String,
}

/// Builds the tests of `call`, a `cargo test`, and lists those of the packages in `folders`.
///
/// # Errors
///
/// Compile errors, test binaries that cannot be run, and a folder without tests: the package may have
/// moved.
pub(crate) fn build_and_list(call: Cmd, folders: &[&str]) -> Result<Vec<Job>, Failure> {
    let messages =
        call.words("--no-run --message-format=json-render-diagnostics").read_messages()?;
    let binaries: Vec<Binary> = messages.lines().filter_map(Binary::from_message).collect();
    let mut jobs = Vec::new();
    for folder in folders {
        let manifest = places::root().join(folder).join("Cargo.toml");
        let previous_count = jobs.len();
        for binary in binaries.iter().filter(|binary| binary.manifest == manifest) {
            jobs.extend(binary.tests()?);
        }
        if jobs.len() == previous_count {
            let lines = vec![format!("{folder} has no tests")];
            return Err(Failure::Findings { check: "tests", lines });
        }
    }
    Ok(jobs)
}

/// A test binary that cargo reports.
#[derive(Debug, PartialEq, Eq)]
struct Binary {
    target: String,
    path: PathBuf,
    manifest: PathBuf,
}

impl Binary {
    /// Parses a JSON message of cargo. Returns `None` unless the message describes a test binary.
    fn from_message(line: &str) -> Option<Self> {
        let string_field = |key: &str| {
            let (_, rest) = line.split_once(&format!("\"{key}\":\""))?;
            rest.split_once('"').map(|(value, _)| value.to_owned())
        };
        // The first `name` in the message is that of the target, because the package appears only
        // with its id.
        let target = string_field("name")?;
        // `features` follows the profile, whose `test` is `true` only for a test binary.
        line.contains("\"test\":true},\"features\"").then_some(())?;
        Some(Self {
            target,
            path: string_field("executable")?.into(),
            manifest: string_field("manifest_path")?.into(),
        })
    }

    /// Lists the tests, with a command for each.
    fn tests(&self) -> Result<Vec<Job>, Failure> {
        let mut list = self.command();
        list.args(["--list", "--format", "terse"]).stderr(Stdio::inherit());
        let output = list.output().map_err(|source| io_failure(&self.path, source))?;
        if !output.status.success() {
            return Err(Failure::Program { command: format!("{} --list", self.path.display()) });
        }
        let names = String::from_utf8_lossy(&output.stdout);
        let tests = names.lines().filter_map(|line| line.strip_suffix(": test"));
        let job = |test: &str| {
            let mut command = self.command();
            command.args(["--exact", test, "--nocapture"]);
            Job { name: format!("{} {test}", self.target), command }
        };
        Ok(tests.map(job).collect())
    }

    /// Returns a command for the binary, with the working directory and the `CARGO_MANIFEST_DIR`
    /// that `cargo test` would set.
    fn command(&self) -> Command {
        let mut command = Command::new(&self.path);
        let folder = self.manifest.parent().unwrap_or(Path::new("."));
        command.current_dir(folder).env("CARGO_MANIFEST_DIR", folder);
        command
    }
}

/// Runs all `jobs` on `parallelism` threads, and continues after a failure. Returns the durations
/// of the tests that passed.
///
/// # Errors
///
/// Names of the failed tests; their output was printed.
pub(crate) fn run(jobs: Vec<Job>, parallelism: usize) -> Result<Vec<TestDuration>, Failure> {
    let queue = Mutex::new(jobs.into_iter());
    let next_job = || queue.lock().unwrap_or_else(PoisonError::into_inner).next();
    let passed_tests = Mutex::new(Vec::new());
    let failed_names = Mutex::new(Vec::new());
    let skip_reasons = Mutex::new(Vec::new());
    let run_worker = |number: usize| {
        while let Some(job) = next_job() {
            let name = job.name.clone();
            let start = Instant::now();
            let result = job.run(number);
            let time = start.elapsed();
            match result {
                Ok(None) => push(&passed_tests, TestDuration { time, name }),
                Ok(Some(reason)) => push(&skip_reasons, reason),
                Err(output) => {
                    print_line(&format!(
                        "\nFAILED {name} after {:.1} s\n{output}",
                        time.as_secs_f64()
                    ));
                    push(&failed_names, name);
                }
            }
        }
    };
    thread::scope(|scope| {
        for number in 0..parallelism {
            scope.spawn(move || run_worker(number));
        }
    });
    let failed_names = failed_names.into_inner().unwrap_or_else(PoisonError::into_inner);
    let passed_tests = passed_tests.into_inner().unwrap_or_else(PoisonError::into_inner);
    print_line(&format!("{} passed, {} failed", passed_tests.len(), failed_names.len()));
    let skip_reasons = skip_reasons.into_inner().unwrap_or_else(PoisonError::into_inner);
    if let Some(reason) = skip_reasons.first() {
        print_line(&format!("{} skipped: {reason}", skip_reasons.len()));
    }
    if failed_names.is_empty() {
        Ok(passed_tests)
    } else {
        Err(Failure::Findings { check: "failed tests", lines: failed_names })
    }
}

fn push<T>(list: &Mutex<Vec<T>>, value: T) {
    list.lock().unwrap_or_else(PoisonError::into_inner).push(value);
}

impl Job {
    /// Runs the test to its end. Returns the reason if the test was skipped, and `None` if it
    /// passed. The error of a failed test contains its output.
    fn run(mut self, worker: usize) -> Result<Option<String>, String> {
        static COUNT: AtomicUsize = AtomicUsize::new(0);

        let number = COUNT.fetch_add(1, Ordering::Relaxed);
        let log =
            places::target().join(format!("test-{worker}-{}-{number}.log", std::process::id()));
        let result = File::create(&log).and_then(|file| {
            let stderr_file = file.try_clone()?;
            let mut child =
                self.command.stdin(Stdio::null()).stdout(file).stderr(stderr_file).spawn()?;
            wait(&mut child)
        });
        let output = fs::read(&log).unwrap_or_default();
        let output = String::from_utf8_lossy(&output);
        let _removal = fs::remove_file(&log);
        match result {
            Ok(Some(status)) if status.success() => {
                let reason = output.lines().find_map(|line| line.split_once(SKIP_MARKER));
                Ok(reason.map(|(_, reason)| reason.to_owned()))
            }
            Ok(Some(status)) => Err(format!("{output}\n{status}")),
            Ok(None) => {
                Err(format!("{output}\nit was ended after {} min", TEST_TIMEOUT.as_secs() / 60))
            }
            Err(error) => Err(format!("it did not start: {error}")),
        }
    }
}

/// Waits for the process to end; `None` if the process was killed at [`TEST_TIMEOUT`].
fn wait(child: &mut Child) -> std::io::Result<Option<ExitStatus>> {
    let start = Instant::now();
    let mut pause = Duration::from_millis(1);
    while start.elapsed() < TEST_TIMEOUT {
        if let Some(status) = child.try_wait()? {
            return Ok(Some(status));
        }
        thread::sleep(pause);
        pause = (pause * 2).min(Duration::from_millis(50));
    }
    child.kill()?;
    child.wait()?;
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn test_binary_is_read_from_a_message_of_cargo() {
        let message = r#"{"reason":"compiler-artifact","package_id":"path+file:///a#0.1.0","manifest_path":"/a/Cargo.toml","target":{"kind":["lib"],"crate_types":["lib"],"name":"a_b","src_path":"/a/src/lib.rs","edition":"2024","doc":true,"doctest":true,"test":true},"profile":{"opt_level":"0","debuginfo":1,"debug_assertions":true,"overflow_checks":true,"test":true},"features":[],"filenames":["/t/a_b-1"],"executable":"/t/a_b-1","fresh":true}"#;
        let binary = Binary {
            target: "a_b".to_owned(),
            path: "/t/a_b-1".into(),
            manifest: "/a/Cargo.toml".into(),
        };

        assert_eq!(Binary::from_message(message), Some(binary));
        assert_eq!(
            Binary::from_message(&message.replace("true},\"features", "false},\"features")),
            None
        );
        assert_eq!(Binary::from_message(r#"{"reason":"build-finished","success":true}"#), None);
    }

    #[test]
    fn each_job_runs_once_and_a_failed_job_fails_the_run() {
        let job = |name: &str| Job { name: name.to_owned(), command: Command::new(name) };
        let passed = run(vec![job("true"), job("true"), job("true")], 2).unwrap();
        assert_eq!(passed.len(), 3);
        assert!(matches!(
            run(vec![job("true"), job("false")], 2),
            Err(Failure::Findings { lines, .. }) if lines == ["false"]
        ));
    }

    #[test]
    fn skipped_test_reports_its_reason() {
        let mut command = Command::new("echo");
        command.arg("SKIPPED: there is no network");
        let job = Job { name: "echo".to_owned(), command };

        assert_eq!(job.run(0), Ok(Some("there is no network".to_owned())));
    }
}
