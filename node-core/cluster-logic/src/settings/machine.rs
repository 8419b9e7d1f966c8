//! State machine of the replicated settings.
//!
//! Every node applies the same commands from the Raft log to its [`Settings`]. A command first
//! works on a copy of the values, so that an error changes nothing (invariant T1 in `settings`).
//! The differences between that copy and the current values, the *edits*, are then recorded as one
//! version. Only the current values are stored in full: an earlier version is rebuilt by undoing
//! the edits that came after it.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use covey_types::ids::Name;
use serde::{Deserialize, Serialize};

use crate::settings::{
    ChangeOrigin, SettingChange, SettingEdit, SettingProblem, SettingScope, SettingTarget,
    SettingValue, SettingsChangeKind, SettingsCommand, SettingsError, SettingsResponse,
    SettingsResult, SettingsVersion, StoredSetting, setting,
};

/// Replicated settings and their recent versions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    values: BTreeMap<(SettingTarget, Name), StoredSetting>,
    /// Recent versions, oldest first.
    versions: VecDeque<SettingsVersion>,
    /// Last version dropped from the history, or 0.
    compacted_version: u64,
}

/// Text of each value, by target and key.
type ValueTexts = BTreeMap<(SettingTarget, Name), String>;

impl Settings {
    /// Maximum number of values, for the cluster and all nodes together.
    pub const CAPACITY: usize = 2_000;
    /// Maximum number of changes in a command.
    pub const MAX_CHANGES: usize = 100;
    /// Maximum number of versions in the history; fewer if their edits exceed [`Self::MAX_EDITS`].
    pub const HISTORY: usize = 100;
    /// Maximum number of edits in the history; the latest version is kept even if it alone has
    /// more. With values of maximum length, the edits take five megabytes.
    pub const MAX_EDITS: usize = 4_000;
    /// Maximum length of a value in bytes, enough for about ten rate limits.
    pub const MAX_LEN: usize = 512;

    /// Applies a command. `origin.version` becomes the number of the new version, so it must be
    /// higher than that of every earlier command.
    ///
    /// # Errors
    ///
    /// See [`SettingsError`].
    pub fn apply(&mut self, origin: ChangeOrigin, command: SettingsCommand) -> SettingsResult {
        let (SettingsCommand::Change { expected, .. }
        | SettingsCommand::RollBack { expected, .. }
        | SettingsCommand::Reset { expected }) = command;
        let version = self.version();
        if expected.is_some_and(|expected| expected != version) {
            return Err(SettingsError::VersionConflict { version });
        }

        let (new_values, kind) = match command {
            SettingsCommand::Change { changes, .. } => {
                (self.values_after(changes)?, SettingsChangeKind::Changed)
            }
            SettingsCommand::RollBack { to, .. } => {
                (self.values_at(to)?, SettingsChangeKind::RolledBack { to })
            }
            SettingsCommand::Reset { .. } => (ValueTexts::new(), SettingsChangeKind::Reset),
        };
        if new_values.len() > Self::CAPACITY {
            return Err(SettingsError::Full { capacity: Self::CAPACITY });
        }

        Ok(self.commit_version(origin, kind, &new_values))
    }

    /// Returns the current version, or 0 before the first change.
    #[must_use]
    pub fn version(&self) -> u64 {
        self.versions
            .back()
            .map_or(self.compacted_version, |version| version.origin.version)
    }

    /// Returns the versions in the history, oldest first.
    pub fn versions(&self) -> impl DoubleEndedIterator<Item = &SettingsVersion> {
        self.versions.iter()
    }

    /// Returns all values with their targets.
    pub fn values(&self) -> impl Iterator<Item = (SettingTarget, &Name, &StoredSetting)> {
        self.values.iter().map(|((target, key), entry)| (*target, key, entry))
    }

    /// Returns the value of a setting for a target.
    #[must_use]
    pub fn value(&self, target: SettingTarget, key: &Name) -> Option<&StoredSetting> {
        self.values.get(&(target, key.clone()))
    }

    /// Returns the edits that lead from version `from` to version `to`.
    ///
    /// # Errors
    ///
    /// [`SettingsError::UnknownVersion`].
    pub fn diff(&self, from: u64, to: u64) -> Result<Vec<SettingEdit>, SettingsError> {
        Ok(diff_values(&self.values_at(from)?, &self.values_at(to)?))
    }

    /// Validates changes on the proposing node. Beyond the checks of [`Self::apply`], this rejects
    /// unknown keys, unknown metrics and reserved names of alert rules.
    ///
    /// # Errors
    ///
    /// See [`SettingsError`].
    pub fn check(changes: &[SettingChange]) -> Result<(), SettingsError> {
        for SettingChange { key, .. } in changes {
            if setting(key.as_str()).is_none() {
                return Err(SettingsError::Unknown { key: key.clone() });
            }
        }

        // A dry run on empty settings validates the values as `apply` will.
        Self::default().values_after(changes.to_vec())?;
        changes.iter().try_for_each(check_rule_names)
    }

    /// Returns a copy of the current values, without their origins.
    fn texts(&self) -> ValueTexts {
        self.values
            .iter()
            .map(|(slot, entry)| (slot.clone(), entry.value.clone()))
            .collect()
    }

    /// Returns the values after `changes`.
    fn values_after(&self, changes: Vec<SettingChange>) -> Result<ValueTexts, SettingsError> {
        if changes.is_empty() {
            return Err(SettingsError::NoChanges);
        }
        if changes.len() > Self::MAX_CHANGES {
            return Err(SettingsError::Full { capacity: Self::MAX_CHANGES });
        }

        let mut texts = self.texts();
        let mut seen = BTreeSet::new();
        for SettingChange { key, target, value } in changes {
            if !seen.insert((target, key.clone())) {
                return Err(SettingsError::Duplicate { key });
            }

            match value {
                Some(value) => {
                    let normalized = validate_value(&key, target, value)?;
                    texts.insert((target, key), normalized);
                }
                None => {
                    texts.remove(&(target, key));
                }
            }
        }

        Ok(texts)
    }

    /// Returns the values at `version`.
    fn values_at(&self, version: u64) -> Result<ValueTexts, SettingsError> {
        // The last dropped version can still be rebuilt, because all edits after it are known.
        let is_known = version == self.compacted_version
            || self.versions.iter().any(|entry| entry.origin.version == version);
        if !is_known {
            return Err(SettingsError::UnknownVersion { version });
        }

        // Undo the newer versions, from the latest backwards.
        let mut texts = self.texts();
        for entry in self.versions.iter().rev() {
            if entry.origin.version <= version {
                break;
            }

            for SettingEdit { target, key, old, .. } in &entry.edits {
                let slot = (*target, key.clone());
                match old {
                    Some(old) => texts.insert(slot, old.clone()),
                    None => texts.remove(&slot),
                };
            }
        }

        Ok(texts)
    }

    /// Replaces the values by `new_values`, and adds a version to the history if any value differs.
    fn commit_version(
        &mut self,
        origin: ChangeOrigin,
        kind: SettingsChangeKind,
        new_values: &ValueTexts,
    ) -> SettingsResponse {
        let edits = diff_values(&self.texts(), new_values);
        let changed = u32::try_from(edits.len()).unwrap_or(u32::MAX);
        if edits.is_empty() {
            return SettingsResponse { version: self.version(), changed };
        }

        for SettingEdit { target, key, new, .. } in &edits {
            let slot = (*target, key.clone());
            match new {
                Some(value) => self
                    .values
                    .insert(slot, StoredSetting { value: value.clone(), origin }),
                None => self.values.remove(&slot),
            };
        }

        self.versions.push_back(SettingsVersion { origin, kind, edits });
        self.prune_history();

        SettingsResponse { version: origin.version, changed }
    }

    /// Drops the oldest versions until the history is within its limits.
    fn prune_history(&mut self) {
        let mut edits: usize = self.versions.iter().map(|version| version.edits.len()).sum();

        // The latest version always stays, however many edits it has.
        while self.versions.len() > 1 {
            if self.versions.len() <= Self::HISTORY && edits <= Self::MAX_EDITS {
                break;
            }

            let Some(oldest) = self.versions.pop_front() else { break };
            edits -= oldest.edits.len();
            self.compacted_version = oldest.origin.version;
        }
    }
}

/// Returns the normalized value if it is valid for the target.
fn validate_value(
    key: &Name,
    target: SettingTarget,
    value: String,
) -> Result<String, SettingsError> {
    if value.len() > Settings::MAX_LEN {
        let end = value.floor_char_boundary(Settings::MAX_LEN);
        let excerpt = value.get(..end).unwrap_or_default();
        let problem = SettingProblem::TooLong { max: Settings::MAX_LEN };
        return Err(SettingsError::invalid(key, excerpt, problem));
    }

    // An unknown key comes from a newer version of Covey. We cannot check its value, but we store
    // it, so that our state stays the same as that of the newer nodes (invariant T2 in `settings`).
    let Some(setting) = setting(key.as_str()) else {
        return Ok(value);
    };
    if setting.scope == SettingScope::Cluster && target != SettingTarget::Cluster {
        return Err(SettingsError::ClusterOnly { key: key.clone() });
    }

    match setting.kind.parse(&value) {
        Ok(parsed) => Ok(parsed.to_string()),
        Err(problem) => Err(SettingsError::invalid(key, &value, problem)),
    }
}

/// Checks the rule names and metrics if `change` sets alert rules. See `MetricRules::check_names`.
fn check_rule_names(change: &SettingChange) -> Result<(), SettingsError> {
    let SettingChange { key, value: Some(value), .. } = change else {
        return Ok(());
    };
    let Some(setting) = setting(key.as_str()) else {
        return Ok(());
    };
    let Ok(SettingValue::AlertRules(rules)) = setting.kind.parse(value) else {
        return Ok(());
    };

    rules
        .check_names()
        .map_err(|error| SettingsError::invalid(key, value, error.into()))
}

/// Returns the differences, ordered by target and key.
fn diff_values(old: &ValueTexts, new: &ValueTexts) -> Vec<SettingEdit> {
    let slots: BTreeSet<&(SettingTarget, Name)> = old.keys().chain(new.keys()).collect();

    let mut edits = Vec::new();
    for slot in slots {
        let old_text = old.get(slot).cloned();
        let new_text = new.get(slot).cloned();
        if old_text != new_text {
            let (target, key) = slot.clone();
            edits.push(SettingEdit { target, key, old: old_text, new: new_text });
        }
    }

    edits
}
