//! Arguments of `covey alert`.

use std::time::Duration;

use clap::{Args, Subcommand};
use covey_types::{Name, alert::AlertRule};

use crate::text;

#[derive(Debug, Subcommand)]
pub(crate) enum AlertVerb {
    /// List active and recent alerts
    Ls,
    /// List alert rules with their thresholds
    Rules,
    /// List past alerts, latest first
    History {
        /// Maximum number of alerts
        #[arg(long)]
        limit: Option<u32>,
    },
    /// Send a test to every address of the setting `alerts.notify`
    Test,
    /// Suppress notifications for a rule and a subject
    Mute {
        #[command(flatten)]
        of: AlertArgs,
        /// Duration; default: until `covey alert unmute`
        #[arg(long = "for", value_name = "SPAN", value_parser = text::parse_span)]
        span: Option<Duration>,
    },
    /// Resume notifications for a rule and a subject
    Unmute {
        #[command(flatten)]
        of: AlertArgs,
    },
    /// Acknowledge an alert; every member sees the acknowledgement
    Acknowledge {
        #[command(flatten)]
        of: AlertArgs,
    },
}

#[derive(Args, Debug)]
pub(crate) struct AlertArgs {
    /// Alert rule: `cpu`, `node_lost`, `schedule_failed`, ..., or a name from the setting
    /// `alerts.rules`
    pub(crate) rule: AlertRule,
    /// Name, id or id prefix of the node; without a subject: the cluster
    pub(crate) node: Option<String>,
    /// Agent instead of a node
    #[arg(long, conflicts_with = "node")]
    pub(crate) agent: Option<Name>,
    /// Schedule instead of a node
    #[arg(long, conflicts_with_all = ["node", "agent"])]
    pub(crate) schedule: Option<Name>,
}
