//! Dedicated thread that starts programs.
//!
//! The kernel ties a program to the *thread* that started it, and kills the program when that
//! thread ends (`prctl(2)`, `PR_SET_PDEATHSIG`). Runtime threads come and go; this thread lives as
//! long as the host.
//!
//! The thread also talks to the *guard*, a helper process that kills programs and containers when
//! the node dies or their lease ends. A *lease* is the time for which an agent that must never run
//! twice may run on this node. The guard reads one line for each change:
//!
//! - `+GROUP [UNTIL]` watches a process group, or extends its lease.
//! - `-GROUP` forgets a process group.
//! - `@CONTAINER SOCKET` watches a container, and `@CONTAINER` alone forgets it.

use std::{
    collections::BTreeMap,
    io::{self, Write as _},
    path::{Path, PathBuf},
    process::{self, ChildStdin},
    thread,
    time::Duration,
};

use covey_os::clock;
use tokio::{
    process::{Child, Command},
    runtime::Handle,
    sync::{mpsc, oneshot},
};

use crate::process_guard::GuardProgram;

/// Capacity of the job queue; callers wait while the queue is full.
const QUEUE_CAPACITY: usize = 64;

/// Starts programs, each in a separate process group under the node's guard.
#[derive(Debug)]
pub(crate) struct Spawner(mpsc::Sender<SpawnJob>);

/// Request to the spawner thread.
#[derive(Debug)]
enum SpawnJob {
    Start {
        command: Box<Command>,
        /// End of the lease, in time since the machine booted; `None` if unlimited.
        until: Option<Duration>,
        reply: oneshot::Sender<io::Result<Child>>,
    },
    ExtendLease {
        group: u32,
        until: Duration,
    },
    Ended {
        group: u32,
    },
    Container {
        name: String,
        /// Socket of the engine; `None` once the container has ended.
        socket: Option<PathBuf>,
    },
}

/// Guard process of the node, and the process groups and containers under watch.
struct GuardWatch {
    program: GuardProgram,
    /// `None` until the guard is needed.
    guard: Option<RunningGuard>,
    /// End of the lease of each process group, by group id; `None` if unlimited.
    groups: BTreeMap<u32, Option<Duration>>,
    /// Watched containers by name, each with the socket of its engine.
    containers: BTreeMap<String, PathBuf>,
}

/// Guard process, and the pipe to its standard input.
struct RunningGuard {
    process: process::Child,
    input: ChildStdin,
}

impl Spawner {
    /// Starts the thread, which runs until the spawner is dropped.
    pub(crate) fn start(guard: GuardProgram) -> io::Result<Self> {
        let (jobs, mut queue) = mpsc::channel(QUEUE_CAPACITY);
        let runtime = Handle::current();

        thread::Builder::new()
            .name("covey-spawner".to_owned())
            .spawn(move || {
                // Tokio's `Command` can start a child only within a runtime.
                let _context = runtime.enter();
                let mut watch = GuardWatch::new(guard);
                while let Some(job) = queue.blocking_recv() {
                    watch.handle(job);
                }
            })?;

        Ok(Self(jobs))
    }

    /// Starts a program; the guard kills it at `until`, if given.
    pub(crate) async fn spawn(
        &self,
        command: Command,
        until: Option<Duration>,
    ) -> io::Result<Child> {
        let (reply, response) = oneshot::channel();
        let job = SpawnJob::Start { command: Box::new(command), until, reply };

        self.0.send(job).await.map_err(|_| thread_gone_error())?;
        response.await.map_err(|_| thread_gone_error())?
    }

    /// Extends the lease of a process group.
    pub(crate) async fn extend_lease(&self, group: u32, until: Duration) {
        self.submit(SpawnJob::ExtendLease { group, until }).await;
    }

    /// Reports the end of a process group, before the kernel can reuse its id.
    pub(crate) async fn report_end(&self, group: u32) {
        self.submit(SpawnJob::Ended { group }).await;
    }

    /// Registers a container with the guard, which kills the container through the engine's
    /// `socket` if the node dies. With `None`, unregisters a container that has ended.
    pub(crate) async fn guard_container(&self, name: String, socket: Option<PathBuf>) {
        self.submit(SpawnJob::Container { name, socket }).await;
    }

    /// Queues a job that has no result.
    async fn submit(&self, job: SpawnJob) {
        // If the thread is gone, there is no guard left to inform.
        let _ = self.0.send(job).await;
    }
}

fn thread_gone_error() -> io::Error {
    io::Error::other("the thread that starts programs is gone")
}

impl GuardWatch {
    fn new(program: GuardProgram) -> Self {
        Self { program, guard: None, groups: BTreeMap::new(), containers: BTreeMap::new() }
    }

    fn handle(&mut self, job: SpawnJob) {
        match job {
            SpawnJob::Start { command, until, reply } => {
                // The instance may have stopped waiting for its program.
                let _ = reply.send(self.start(*command, until));
            }
            SpawnJob::ExtendLease { group, until } => self.extend_lease(group, until),
            SpawnJob::Ended { group } => self.forget(group),
            SpawnJob::Container { name, socket } => self.guard_container(name, socket),
        }
    }

    /// Starts a program, and registers its process group with the guard.
    fn start(&mut self, mut command: Command, until: Option<Duration>) -> io::Result<Child> {
        self.ensure_guard()?;
        if until.is_some_and(|until| until <= clock::uptime()) {
            return Err(io::Error::other("the lease of the agent has expired"));
        }

        let child = command.spawn()?;
        if let Some(group) = child.id() {
            self.groups.insert(group, until);
            if let Err(error) = self.write_line(&guard_line(group, until)) {
                // Dropping the child kills it, and another process may then get its id.
                self.groups.remove(&group);
                return Err(error);
            }
        }

        Ok(child)
    }

    /// Moves the time at which the guard kills a process group.
    fn extend_lease(&mut self, group: u32, until: Duration) {
        // Ignore a group that has ended, because its id may now belong to another process.
        if let Some(lease_end) = self.groups.get_mut(&group) {
            *lease_end = Some(until);
            self.write_or_warn(&guard_line(group, Some(until)));
        }
    }

    fn forget(&mut self, group: u32) {
        self.groups.remove(&group);
        self.write_or_warn(&format!("-{group}\n"));
    }

    fn guard_container(&mut self, name: String, socket: Option<PathBuf>) {
        let line = container_line(&name, socket.as_deref());
        match socket {
            Some(socket) => self.containers.insert(name, socket),
            None => self.containers.remove(&name),
        };
        self.write_or_warn(&line);
    }

    fn write_or_warn(&mut self, line: &str) {
        if let Err(error) = self.write_line(line) {
            tracing::warn!(%error, "the guard of programs cannot be started again");
        }
    }

    /// Starts the guard if none is running, and registers all process groups and containers with
    /// it.
    fn ensure_guard(&mut self) -> io::Result<()> {
        if self.guard.is_some() {
            return Ok(());
        }

        let mut process = self.program.watch()?;
        let mut input = process.stdin.take().ok_or(io::ErrorKind::BrokenPipe)?;

        let mut lines = String::new();
        for (group, until) in &self.groups {
            lines.push_str(&guard_line(*group, *until));
        }
        for (name, socket) in &self.containers {
            lines.push_str(&container_line(name, Some(socket)));
        }
        input.write_all(lines.as_bytes())?;

        self.guard = Some(RunningGuard { process, input });
        Ok(())
    }

    /// Writes a line to the guard; a killed guard is replaced and receives the full state.
    fn write_line(&mut self, line: &str) -> io::Result<()> {
        if let Some(guard) = &mut self.guard
            && guard.input.write_all(line.as_bytes()).is_ok()
        {
            return Ok(());
        }

        if let Some(mut dead_guard) = self.guard.take() {
            tracing::warn!("the guard of programs has ended; starting a new one");
            // The wait only reaps the process.
            let _ = dead_guard.process.wait();
        }

        // The full state already includes the change that `line` reports.
        self.ensure_guard()
    }
}

/// Formats the line that registers a process group with the guard.
fn guard_line(group: u32, until: Option<Duration>) -> String {
    match until {
        Some(end) => format!("+{group} {}\n", end.as_millis()),
        None => format!("+{group}\n"),
    }
}

/// Formats the line that registers a container with the guard, or reports its end.
fn container_line(name: &str, socket: Option<&Path>) -> String {
    match socket {
        Some(path) => format!("@{name} {}\n", path.display()),
        None => format!("@{name}\n"),
    }
}

impl Drop for GuardWatch {
    fn drop(&mut self) {
        if let Some(RunningGuard { mut process, input }) = self.guard.take() {
            // At the end of its input, the guard kills what is still registered, and exits.
            drop(input);
            let _ = process.wait();
        }
    }
}
