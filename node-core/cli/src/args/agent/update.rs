//! Arguments of the commands that change the specification of an agent.

use std::time::Duration;

use clap::{ArgGroup, Args, Subcommand};
use covey_types::{Name, agent::image::UpdateMode};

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
    Pull {
        #[command(flatten)]
        target: UpdateTarget,
        /// Service to update; default: all
        #[arg(long = "service", value_name = "SERVICE")]
        services: Option<Vec<String>>,
    },
    /// Show the images of an agent and their updates, or choose how they are installed
    Images(ImagesArgs),
    /// Undo the last update of images: return to the old images and to the data from before it
    Undo {
        #[command(flatten)]
        target: UpdateTarget,
        /// Do not ask for confirmation
        #[arg(long, short)]
        yes: bool,
    },
}

#[derive(Debug, Args)]
pub(crate) struct ImagesArgs {
    /// Name of the agent
    #[arg(value_name = "AGENT")]
    pub(crate) name: Name,
    /// Ask the registries for newer images now
    #[arg(long)]
    pub(crate) check: bool,
    /// Reaction to newer images: off, notify, or automatic (at night)
    #[arg(long, value_name = "MODE", value_parser = parse_mode)]
    pub(crate) updates: Option<UpdateMode>,
    /// Folder or volume that an automatic update may change, although Covey can't restore it
    #[arg(long, value_name = "PATH", requires = "updates")]
    pub(crate) without_rollback: Vec<String>,
}

fn parse_mode(text: &str) -> Result<UpdateMode, &'static str> {
    serde_json::from_value(text.into()).map_err(|_| "expected off, notify or automatic")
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
