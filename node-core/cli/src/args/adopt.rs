//! Arguments of `covey adopt` and `covey release`.

use std::path::PathBuf;

use clap::Args;
use covey_types::{Name, agent::MountClass};

use super::{import::ImportConsent, mount::parse_choice};

#[derive(Debug, Args)]
#[command(after_help = "Examples:
  covey adopt                              lists the stacks that Compose runs
  covey adopt wiki                         shows the plan, and asks before it changes anything
  covey adopt wiki --file compose.yaml     for a stack that is down, or whose file has moved")]
pub(crate) struct AdoptArgs {
    /// The stack's name in Compose. Leave it out to list the stacks
    pub(crate) stack: Option<String>,
    /// Compose file to use. Default: the file that the stack was started from
    #[arg(long, requires = "stack")]
    pub(crate) file: Option<PathBuf>,
    /// Put `NAME-` before the stack's name in Covey, if another stack has that name
    #[arg(long, value_name = "NAME", requires = "stack")]
    pub(crate) prefix: Option<Name>,
    /// Choose how a folder or volume is protected: `data` (snapshots and failover), `stays_here` or
    /// `network_share`
    #[arg(long, value_name = "MOUNT=CLASS", value_parser = parse_choice, requires = "stack")]
    pub(crate) mount: Vec<(String, MountClass)>,
    #[command(flatten)]
    pub(crate) consent: ImportConsent,
}

#[derive(Debug, Args)]
pub(crate) struct ReleaseArgs {
    /// Name of the stack
    pub(crate) name: Name,
    /// Don't write the changes that you made in Covey to your compose file and `.env`
    #[arg(long)]
    pub(crate) keep_files: bool,
    #[command(flatten)]
    pub(crate) consent: ImportConsent,
}
