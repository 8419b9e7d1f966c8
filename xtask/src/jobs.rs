//! Test runner: each test in a separate process, several in parallel, with the duration of each.
//!
//! libtest reports no durations on a stable toolchain and has no groups: tests with a bound in time
//! run
//! alone here, the rest in parallel.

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

/// Timeout of a test, ten times the duration of the longest: a hanging test must not block the run.
const LIMIT: Duration = Duration::from_secs(30 * 60);

/// Text before the reason for which a test checks nothing on this machine.
const SKIPPED: &str = "SKIPPED: ";

/// A test and the command that runs it.
#[derive(Debug)]
pub(crate) struct Job {
    pub(crate) name: String,
    pub(crate) command: Command,
}

/// A test that passed.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Timed {
    pub(crate) time: Duration,
    pub(crate) name: String,
}

/// Builds the tests of `call`, a `cargo test`, and lists those of the packages in `folders`.
///
/// # Errors
///
/// Compile errors, test binaries that cannot be run, and a folder without tests: the package may have
/// moved.
pub(crate) fn built_by(call: Cmd, folders: &[&str]) -> Result<Vec<Job>, Failure> {
    let messages =
        call.words("--no-run --message-format=json-render-diagnostics").read_messages()?;
    let binaries: Vec<Binary> = messages.lines().filter_map(Binary::of_message).collect();
    let mut jobs = Vec::new();
    for folder in folders {
        let manifest = places::root().join(folder).join("Cargo.toml");
        let before = jobs.len();
        for binary in binaries.iter().filter(|binary| binary.manifest == manifest) {
            jobs.extend(binary.tests()?);
        }
        if jobs.len() == before {
            let lines = vec![format!("{folder} has none")];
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
    /// Parses a message of cargo; `None` for everything but a test binary.
    fn of_message(line: &str) -> Option<Self> {
        let text = |key: &str| {
            let (_, rest) = line.split_once(&format!("\"{key}\":\""))?;
            rest.split_once('"').map(|(value, _)| value.to_owned())
        };
        // The name of the target follows its kind; the package has an id and no name here.
        let target = text("name")?;
        line.contains("\"test\":true},\"features\"").then_some(())?;
        Some(Self {
            target,
            path: text("executable")?.into(),
            manifest: text("manifest_path")?.into(),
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

    /// Command with the working directory and the variable that `cargo test` sets.
    fn command(&self) -> Command {
        let mut command = Command::new(&self.path);
        let folder = self.manifest.parent().unwrap_or(Path::new("."));
        command.current_dir(folder).env("CARGO_MANIFEST_DIR", folder);
        command
    }
}

/// Runs all `jobs`, `places` in parallel, even if some fail.
///
/// # Errors
///
/// Names of the failed tests; their output was printed.
pub(crate) fn run(jobs: Vec<Job>, places: usize) -> Result<Vec<Timed>, Failure> {
    let queue = Mutex::new(jobs.into_iter());
    let next = || queue.lock().unwrap_or_else(PoisonError::into_inner).next();
    let passed = Mutex::new(Vec::new());
    let failed = Mutex::new(Vec::new());
    let skipped = Mutex::new(Vec::new());
    let place = |number: usize| {
        while let Some(job) = next() {
            let name = job.name.clone();
            let start = Instant::now();
            let result = job.run(number);
            let time = start.elapsed();
            match result {
                Ok(None) => push(&passed, Timed { time, name }),
                Ok(Some(reason)) => push(&skipped, reason),
                Err(why) => {
                    print_line(&format!(
                        "\nFAILED {name} after {:.1} s\n{why}",
                        time.as_secs_f64()
                    ));
                    push(&failed, name);
                }
            }
        }
    };
    thread::scope(|scope| {
        for number in 0..places {
            scope.spawn(move || place(number));
        }
    });
    let failed = failed.into_inner().unwrap_or_else(PoisonError::into_inner);
    let passed = passed.into_inner().unwrap_or_else(PoisonError::into_inner);
    print_line(&format!("{} passed, {} failed", passed.len(), failed.len()));
    let skipped = skipped.into_inner().unwrap_or_else(PoisonError::into_inner);
    if let Some(reason) = skipped.first() {
        print_line(&format!("{} skipped: {reason}", skipped.len()));
    }
    if failed.is_empty() {
        Ok(passed)
    } else {
        Err(Failure::Findings { check: "failed tests", lines: failed })
    }
}

fn push<T>(list: &Mutex<Vec<T>>, value: T) {
    list.lock().unwrap_or_else(PoisonError::into_inner).push(value);
}

impl Job {
    /// Runs the test to its end. Returns the reason if it was skipped, and its output as the error on
    /// failure.
    fn run(mut self, place: usize) -> Result<Option<String>, String> {
        static COUNT: AtomicUsize = AtomicUsize::new(0);

        let number = COUNT.fetch_add(1, Ordering::Relaxed);
        let log =
            places::target().join(format!("test-{place}-{}-{number}.log", std::process::id()));
        let ended = File::create(&log).and_then(|file| {
            let other = file.try_clone()?;
            let mut child = self.command.stdin(Stdio::null()).stdout(file).stderr(other).spawn()?;
            wait(&mut child)
        });
        let output = fs::read(&log).unwrap_or_default();
        let output = String::from_utf8_lossy(&output);
        let _left = fs::remove_file(&log);
        match ended {
            Ok(Some(status)) if status.success() => {
                let reason = output.lines().find_map(|line| line.split_once(SKIPPED));
                Ok(reason.map(|(_, reason)| reason.to_owned()))
            }
            Ok(Some(status)) => Err(format!("{output}\n{status}")),
            Ok(None) => Err(format!("{output}\nit was ended after {} min", LIMIT.as_secs() / 60)),
            Err(error) => Err(format!("it did not start: {error}")),
        }
    }
}

/// Waits for the process to end; `None` if the process was killed at [`LIMIT`].
fn wait(child: &mut Child) -> std::io::Result<Option<ExitStatus>> {
    let start = Instant::now();
    let mut pause = Duration::from_millis(1);
    while start.elapsed() < LIMIT {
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

        assert_eq!(Binary::of_message(message), Some(binary));
        assert_eq!(
            Binary::of_message(&message.replace("true},\"features", "false},\"features")),
            None
        );
        assert_eq!(Binary::of_message(r#"{"reason":"build-finished","success":true}"#), None);
    }

    #[test]
    fn each_job_is_run_once_and_one_that_fails_fails_the_run() {
        let job = |name: &str| Job { name: name.to_owned(), command: Command::new(name) };
        let passed = run(vec![job("true"), job("true"), job("true")], 2).unwrap();
        assert_eq!(passed.len(), 3);
        assert!(matches!(
            run(vec![job("true"), job("false")], 2),
            Err(Failure::Findings { lines, .. }) if lines == ["false"]
        ));
    }

    #[test]
    fn skipped_test_is_no_passed_one() {
        let mut command = Command::new("echo");
        command.arg("SKIPPED: there is no network");
        let job = Job { name: "echo".to_owned(), command };

        assert_eq!(job.run(0), Ok(Some("there is no network".to_owned())));
    }
}
