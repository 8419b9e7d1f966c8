//! Requests to the processes of a program, in terms that all systems share.

/// Request to the process group of a program.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum GroupSignal {
    /// Requests a graceful end.
    Terminate,
    /// Reports the end of the terminal.
    HangUp,
    Kill,
    /// Begins the pause for a snapshot.
    Pause,
    Resume,
}
