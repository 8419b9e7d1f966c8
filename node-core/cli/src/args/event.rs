//! Arguments of `covey event`.

use std::{path::PathBuf, time::Duration};

use clap::{Args, Subcommand, ValueEnum};
use covey_types::{
    Name,
    event::{EventId, EventType},
};

use crate::text::parse_span;

#[derive(Debug, Subcommand)]
pub(crate) enum EventVerb {
    /// Record your own event, or many at once
    Append(AppendArgs),
    /// Print the newest events, and keep printing new ones
    Tail(TailArgs),
    /// Search events, newest first
    Query(QueryArgs),
    /// Show one event
    Show {
        /// Id of the event, ORIGIN/NUMBER
        event: EventId,
    },
    /// Show the number and size of stored events, and how far other computers are behind
    Stats,
    /// Verify every stored event
    Check,
    /// Write all matching events to standard output, oldest first
    Export {
        /// Output format
        #[arg(long, value_enum, default_value_t = EventExportFormat::Ndjson)]
        format: EventExportFormat,
        #[command(flatten)]
        filter: FilterArgs,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum EventExportFormat {
    /// One JSON object per line
    Ndjson,
    /// One row per event, with the event body as JSON in the last column
    Csv,
}

#[derive(Debug, Args)]
#[command(after_help = "Examples:
  covey event append shop.order.paid '{\"total\": 12}' --correlation order-7
  covey event append --file events.ndjson --replicated")]
pub(crate) struct AppendArgs {
    /// Type of the event: words separated by dots
    #[arg(required_unless_present = "file", conflicts_with = "file")]
    pub(crate) kind: Option<EventType>,
    /// Body of the event, a JSON object
    #[arg(default_value = "{}")]
    pub(crate) body: String,
    /// Id that groups related events
    #[arg(long, value_name = "ID", conflicts_with = "file")]
    pub(crate) correlation: Option<String>,
    /// Parent event, ORIGIN/NUMBER
    #[arg(long, value_name = "EVENT", conflicts_with = "file")]
    pub(crate) parent: Option<EventId>,
    /// Wait until a second computer has stored the event, if one is online
    #[arg(long)]
    pub(crate) replicated: bool,
    /// File of events, one JSON object per line with type, body, correlation and parent; '-' is
    /// standard input. Either all are stored or none
    #[arg(long, value_name = "FILE")]
    pub(crate) file: Option<PathBuf>,
}

#[derive(Debug, Args)]
pub(crate) struct TailArgs {
    /// Number of events to start with, up to 500
    #[arg(long, short = 'n', default_value_t = 20)]
    pub(crate) lines: usize,
    /// Start after a position that an earlier run printed, or at 'oldest' or 'newest', and print
    /// every event once
    #[arg(long, value_name = "POSITION", conflicts_with = "lines")]
    pub(crate) from: Option<String>,
    /// Exit at the end of the stored events and print the position to continue from
    #[arg(long, requires = "from")]
    pub(crate) once: bool,
}

#[derive(Debug, Args)]
#[command(after_help = "Examples:
  covey event query --kind agent_exited --since 1h
  covey event query --kind shop. --correlation order-7 --oldest
  covey event query --name greeter --node kitchen")]
pub(crate) struct QueryArgs {
    #[command(flatten)]
    pub(crate) filter: FilterArgs,
    /// Sort oldest first
    #[arg(long)]
    pub(crate) oldest: bool,
    /// Only events before this cursor, from the end of an earlier page
    #[arg(long, value_name = "PLACE")]
    pub(crate) before: Option<String>,
    /// Only events after this cursor
    #[arg(long, value_name = "PLACE")]
    pub(crate) after: Option<String>,
    /// Number of events, up to 1,000
    #[arg(long, short = 'n', default_value_t = 100)]
    pub(crate) limit: u32,
}

#[derive(Debug, Args)]
pub(crate) struct FilterArgs {
    /// Only events of this kind, as in `--json`, or of types with this prefix ('shop.order',
    /// 'shop.'). You can repeat it
    #[arg(long, value_name = "KIND")]
    pub(crate) kind: Vec<String>,
    /// Only events that this computer recorded
    #[arg(long)]
    pub(crate) node: Option<String>,
    /// Only events about this agent
    #[arg(long, value_name = "AGENT")]
    pub(crate) name: Option<Name>,
    /// Only events with this correlation id
    #[arg(long, value_name = "ID")]
    pub(crate) correlation: Option<String>,
    /// Only events with this parent, ORIGIN/NUMBER
    #[arg(long, value_name = "EVENT")]
    pub(crate) parent: Option<EventId>,
    /// Only events that contain this text
    #[arg(long)]
    pub(crate) text: Option<String>,
    /// Only events newer than this, such as 2h
    #[arg(long, value_name = "DURATION", value_parser = parse_span)]
    pub(crate) since: Option<Duration>,
    /// Only events older than this
    #[arg(long, value_name = "DURATION", value_parser = parse_span)]
    pub(crate) until: Option<Duration>,
}
