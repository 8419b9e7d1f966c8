//! Arguments of `covey data`.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use covey_types::{Name, agent::MountClass};

/// Help below the verbs of `covey data`.
pub(super) const DATA_HELP: &str = "\
For SNAPSHOT, write `newest`, the first digits of an id, or a time. A time picks the last snapshot \
up to then: `yesterday` (24 hours ago), `2h` (ago), or `2026-01-31T12:00` (local; add Z for UTC).

Examples:
  covey data ls notes
  covey data restore notes yesterday --path todo.txt

These commands also work for the state of an agent with `--keep-state`. To print a state, use \
`covey agent state`.
For a copy outside your computers, see `covey backup --help`.";

#[derive(Debug, Subcommand)]
pub(crate) enum DataVerb {
    /// List the agents that have data, an agent's snapshots, or the files in a snapshot
    Ls {
        /// Name of the agent
        #[arg(value_name = "AGENT")]
        name: Option<Name>,
        /// Snapshot whose files are listed
        snapshot: Option<String>,
        /// Folder in the snapshot
        #[arg(long, requires = "snapshot")]
        path: Option<String>,
    },
    /// Show or change which folders and volumes of a stack are protected
    Mounts {
        /// Name of the stack
        #[arg(value_name = "STACK")]
        name: Name,
        /// Set a folder or volume to `data` (snapshots and failover), `stays_here` or
        /// `network_share`. This restarts the stack
        #[arg(value_name = "MOUNT=CLASS", value_parser = super::mount::parse_choice)]
        choice: Option<(String, MountClass)>,
    },
    /// Copy files from a snapshot to this computer. Exits with 1 if some are damaged
    #[command(allow_missing_positional = true)]
    Get {
        /// Name of the agent
        #[arg(value_name = "AGENT")]
        name: Name,
        /// Snapshot to copy from. Default: the newest
        snapshot: Option<String>,
        /// New or empty folder to copy to
        folder: PathBuf,
        /// Copy only this file or folder
        #[arg(long)]
        path: Option<String>,
    },
    /// Replace all of an agent's files with a folder's. The current files stay in a snapshot
    Put {
        /// Name of the agent. It is stopped while its files are replaced
        #[arg(value_name = "AGENT")]
        name: Name,
        /// Folder to copy from. For an agent with `--keep-state`: a JSON file
        folder: PathBuf,
    },
    /// Restore files from a snapshot. The current files stay in a snapshot too
    Restore {
        /// Name of the agent. It is stopped while its files are replaced
        #[arg(value_name = "AGENT")]
        name: Name,
        /// Snapshot to restore
        snapshot: String,
        /// Restore only this file or folder
        #[arg(long)]
        path: Option<String>,
        /// Restore even if there is no room for a snapshot of the current files. You lose the
        /// changes since the last snapshot
        #[arg(long, conflicts_with = "path")]
        discard_unsaved: bool,
    },
    /// List the files that were added, removed or changed from one snapshot to another
    Diff {
        /// Name of the agent
        #[arg(value_name = "AGENT")]
        name: Name,
        /// First snapshot
        from: String,
        /// Second snapshot. Default: newest
        to: Option<String>,
    },
    /// Restart a stack with the files that you edited in its original folders, wherever it runs
    Send {
        /// Name of the stack
        #[arg(value_name = "AGENT")]
        name: Name,
    },
    /// Permanently delete data that was set aside in a conflict, or left by a removed agent
    Discard {
        /// Name of the agent
        #[arg(value_name = "AGENT")]
        name: Name,
        /// Id of the snapshot, or its first digits
        id: String,
    },
    /// Show where this computer keeps its snapshots, or move them to another disk
    Disk(DiskOptions),
    /// Get back files that a job, or an agent without `--keep-data`, wrote into its working folder
    Leftovers {
        #[command(subcommand)]
        verb: LeftoverVerb,
    },
    /// Continue on another computer, from the best snapshot, when an agent's computer is lost or its
    /// disk fails. Later changes, if any, will be missing
    AcceptLoss {
        /// Names of the agents
        #[arg(value_name = "AGENT", required = true)]
        names: Vec<Name>,
    },
    /// Continue without asking, even if the last changes may be missing
    ///
    /// An agent normally waits for an offline computer that may have its newest data. With this on,
    /// it waits for one minute, and then continues from the best copy within reach.
    Unattended(UnattendedOptions),
}

#[derive(Debug, Args)]
pub(crate) struct UnattendedOptions {
    /// Leave it out to see where it is on
    #[arg(value_parser = ["on", "off"], requires = "target")]
    pub(crate) choice: Option<String>,
    /// Name of the agent
    #[arg(value_name = "AGENT", group = "target")]
    pub(crate) name: Option<Name>,
    /// Choose for all agents of this computer instead
    #[arg(long, value_name = "COMPUTER", group = "target", requires = "choice")]
    pub(crate) computer: Option<String>,
}

#[derive(Debug, Args)]
pub(crate) struct DiskOptions {
    /// Move the snapshots into this folder, such as the mount point of a data disk
    #[arg(group = "place")]
    pub(crate) folder: Option<PathBuf>,
    /// Move the snapshots back to Covey's data folder
    #[arg(long, group = "place")]
    pub(crate) default: bool,
    /// Give up the snapshots and data on a disk that is missing for good
    #[arg(long, requires = "place")]
    pub(crate) lost: bool,
    #[command(flatten)]
    pub(crate) computer: super::OnComputer,
}

#[derive(Debug, Subcommand)]
pub(crate) enum LeftoverVerb {
    /// List the leftover files on all reachable computers
    Ls {
        /// Only files from this agent
        #[arg(value_name = "AGENT")]
        agent: Option<Name>,
        /// Only files from this job
        #[arg(long, conflicts_with = "agent")]
        job: Option<u64>,
    },
    /// Write leftover files to a folder on this computer
    Get {
        /// Id from the list
        id: String,
        /// New or empty folder to copy to
        folder: PathBuf,
    },
    /// Permanently delete leftover files
    Rm {
        /// Id from the list
        id: String,
    },
}
