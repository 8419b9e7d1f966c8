//! Process group of a program on Unix: its start, its signals and its end.
//!
//! Each program leads a group of its own, whose id is the program's process id. The kernel may
//! reuse that id once the program is reaped. Where possible, the end of a program is therefore
//! awaited without reaping it, so that the rest of its group can still be killed safely.

use std::{
    io,
    os::{fd::OwnedFd, unix::process::ExitStatusExt as _},
    path::Path,
    process::ExitStatus,
};

use rustix::process::{Pid, Signal, kill_process_group};
use tokio::{
    io::unix::AsyncFd,
    process::{Child, Command},
};

use crate::{
    process_guard::GuardProgram, process_setup::ProcessSetup, runtime::process::signal::GroupSignal,
};

/// `true` if the processes of a program can be paused for a snapshot.
pub(crate) const CAN_PAUSE: bool = true;

/// A `pidfd`, which tells us that a process has ended without reaping it.
pub(crate) type EndWatch = AsyncFd<OwnedFd>;

/// Creates the command that executes `program` in a separate process group. It starts through the
/// *guard*, the helper that makes sure that programs die with their node.
pub(crate) fn command(guard: &GuardProgram, program: &Path, setup: ProcessSetup) -> Command {
    let mut command: Command = guard.run(program, setup).into();
    // `process_group(0)` makes the program the leader of a new group. A program with a terminal
    // gets its group from `setsid` instead, and that call fails if it already leads a group.
    if !setup.has_terminal {
        command.process_group(0);
    }
    command
}

/// Returns the process group that a program leads.
pub(crate) fn group_of(program: &Child) -> io::Result<Pid> {
    program
        .id()
        .and_then(|id| i32::try_from(id).ok())
        .and_then(Pid::from_raw)
        .ok_or_else(|| io::Error::other("the program has no process"))
}

/// Sends a signal to a process group, unless it has ended.
pub(crate) fn signal_group(group: Pid, signal: GroupSignal) {
    let signal = match signal {
        GroupSignal::Terminate => Signal::TERM,
        GroupSignal::HangUp => Signal::HUP,
        GroupSignal::Kill => Signal::KILL,
        GroupSignal::Pause => Signal::STOP,
        GroupSignal::Resume => Signal::CONT,
    };

    // The group may have ended already.
    let _ = kill_process_group(group, signal);
}

/// Returns a `pidfd` that becomes readable when `process` exits; `None` on systems without one.
#[cfg_attr(
    target_os = "linux",
    expect(
        deprecated,
        reason = "its successor wants a promise in unsafe code that the descriptor stays open, which \
                  an `OwnedFd` keeps anyway"
    )
)]
pub(crate) fn watch_end(process: Pid) -> Option<EndWatch> {
    #[cfg(target_os = "linux")]
    {
        use rustix::process::{PidfdFlags, pidfd_open};

        let end = pidfd_open(process, PidfdFlags::NONBLOCK).ok()?;
        AsyncFd::with_interest(end, tokio::io::Interest::READABLE).ok()
    }
    #[cfg(not(target_os = "linux"))]
    {
        let _process = process;
        None
    }
}

/// Waits until a program has ended. With the descriptor `end` from `watch_end`, the process is not
/// reaped.
pub(crate) async fn ended(child: &mut Child, end: Option<&EndWatch>) {
    if let Some(end) = end
        && end.readable().await.is_ok()
    {
        return;
    }

    // `child` remembers the status for the caller's own `wait`.
    let _ = child.wait().await;
}

/// Returns the signal that has ended a process.
pub(crate) fn signal_of(status: ExitStatus) -> Option<i32> {
    status.signal()
}
