//! Arguments of `covey load`.

use std::time::Duration;

use clap::{Args, Subcommand};
use covey_core::monitor::Metric;
use covey_node::control::ExportFormat;
use covey_types::{Name, alert::AlertRule};

use super::choices::{METRIC_FORMATS, choice};
use crate::words;

#[derive(Debug, Subcommand)]
pub(crate) enum LoadVerb {
    /// Show the nodes and agents of the cluster, the busiest first
    Top,
    /// List all metrics
    #[command(visible_alias = "ls")]
    List,
    /// Print time series of a node or an agent, one line per step
    Get {
        /// Name, id or id prefix of the node
        #[arg(required_unless_present = "agent")]
        node: Option<String>,
        /// Agent instead of a node; covers every node that ran it
        #[arg(long, conflicts_with = "node")]
        agent: Option<Name>,
        /// Only these metrics
        #[arg(long = "metric", value_name = "METRIC")]
        metrics: Vec<Metric>,
        #[command(flatten)]
        window: WindowArgs,
    },
    /// Export the metrics of all nodes that are up
    Export {
        /// Output format; default: `csv`, or `json` with `--json`
        #[arg(long, value_parser = choice::<ExportFormat>(METRIC_FORMATS))]
        format: Option<ExportFormat>,
        /// Export agents instead of nodes
        #[arg(long)]
        agents: bool,
        /// Only these metrics
        #[arg(long = "metric", value_name = "METRIC")]
        metrics: Vec<Metric>,
        #[command(flatten)]
        window: WindowArgs,
    },
    /// Show active and recent alerts
    #[command(after_help = "Examples:\n  covey load alert\n  covey load alert mute cpu kitchen \
        --for 2h\n  covey load alert acknowledge mailbox --agent adder\n  \
        covey setting set alerts.cpu=95")]
    Alert {
        #[command(subcommand)]
        verb: Option<AlertVerb>,
    },
}

#[derive(Args, Debug)]
pub(crate) struct WindowArgs {
    /// Time range back from now, at most `24h`; default: `15m`
    #[arg(long, value_parser = words::parse_span)]
    pub(crate) span: Option<Duration>,
    /// Length of a step; whole minutes if the range exceeds 15 minutes
    #[arg(long, value_parser = words::parse_span)]
    pub(crate) step: Option<Duration>,
}

/// Returns the chosen format, or else the default; `json` is the option for programs.
pub(crate) fn export_format(chosen: Option<ExportFormat>, json: bool) -> ExportFormat {
    chosen.unwrap_or(if json { ExportFormat::Json } else { ExportFormat::Csv })
}

#[derive(Debug, Subcommand)]
pub(crate) enum AlertVerb {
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
        /// Duration; default: until `covey load alert unmute`
        #[arg(long = "for", value_name = "SPAN", value_parser = words::parse_span)]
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn programs_get_json_unless_a_format_is_chosen() {
        assert_eq!(export_format(None, true), ExportFormat::Json);
        assert_eq!(export_format(None, false), ExportFormat::Csv);
        assert_eq!(export_format(Some(ExportFormat::Csv), true), ExportFormat::Csv);
    }
}
