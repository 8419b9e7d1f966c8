//! Servers of other projects, which are measured for comparison with the nodes.

use std::{
    io::ErrorKind,
    process::{Child, Command, Stdio},
    thread,
    time::{Duration, Instant},
};

use rustix::process::{Pid, Signal, kill_process};

use crate::{error::BenchError, machine::child_processes};

/// Time that a server gets to exit after SIGTERM. Without clients, it exits almost at once.
const STOP_TIMEOUT: Duration = Duration::from_secs(10);
/// Polling interval for the exit of a server.
const CHECK_INTERVAL: Duration = Duration::from_millis(10);

/// Running server; stopped on drop.
#[derive(Debug)]
pub(crate) struct PeerServer(Child);

impl PeerServer {
    /// Starts a server; `None` if the program is not installed.
    pub(crate) fn start(command: &mut Command) -> Result<Option<Self>, BenchError> {
        match command.stdin(Stdio::null()).stdout(Stdio::null()).spawn() {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            result => result
                .map(|child| Some(Self(child)))
                .map_err(BenchError::io("run a server")),
        }
    }

    /// Returns the ids of the server's child processes.
    pub(crate) fn workers(&self) -> Result<Vec<u32>, BenchError> {
        child_processes(self.0.id())
    }
}

impl Drop for PeerServer {
    fn drop(&mut self) {
        // SIGTERM comes first, because a killed main process would leave its workers behind.
        let pid = i32::try_from(self.0.id()).ok().and_then(Pid::from_raw);
        let is_signalled = pid.is_some_and(|pid| kill_process(pid, Signal::TERM).is_ok());
        let started_at = Instant::now();
        while is_signalled
            && started_at.elapsed() < STOP_TIMEOUT
            && matches!(self.0.try_wait(), Ok(None))
        {
            thread::sleep(CHECK_INTERVAL);
        }
        // The errors are ignored: the process may have exited already.
        drop(self.0.kill());
        drop(self.0.wait());
    }
}
