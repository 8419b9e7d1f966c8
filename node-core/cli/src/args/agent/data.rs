//! Arguments for the data folder of an agent.

use std::{path::PathBuf, time::Duration};

use clap::Args;
use covey_types::agent::DataFolder;

use crate::text::parse_span;

#[derive(Debug, Default, Args)]
pub(crate) struct DataArgs {
    /// Keep the files that the program writes
    ///
    /// Covey takes snapshots of the working folder (`$COVEY_DATA`), and copies them to your other
    /// computers. The files survive a restart, a move and a failover. Use `covey data` to restore
    /// older versions.
    #[arg(long, conflicts_with = "builtin")]
    pub(crate) keep_data: bool,
    /// Start with a copy of this folder as the agent's data. With `--keep-state`: a JSON file
    #[arg(long, value_name = "FOLDER", conflicts_with = "replace")]
    pub(crate) data_from: Option<PathBuf>,
    /// How often to take a snapshot of the data. Default: 5s
    #[arg(long, value_name = "DURATION", value_parser = parse_span, requires = "kept")]
    copy_every: Option<Duration>,
    /// Leave files out of the snapshots, such as `cache/**`
    #[arg(long, value_name = "PATTERN", requires = "kept")]
    exclude: Vec<String>,
    /// How long its computer may be offline before another computer takes over. Default: 30s
    #[arg(long, value_name = "DURATION", value_parser = parse_span, requires = "kept")]
    takeover_after: Option<Duration>,
    /// Lose no confirmed HTTP write in a failover
    ///
    /// Covey holds the response to a POST, PUT, PATCH or DELETE until a second computer has the
    /// changed files, so writes take longer. `covey show` lists what isn't covered.
    #[arg(long, requires = "kept", conflicts_with = "takeover_after")]
    pub(crate) sync_replication: bool,
}

impl DataArgs {
    /// Returns the name of a stated option that applies only to an agent with data.
    pub(crate) fn stated_option(&self) -> Option<&'static str> {
        let options = [
            ("copy-every", self.copy_every.is_some()),
            ("exclude", !self.exclude.is_empty()),
            ("takeover-after", self.takeover_after.is_some()),
            ("sync-replication", self.sync_replication),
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
            synchronous: self.sync_replication,
            ..default
        }
    }
}

fn seconds_or(span: Option<Duration>, default: u64) -> u64 {
    span.map_or(default, |span| span.as_secs())
}
