//! Commands about settings.
//!
//! Settings are replicated through the Raft log. Each change creates a numbered version, which can
//! be compared with others or restored. A node can also override settings for itself until it
//! stops.

use covey_cluster_logic::settings::{
    SettingChange, SettingEdit, Settings, SettingsCommand, SettingsVersionView,
};
use covey_node_logic::Command;
use covey_types::Name;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiResult, Control, ErrorCode, ListSettings, dispatch, secret};
use crate::{
    handle::{ChangeError, SettingRequest, SettingsChanged},
    settings::{LocalSettingsError, SettingsView},
};

/// Changes settings for all nodes or for one node, all or none.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct ChangeSettings {
    /// Changes: at most 100, and one for each setting and target.
    pub changes: Vec<SettingChange>,
    /// Expected version of the settings for compare-and-set; default: any version.
    pub expected: Option<u64>,
    /// Queues the change at this node for up to ten minutes if there is no quorum; default `false`.
    #[serde(default)]
    #[ts(optional, as = "Option<bool>")]
    pub queue: bool,
    /// Idempotency key: a repeated request returns the first response.
    pub key: Option<String>,
}

/// Setting of the running node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct SettingOverride {
    pub key: Name,
    /// New value; `null` unsets the setting.
    pub value: Option<String>,
}

/// Changes settings of this node until the node stops, all or none.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct OverrideSettings {
    pub changes: Vec<SettingOverride>,
}

/// Rolls all settings back to a version, in one step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct RollBackSettings {
    /// Version to restore; 0 is the state before the first version.
    pub to: u64,
    /// Expected version of the settings for compare-and-set; default: any version.
    #[ts(optional)]
    pub expected: Option<u64>,
    /// Queues the change at this node for up to ten minutes if there is no quorum; default `false`.
    #[serde(default)]
    #[ts(optional, as = "Option<bool>")]
    pub queue: bool,
}

/// Unsets all replicated settings in one step.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ResetSettings {
    /// Expected version of the settings for compare-and-set; default: any version.
    #[ts(optional)]
    pub expected: Option<u64>,
    /// Queues the change at this node for up to ten minutes if there is no quorum; default `false`.
    #[serde(default)]
    #[ts(optional, as = "Option<bool>")]
    pub queue: bool,
}

/// Lists the retained versions of the settings, oldest first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ListSettingVersions {
    /// Version to start after; default 0.
    #[ts(optional)]
    pub after: Option<u64>,
}

/// Compares two versions of the settings.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct DiffSettings {
    /// Base version; 0 is the state before the first version.
    pub from: u64,
    /// Version to compare with.
    pub to: u64,
}

/// Withdraws a queued change of settings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct WithdrawSetting {
    /// Id of the change, as listed by `setting.list`.
    pub id: String,
}

pub(super) async fn list(control: &Control, _: ListSettings) -> ApiResult<SettingsView> {
    Ok(control.node.settings().view())
}

pub(super) async fn change(
    control: &Control,
    request: ChangeSettings,
) -> ApiResult<SettingsChanged> {
    let ChangeSettings { mut changes, expected, queue, key } = request;

    // Every member can read the settings, so move any passwords in them into secrets first.
    let mut secrets = Vec::new();
    for change in &mut changes {
        if let Some(value) = &mut change.value {
            *value = secret::conceal(control, &change.key, value, &mut secrets).await?;
        }
    }

    Settings::check(&changes).map_err(ChangeError::from)?;
    let key = dispatch::key(key)?;

    let names: Vec<_> = secrets.iter().map(|(name, _)| name.clone()).collect();
    if !secrets.is_empty() {
        let secrets = secrets.into_iter().map(Into::into).collect();
        control
            .execute(Command::WithSecrets { secrets, command: None })
            .await?;
    }

    let command = SettingsCommand::Change { changes, expected };
    let result = control
        .node
        .change_settings(SettingRequest { command, key, queue })
        .await;

    // After other errors the change may still be committed, and then needs its secrets.
    if let Err(ChangeError::Refused(_)) = result {
        for name in names {
            control.execute(Command::RemoveSecret { name }).await?;
        }
    }
    Ok(result?)
}

pub(super) async fn override_settings(
    control: &Control,
    request: OverrideSettings,
) -> ApiResult<()> {
    let changes = request
        .changes
        .into_iter()
        .map(|change| (change.key, change.value))
        .collect();
    Ok(control.node.settings().set_local_settings(changes)?)
}

pub(super) async fn roll_back(
    control: &Control,
    request: RollBackSettings,
) -> ApiResult<SettingsChanged> {
    let RollBackSettings { to, expected, queue } = request;

    // The proposal reports a version that is unknown.
    let settings = control.node.settings();
    for edit in settings.diff(settings.view().version, to).unwrap_or_default() {
        secret::check_references(control, &edit.key, &edit.new.unwrap_or_default()).await?;
    }

    let command = SettingsCommand::RollBack { to, expected };
    Ok(control
        .node
        .change_settings(SettingRequest { command, key: None, queue })
        .await?)
}

pub(super) async fn reset(control: &Control, request: ResetSettings) -> ApiResult<SettingsChanged> {
    let ResetSettings { expected, queue } = request;
    let command = SettingsCommand::Reset { expected };
    Ok(control
        .node
        .change_settings(SettingRequest { command, key: None, queue })
        .await?)
}

pub(super) async fn versions(
    control: &Control,
    request: ListSettingVersions,
) -> ApiResult<Vec<SettingsVersionView>> {
    Ok(control.node.settings().versions(request.after.unwrap_or(0)))
}

pub(super) async fn diff(control: &Control, request: DiffSettings) -> ApiResult<Vec<SettingEdit>> {
    Ok(control.node.settings().diff(request.from, request.to)?)
}

pub(super) async fn withdraw(control: &Control, request: WithdrawSetting) -> ApiResult<()> {
    let was_queued = control
        .node
        .settings()
        .withdraw(&request.id)
        .await
        .map_err(LocalSettingsError::from)?;
    if !was_queued {
        return Err(ErrorCode::bad_value("id", request.id).into());
    }
    Ok(())
}
