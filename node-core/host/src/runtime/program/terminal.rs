//! Pseudoterminal of a command (`pty(7)`).

use std::{io, os::fd::OwnedFd};

use covey_types::exec::TerminalSize;
use rustix::{
    fs::{Mode, OFlags, open},
    io::ioctl_fionbio,
    pty::{grantpt, ptsname, unlockpt},
    termios::{InputModes, OptionalActions, Winsize, tcgetattr, tcsetattr, tcsetwinsize},
};
use tokio::net::unix::pipe;

/// Both sides of a new pseudoterminal.
#[derive(Debug)]
pub(super) struct PseudoTerminal {
    /// Side of the node, for writing and resizing.
    pub(super) keyboard: pipe::Sender,
    /// Side of the node, for reading. Reads fail or end once no process has `device` open.
    pub(super) screen: pipe::Receiver,
    /// Side of the command.
    pub(super) device: OwnedFd,
    /// Path of `device`.
    pub(super) path: String,
}

impl PseudoTerminal {
    pub(super) fn open(size: TerminalSize) -> io::Result<Self> {
        // `posix_openpt` lacks `O_CLOEXEC` on macOS, so other programs could inherit the terminal.
        let flags = OFlags::RDWR | OFlags::NOCTTY | OFlags::CLOEXEC;
        let master = open("/dev/ptmx", flags, Mode::empty())?;
        grantpt(&master)?;
        unlockpt(&master)?;
        let path = ptsname(&master, Vec::new())?.to_string_lossy().into_owned();
        let device = open(path.as_str(), flags, Mode::empty())?;
        let mut settings = tcgetattr(&device)?;
        // Backspace then erases a whole character.
        settings.input_modes |= InputModes::IUTF8;
        tcsetattr(&device, OptionalActions::Now, &settings)?;
        ioctl_fionbio(&master, true)?;
        let screen = pipe::Receiver::from_owned_fd_unchecked(master.try_clone()?)?;
        let keyboard = pipe::Sender::from_owned_fd_unchecked(master)?;
        resize(&keyboard, size)?;
        Ok(Self { keyboard, screen, device, path })
    }
}

/// Sets the size of a terminal; its foreground process group gets `SIGWINCH`.
pub(super) fn resize(keyboard: &pipe::Sender, size: TerminalSize) -> io::Result<()> {
    let size = Winsize { ws_row: size.rows, ws_col: size.columns, ws_xpixel: 0, ws_ypixel: 0 };
    Ok(tcsetwinsize(keyboard, size)?)
}
