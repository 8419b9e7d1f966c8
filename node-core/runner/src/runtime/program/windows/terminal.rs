//! Refusal of terminals on Windows.

use std::io;

use covey_os::task::Task;
use covey_types::{
    agent::Program,
    exec::{ExecInput, ExecOutput, TerminalSize},
};
use tokio::{process::Command, sync::mpsc};

/// Counterpart of the Unix terminal. The type has no values, because `open` always fails.
#[derive(Debug)]
pub(super) enum PseudoTerminal {}

impl PseudoTerminal {
    pub(super) fn open(_: TerminalSize) -> io::Result<Self> {
        Err(io::Error::other("agents on Windows have no terminal; run a command without one"))
    }

    pub(super) fn attach(&self, _: &mut Command, _: &mut Program) -> io::Result<()> {
        match *self {}
    }

    pub(super) fn connect(
        self,
        _: mpsc::Receiver<ExecInput>,
        _: mpsc::Sender<ExecOutput>,
    ) -> (Task, Task<io::Result<()>>) {
        match self {}
    }
}
