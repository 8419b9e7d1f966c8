//! Arguments of the commands about the compose text of a stack.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use covey_types::Name;

use super::{ImportConsent, OnComputer};

#[derive(Debug, Subcommand)]
pub(crate) enum StackTextVerb {
    /// Start a new stack from the text of a compose file, on this or another computer
    ///
    /// Covey sends only the file and the `.env` beside it. Paths such as `./data` become folders in
    /// `~/covey-stacks/STACK` on that computer.
    Add {
        /// Name for the stack
        stack: Name,
        /// Compose file on this computer, also with `--on`
        file: PathBuf,
        #[command(flatten)]
        computer: OnComputer,
        #[command(flatten)]
        consent: ImportConsent,
    },
    /// Print a stack's compose file
    Cat {
        #[command(flatten)]
        text: TextSelector,
        /// Number of an earlier version, from `covey history`
        #[arg(value_name = "VERSION")]
        number: Option<u32>,
    },
    /// Edit a stack's compose file in $EDITOR, and apply it
    Edit {
        #[command(flatten)]
        text: TextSelector,
        /// Also undo changes that were made outside the compose file, such as by `covey agent set`
        #[arg(long)]
        reset: bool,
        #[command(flatten)]
        consent: ImportConsent,
    },
    /// List or change a stack's variables
    Env {
        #[command(flatten)]
        text: TextSelector,
        /// Variable to set; NAME alone takes the value from your environment
        #[arg(value_name = "NAME[=VALUE]")]
        set: Vec<String>,
        /// Variable to remove
        #[arg(long, value_name = "NAME")]
        unset: Vec<String>,
        #[command(flatten)]
        consent: ImportConsent,
    },
    /// Compare what runs (+) with your original compose file (-), or with an earlier version
    Diff {
        /// Name of the stack
        stack: Name,
        /// Number of an earlier version, from `covey history`
        #[arg(value_name = "VERSION")]
        number: Option<u32>,
    },
    /// Update a stack from your original compose file
    Load(FileTransfer),
    /// Overwrite your original compose file with the version that runs
    Save(FileTransfer),
    /// Put a stack's folders on this computer, after you removed its original computer
    Home {
        #[command(flatten)]
        transfer: FileTransfer,
        #[command(flatten)]
        computer: OnComputer,
    },
    /// Cancel an adoption or an update that is still copying data
    Cancel {
        /// Name of the stack
        stack: Name,
    },
}

/// File in the text of a stack.
#[derive(Debug, Args)]
pub(crate) struct TextSelector {
    /// Name of the stack
    pub(crate) stack: Name,
    /// Another file of the stack, such as compose.override.yaml, or db.env for variables
    #[arg(long)]
    pub(crate) file: Option<String>,
}

/// Copy between a stack and its original files.
#[derive(Debug, Args)]
pub(crate) struct FileTransfer {
    /// Name of the stack
    pub(crate) stack: Name,
    #[command(flatten)]
    pub(crate) consent: ImportConsent,
}
