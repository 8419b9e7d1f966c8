//! Arguments for the data folder of an agent.

use std::{path::PathBuf, time::Duration};

use clap::{Args, Subcommand};
use covey_types::agent::DataFolder;

use crate::words::parse_span;

#[derive(Debug, Default, Args)]
pub(crate) struct DataArgs {
    /// Keep a folder for the program, which gets its path as `COVEY_DATA`: the files are there after a
    /// restart, after a move, and after the loss of the computer
    #[arg(long, conflicts_with = "builtin")]
    keep_data: bool,
    /// Interval of the copies of that folder to a second computer; default: 60s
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

#[derive(Debug, Subcommand)]
pub(crate) enum DataVerb {
    /// List the copies
    Ls,
    /// Write the files of a copy to a folder
    Get {
        /// Id of the copy, or its first digits
        id: String,
        /// Folder for the files; existing files are not replaced
        folder: PathBuf,
    },
    /// Delete a recovered copy
    Rm {
        /// Id of the copy, or its first digits
        id: String,
    },
}
