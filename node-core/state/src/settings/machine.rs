//! State machine of the replicated settings.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use covey_types::ids::Name;
use serde::{Deserialize, Serialize};

use crate::settings::{
    ChangeOrigin, HeldSetting, SettingChange, SettingEdit, SettingProblem, SettingScope,
    SettingTarget, SettingValue, SettingsCommand, SettingsError, SettingsHow, SettingsResponse,
    SettingsResult, SettingsVersion, setting,
};

/// Replicated settings and their recent versions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Settings {
    values: BTreeMap<(SettingTarget, Name), HeldSetting>,
    /// Recent versions, oldest first.
    versions: VecDeque<SettingsVersion>,
    /// Last version dropped from the history, or 0.
    forgotten: u64,
}

/// Value of each setting and target.
type Texts = BTreeMap<(SettingTarget, Name), String>;

impl Settings {
    /// Maximum number of values over all targets.
    pub const CAPACITY: usize = 2_000;
    /// Maximum number of changes in a command.
    pub const MAX_CHANGES: usize = 100;
    /// Maximum number of versions in the history; fewer if their edits exceed [`Self::MAX_EDITS`].
    pub const HISTORY: usize = 100;
    /// Maximum number of edits in the history, without the last version: at most five megabytes,
    /// with values of maximum length.
    pub const MAX_EDITS: usize = 4_000;
    /// Maximum length of a value in bytes: about ten rate limits.
    pub const MAX_LEN: usize = 512;

    /// Applies a command. `origin` is later than that of every earlier command.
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
        let (wanted, how) = match command {
            SettingsCommand::Change { changes, .. } => (self.with(changes)?, SettingsHow::Changed),
            SettingsCommand::RollBack { to, .. } => {
                (self.as_of(to)?, SettingsHow::RolledBack { to })
            }
            SettingsCommand::Reset { .. } => (Texts::new(), SettingsHow::Reset),
        };
        if wanted.len() > Self::CAPACITY {
            return Err(SettingsError::Full { capacity: Self::CAPACITY });
        }
        Ok(self.commit_version(origin, how, &wanted))
    }

    /// Returns the current version, or 0 before the first change.
    #[must_use]
    pub fn version(&self) -> u64 {
        self.versions.back().map_or(self.forgotten, |version| version.mark.version)
    }

    /// Returns the versions in the history, oldest first.
    pub fn versions(&self) -> impl DoubleEndedIterator<Item = &SettingsVersion> {
        self.versions.iter()
    }

    /// Returns all values with their targets.
    pub fn values(&self) -> impl Iterator<Item = (SettingTarget, &Name, &HeldSetting)> {
        self.values.iter().map(|((target, key), held)| (*target, key, held))
    }

    /// Returns the value of a setting for a target.
    #[must_use]
    pub fn value(&self, target: SettingTarget, key: &Name) -> Option<&HeldSetting> {
        self.values.get(&(target, key.clone()))
    }

    /// Returns the differences between two versions: `old` in the first, `new` in the second.
    ///
    /// # Errors
    ///
    /// [`SettingsError::UnknownVersion`].
    pub fn diff(&self, from: u64, to: u64) -> Result<Vec<SettingEdit>, SettingsError> {
        Ok(edits(&self.as_of(from)?, &self.as_of(to)?))
    }

    /// Validates changes as every node does when a command is applied, and also rejects unknown
    /// keys, metrics and names of alert rules, as only the proposing node does.
    ///
    /// # Errors
    ///
    /// See [`SettingsError`].
    pub fn check(changes: &[SettingChange]) -> Result<(), SettingsError> {
        let unknown = changes.iter().find(|change| setting(change.key.as_str()).is_none());
        if let Some(SettingChange { key, .. }) = unknown {
            return Err(SettingsError::Unknown { key: key.clone() });
        }
        Self::default().with(changes.to_vec())?;
        changes.iter().try_for_each(check_rule_names)
    }

    fn texts(&self) -> Texts {
        self.values.iter().map(|(at, held)| (at.clone(), held.value.clone())).collect()
    }

    /// Returns the values after `changes`.
    fn with(&self, changes: Vec<SettingChange>) -> Result<Texts, SettingsError> {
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
            let Some(value) = value else {
                texts.remove(&(target, key));
                continue;
            };
            let value = checked(&key, target, value)?;
            texts.insert((target, key), value);
        }
        Ok(texts)
    }

    /// Returns the values at `version`.
    fn as_of(&self, version: u64) -> Result<Texts, SettingsError> {
        let known = version == self.forgotten
            || self.versions.iter().any(|there| there.mark.version == version);
        if !known {
            return Err(SettingsError::UnknownVersion { version });
        }
        let mut texts = self.texts();
        for later in self.versions.iter().rev().take_while(|later| later.mark.version > version) {
            for SettingEdit { target, key, old, .. } in &later.edits {
                let at = (*target, key.clone());
                match old {
                    Some(old) => texts.insert(at, old.clone()),
                    None => texts.remove(&at),
                };
            }
        }
        Ok(texts)
    }

    fn commit_version(
        &mut self,
        origin: ChangeOrigin,
        how: SettingsHow,
        wanted: &Texts,
    ) -> SettingsResponse {
        let edits = edits(&self.texts(), wanted);
        let changed = u32::try_from(edits.len()).unwrap_or(u32::MAX);
        if edits.is_empty() {
            return SettingsResponse { version: self.version(), changed };
        }
        for SettingEdit { target, key, new, .. } in &edits {
            let at = (*target, key.clone());
            match new {
                Some(value) => {
                    self.values.insert(at, HeldSetting { value: value.clone(), mark: origin })
                }
                None => self.values.remove(&at),
            };
        }
        self.versions.push_back(SettingsVersion { mark: origin, how, edits });
        self.forget();
        SettingsResponse { version: origin.version, changed }
    }

    fn forget(&mut self) {
        let mut edits: usize = self.versions.iter().map(|version| version.edits.len()).sum();
        while self.versions.len() > 1
            && (self.versions.len() > Self::HISTORY || edits > Self::MAX_EDITS)
            && let Some(oldest) = self.versions.pop_front()
        {
            edits -= oldest.edits.len();
            self.forgotten = oldest.mark.version;
        }
    }
}

/// Returns the normalized value if it is valid for the target.
fn checked(key: &Name, target: SettingTarget, value: String) -> Result<String, SettingsError> {
    let refused = |value, problem| Err(SettingsError::Invalid { key: key.clone(), value, problem });
    if value.len() > Settings::MAX_LEN {
        let end = value.floor_char_boundary(Settings::MAX_LEN);
        let shown = value.get(..end).unwrap_or_default().to_owned();
        return refused(shown, SettingProblem::TooLong { max: Settings::MAX_LEN });
    }
    let Some(setting) = setting(key.as_str()) else { return Ok(value) };
    if setting.scope == SettingScope::Cluster && target != SettingTarget::Cluster {
        return Err(SettingsError::ClusterOnly { key: key.clone() });
    }
    match setting.kind.parse(&value) {
        Ok(value) => Ok(value.to_string()),
        Err(problem) => refused(value, problem),
    }
}

/// Checks the names in alert rules; versions may know different ones.
fn check_rule_names(change: &SettingChange) -> Result<(), SettingsError> {
    let SettingChange { key, value: Some(value), .. } = change else { return Ok(()) };
    let parsed = setting(key.as_str()).and_then(|setting| setting.kind.parse(value).ok());
    let Some(SettingValue::AlertRules(rules)) = parsed else { return Ok(()) };
    rules.check_names().map_err(|error| SettingsError::Invalid {
        key: key.clone(),
        value: value.clone(),
        problem: error.into(),
    })
}

/// Returns the differences, ordered by target and key.
fn edits(old: &Texts, new: &Texts) -> Vec<SettingEdit> {
    let at: BTreeSet<&(SettingTarget, Name)> = old.keys().chain(new.keys()).collect();
    let edit = |at: &(SettingTarget, Name)| {
        let old = old.get(at).cloned();
        let new = new.get(at).cloned();
        (old != new).then(|| SettingEdit { target: at.0, key: at.1.clone(), old, new })
    };
    at.into_iter().filter_map(edit).collect()
}
