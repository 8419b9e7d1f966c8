//! Arguments of `covey workflow`.

use std::path::PathBuf;

use clap::Subcommand;
use covey_types::Name;

#[derive(Debug, Subcommand)]
pub(crate) enum WorkflowVerb {
    /// Start the workflow of a file in YAML or JSON; it continues without this computer
    Start {
        /// File with the name and the steps
        file: PathBuf,
        /// Print the steps as they end; the exit code is 1 if the workflow fails
        #[arg(long)]
        wait: bool,
    },
    /// List running workflows and the latest ended ones
    Ls,
    /// Show the steps of a workflow
    Show {
        /// Name of the workflow
        name: Name,
    },
    /// Stop the running steps of a workflow, and undo its effects
    Cancel {
        /// Name of the workflow
        name: Name,
    },
}
