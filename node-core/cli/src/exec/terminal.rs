//! The user's terminal during `covey exec`: its size, its raw mode, and its signals.
//!
//! Terminals are supported only on Unix. On other systems, the command always runs with pipes.

use covey_types::exec::TerminalSize;

#[cfg(not(unix))]
pub(super) use other::{RawMode, Signals, size};
#[cfg(unix)]
pub(super) use unix::{RawMode, Signals, size};

/// Size of a VT100, assumed where no size is known, as on a serial line.
pub(super) const DEFAULT_SIZE: TerminalSize = TerminalSize { columns: 80, rows: 24 };

#[cfg(unix)]
mod unix {
    use std::io::{self, IsTerminal as _};

    use covey_types::exec::{ExecInput, TerminalSize};
    use rustix::termios::{OptionalActions, Termios, tcgetattr, tcgetwinsize, tcsetattr};
    use tokio::{
        signal::unix::{Signal, SignalKind, signal},
        sync::mpsc,
    };

    use super::DEFAULT_SIZE;

    /// Keeps the terminal in raw mode until dropped. In that mode, every key is passed on to the
    /// command, including Ctrl-C.
    #[derive(Debug)]
    pub(crate) struct RawMode {
        /// Settings that are restored on drop.
        previous: Termios,
    }

    /// Signals that end the command, or resize its terminal.
    #[derive(Debug)]
    pub(crate) struct Signals {
        hangup: Signal,
        interrupt: Signal,
        terminate: Signal,
        resize: Signal,
    }

    /// Returns the size of the terminal; `None` unless input and output are terminals.
    pub(crate) fn size() -> Option<TerminalSize> {
        let window = tcgetwinsize(io::stdout()).ok()?;
        if !io::stdin().is_terminal() {
            return None;
        }

        if window.ws_col == 0 || window.ws_row == 0 {
            return Some(DEFAULT_SIZE);
        }
        Some(TerminalSize { columns: window.ws_col, rows: window.ws_row })
    }

    impl RawMode {
        pub(crate) fn enter() -> io::Result<Self> {
            let previous = tcgetattr(io::stdin())?;
            let mut raw = previous.clone();
            raw.make_raw();
            tcsetattr(io::stdin(), OptionalActions::Now, &raw)?;
            Ok(Self { previous })
        }
    }

    impl Drop for RawMode {
        fn drop(&mut self) {
            // The terminal may be closed already, and then there is nothing to restore.
            let _ = tcsetattr(io::stdin(), OptionalActions::Now, &self.previous);
        }
    }

    impl Signals {
        pub(crate) fn listen() -> io::Result<Self> {
            Ok(Self {
                hangup: signal(SignalKind::hangup())?,
                interrupt: signal(SignalKind::interrupt())?,
                terminate: signal(SignalKind::terminate())?,
                resize: signal(SignalKind::window_change())?,
            })
        }

        /// Waits for a signal that ends the command, and returns the exit code that shells report
        /// for it. Meanwhile, each new window size is sent to `resizes`, if given.
        pub(crate) async fn wait_for_termination(
            self,
            resizes: Option<&mpsc::Sender<io::Result<ExecInput>>>,
        ) -> u8 {
            let Self { mut hangup, mut interrupt, mut terminate, mut resize } = self;
            let forward_sizes = async {
                while resize.recv().await.is_some() {
                    if let Some(input) = resizes
                        && let Some(size) = size()
                    {
                        // The queue closes only when the command ends.
                        let _ = input.send(Ok(ExecInput::Resize(size))).await;
                    }
                }

                // Never finish, so that only one of the signals below ends the wait.
                std::future::pending::<u8>().await
            };

            // Shells report 128 plus the number of the signal.
            tokio::select! {
                _ = hangup.recv() => 129,
                _ = interrupt.recv() => 130,
                _ = terminate.recv() => 143,
                code = forward_sizes => code,
            }
        }
    }
}

#[cfg(not(unix))]
mod other {
    use std::io;

    use covey_types::exec::{ExecInput, TerminalSize};
    use tokio::{signal::ctrl_c, sync::mpsc};

    #[derive(Debug)]
    pub(crate) struct RawMode;

    #[derive(Debug)]
    pub(crate) struct Signals;

    pub(crate) fn size() -> Option<TerminalSize> {
        None
    }

    impl RawMode {
        pub(crate) fn enter() -> io::Result<Self> {
            Err(io::ErrorKind::Unsupported.into())
        }
    }

    impl Signals {
        pub(crate) fn listen() -> io::Result<Self> {
            Ok(Self)
        }

        /// Waits for Ctrl-C, and returns the exit code that shells report for it.
        pub(crate) async fn wait_for_termination(
            self,
            _: Option<&mpsc::Sender<io::Result<ExecInput>>>,
        ) -> u8 {
            if ctrl_c().await.is_err() {
                std::future::pending::<()>().await;
            }
            130
        }
    }
}
