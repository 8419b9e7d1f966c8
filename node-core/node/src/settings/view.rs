//! Settings for display.

use covey_cluster_logic::settings::{SettingView, UnknownSettingView};
use covey_types::Wall;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{PendingChange, pending};

/// Settings, as known to this node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct SettingsView {
    /// Last known version of the replicated settings.
    pub version: u64,
    pub settings: Vec<SettingView>,
    /// Settings of newer nodes, unknown to this version.
    pub unknown: Vec<UnknownSettingView>,
    /// Changes on this node that wait for a majority, oldest first.
    pub pending: Vec<PendingView>,
}

/// Change of settings that waits for a majority.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[ts(rename = "PendingChange")]
pub struct PendingView {
    pub id: String,
    /// Description in the syntax of the command line, without credentials.
    pub change: String,
    /// Time of the request.
    pub requested: Wall,
    /// Time at which the change is dropped.
    pub expires: Wall,
}

impl From<&PendingChange> for PendingView {
    fn from(change: &PendingChange) -> Self {
        let PendingChange { id, command, requested, expires, .. } = change;
        Self {
            id: id.clone(),
            change: pending::describe(command),
            requested: *requested,
            expires: *expires,
        }
    }
}
