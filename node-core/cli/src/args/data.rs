//! Arguments of `covey data`.

use std::path::PathBuf;

use clap::Subcommand;
use covey_types::{Name, agent::MountClass};

/// Help below the verbs of `covey data`.
pub(super) const DATA_HELP: &str = "\
SNAPSHOT is `newest`, the first digits of an id, or a time: the newest snapshot at or before it.
Times are `yesterday` (24 hours ago), an age such as `2h`, or `2026-01-31T12:00` in the zone of this
computer, with `Z` at the end in UTC.

Examples:
  covey data ls notes
  covey data restore notes yesterday --path todo.txt
  covey data export /mnt/backup";

#[derive(Debug, Subcommand)]
pub(crate) enum DataVerb {
    /// List the agents with data, the snapshots of an agent, or the files of a snapshot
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
    /// Show which mounts of a stack have history, a second computer and a backup, or change a class
    Mounts {
        /// Name of the stack
        #[arg(value_name = "STACK")]
        name: Name,
        /// New class of a folder or volume: `data`, `stays_here` or `network_share`; restarts the stack
        #[arg(value_name = "MOUNT=CLASS", value_parser = super::mount::parse_choice)]
        choice: Option<(String, MountClass)>,
    },
    /// Write the files of a snapshot to a folder of this computer; exit code 1 if some are damaged
    #[command(allow_missing_positional = true)]
    Get {
        /// Name of the agent
        #[arg(value_name = "AGENT")]
        name: Name,
        /// Snapshot; default: newest
        snapshot: Option<String>,
        /// Folder that is new or empty
        folder: PathBuf,
        /// Write only this file or folder of the snapshot
        #[arg(long)]
        path: Option<String>,
    },
    /// Replace the files of an agent by a copy of a folder; the present files stay in the history
    Put {
        /// Name of the agent, which stops meanwhile
        #[arg(value_name = "AGENT")]
        name: Name,
        /// Folder of this computer
        folder: PathBuf,
    },
    /// Put the files of a snapshot back; the present files stay in the history
    Restore {
        /// Name of the agent, which stops meanwhile
        #[arg(value_name = "AGENT")]
        name: Name,
        /// Snapshot
        snapshot: String,
        /// Put back only this file or folder, and leave all others as they are
        #[arg(long)]
        path: Option<String>,
    },
    /// List the files that were added, removed or changed from one snapshot to another
    Diff {
        /// Name of the agent
        #[arg(value_name = "AGENT")]
        name: Name,
        /// First snapshot
        from: String,
        /// Second snapshot; default: newest
        to: Option<String>,
    },
    /// Restart a stack with the files that you edited in its original folders, wherever it runs
    Send {
        /// Name of the stack
        #[arg(value_name = "AGENT")]
        name: Name,
    },
    /// Delete the other side of a conflict, or the data of a removed agent, for good
    Discard {
        /// Name of the agent
        #[arg(value_name = "AGENT")]
        name: Name,
        /// Id of the snapshot, or its first digits
        id: String,
    },
    /// Get back files that a job, or an agent without `--keep-data`, wrote into its working folder
    Leftovers {
        #[command(subcommand)]
        verb: LeftoverVerb,
    },
    /// Start an agent that waits for a lost computer from the best snapshot, without later changes
    AcceptLoss {
        /// Name of the agent
        #[arg(value_name = "AGENT")]
        name: Name,
    },
    /// Write agents with their newest snapshots to a folder outside Covey, in place of earlier exports
    Export {
        /// Folder of this computer, best on another disk
        folder: PathBuf,
        /// Names of agents; default: all with data
        #[arg(value_name = "AGENT")]
        names: Vec<Name>,
    },
    /// Start the agents of an export with their data
    Import {
        /// Folder that `covey data export` wrote
        folder: PathBuf,
        /// Names of agents; default: all in the folder
        #[arg(value_name = "AGENT")]
        names: Vec<Name>,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum LeftoverVerb {
    /// List the leftover files on all reachable computers
    Ls {
        /// Only those of this agent
        #[arg(value_name = "AGENT")]
        agent: Option<Name>,
        /// Only those of the job with this number
        #[arg(long, conflicts_with = "agent")]
        job: Option<u64>,
    },
    /// Write leftover files to a folder of this computer
    Get {
        /// Id from the list
        id: String,
        /// Folder that is new or empty
        folder: PathBuf,
    },
    /// Delete leftover files for good
    Rm {
        /// Id from the list
        id: String,
    },
}
