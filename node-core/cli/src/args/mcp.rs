//! Arguments of `covey mcp`.

use clap::Args;
use covey_types::Name;

#[derive(Debug, Args)]
#[command(after_help = "Examples:
  claude mcp add covey -- covey mcp
  covey mcp files              the server of one agent, with its own names
  covey mcp --key              for assistants that connect by HTTP")]
pub(crate) struct McpArgs {
    /// Agent whose MCP server alone is offered, under its own names; default: all servers
    pub(crate) agent: Option<Name>,
    #[command(flatten)]
    pub(crate) offer: OfferArgs,
    /// Print the address and the key for an assistant that connects by HTTP
    #[arg(long)]
    pub(crate) key: bool,
}

#[derive(Debug, Args)]
pub(crate) struct OfferArgs {
    /// Offer two tools that find and call all others, for assistants with room for few
    #[arg(long)]
    pub(crate) search: bool,
    /// Also offer tools that start, stop, move and call agents, and run commands
    #[arg(long)]
    pub(crate) allow_changes: bool,
}
