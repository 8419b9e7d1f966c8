//! Arguments for the data folder of an agent.

use std::time::Duration;

use clap::Args;
use covey_types::agent::DataFolder;

use crate::words::parse_span;

#[derive(Debug, Default, Args)]
pub(crate) struct DataArgs {
    /// Keep a folder for the program, which gets its path as `COVEY_DATA`: the files are there after a
    /// restart, after a move, and after the loss of the computer
    #[arg(long, conflicts_with = "builtin")]
    keep_data: bool,
    /// Interval of the snapshots of that folder while it changes; default: 5s
    #[arg(long, value_name = "SPAN", value_parser = parse_span, requires = "keep_data")]
    copy_every: Option<Duration>,
}

impl DataArgs {
    /// Returns the data folder that the arguments request.
    pub(crate) fn folder(&self) -> Option<DataFolder> {
        let default = DataFolder::default();
        let copy_every_s = self.copy_every.map_or(default.copy_every_s, |every| every.as_secs());
        self.keep_data.then_some(DataFolder { copy_every_s, ..default })
    }
}
