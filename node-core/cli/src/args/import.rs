//! Arguments of `covey import`.

use std::path::PathBuf;

use clap::Args;
use covey_types::Name;

#[derive(Debug, Args)]
#[command(after_help = "Examples:
  covey import compose.yaml --plan          the agents, and what they leave out; starts nothing
  covey import compose.yaml --prefix shop   starts shop-web, shop-db and so on
  covey import Procfile --yes
  covey import .mcp.json                    starts the MCP servers of an assistant
  covey import --running                    shares the model servers of this computer")]
pub(crate) struct ImportArgs {
    /// Compose file, Procfile, or configuration of an assistant with MCP servers, such as `.mcp.json`
    #[arg(required_unless_present = "running")]
    pub(crate) file: Option<PathBuf>,
    /// Share the model servers that run on this computer, such as Ollama and LM Studio, with the
    /// cluster
    #[arg(long, conflicts_with_all = ["file", "prefix", "with_profile", "replace", "plain"])]
    pub(crate) running: bool,
    #[command(flatten)]
    pub(crate) consent: ImportConsent,
    /// Replace existing agents of the same names
    #[arg(long)]
    pub(crate) replace: bool,
    /// Put `NAME-` before the name of each agent
    #[arg(long, value_name = "NAME")]
    pub(crate) prefix: Option<Name>,
    /// Also import the services that belong to a profile of the compose file
    #[arg(long, value_name = "PROFILE")]
    pub(crate) with_profile: Vec<String>,
    /// Keep a variable in the specification, which every member can read, and make no secret of it
    #[arg(long, value_name = "VARIABLE")]
    pub(crate) plain: Vec<String>,
}

/// Consent to the start of the agents; without either option, the command asks.
#[derive(Debug, Args)]
#[group(multiple = false)]
pub(crate) struct ImportConsent {
    /// Show the plan and start nothing
    #[arg(long, conflicts_with = "replace")]
    pub(crate) plan: bool,
    /// Start the agents without a question
    #[arg(long)]
    pub(crate) yes: bool,
}
