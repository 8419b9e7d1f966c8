//! Arguments of `covey mcp` and `covey assistant`.

use clap::{Args, Subcommand};
use covey_models::mcp::{McpAccess, McpAdviser, McpGrant};
use covey_types::Name;

use super::choices::{MCP_ACCESS, MCP_ADVISERS, choice};

#[derive(Debug, Args)]
#[command(after_help = "Examples:
  claude mcp add covey -- covey mcp dice files
  covey mcp files:read_text_file     one tool of a server
  covey mcp --ask person,models      questions to people, and second opinions
  covey mcp --all --covey read       all servers, and the lists, logs and events of Covey")]
pub(crate) struct McpArgs {
    /// Name to show in `covey assistant calls`
    #[arg(long, default_value = "unnamed")]
    pub(crate) name: Name,
    #[command(flatten)]
    pub(crate) scope: ScopeArgs,
}

#[derive(Debug, Args)]
pub(crate) struct ScopeArgs {
    /// MCP servers that the assistant may use. For a single tool, write AGENT:TOOL
    #[arg(value_name = "AGENT", required_unless_present_any = ["all", "covey", "ask"])]
    pub(crate) grants: Vec<McpGrant>,
    /// Offer all MCP servers, including those that you start later
    #[arg(long, conflicts_with = "grants")]
    pub(crate) all: bool,
    /// Also offer Covey's own tools
    #[arg(long, value_name = "ACCESS", value_parser = choice::<McpAccess>(MCP_ACCESS))]
    pub(crate) covey: Option<McpAccess>,
    /// Also offer a tool that asks a person, or the models of the cluster
    #[arg(
        long,
        value_name = "WHOM",
        value_delimiter = ',',
        value_parser = choice::<McpAdviser>(MCP_ADVISERS)
    )]
    pub(crate) ask: Vec<McpAdviser>,
    /// Offer just two tools that find and call the others. Use this if your assistant limits the
    /// number of tools
    #[arg(long)]
    pub(crate) search: bool,
}

#[derive(Debug, Subcommand)]
pub(crate) enum AssistantVerb {
    /// Create a key for an assistant that connects by HTTP, and print it once
    #[command(after_help = "Example:
  covey assistant add editor dice files:read_text_file")]
    Add {
        /// Name of the assistant
        name: Name,
        #[command(flatten)]
        scope: ScopeArgs,
    },
    /// Show your assistants' latest tool calls, from all computers
    Calls {
        /// Name of one assistant
        name: Option<Name>,
        /// Number of calls, up to 1000
        #[arg(long, short = 'n', default_value_t = 20)]
        limit: u32,
    },
    /// List the assistants that have a key for this computer
    Ls,
    /// Give an assistant a new key for the same tools. The old key stops working
    Replace {
        /// Name of the assistant
        name: Name,
    },
    /// Revoke an assistant's key, and stop its running calls
    #[command(alias = "revoke")]
    Rm {
        /// Name of the assistant
        name: Name,
    },
}
