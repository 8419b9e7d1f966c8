//! Test runner: each test in a process of its own, as many at once as the CPUs can serve.
//!
//! A test with real nodes mostly waits, but needs the CPU in time. Each such test states its
//! [`Load`], and starts once that fits beside the running tests. Tests without deadlines run at the
//! lowest priority, in the CPU time that is left.

pub(crate) mod libtest;

use std::{
    collections::VecDeque,
    fs::{self, File},
    io,
    process::{self, Child, Command, ExitStatus, Stdio},
    sync::{
        atomic::{AtomicUsize, Ordering},
        mpsc,
    },
    thread,
    time::{Duration, Instant},
};

use crate::{
    packages::Need,
    places,
    shell::{Cmd, print_line},
};

/// Timeout of a test, so that a hanging test does not block the run. The longest tests of `deep`
/// take half of this time.
const TEST_TIMEOUT: Duration = Duration::from_mins(30);

/// Number of cores that the runner uses at most. Beyond it, the disk and the kernel's lock of
/// network namespaces would delay the tests.
const MAX_CORES: usize = 8;

/// Interval of the lines that report progress.
const PROGRESS_INTERVAL: Duration = Duration::from_mins(1);

/// Prefix of the output line in which a test reports why it is skipped on this machine.
const SKIP_MARKER: &str = "SKIPPED: ";

/// A test and the command that runs it.
#[derive(Debug)]
pub(crate) struct Job {
    /// Name without spaces, such as `covey_node_logic::name_registry::tests::claim_expires`.
    pub(crate) name: String,
    pub(crate) command: Command,
    pub(crate) load: Load,
    /// Needs beyond those of the stage, without which this test alone is skipped.
    pub(crate) needs: Vec<Need>,
}

/// What a test needs of the CPUs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Load {
    /// This percentage of one core, on average.
    Percent(usize),
    /// No other test with deadlines may run at the same time.
    Exclusive,
    /// Any spare time: the test computes, and has no deadline.
    Background,
}

impl Load {
    /// Load of a test that keeps one core busy.
    pub(crate) const ONE_CORE: Self = Self::Percent(100);

    /// Returns the percentage that the test takes of a queue's `capacity`.
    fn weight(self, capacity: usize) -> usize {
        match self {
            Self::Percent(percent) => percent.min(capacity),
            Self::Exclusive => capacity,
            Self::Background => 100,
        }
    }
}

/// A test that has ended.
#[derive(Debug)]
pub(crate) struct TestResult {
    pub(crate) name: String,
    pub(crate) time: Duration,
    pub(crate) outcome: Outcome,
}

/// End of a test.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Outcome {
    Passed,
    /// The test, or a part of it, cannot run on this machine, for this reason.
    Skipped(String),
    /// The test has failed, with this output.
    Failed(String),
}

/// Tests that start in order, while the weights of the running tests fit into a capacity.
#[derive(Debug)]
struct Queue {
    waiting: VecDeque<Job>,
    /// CPU time that the running tests may take together, in percent of one core.
    capacity: usize,
    /// Sum of the weights of the running tests.
    used: usize,
}

impl Queue {
    /// Returns the next test, if there is room for it.
    fn take(&mut self) -> Option<Job> {
        let weight = self.waiting.front()?.load.weight(self.capacity);
        if self.used + weight > self.capacity {
            return None;
        }

        self.used += weight;
        self.waiting.pop_front()
    }

    /// Frees the room of a test that has ended.
    fn release(&mut self, load: Load) {
        self.used -= load.weight(self.capacity);
    }
}

/// Runs all `jobs` once, also after a failure, and prints the output of each failed test.
/// Calls `on_end` as soon as a test has ended.
pub(crate) fn run(mut jobs: Vec<Job>, on_end: impl Fn(&TestResult)) -> Vec<TestResult> {
    let total = jobs.len();
    let cores = thread::available_parallelism().map_or(1, usize::from).min(MAX_CORES);
    let capacity = 100 * cores;

    // In the middle of the queue, an exclusive test would hold all others up until the longest
    // running test has ended.
    jobs.sort_by_key(|job| job.load == Load::Exclusive);
    let (background, foreground) = jobs.into_iter().partition(|job| job.load == Load::Background);
    let mut background = Queue { waiting: background, capacity, used: 0 };
    let mut foreground = Queue { waiting: foreground, capacity, used: 0 };

    let (sender, receiver) = mpsc::sync_channel(total);
    let mut results = Vec::new();
    let mut last_progress = Instant::now();
    thread::scope(|scope| {
        while results.len() < total {
            // Start every test that fits, and then wait for any test to end.
            while let Some(job) = foreground.take().or_else(|| background.take()) {
                scope.spawn(|| sender.send((job.load, job.run())));
            }

            let Ok((load, result)) = receiver.recv() else { break };
            let queue = if load == Load::Background {
                &mut background
            } else {
                &mut foreground
            };
            queue.release(load);

            if let TestResult { name, time, outcome: Outcome::Failed(output) } = &result {
                print_line(&format!("\nFAILED {name} after {time:.1?}\n{output}"));
            }
            if last_progress.elapsed() > PROGRESS_INTERVAL {
                print_line(&format!("  {} of {total}: {}", results.len() + 1, result.name));
                last_progress = Instant::now();
            }
            on_end(&result);
            results.push(result);
        }
    });

    results
}

impl Job {
    /// Returns a test that passes if `call` succeeds.
    pub(crate) fn new(name: &str, call: Cmd, load: Load) -> Self {
        Self { name: name.to_owned(), command: call.into_command(), load, needs: Vec::new() }
    }

    /// Makes the test's command line the last arguments of `program`, as `nice` expects.
    pub(crate) fn wrap(&mut self, program: &str, arguments: &[&str]) {
        let mut wrapper = Command::new(program);
        wrapper
            .args(arguments)
            .arg(self.command.get_program())
            .args(self.command.get_args());

        if let Some(folder) = self.command.get_current_dir() {
            wrapper.current_dir(folder);
        }
        for (name, value) in self.command.get_envs() {
            match value {
                Some(value) => wrapper.env(name, value),
                None => wrapper.env_remove(name),
            };
        }

        self.command = wrapper;
    }

    fn run(mut self) -> TestResult {
        if self.load == Load::Background && cfg!(unix) {
            self.wrap("nice", &["-n", "19"]);
        }

        let start = Instant::now();
        let outcome = match self.capture() {
            Ok((Some(status), output)) if status.success() => {
                match output.lines().find_map(|line| line.split_once(SKIP_MARKER)) {
                    Some((_, reason)) => Outcome::Skipped(reason.to_owned()),
                    None => Outcome::Passed,
                }
            }
            Ok((Some(status), output)) => Outcome::Failed(format!("{output}\n{status}")),
            Ok((None, output)) => Outcome::Failed(format!("{output}\nit timed out")),
            Err(error) => Outcome::Failed(format!("it did not start: {error}")),
        };

        TestResult { name: self.name, time: start.elapsed(), outcome }
    }

    /// Runs the command. Returns its status, as [`wait`] does, and its output.
    fn capture(&mut self) -> io::Result<(Option<ExitStatus>, String)> {
        static COUNT: AtomicUsize = AtomicUsize::new(0);

        // The output goes to a file, because a pipe would stay open as long as any process that the
        // test has left behind.
        let number = COUNT.fetch_add(1, Ordering::Relaxed);
        let path = places::target().join(format!("test-{}-{number}.log", process::id()));
        let log = File::create(&path)?;
        self.command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log);
        let status = self.command.spawn().and_then(|mut child| wait(&mut child));

        let output = fs::read(&path)?;
        // A log that stays in the target folder does no harm.
        let _ = fs::remove_file(&path);
        Ok((status?, String::from_utf8_lossy(&output).into_owned()))
    }
}

/// Waits for the process to end; `None` if the process was killed at [`TEST_TIMEOUT`].
fn wait(child: &mut Child) -> io::Result<Option<ExitStatus>> {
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
    use crate::shell::cmd;

    #[test]
    fn tests_overlap_while_their_loads_fit() {
        let loads = [Load::Percent(50), Load::Percent(150), Load::Percent(10), Load::Exclusive];
        let waiting = loads.map(|load| Job::new("test", cmd("true"), load)).into();
        let mut queue = Queue { waiting, capacity: 200, used: 0 };
        let count_starts = |queue: &mut Queue| std::iter::from_fn(|| queue.take()).count();

        assert_eq!(count_starts(&mut queue), 2);
        for (ended, starts) in loads.into_iter().zip([1, 0, 1, 0]) {
            queue.release(ended);
            assert_eq!(count_starts(&mut queue), starts, "after {ended:?}");
        }
    }

    #[test]
    fn each_test_runs_once_with_its_environment_although_one_fails() {
        let check_variable = cmd("sh").args(&["-c", "test $SEED = 7"]).env("SEED", "7");

        let jobs = vec![
            Job::new("fails", cmd("false"), Load::Percent(5_000)),
            Job::new("is_alone", cmd("true"), Load::Exclusive),
            Job::new("is_nice", check_variable, Load::Background),
        ];
        let results = run(jobs, |_| {});

        assert_eq!(results.len(), 3);
        for result in results {
            assert_eq!(result.outcome == Outcome::Passed, result.name != "fails", "{result:?}");
        }
    }
}
