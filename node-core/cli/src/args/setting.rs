//! Arguments of `covey setting`.

use clap::{Args, Subcommand};
use covey_types::Name;

#[derive(Debug, Subcommand)]
pub(crate) enum SettingVerb {
    /// List all settings with their values on this node and the layer that defines them
    Ls {
        /// Only settings with this text in the key or description
        #[arg(default_value = "")]
        text: String,
    },
    /// Show a setting: its value, every layer that sets it, and the author
    Get {
        /// Key of the setting
        key: Name,
    },
    /// Change settings in one transaction, without a restart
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
    /// Unset settings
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
    /// Restore all settings of a version in one transaction
    Rollback {
        /// Version to restore; 0: before the first change
        to: u64,
        #[command(flatten)]
        if_at: IfArgs,
    },
    /// Unset all settings of the cluster in one transaction
    Reset {
        #[command(flatten)]
        if_at: IfArgs,
    },
    /// Print each change as it happens, in order, until Ctrl-C
    Watch {
        /// Start after this version; default: only new changes
        #[arg(long, value_name = "VERSION")]
        after: Option<u64>,
    },
    /// Withdraw a change that is queued for a majority
    Withdraw {
        /// Id of the change, from `covey setting ls`
        id: String,
    },
}

/// Layer and conditions of a change.
#[derive(Debug, Args)]
pub(crate) struct ChangeArgs {
    /// Only for this node, instead of the cluster: its name, id or id prefix
    #[arg(long, value_name = "NODE", conflicts_with = "here")]
    pub(crate) node: Option<String>,
    /// Only on this running node, until it stops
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
    /// Without a majority: queue the change at this node, for at most ten minutes
    #[arg(long)]
    pub(crate) queue: bool,
}
