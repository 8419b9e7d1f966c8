//! Arguments of `covey exec`.

use clap::Args;
use covey_types::Name;

#[derive(Debug, Args)]
#[command(
    after_help = "The command runs on the computer of the agent, with its folder, variables and \
secrets, or in its container. It gets a terminal if input and output are terminals here. If the \
agent or its computer is lost, the exit code is 255.

Examples:
  covey exec web
  covey exec db -- psql -h localhost
  covey exec shop --service db -- pg_dump shop > shop.sql"
)]
pub(crate) struct ExecArgs {
    /// Name of the agent, or of one replica
    #[arg(value_name = "AGENT")]
    pub(crate) name: Name,
    /// Service of a stack
    #[arg(long, short)]
    pub(crate) service: Option<String>,
    /// Give the command pipes instead of a terminal
    #[arg(long, short = 'T')]
    pub(crate) no_terminal: bool,
    /// Leave standard input unread, as in a loop that reads it; implies pipes
    #[arg(long, short)]
    pub(crate) no_input: bool,
    /// Program and arguments; default: a shell
    #[arg(trailing_var_arg = true, value_name = "COMMAND")]
    pub(crate) command: Vec<String>,
}
