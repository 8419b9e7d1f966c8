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
    /// Name of the stack in Compose; without it, the stacks are listed
    pub(crate) stack: Option<String>,
    /// Compose file; default: the one that the containers name
    #[arg(long, requires = "stack")]
    pub(crate) file: Option<PathBuf>,
    /// Put `NAME-` before the stack's name in Covey, if another stack has that name
    #[arg(long, value_name = "NAME", requires = "stack")]
    pub(crate) prefix: Option<Name>,
    /// Choose the class of a mount, such as `/srv/media=stays_here`
    #[arg(long, value_name = "MOUNT=CLASS", value_parser = parse_choice, requires = "stack")]
    pub(crate) mount: Vec<(String, MountClass)>,
    #[command(flatten)]
    pub(crate) consent: ImportConsent,
}

#[derive(Debug, Args)]
pub(crate) struct ReleaseArgs {
    /// Name of the stack
    pub(crate) name: Name,
    /// Leave the compose file and `.env` as they are, even if the stack last ran with other ones
    #[arg(long)]
    pub(crate) keep_files: bool,
    #[command(flatten)]
    pub(crate) consent: ImportConsent,
}
