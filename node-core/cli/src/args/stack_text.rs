//! Arguments of the commands about the compose text of a stack.

use clap::{Args, Subcommand};
use covey_types::Name;

#[derive(Debug, Subcommand)]
pub(crate) enum StackTextVerb {
    /// Print the compose text of a stack
    Cat {
        #[command(flatten)]
        text: TextSelector,
        /// Number of an earlier version, from `covey agent history`
        #[arg(value_name = "VERSION")]
        number: Option<u32>,
    },
    /// Edit the compose text of a stack in $EDITOR, and apply it
    Edit {
        #[command(flatten)]
        text: TextSelector,
        /// Also undo the changes that other commands made outside the text
        #[arg(long)]
        reset: bool,
        /// Apply the change without a question
        #[arg(long, short)]
        yes: bool,
    },
    /// List the variables of a stack, or change some; the others keep their values
    Env {
        #[command(flatten)]
        text: TextSelector,
        /// Variable to set; NAME alone takes the value from your environment
        #[arg(value_name = "NAME[=VALUE]")]
        set: Vec<String>,
        /// Variable to remove
        #[arg(long, value_name = "NAME")]
        unset: Vec<String>,
        /// Apply the change without a question
        #[arg(long, short)]
        yes: bool,
    },
    /// Show how the text that runs (+) differs from its file (-), or from an earlier version
    Diff {
        /// Name of the stack
        stack: Name,
        /// Number of an earlier version, from `covey agent history`
        #[arg(value_name = "VERSION")]
        number: Option<u32>,
    },
    /// Update a stack from the file that it came from
    Load(FileTransfer),
    /// Overwrite the file that a stack came from with the text that runs
    Save(FileTransfer),
    /// Put the folders of a stack on this computer, after its own computer was removed
    Home(FileTransfer),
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

/// Copy between a stack and the files of this computer.
#[derive(Debug, Args)]
pub(crate) struct FileTransfer {
    /// Name of the stack
    pub(crate) stack: Name,
    /// Proceed without a question
    #[arg(long, short)]
    pub(crate) yes: bool,
}
