//! Version history of the settings.
//!
//! Each command that changes a value creates a version. The version keeps the old and the new text
//! of every edited setting, so that a rollback can undo it.

use covey_types::{
    ids::{Name, NodeId},
    time::Wall,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::settings::SettingTarget;

/// Value with its author and time.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredSetting {
    /// Value in the format that [`SettingKind::parse`](super::SettingKind::parse) reads.
    pub value: String,
    /// Author and time of the change.
    pub origin: ChangeOrigin,
}

/// Version, author and time of a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeOrigin {
    /// Version of the settings after the change. This is the revision of the whole cluster state,
    /// so version numbers increase, but have gaps.
    pub version: u64,
    /// Node whose user made the change.
    pub by: NodeId,
    /// Time by the clock of that node, for display only.
    pub at: Wall,
}

/// Version of the settings, with its changes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SettingsVersion {
    /// Author and time.
    pub origin: ChangeOrigin,
    pub kind: SettingsChangeKind,
    /// Edits; each setting at most once per target.
    pub edits: Vec<SettingEdit>,
}

/// Type of the change that created a version.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum SettingsChangeKind {
    /// Values were set or unset.
    Changed,
    /// An earlier version was restored.
    RolledBack { to: u64 },
    /// All values were unset.
    Reset,
}

/// Edit of one setting.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct SettingEdit {
    pub target: SettingTarget,
    pub key: Name,
    /// Previous value; `None`: unset.
    pub old: Option<String>,
    /// New value; `None`: unset.
    pub new: Option<String>,
}
