//! Errors of settings commands.

use std::fmt;

use covey_types::{ids::Name, secret::quotable};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{MetricRuleError, SettingKind, setting};

/// Error of a settings command. Every node computes the same error, and the state is unchanged.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS, thiserror::Error)]
#[serde(rename_all = "snake_case")]
pub enum SettingsError {
    /// The schema has no setting with this key.
    #[error("there is no setting {key}")]
    Unknown { key: Name },
    /// The value is invalid.
    #[error("the value {value:?} of {key} is invalid: {problem}")]
    Invalid { key: Name, value: String, problem: SettingProblem },
    /// The setting applies to the whole cluster and cannot be set for a node.
    #[error("the setting {key} applies only to the whole cluster")]
    ClusterOnly { key: Name },
    /// The command changes a setting twice.
    #[error("the setting {key} is changed twice")]
    Duplicate { key: Name },
    /// The command contains no changes.
    #[error("the request contains no change")]
    NoChanges,
    /// The version has changed: read the settings again and retry.
    #[error("the settings are at version {version}")]
    VersionConflict {
        /// Current version.
        version: u64,
    },
    /// The version is not in the history.
    #[error("version {version} is no longer in the history")]
    UnknownVersion { version: u64 },
    /// Too many values or changes: unset values first, or send fewer changes.
    #[error("the limit of {capacity} entries is reached")]
    Full {
        /// Maximum number.
        capacity: usize,
    },
}

/// Reason why a value is invalid.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS, thiserror::Error)]
#[serde(rename_all = "snake_case")]
pub enum SettingProblem {
    /// Not a boolean.
    #[error("expected true or false")]
    NotBoolean,
    /// Not a whole number.
    #[error("expected a whole number")]
    NotInteger,
    /// Not a duration.
    #[error("expected a time like 500ms, 30s, 10m, 2h or 1d")]
    NotDuration,
    /// Not a log level.
    #[error("expected error, warn, info, debug or trace")]
    NotLogLevel,
    /// Not a list of rate limits.
    #[error("{}", crate::call_limits::RuleSyntaxError)]
    NotRates,
    /// Not a list of names.
    #[error("{}", super::NamePatternError)]
    NotNames,
    /// Out of range.
    #[error("expected {min} to {max}")]
    OutOfRange {
        /// Minimum.
        min: String,
        /// Maximum.
        max: String,
    },
    /// Too long.
    #[error("expected at most {max} bytes")]
    TooLong {
        /// Maximum length in bytes.
        max: usize,
    },
    /// Not the address of an HTTP server.
    #[error("{}", super::ServerAddressError)]
    NotServer,
    /// Not a list of alert rules.
    #[error("{reason}")]
    NotAlertRules { reason: String },
    /// Not a list of destinations for notifications.
    #[error("{}", super::AlertTargetError)]
    NotAlertTargets,
    /// Not the address of a mail server.
    #[error("{}", super::MailServerError)]
    NotMailServer,
    /// Not a list of subnets.
    #[error("expected IPv4 subnets or addresses, like 10.8.0.0/24, 192.168.1.5")]
    NotSubnets,
    /// Not a list of origins.
    #[error("expected names of agents or origins, like chat, app://obsidian.md")]
    NotOrigins,
    /// Not a list of aliases for models.
    #[error("expected distinct names with their models, like gpt-4o = qwen3; small = gemma3, phi4")]
    NotModelAliases,
}

impl SettingsError {
    /// Returns the error for an invalid value, without any password that the value may contain.
    #[must_use]
    pub fn invalid(key: &Name, value: &str, problem: SettingProblem) -> Self {
        let has_credentials = setting(key.as_str()).is_some_and(|setting| {
            matches!(
                setting.kind,
                SettingKind::AlertTargets { .. } | SettingKind::MailServer { .. }
            )
        });
        let value = if has_credentials {
            "…".to_owned()
        } else {
            quotable(value)
        };
        Self::Invalid { key: key.clone(), value, problem }
    }
}

impl SettingProblem {
    pub(super) fn out_of_range(min: &impl fmt::Display, max: &impl fmt::Display) -> Self {
        Self::OutOfRange { min: min.to_string(), max: max.to_string() }
    }
}

impl From<MetricRuleError> for SettingProblem {
    fn from(error: MetricRuleError) -> Self {
        Self::NotAlertRules { reason: error.to_string() }
    }
}
