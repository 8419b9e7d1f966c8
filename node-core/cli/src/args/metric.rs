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
    /// Print a computer's or agent's metrics over time, with totals and peaks
    Get {
        /// The computer's name or id
        #[arg(required_unless_present = "agent")]
        node: Option<String>,
        /// Show an agent instead of a computer. Its replicas are added up
        #[arg(long, conflicts_with = "node")]
        agent: Option<Name>,
        /// Only these metrics
        #[arg(long = "metric", value_name = "METRIC")]
        metrics: Vec<Metric>,
        #[command(flatten)]
        window: WindowArgs,
    },
    /// Show the load of each computer in a time range, with its busiest agents and jobs
    Load {
        /// Length of the range, up to `31d`. Default: `15m`
        #[arg(long, value_parser = text::parse_span)]
        span: Option<Duration>,
        /// How long ago the range ends. Default: now
        #[arg(long, value_parser = text::parse_span)]
        ago: Option<Duration>,
    },
    /// Export the metrics of all computers
    Export {
        /// Output format. Default: `csv`, or `json` with `--json`
        #[arg(long, value_parser = choice::<ExportFormat>(METRIC_FORMATS))]
        format: Option<ExportFormat>,
        /// Export agents instead of computers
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
    /// How far to look back, up to `31d`. Default: `15m`
    #[arg(long, value_parser = text::parse_span)]
    pub(crate) span: Option<Duration>,
    /// Time between values. Use whole minutes for ranges over 20 minutes, and multiples of `15m`
    /// for ranges over two days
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
