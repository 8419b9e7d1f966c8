//! Pseudoterminal of a command (`pty(7)`).
//!
//! An interactive `covey exec` runs its command on the terminal's device. The node holds the other
//! side, where it types the person's input and reads what the command displays.

use std::{io, os::fd::OwnedFd};

use covey_os::task::Task;
use covey_types::{
    agent::Program,
    exec::{ExecCommand, ExecInput, ExecOutput, TerminalSize},
};
use rustix::{
    fs::{Mode, OFlags, open},
    io::ioctl_fionbio,
    pty::{grantpt, ptsname, unlockpt},
    termios::{InputModes, OptionalActions, Winsize, tcgetattr, tcsetattr, tcsetwinsize},
};
use tokio::{io::AsyncWriteExt as _, net::unix::pipe, process::Command, sync::mpsc};

use crate::{
    job::JobStream,
    runtime::exec::{copy_input, copy_output},
};

/// Character that ends the input of a terminal: Ctrl-D.
const END_OF_TRANSMISSION: u8 = 4;

/// Both sides of a new pseudoterminal.
#[derive(Debug)]
pub(super) struct PseudoTerminal {
    /// The node's side (the master), for writing and resizing.
    keyboard: pipe::Sender,
    /// The node's side again, for reading. Reads fail or end once no process has `device` open.
    screen: pipe::Receiver,
    /// The command's side.
    device: OwnedFd,
    /// Path of `device`.
    path: String,
}

impl PseudoTerminal {
    pub(super) fn open(size: TerminalSize) -> io::Result<Self> {
        // The master is opened directly, because `posix_openpt` lacks `O_CLOEXEC` on macOS, where
        // other programs could then inherit the terminal.
        let flags = OFlags::RDWR | OFlags::NOCTTY | OFlags::CLOEXEC;
        let master = open("/dev/ptmx", flags, Mode::empty())?;
        grantpt(&master)?;
        unlockpt(&master)?;

        let path = ptsname(&master, Vec::new())?.to_string_lossy().into_owned();
        let device = open(path.as_str(), flags, Mode::empty())?;

        let mut settings = tcgetattr(&device)?;
        // With `IUTF8`, backspace erases a whole character instead of one byte.
        settings.input_modes |= InputModes::IUTF8;
        tcsetattr(&device, OptionalActions::Now, &settings)?;

        // Tokio's pipe types can drive the master, provided that it does not block.
        ioctl_fionbio(&master, true)?;
        let screen = pipe::Receiver::from_owned_fd_unchecked(master.try_clone()?)?;
        let keyboard = pipe::Sender::from_owned_fd_unchecked(master)?;
        resize(&keyboard, size)?;

        Ok(Self { keyboard, screen, device, path })
    }

    /// Makes this the terminal of `command`, and lets a confined `program` open it.
    pub(super) fn attach(&self, command: &mut Command, program: &mut Program) -> io::Result<()> {
        command
            .env("TERM", ExecCommand::TERMINAL_TYPE)
            .stdin(self.device.try_clone()?)
            .stdout(self.device.try_clone()?)
            .stderr(self.device.try_clone()?);

        if let Some(confinement) = &mut program.confinement {
            confinement.write.extend(["/dev/tty".to_owned(), self.path.clone()]);
        }
        Ok(())
    }

    /// Spawns two tasks for a started command: the writer of its input and the reader of its
    /// output.
    pub(super) fn connect(
        self,
        input: mpsc::Receiver<ExecInput>,
        output: mpsc::Sender<ExecOutput>,
    ) -> (Task, Task<io::Result<()>>) {
        let writer = Task::spawn(write_terminal(input, self.keyboard));
        let reader = Task::spawn(copy_output(self.screen, JobStream::Stdout, output));
        (writer, reader)
    }
}

/// Passes input and size changes to the terminal, and types Ctrl-D at the end of the input. Errors
/// are ignored, because the command may close the terminal at any time.
async fn write_terminal(mut input: mpsc::Receiver<ExecInput>, mut keyboard: pipe::Sender) {
    while let Some(size) = copy_input(&mut input, &mut keyboard).await {
        let _ = resize(&keyboard, size);
    }

    let _ = keyboard.write_u8(END_OF_TRANSMISSION).await;
}

/// Sets the size of a terminal; its foreground process group gets `SIGWINCH`.
fn resize(keyboard: &pipe::Sender, size: TerminalSize) -> io::Result<()> {
    let size = Winsize { ws_row: size.rows, ws_col: size.columns, ws_xpixel: 0, ws_ypixel: 0 };
    Ok(tcsetwinsize(keyboard, size)?)
}
