//! Arguments of `covey setting`.

use clap::{Args, Subcommand};
use covey_types::Name;

#[derive(Debug, Subcommand)]
pub(crate) enum SettingVerb {
    /// List the settings, with their values on this computer
    Ls {
        /// Only settings with this text in the key or description
        #[arg(default_value = "")]
        text: String,
        /// Also list the settings for programmers
        #[arg(long, short)]
        all: bool,
    },
    /// Show a setting's value, where it is set, and who set it
    Get {
        /// Key of the setting
        key: Name,
    },
    /// Change one or more settings, without a restart
    #[command(after_help = "Examples:\n  covey setting set log.level=debug\n  \
        covey setting set logs.lines=200 --node kitchen\n  \
        covey setting set voters.absence=2m --queue")]
    Set {
        /// Settings as `key=value`
        #[arg(required = true, value_parser = super::pair)]
        settings: Vec<(String, String)>,
        #[command(flatten)]
        how: ChangeArgs,
    },
    /// Remove the values that you set
    Unset {
        /// Keys of the settings
        #[arg(required = true)]
        keys: Vec<Name>,
        #[command(flatten)]
        how: ChangeArgs,
    },
    /// List changes with author and time, newest first
    History,
    /// Compare two versions
    Diff {
        /// First version; 0: before the first change
        from: u64,
        /// Second version
        to: u64,
    },
    /// Put all settings back to an earlier version
    Rollback {
        /// Version to restore; 0: before the first change
        to: u64,
        #[command(flatten)]
        if_at: IfArgs,
    },
    /// Put all of the cluster's settings back to their defaults
    Reset {
        #[command(flatten)]
        if_at: IfArgs,
    },
    /// Print each change as it happens, in order, until Ctrl-C
    Watch {
        /// Start after this version. Default: only new changes
        #[arg(long, value_name = "VERSION")]
        after: Option<u64>,
    },
    /// Cancel a change that you made with `--queue`
    Withdraw {
        /// Id of the change, from `covey setting ls`
        id: String,
    },
}

/// Layer and conditions of a change.
#[derive(Debug, Args)]
pub(crate) struct ChangeArgs {
    /// Change it for one computer only
    #[arg(long, value_name = "NODE", conflicts_with = "here")]
    pub(crate) node: Option<String>,
    /// Change it on this computer only, until Covey stops
    #[arg(long, conflicts_with_all = ["expect", "queue"])]
    pub(crate) here: bool,
    #[command(flatten)]
    pub(crate) if_at: IfArgs,
}

/// Conditions of a change.
#[derive(Clone, Copy, Debug, Args)]
pub(crate) struct IfArgs {
    /// Only if the settings are at this version
    #[arg(long, value_name = "VERSION")]
    pub(crate) expect: Option<u64>,
    /// If too few computers are online, keep trying for up to ten minutes
    #[arg(long)]
    pub(crate) queue: bool,
}
