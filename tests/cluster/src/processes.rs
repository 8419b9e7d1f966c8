//! Processes of a host: finding and starting their programs, and signals to all of them.

use std::{
    fs::{self, File},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
};

use rustix::process::{Pid, Signal, kill_process};

use crate::{Lan, cleanup::pids_in, until};

/// Processes that [`Lan::freeze`] has stopped.
#[derive(Debug)]
pub struct FrozenHost(Vec<Pid>);

impl Lan {
    /// Stops all processes of a host, as a sleep does.
    pub fn freeze(&self, host: u8) -> FrozenHost {
        let mut frozen = Vec::new();
        until("all processes of the host stop", || {
            // A program that its node has paused for a snapshot must stay paused after the thaw.
            let mut running = pids_in(&self.namespace(host));
            running.retain(|pid| !frozen.contains(pid) && !is_stopped(*pid));
            signal(&running, Signal::STOP);
            frozen.extend(&running);
            running.is_empty()
        });
        FrozenHost(frozen)
    }

    /// Kills all processes of a host. None of them can react to the end of another.
    pub fn kill_all(&self, host: u8) {
        until("all processes of the host end", || {
            let pids = pids_in(&self.namespace(host));
            signal(&pids, Signal::STOP);
            signal(&pids, Signal::KILL);
            pids.is_empty()
        });
    }
}

impl FrozenHost {
    /// Lets the processes continue.
    pub fn thaw(self) {
        signal(&self.0, Signal::CONT);
    }
}

fn signal(pids: &[Pid], signal: Signal) {
    for pid in pids {
        let _gone = kill_process(*pid, signal);
    }
}

fn is_stopped(pid: Pid) -> bool {
    let status = fs::read_to_string(format!("/proc/{}/status", pid.as_raw_nonzero()));
    status.is_ok_and(|status| status.contains("State:\tT"))
}

/// Starts a server on a host, with its errors in the file `log` of `folder`.
pub(crate) fn spawn(lan: &Lan, host: u8, mut command: Command, folder: &Path) -> Child {
    let log = File::options().create(true).append(true).open(folder.join("log"));
    let log = log.unwrap_or_else(|error| panic!("{command:?} has no log: {error}"));
    command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(log);

    let process = lan.inside(host, || command.spawn());
    process.unwrap_or_else(|error| panic!("{command:?} does not start: {error}"))
}

/// The `covey` that was built beside the test.
///
/// # Panics
///
/// If it has not been built.
#[must_use]
pub fn executable() -> PathBuf {
    let test = std::env::current_exe();
    let test = test.unwrap_or_else(|error| panic!("cannot find the test executable: {error}"));
    // The benchmark is in the same folder, and a test below it, in `build/CRATE/HASH/out`.
    let mut candidates = test.ancestors().take(5).map(|path| path.with_file_name("covey"));
    let covey = candidates.find(|path| path.is_file());
    covey.unwrap_or_else(|| {
        panic!("no covey was built beside {}; run `cargo build --workspace`", test.display())
    })
}
