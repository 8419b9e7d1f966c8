//! Commands that change the replicated settings, and their results.

use covey_types::ids::{Name, NodeId};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::settings::SettingsError;

/// Command that changes the replicated settings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SettingsCommand {
    /// Sets or unsets values, all or none.
    Change {
        /// Changes; each setting at most once per target.
        changes: Vec<SettingChange>,
        /// If given, the command is rejected unless the settings are still at this version.
        expected: Option<u64>,
    },
    /// Restores the earlier version `to`. `expected` works as in `Change`.
    RollBack { to: u64, expected: Option<u64> },
    /// Unsets all values. `expected` works as in `Change`.
    Reset { expected: Option<u64> },
}

/// Change of one setting.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct SettingChange {
    pub key: Name,
    #[serde(default)]
    pub target: SettingTarget,
    /// New value; `None` unsets it.
    pub value: Option<String>,
}

/// Target of a value: the cluster or one node.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, TS,
)]
#[serde(rename_all = "snake_case")]
pub enum SettingTarget {
    /// All nodes.
    #[default]
    Cluster,
    /// One node.
    Node(NodeId),
}

/// Result of a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SettingsResponse {
    /// Version of the settings after the command; unchanged if no value changed.
    pub version: u64,
    /// Number of values that the command changed.
    pub changed: u32,
}

/// Result of a command; an error means that nothing changed.
pub type SettingsResult = Result<SettingsResponse, SettingsError>;
