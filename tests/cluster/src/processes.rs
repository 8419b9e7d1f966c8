//! Signals to all processes of a host: its node, its agents and its commands.

use std::fs;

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
