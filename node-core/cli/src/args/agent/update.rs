//! Arguments of the commands that change the specification of an agent.

use std::time::Duration;

use clap::{ArgGroup, Args, Subcommand};
use covey_types::Name;

use crate::{args::pair, text::parse_span};

#[derive(Debug, Subcommand)]
pub(crate) enum UpdateVerb {
    /// Change single values of an agent, and wait until the new version runs
    Set(Box<SetAgentArgs>),
    /// List the last ten versions of an agent, with their differences
    History {
        /// Name of the agent
        #[arg(value_name = "AGENT")]
        name: Name,
    },
    /// Return to an earlier version of an agent
    Rollback {
        #[command(flatten)]
        target: UpdateTarget,
        /// Number of the version; default: the one before the latest
        #[arg(value_name = "VERSION")]
        number: Option<u32>,
        /// Also restore the data from before the update; later changes are kept as a conflict
        #[arg(long)]
        with_data: bool,
    },
    /// Update an agent to the newest images under its tags
    Pull(UpdateTarget),
}

#[derive(Debug, Args)]
pub(crate) struct UpdateTarget {
    /// Name of the agent
    #[arg(value_name = "AGENT")]
    pub(crate) name: Name,
    /// Time to wait for the end of the update; `0s` returns at once; default: no limit
    #[arg(long, value_name = "SPAN", value_parser = parse_span)]
    pub(crate) wait: Option<Duration>,
}

#[derive(Debug, Args)]
#[command(group = ArgGroup::new("change").required(true).multiple(true))]
#[command(after_help = "Examples:
  covey agent set web --env MODE=fast
  covey agent set notes --image nginx:1.29
  covey agent set web limits.memory_mib=1024 ports.web.health.path=/health")]
pub(crate) struct SetAgentArgs {
    #[command(flatten)]
    pub(crate) target: UpdateTarget,
    /// Field of the specification, as `covey agent history` names it, and its value as text or JSON
    #[arg(value_name = "FIELD=VALUE", value_parser = pair, group = "change")]
    pub(crate) fields: Vec<(String, String)>,
    /// Environment variable to add or change
    #[arg(long, short = 'e', value_name = "NAME=VALUE", value_parser = pair, group = "change")]
    pub(crate) env: Vec<(String, String)>,
    /// Environment variable to remove
    #[arg(long, value_name = "NAME", group = "change")]
    pub(crate) unset: Vec<String>,
    /// Image of the container
    #[arg(long, group = "change")]
    pub(crate) image: Option<String>,
    /// Number of replicas
    #[arg(long, value_name = "COUNT", group = "change")]
    pub(crate) replicas: Option<u32>,
    /// Program and arguments; the files of the agent stay as they are
    #[arg(last = true, value_name = "PROGRAM", group = "change")]
    pub(crate) command: Vec<String>,
}
