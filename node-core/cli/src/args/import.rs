//! Arguments of `covey apply`.

use std::path::PathBuf;

use clap::Args;
use covey_types::{Name, agent::MountClass};

use super::OnComputer;

#[derive(Debug, Args)]
#[command(after_help = "Examples:
  covey apply compose.yaml --dry-run        shows what would change, and changes nothing
  covey apply --prune                       also removes what the file of this folder no longer has
  covey apply compose.yaml --prefix test    starts a second stack, with its own volumes
  covey apply Procfile --yes
  covey apply .mcp.json                     starts the MCP servers of an assistant
  covey apply --running                     shares the model servers of this computer")]
pub(crate) struct ImportArgs {
    /// Compose file, Procfile, or MCP configuration such as `.mcp.json`. More compose files
    /// override the first. Default: the compose file in this folder
    #[arg(value_name = "FILE")]
    pub(crate) files: Vec<PathBuf>,
    /// Share the model servers that run on this computer, such as Ollama and LM Studio, with the
    /// cluster
    #[arg(
        long,
        conflicts_with_all = ["files", "prune", "prefix", "with_profile", "replace", "on"]
    )]
    pub(crate) running: bool,
    #[command(flatten)]
    pub(crate) computer: OnComputer,
    #[command(flatten)]
    pub(crate) consent: ImportConsent,
    #[command(flatten)]
    pub(crate) permissions: ImportPermissions,
    /// Put `NAME-` before the name of each agent
    #[arg(long, value_name = "NAME")]
    pub(crate) prefix: Option<Name>,
    /// Also start the services of this Compose profile
    #[arg(long, value_name = "PROFILE")]
    pub(crate) with_profile: Vec<String>,
    /// Choose how a folder or volume is protected: `data` (snapshots and failover), `stays_here` or
    /// `network_share`
    #[arg(long, value_name = "MOUNT=CLASS", value_parser = super::mount::parse_choice)]
    pub(crate) mount: Vec<(String, MountClass)>,
}

/// Steps that need more than the consent to the plan.
#[derive(Debug, Args)]
pub(crate) struct ImportPermissions {
    /// Overwrite other agents that have the same names, and edits made in Covey that aren't in the
    /// file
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
    /// Show what would happen, and change nothing
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Don't ask for confirmation
    #[arg(long, short)]
    pub(crate) yes: bool,
}
