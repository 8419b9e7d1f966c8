//! Arguments of `covey metric`.

use std::time::Duration;

use clap::{Args, Subcommand};
use covey_node::control::ExportFormat;
use covey_node_logic::metrics::Metric;
use covey_types::Name;

use super::choices::{METRIC_FORMATS, choice};
use crate::text;

#[derive(Debug, Subcommand)]
pub(crate) enum MetricVerb {
    /// List all metrics
    Ls,
    /// Print time series of a node or an agent, with totals and peaks
    Get {
        /// Name, id or id prefix of the node
        #[arg(required_unless_present = "agent")]
        node: Option<String>,
        /// Agent instead of a node; covers every node that ran it, and sums the replicas of a service
        #[arg(long, conflicts_with = "node")]
        agent: Option<Name>,
        /// Only these metrics
        #[arg(long = "metric", value_name = "METRIC")]
        metrics: Vec<Metric>,
        #[command(flatten)]
        window: WindowArgs,
    },
    /// Show the load of each node in a time range, with its busiest agents and jobs
    Load {
        /// Length of the range, at most `31d`; default: `15m`
        #[arg(long, value_parser = text::parse_span)]
        span: Option<Duration>,
        /// Time since the end of the range; default: the range ends now
        #[arg(long, value_parser = text::parse_span)]
        ago: Option<Duration>,
    },
    /// Export the metrics of all nodes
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
    /// Print a token that reads only `/metrics`, for Prometheus
    Token,
}

#[derive(Args, Debug)]
pub(crate) struct WindowArgs {
    /// Time range back from now, at most `31d`; default: `15m`
    #[arg(long, value_parser = text::parse_span)]
    pub(crate) span: Option<Duration>,
    /// Length of a step; whole minutes beyond 20 minutes, and multiples of `15m` beyond two days
    #[arg(long, value_parser = text::parse_span)]
    pub(crate) step: Option<Duration>,
}

/// Returns the format of `--format`. Without that option, `--json` selects JSON, and the default is
/// CSV.
pub(crate) fn export_format(format: Option<ExportFormat>, json: bool) -> ExportFormat {
    format.unwrap_or(if json { ExportFormat::Json } else { ExportFormat::Csv })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_option_selects_json_unless_a_format_is_chosen() {
        assert_eq!(export_format(None, true), ExportFormat::Json);
        assert_eq!(export_format(None, false), ExportFormat::Csv);
        assert_eq!(export_format(Some(ExportFormat::Csv), true), ExportFormat::Csv);
    }
}
