//! Arguments of `covey exec`.

use clap::Args;
use covey_types::Name;

#[derive(Debug, Args)]
#[command(
    after_help = "The command runs in the agent's container, or with its program's folder, variables \
and secrets. You can leave out -it: the command gets your input, and a terminal if you use one. If \
the agent stops or its computer goes offline, the exit code is 255.

Examples:
  covey exec -it web sh
  covey exec -i db psql < dump.sql
  covey exec shop --service db pg_dump shop > shop.sql"
)]
pub(crate) struct ExecArgs {
    /// Name of the agent, or of one replica
    #[arg(value_name = "AGENT")]
    pub(crate) name: Name,
    /// Service to run the command in, if the stack has several
    #[arg(long, short)]
    pub(crate) service: Option<String>,
    #[command(flatten)]
    pub(crate) input: InputArgs,
    /// Give the command a terminal. Add -i to type into it
    #[arg(long, short, conflicts_with_all = ["no_terminal", "no_input"])]
    pub(crate) tty: bool,
    /// Don't give the command a terminal
    #[arg(long, short = 'T')]
    pub(crate) no_terminal: bool,
    /// Program and arguments. Default: a shell
    #[arg(trailing_var_arg = true, value_name = "COMMAND")]
    pub(crate) command: Vec<String>,
}

#[derive(Debug, Args)]
#[group(multiple = false)]
pub(crate) struct InputArgs {
    /// Pass your input to the command, without a terminal unless you add -t
    #[arg(long, short)]
    pub(crate) interactive: bool,
    /// Give the command no input and no terminal, for example in a `while read` loop
    #[arg(long, short)]
    pub(crate) no_input: bool,
}
