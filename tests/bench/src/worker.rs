//! Worker: a node in a separate process that reads commands from a pipe, for measurements that the
//! control interface would slow down.
//!
//! A command is a line: `claim PREFIX COUNT`, `find PREFIX COUNT` or `resolve PREFIX COUNT LOST`.
//! The response is a line with the completion time on the shared clock. The worker exits at the end
//! of its input.

use std::{
    path::{Path, PathBuf},
    process::Stdio,
    thread,
    time::{Duration, Instant},
};

use covey_node::{NodeHandle, StartOptions, base::options::parse_join_key};
use covey_node_logic::{Command, CommandOutcome};
use covey_types::{Name, NodeId};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use tokio::{
    io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader, Lines},
    process::{Child, ChildStdin, ChildStdout},
    time::timeout,
};

use crate::{error::BenchError, machine, site, wait::STEP_TIMEOUT};

/// Names per command, as in the control interface.
const NAMES_PER_COMMAND: usize = 1_000;
/// Time for a stopping node to report the cause.
const SHUTDOWN_GRACE: Duration = Duration::from_secs(5);
/// Polling interval for a name.
const CHECK_INTERVAL: Duration = Duration::from_micros(100);

/// Handle of a worker process.
#[derive(Debug)]
pub(crate) struct Worker {
    child: Child,
    commands: ChildStdin,
    responses: Lines<BufReader<ChildStdout>>,
}

impl Worker {
    /// Starts a worker and waits until it is ready.
    pub(crate) async fn start(data: &Path) -> Result<Self, BenchError> {
        let bench = std::env::current_exe().map_err(BenchError::io("find this program"))?;
        let child = tokio::process::Command::new(bench)
            .arg("--worker")
            .arg(data)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .kill_on_drop(true)
            .spawn();
        let mut child = child.map_err(BenchError::io("run a worker"))?;
        let (Some(commands), Some(responses)) = (child.stdin.take(), child.stdout.take()) else {
            return Err(worker_ended_error());
        };
        let responses = BufReader::new(responses).lines();
        let mut worker = Self { child, commands, responses };
        worker.await_completion().await?;
        Ok(worker)
    }

    /// Sends a command.
    pub(crate) async fn send_command(
        &mut self,
        verb: &str,
        prefix: &str,
        count: usize,
    ) -> Result<(), BenchError> {
        self.write_line(&format!("{verb} {prefix} {count}\n")).await
    }

    /// Tells the worker to wait until the names resolve to a node other than `lost`.
    pub(crate) async fn resolve(
        &mut self,
        prefix: &str,
        count: usize,
        lost: NodeId,
    ) -> Result<(), BenchError> {
        self.write_line(&format!("resolve {prefix} {count} {lost}\n")).await
    }

    async fn write_line(&mut self, line: &str) -> Result<(), BenchError> {
        self.commands
            .write_all(line.as_bytes())
            .await
            .map_err(BenchError::io("send a command to a worker"))
    }

    /// Kills the worker.
    pub(crate) async fn kill(&mut self) -> Result<(), BenchError> {
        self.child.kill().await.map_err(BenchError::io("kill a worker"))
    }

    /// Freezes the worker (SIGSTOP).
    pub(crate) fn freeze(&self) -> Result<(), BenchError> {
        self.signal(Signal::STOP).map_err(BenchError::io("freeze a worker"))
    }

    /// Resumes the worker.
    pub(crate) fn thaw(&self) -> Result<(), BenchError> {
        self.signal(Signal::CONT).map_err(BenchError::io("thaw a worker"))
    }

    fn signal(&self, signal: Signal) -> std::io::Result<()> {
        let pid = self.child.id().and_then(|id| Pid::from_raw(i32::try_from(id).ok()?));
        let pid = pid.ok_or(std::io::ErrorKind::NotFound)?;
        Ok(kill_process(pid, signal)?)
    }

    /// Waits for the response to the oldest pending command, and returns its completion time on the
    /// shared clock.
    pub(crate) async fn await_completion(&mut self) -> Result<Duration, BenchError> {
        let line = timeout(STEP_TIMEOUT, self.responses.next_line()).await;
        let timed_out = |_| BenchError::TimedOut {
            what: "a worker answers".to_owned(),
            within: STEP_TIMEOUT,
            state: "silence".to_owned(),
        };
        let line = line
            .map_err(timed_out)?
            .map_err(BenchError::io("read the output of a worker"))?;
        let time = line.and_then(|line| line.parse().ok()).map(Duration::from_nanos);
        time.ok_or_else(worker_ended_error)
    }

    pub(crate) fn pid(&self) -> Result<u32, BenchError> {
        self.child.id().ok_or_else(worker_ended_error)
    }
}

fn worker_ended_error() -> BenchError {
    BenchError::Ended { node: "a worker".to_owned() }
}

/// Starts a node inside this process.
pub(crate) async fn embed(data: PathBuf) -> Result<NodeHandle, BenchError> {
    let mut options = StartOptions::in_folder(data.clone())?;
    options.guard = Some(site::covey()?);
    let join_key = site::join_key(&data).map(|key| parse_join_key(&key)).transpose();
    options.join_key = join_key.map_err(|error| refused_error("join_key", &error))?;
    let control = covey_extensions::start(options).await?;
    let create_invite = async |arguments: Value| {
        let result = control.call("invite.create", arguments).await;
        result.map_err(|error| format!("{error:?}"))
    };
    site::ensure_join_key(&data, create_invite).await?;
    Ok(control.node().clone())
}

/// Name `number` with this prefix.
pub(crate) fn name(prefix: &str, number: usize) -> Result<Name, BenchError> {
    let text = format!("{prefix}-{number}");
    Name::new(&text).map_err(|error| refused_error(&text, &error.to_string()))
}

/// Returns the first `count` names with this prefix, numbered from 0.
pub(crate) fn names(prefix: &str, count: usize) -> Result<Vec<Name>, BenchError> {
    (0..count).map(|number| name(prefix, number)).collect()
}

/// Registers names on `node`, in batches.
pub(crate) async fn claim(node: &NodeHandle, names: &[Name]) -> Result<(), BenchError> {
    for batch in names.chunks(NAMES_PER_COMMAND) {
        let names = batch.iter().map(|name| (name.clone(), Default::default())).collect();
        match node.command(node.id(), Command::Register { names }).await? {
            CommandOutcome::Names(outcomes) if outcomes.iter().all(Result::is_ok) => {}
            other @ (CommandOutcome::Names(_)
            | CommandOutcome::Done
            | CommandOutcome::Invite { .. }
            | CommandOutcome::Name(_)
            | CommandOutcome::Crdt(_)
            | CommandOutcome::Reported(_)) => {
                let mut answer = format!("{other:?}");
                answer.truncate(200);
                return Err(refused_error("names.register", &answer));
            }
        }
    }
    Ok(())
}

/// Releases names, in batches.
pub(crate) async fn deregister(node: &NodeHandle, names: &[Name]) -> Result<(), BenchError> {
    for batch in names.chunks(NAMES_PER_COMMAND) {
        let names = batch.to_vec();
        node.command(node.id(), Command::Deregister { names }).await?;
    }
    Ok(())
}

fn refused_error(command: &str, answer: &str) -> BenchError {
    BenchError::Refused { command: command.to_owned(), answer: answer.to_owned() }
}

/// Runs as a worker until the input ends.
pub(crate) async fn serve(data: PathBuf) -> Result<(), BenchError> {
    let node = embed(data).await?;
    println!("{}", machine::shared_now().as_nanos());
    while let Some(command) = next_command().await? {
        let words: Vec<&str> = command.split(' ').collect();
        let count = |count: &str| count.parse().map_err(|_| refused_error("worker", count));
        let completed_at = match words.as_slice() {
            ["claim", prefix, number] => {
                if let Err(error) = claim(&node, &names(prefix, count(number)?)?).await {
                    let cause = timeout(SHUTDOWN_GRACE, node.stopped()).await;
                    eprintln!("a worker: {error}; {cause:?}");
                    return Err(error);
                }
                machine::shared_now()
            }
            ["find", prefix, number] => {
                spawn_resolve(&node, names(prefix, count(number)?)?, None).await?
            }
            ["resolve", prefix, number, lost] => {
                let lost = lost.parse().map_err(|_| refused_error("worker", lost))?;
                spawn_resolve(&node, names(prefix, count(number)?)?, Some(lost)).await?
            }
            _ => return Err(refused_error("worker", &command)),
        };
        println!("{}", completed_at.as_nanos());
    }
    node.kill().await;
    Ok(())
}

async fn next_command() -> Result<Option<String>, BenchError> {
    let line = tokio::task::spawn_blocking(|| std::io::stdin().lines().next().transpose()).await;
    let line = line.map_err(|error| refused_error("worker", &error.to_string()))?;
    line.map_err(BenchError::io("read a command"))
}

/// Runs `resolve` on a blocking thread.
async fn spawn_resolve(
    node: &NodeHandle,
    names: Vec<Name>,
    lost: Option<NodeId>,
) -> Result<Duration, BenchError> {
    let node = node.clone();
    let result = tokio::task::spawn_blocking(move || resolve(&node, &names, lost)).await;
    result.map_err(|error| refused_error("worker", &error.to_string()))?
}

/// Polls until every name resolves to a node other than `lost`, and returns the time.
pub(crate) fn resolve(
    node: &NodeHandle,
    names: &[Name],
    lost: Option<NodeId>,
) -> Result<Duration, BenchError> {
    let started_at = Instant::now();
    for name in names {
        while node.lookup(name).is_none_or(|route| Some(route.node) == lost) {
            if started_at.elapsed() > STEP_TIMEOUT {
                let what = format!("{name} is found");
                let state = "the name is not found".to_owned();
                return Err(BenchError::TimedOut { what, within: STEP_TIMEOUT, state });
            }
            thread::sleep(CHECK_INTERVAL);
        }
    }
    Ok(machine::shared_now())
}
