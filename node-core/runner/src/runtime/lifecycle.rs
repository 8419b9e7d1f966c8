//! Start and end of an instance, in terms that all runtimes share.

use std::{io, time::Duration};

use covey_types::agent::ExitReason;

use crate::job::MissingProgram;

/// Reason why a program was not started.
#[derive(Debug)]
pub(crate) enum ProgramStartError {
    /// The program cannot run on this node; the text states the cause and the remedy.
    CannotRun(String),
    /// No folder of the search path has the program.
    Missing(MissingProgram),
    /// The next attempt may succeed.
    Io(io::Error),
}

impl From<io::Error> for ProgramStartError {
    fn from(error: io::Error) -> Self {
        Self::Io(error)
    }
}

impl From<ProgramStartError> for ExitReason {
    fn from(error: ProgramStartError) -> Self {
        match error {
            ProgramStartError::CannotRun(error) => Self::CannotRun { error },
            ProgramStartError::Missing(program) => Self::CannotRun {
                error: format!("{program}; install it there, or send it along (`--file`)"),
            },
            ProgramStartError::Io(error) => Self::NotStarted { error: error.to_string() },
        }
    }
}

/// Message to an instance's supervisor, from the tasks that watch the program's output and ports.
/// It is unrelated to Unix signals.
#[derive(Debug)]
pub(crate) enum Signal {
    /// The program has started: it answered `initialize`, or its ports are healthy.
    Ready,
    /// The program cannot continue.
    Failed(ExitReason),
}

/// Order to terminate an instance.
#[derive(Debug)]
pub(crate) enum TerminateOrder {
    /// Requests a graceful stop, and kills the instance after the grace period.
    Stop(Duration),
    /// Kills the instance for the given reason.
    Kill(ExitReason),
}

/// Returns the exit reason for an instance that receives `order` while it has no process to stop.
/// `None` means that the channel of orders was closed, which counts as a stop.
pub(crate) fn ended_by(order: Option<TerminateOrder>) -> ExitReason {
    match order {
        Some(TerminateOrder::Kill(reason)) => reason,
        Some(TerminateOrder::Stop(_)) | None => ExitReason::Stopped,
    }
}
