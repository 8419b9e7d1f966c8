//! Arguments of `covey trace`.

use clap::Subcommand;

#[derive(Debug, Subcommand)]
pub(crate) enum TraceVerb {
    /// List the newest traces
    Ls,
    /// Show the steps of a trace, or the events with a correlation id
    Show {
        /// Id of the trace, or correlation id of events
        id: String,
    },
}
