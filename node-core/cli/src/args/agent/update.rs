//! Arguments of the commands that change the specification of an agent.

use std::time::Duration;

use clap::{ArgGroup, Args, Subcommand};
use covey_types::{
    Name,
    agent::{image::UpdateMode, wait::UpdateDecision},
};

use crate::{args::pair, text::parse_span};

#[derive(Debug, Subcommand)]
pub(crate) enum UpdateVerb {
    /// List an agent's last ten versions, and what changed
    History {
        /// Name of the agent
        #[arg(value_name = "AGENT")]
        name: Name,
    },
    /// Undo a change or an image update
    Rollback(RollbackArgs),
    /// Pull an agent's newest images, and restart it if they changed
    Pull {
        #[command(flatten)]
        target: UpdateTarget,
        /// Service to update. Default: all
        #[arg(long = "service", value_name = "SERVICE")]
        services: Option<Vec<String>>,
        /// Only check for newer images, and install nothing
        #[arg(long, conflicts_with_all = ["services", "wait"])]
        dry_run: bool,
    },
}

#[derive(Debug, Args)]
#[command(after_help = "A newer image may have converted your data. So when you undo an image \
update without giving a version, Covey asks whether to restore the data too.

Examples:
  covey rollback wiki                undoes the last change or image update
  covey rollback wiki --with-data    also restores the data from before it
  covey rollback wiki 3              goes back to version 3, with today's data")]
pub(crate) struct RollbackArgs {
    #[command(flatten)]
    pub(crate) target: UpdateTarget,
    /// Version number from `covey history`. Default: the previous version
    #[arg(value_name = "VERSION")]
    pub(crate) number: Option<u32>,
    /// Also restore the data from before the update. Newer data is set aside as a conflict
    #[arg(long)]
    pub(crate) with_data: bool,
    /// Keep the current data, without asking
    #[arg(long, conflicts_with = "with_data")]
    pub(crate) keep_data: bool,
}

#[derive(Debug, Args)]
pub(crate) struct ImagesArgs {
    /// Name of the agent
    #[arg(value_name = "AGENT")]
    pub(crate) name: Name,
    /// Ask the registries for newer images now
    #[arg(long)]
    pub(crate) check: bool,
    /// What to do about newer images: off, notify, or automatic (install at night)
    #[arg(long, value_name = "MODE", value_parser = parse_mode)]
    pub(crate) updates: Option<UpdateMode>,
    /// Folder, volume or stack that an automatic update may change, although Covey can't restore it
    #[arg(long, value_name = "PATH", requires = "updates")]
    pub(crate) without_rollback: Vec<String>,
}

#[derive(Debug, Args)]
pub(crate) struct DecideArgs {
    /// Name of the agent
    #[arg(value_name = "AGENT")]
    pub(crate) name: Name,
    /// back (to the previous version and its data), wait (30 minutes), or keep (the new version)
    #[arg(value_parser = parse_decision)]
    pub(crate) decision: UpdateDecision,
}

fn parse_decision(text: &str) -> Result<UpdateDecision, &'static str> {
    serde_json::from_value(text.into()).map_err(|_| "expected back, wait or keep")
}

fn parse_mode(text: &str) -> Result<UpdateMode, &'static str> {
    serde_json::from_value(text.into()).map_err(|_| "expected off, notify or automatic")
}

#[derive(Debug, Args)]
pub(crate) struct UpdateTarget {
    /// Name of the agent
    #[arg(value_name = "AGENT")]
    pub(crate) name: Name,
    /// How long to wait until the update is done (0s: don't wait). Default: no limit
    #[arg(long, value_name = "DURATION", value_parser = parse_span)]
    pub(crate) wait: Option<Duration>,
}

#[derive(Debug, Args)]
#[command(group = ArgGroup::new("change").required(true).multiple(true))]
#[command(after_help = "Examples:
  covey agent set web --env MODE=fast
  covey agent set notes --image nginx:1.29
  covey agent set wiki data.synchronous=true    turns on synchronous replication
  covey agent set web limits.memory_mib=1024 ports.web.health.path=/health")]
pub(crate) struct SetAgentArgs {
    #[command(flatten)]
    pub(crate) target: UpdateTarget,
    /// Field of the specification to change, by its path. The value is text or JSON
    #[arg(value_name = "FIELD=VALUE", value_parser = pair, group = "change")]
    pub(crate) fields: Vec<(String, String)>,
    /// Environment variable to add or change
    #[arg(long, short = 'e', value_name = "NAME=VALUE", value_parser = pair, group = "change")]
    pub(crate) env: Vec<(String, String)>,
    /// Environment variable to remove
    #[arg(long, value_name = "NAME", group = "change")]
    pub(crate) unset: Vec<String>,
    /// New image for the container
    #[arg(long, group = "change")]
    pub(crate) image: Option<String>,
    /// How Covey checks that the agent is up: a URL path, `off` or `default`. For one service of a
    /// stack, write `web=8080/health` or `web=off`. Replaces all earlier rules, without a restart
    #[arg(long, value_name = "RULE", group = "change")]
    pub(crate) probe: Vec<String>,
    /// Number of replicas
    #[arg(long, value_name = "COUNT", group = "change")]
    pub(crate) replicas: Option<u32>,
    /// New program and arguments. The agent's files stay the same
    #[arg(last = true, value_name = "PROGRAM", group = "change")]
    pub(crate) command: Vec<String>,
}
