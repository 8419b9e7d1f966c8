//! Arguments of `covey apply`.

use std::path::PathBuf;

use clap::Args;
use covey_types::{Name, agent::MountClass};

#[derive(Debug, Args)]
#[command(after_help = "Examples:
  covey apply compose.yaml --plan           shows what would change, and changes nothing
  covey apply --prune                       also removes what the file of this folder no longer has
  covey apply compose.yaml --prefix test    starts a second stack, with its own volumes
  covey apply Procfile --yes
  covey apply .mcp.json                     starts the MCP servers of an assistant
  covey apply --running                     shares the model servers of this computer")]
pub(crate) struct ImportArgs {
    /// Compose file, Procfile, or configuration of an assistant with MCP servers, such as `.mcp.json`;
    /// further compose files are merged into the first. Default: the compose file of this folder
    #[arg(value_name = "FILE")]
    pub(crate) files: Vec<PathBuf>,
    /// Share the model servers that run on this computer, such as Ollama and LM Studio, with the
    /// cluster
    #[arg(long, conflicts_with_all = ["files", "prune", "prefix", "with_profile", "replace", "plain"])]
    pub(crate) running: bool,
    #[command(flatten)]
    pub(crate) consent: ImportConsent,
    #[command(flatten)]
    pub(crate) permissions: ImportPermissions,
    /// Put `NAME-` before the name of each agent
    #[arg(long, value_name = "NAME")]
    pub(crate) prefix: Option<Name>,
    /// Also import the services that belong to a profile of the compose file
    #[arg(long, value_name = "PROFILE")]
    pub(crate) with_profile: Vec<String>,
    /// Keep a variable in the specification, which every member can read, and make no secret of it
    #[arg(long, value_name = "VARIABLE")]
    pub(crate) plain: Vec<String>,
    /// Give a folder or volume a class: `data` (snapshots and failover), `stays_here` or
    /// `network_share`
    #[arg(long, value_name = "MOUNT=CLASS", value_parser = super::mount::parse_choice)]
    pub(crate) mount: Vec<(String, MountClass)>,
}

/// Steps that need more than the consent to the plan.
#[derive(Debug, Args)]
pub(crate) struct ImportPermissions {
    /// Replace agents of the same names that do not belong to the file, and unsaved edits of a stack
    #[arg(long)]
    pub(crate) replace: bool,
    /// Remove the agents and schedules that the file no longer has
    #[arg(long)]
    pub(crate) prune: bool,
}

/// Consent to the plan; without either option, the command asks.
#[derive(Debug, Args)]
#[group(multiple = false)]
pub(crate) struct ImportConsent {
    /// Show the plan and change nothing
    #[arg(long)]
    pub(crate) plan: bool,
    /// Apply the plan without a question
    #[arg(long, short)]
    pub(crate) yes: bool,
}
