//! Arguments of `covey adopt` and `covey release`.

use std::path::PathBuf;

use clap::{ArgGroup, Args};
use covey_types::{Name, agent::MountClass};

use super::{OnComputer, import::ImportConsent, mount::parse_choice};

#[derive(Debug, Args)]
#[command(after_help = "Examples:
  covey adopt                              lists the stacks that Compose runs
  covey adopt wiki                         shows the plan, and asks before it changes anything
  covey adopt wiki photos                  adopts both, after one plan and one question
  covey adopt --all                        adopts every stack that runs on this computer
  covey adopt --all --on attic             adopts every stack that runs on attic
  covey adopt wiki --file compose.yaml     for a stack that is down, or whose file has moved")]
#[command(group = ArgGroup::new("selection").args(["stacks", "all"]))]
pub(crate) struct AdoptArgs {
    /// Names of the stacks in Compose. Leave them out to list the stacks
    #[arg(value_name = "STACK")]
    pub(crate) stacks: Vec<String>,
    /// Adopt every stack that runs on this computer
    #[arg(long, conflicts_with_all = ["file", "prefix"])]
    pub(crate) all: bool,
    /// Compose file to use, for a single stack. Default: the file that the stack was started from
    #[arg(long, requires = "stacks")]
    pub(crate) file: Option<PathBuf>,
    /// Put `NAME-` before a single stack's name in Covey, if another stack has that name
    #[arg(long, value_name = "NAME", requires = "stacks")]
    pub(crate) prefix: Option<Name>,
    /// Choose how a folder or volume is protected: `data` (snapshots and failover), `stays_here` or
    /// `network_share`
    #[arg(long, value_name = "MOUNT=CLASS", value_parser = parse_choice, requires = "selection")]
    pub(crate) mount: Vec<(String, MountClass)>,
    #[command(flatten)]
    pub(crate) computer: OnComputer,
    #[command(flatten)]
    pub(crate) consent: ImportConsent,
}

#[derive(Debug, Args)]
pub(crate) struct ReleaseArgs {
    /// Names of the stacks
    #[arg(value_name = "STACK", required_unless_present = "all")]
    pub(crate) names: Vec<Name>,
    /// Release every stack whose files are on this computer
    #[arg(long, conflicts_with = "names")]
    pub(crate) all: bool,
    /// Don't write the changes that you made in Covey to your compose file and `.env`
    #[arg(long)]
    pub(crate) keep_files: bool,
    /// Covey is being removed: also start the stacks with Compose, and name those that stay
    #[arg(long, hide = true, requires = "yes", conflicts_with_all = ["names", "keep_files", "dry_run", "on"])]
    pub(crate) leaving: bool,
    #[command(flatten)]
    pub(crate) computer: OnComputer,
    #[command(flatten)]
    pub(crate) consent: ImportConsent,
}
