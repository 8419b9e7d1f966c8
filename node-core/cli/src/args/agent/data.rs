//! Arguments for the data folder of an agent.

use std::{path::PathBuf, time::Duration};

use clap::Args;
use covey_types::agent::DataFolder;

use crate::text::parse_span;

#[derive(Debug, Default, Args)]
pub(crate) struct DataArgs {
    /// Keep a folder for the program, which gets its path as `COVEY_DATA`: the files are there after a
    /// restart, after a move, and after the loss of the computer; `covey data` has their history
    #[arg(long, conflicts_with = "builtin")]
    keep_data: bool,
    /// Begin that folder as a copy of a folder of this computer
    #[arg(long, value_name = "FOLDER", conflicts_with_all = ["builtin", "replace", "wait_for_quorum"])]
    pub(crate) data_from: Option<PathBuf>,
    /// Interval of the snapshots of that folder; default: 5s
    #[arg(long, value_name = "SPAN", value_parser = parse_span, requires = "keep_data")]
    copy_every: Option<Duration>,
    /// Pattern of files in that folder that no snapshot has, such as `cache/**`
    #[arg(long, value_name = "PATTERN", requires = "keep_data")]
    exclude: Vec<String>,
    /// Time from the last message of its computer until another takes the agent over; default: 30s
    #[arg(long, value_name = "SPAN", value_parser = parse_span, requires = "keep_data")]
    takeover_after: Option<Duration>,
    /// Age of the changes that a takeover may lose; with an older snapshot the agent waits; default: 60s
    #[arg(long, value_name = "SPAN", value_parser = parse_span, requires = "keep_data")]
    max_loss: Option<Duration>,
    /// Continue from any snapshot a minute after its computer is missed, instead of waiting for a person
    #[arg(long, requires = "keep_data")]
    unattended: bool,
}

impl DataArgs {
    /// Returns the data folder that the arguments request.
    pub(crate) fn folder(&self) -> Option<DataFolder> {
        let default = DataFolder::default();
        let seconds = |span: Option<Duration>, default| span.map_or(default, |span| span.as_secs());
        self.keep_data.then(|| DataFolder {
            copy_every_s: seconds(self.copy_every, default.copy_every_s),
            exclude: self.exclude.clone(),
            takeover_after_s: seconds(self.takeover_after, default.takeover_after_s),
            max_loss_s: seconds(self.max_loss, default.max_loss_s),
            unattended: self.unattended,
        })
    }
}
