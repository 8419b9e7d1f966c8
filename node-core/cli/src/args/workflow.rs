//! Arguments of `covey workflow`.

use std::path::PathBuf;

use clap::Subcommand;
use covey_types::Name;

#[derive(Debug, Subcommand)]
pub(crate) enum WorkflowVerb {
    /// Start a workflow from a YAML or JSON file. It continues even if this computer goes offline
    Start {
        /// File with the name and the steps
        file: PathBuf,
        /// Print each step when it is done. Exits with 1 if the workflow fails
        #[arg(long)]
        wait: bool,
    },
    /// List running and recent workflows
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
