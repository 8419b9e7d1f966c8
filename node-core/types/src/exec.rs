//! Commands that a person runs in a running agent, and their streams.
//!
//! These are the messages behind `covey exec`. The client starts an [`ExecCommand`], and then sends
//! [`ExecInput`] and receives [`ExecOutput`] until the command ends.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::agent::blob;

/// Command for the environment of a running agent.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExecCommand {
    /// Program and arguments; empty for a shell.
    pub words: Vec<String>,
    /// Service of a project; may be `None` if the project has only one.
    pub service: Option<String>,
    /// Size of the terminal; `None` connects the command to pipes.
    pub terminal: Option<TerminalSize>,
}

/// Size of a terminal in characters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct TerminalSize {
    pub columns: u16,
    pub rows: u16,
}

/// Input of a command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum ExecInput {
    /// Bytes of the standard input.
    Stdin {
        #[serde(with = "blob")]
        #[ts(type = "string")]
        base64: Arc<[u8]>,
    },
    /// New size of the terminal.
    Resize(TerminalSize),
    /// End of the standard input.
    End,
}

/// Output of a command. The last one is `Exit` or `Aborted`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum ExecOutput {
    /// Bytes of the standard output, or of the terminal.
    Stdout {
        #[serde(with = "blob")]
        #[ts(type = "string")]
        base64: Arc<[u8]>,
    },
    /// Bytes of the standard error.
    Stderr {
        #[serde(with = "blob")]
        #[ts(type = "string")]
        base64: Arc<[u8]>,
    },
    /// End of the command.
    Exit {
        /// Exit status as a shell reports it: the exit code, or 128 plus the number of a signal.
        status: u8,
    },
    /// End without an exit status; the output may be incomplete.
    Aborted {
        /// Cause, as a fragment such as `the agent has ended`.
        reason: String,
    },
}

impl ExecCommand {
    /// Value of `TERM` in a terminal. Every system knows this type, unlike those of newer
    /// emulators.
    pub const TERMINAL_TYPE: &str = "xterm-256color";
    /// Maximum number of bytes in one chunk of input or output. A chunk and its header must fit
    /// into one message of the tunnel between two nodes.
    pub const MAX_CHUNK_LEN: usize = 32 << 10;
    /// Command that starts Bash, or else the POSIX shell.
    const SHELL: [&str; 3] = ["sh", "-c", "command -v bash >/dev/null && exec bash; exec sh"];

    /// Returns the program and its arguments; never empty.
    #[must_use]
    pub fn words_or_shell(&self) -> Vec<String> {
        if self.words.is_empty() {
            Self::SHELL.map(str::to_owned).into()
        } else {
            self.words.clone()
        }
    }
}

impl ExecOutput {
    /// Creates the end of a command that has no exit status.
    #[must_use]
    pub fn aborted(reason: &str) -> Self {
        Self::Aborted { reason: reason.to_owned() }
    }

    /// Returns `true` if no output follows.
    #[must_use]
    pub fn is_last(&self) -> bool {
        matches!(self, Self::Exit { .. } | Self::Aborted { .. })
    }
}
