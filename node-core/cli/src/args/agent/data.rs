//! Arguments for the data folder of an agent.

use std::{path::PathBuf, time::Duration};

use clap::Args;
use covey_types::agent::DataFolder;

use crate::text::parse_span;

#[derive(Debug, Default, Args)]
pub(crate) struct DataArgs {
    /// Keep the working folder of the program, whose path is also in `COVEY_DATA`: the files are there after a
    /// restart, after a move, and after the loss of the computer; `covey data` has their history
    #[arg(long, conflicts_with = "builtin")]
    pub(crate) keep_data: bool,
    /// Begin that folder as a copy of a folder of this computer
    #[arg(long, value_name = "FOLDER", conflicts_with_all = ["builtin", "replace", "wait_for_quorum"])]
    pub(crate) data_from: Option<PathBuf>,
    /// Interval of the snapshots of that folder, and of named volumes; default: 5s
    #[arg(long, value_name = "SPAN", value_parser = parse_span, requires = "kept")]
    copy_every: Option<Duration>,
    /// Pattern of files in that folder that no snapshot has, such as `cache/**`
    #[arg(long, value_name = "PATTERN", requires = "kept")]
    exclude: Vec<String>,
    /// Time from the last message of its computer until another takes the agent over; default: 30s
    #[arg(long, value_name = "SPAN", value_parser = parse_span, requires = "kept")]
    takeover_after: Option<Duration>,
    /// Age of the changes that a takeover may lose; with an older snapshot the agent waits; default: 60s
    #[arg(long, value_name = "SPAN", value_parser = parse_span, requires = "kept")]
    max_loss: Option<Duration>,
    /// Continue from any snapshot a minute after its computer is missed, instead of waiting for a person
    #[arg(long, requires = "kept")]
    unattended: bool,
}

impl DataArgs {
    /// Returns the name of a stated option that applies only to an agent with data.
    pub(crate) fn stated_option(&self) -> Option<&'static str> {
        let options = [
            ("copy-every", self.copy_every.is_some()),
            ("exclude", !self.exclude.is_empty()),
            ("takeover-after", self.takeover_after.is_some()),
            ("max-loss", self.max_loss.is_some()),
            ("unattended", self.unattended),
        ];

        let (name, _) = options.into_iter().find(|(_, is_stated)| *is_stated)?;
        Some(name)
    }

    /// Returns a data folder with the stated options.
    pub(crate) fn folder(&self) -> DataFolder {
        let default = DataFolder::default();

        DataFolder {
            copy_every_s: seconds_or(self.copy_every, default.copy_every_s),
            exclude: self.exclude.clone(),
            takeover_after_s: seconds_or(self.takeover_after, default.takeover_after_s),
            max_loss_s: seconds_or(self.max_loss, default.max_loss_s),
            unattended: self.unattended,
        }
    }
}

fn seconds_or(span: Option<Duration>, default: u64) -> u64 {
    span.map_or(default, |span| span.as_secs())
}
