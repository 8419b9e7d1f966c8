//! Value types of settings.
//!
//! Settings are entered, stored and replicated as text. The schema gives each setting a
//! [`SettingKind`], which parses that text into a [`SettingValue`] and checks its range. Writing
//! the value again yields the normalized text that the cluster stores.

use std::{fmt, time::Duration};

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    call_limits::RateRules,
    settings::{
        AlertTargets, MailServer, MetricRules, ModelAliases, Names, Origins, ServerAddress,
        SettingProblem, Subnets, parse_span, write_span,
    },
};

/// Value type of a setting, with its range and default.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SettingKind {
    /// Boolean.
    Boolean {
        /// Default value.
        default: bool,
    },
    /// Whole number.
    Count {
        /// Default value.
        default: u32,
        /// Minimum.
        min: u32,
        /// Maximum.
        max: u32,
        /// Unit that is shown with the number, such as `MiB`; may be empty.
        unit: &'static str,
    },
    /// Duration.
    Duration {
        /// Default value.
        default: Duration,
        /// Minimum.
        min: Duration,
        /// Maximum.
        max: Duration,
    },
    /// Log level.
    Level {
        /// Default value.
        default: Level,
    },
    /// Rate limits.
    Rates {
        /// Default value.
        default: RateRules,
    },
    /// Set of names.
    Names {
        /// Default value.
        default: Names,
    },
    /// Address of an HTTP server.
    Server {
        /// Default value.
        default: ServerAddress,
    },
    /// Alert rules.
    AlertRules {
        /// Default value.
        default: MetricRules,
    },
    /// Destinations of notifications.
    AlertTargets {
        /// Default value.
        default: AlertTargets,
    },
    /// Address of an SMTP server.
    MailServer {
        /// Default value.
        default: MailServer,
    },
    /// List of subnets.
    Subnets {
        /// Default value.
        default: Subnets,
    },
    /// List of origins.
    Origins {
        /// Default value.
        default: Origins,
    },
    /// Line of text.
    Text {
        /// Default value.
        default: String,
        /// Maximum number of characters.
        max: usize,
    },
    /// Aliases for models.
    ModelAliases {
        /// Default value.
        default: ModelAliases,
    },
}

/// Value of a setting.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SettingValue {
    /// Boolean.
    Boolean(bool),
    /// Whole number.
    Count(u32),
    /// Duration.
    Duration(Duration),
    /// Log level.
    Level(Level),
    /// Rate limits.
    Rates(RateRules),
    /// Set of names.
    Names(Names),
    /// Address of an HTTP server.
    Server(ServerAddress),
    /// Alert rules.
    AlertRules(MetricRules),
    /// Destinations of notifications.
    AlertTargets(AlertTargets),
    /// Address of an SMTP server.
    MailServer(MailServer),
    /// List of subnets.
    Subnets(Subnets),
    /// List of origins.
    Origins(Origins),
    /// Line of text.
    Text(String),
    /// Aliases for models.
    ModelAliases(ModelAliases),
}

/// Log level; each level includes the levels before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum Level {
    /// Broken invariant or lost durability.
    Error,
    /// Degraded but correct operation.
    Warn,
    /// Events that matter to an operator.
    Info,
    /// Decisions with their reasons.
    Debug,
    /// All inputs and effects.
    Trace,
}

impl Level {
    /// All levels, in order.
    pub const ALL: [Self; 5] = [Self::Error, Self::Warn, Self::Info, Self::Debug, Self::Trace];

    /// Returns the name of the level.
    #[must_use]
    pub fn word(self) -> &'static str {
        match self {
            Self::Error => "error",
            Self::Warn => "warn",
            Self::Info => "info",
            Self::Debug => "debug",
            Self::Trace => "trace",
        }
    }
}

impl SettingKind {
    /// Returns the default value.
    #[must_use]
    pub fn default(&self) -> SettingValue {
        match self {
            Self::Boolean { default } => SettingValue::Boolean(*default),
            Self::Count { default, .. } => SettingValue::Count(*default),
            Self::Duration { default, .. } => SettingValue::Duration(*default),
            Self::Level { default } => SettingValue::Level(*default),
            Self::Rates { default } => SettingValue::Rates(default.clone()),
            Self::Names { default } => SettingValue::Names(default.clone()),
            Self::Server { default } => SettingValue::Server(default.clone()),
            Self::AlertRules { default } => SettingValue::AlertRules(default.clone()),
            Self::AlertTargets { default } => SettingValue::AlertTargets(default.clone()),
            Self::MailServer { default } => SettingValue::MailServer(default.clone()),
            Self::Subnets { default } => SettingValue::Subnets(default.clone()),
            Self::Origins { default } => SettingValue::Origins(default.clone()),
            Self::ModelAliases { default } => SettingValue::ModelAliases(default.clone()),
            Self::Text { default, .. } => SettingValue::Text(default.clone()),
        }
    }

    /// Parses a value.
    ///
    /// # Errors
    ///
    /// See [`SettingProblem`].
    pub fn parse(&self, text: &str) -> Result<SettingValue, SettingProblem> {
        let text = text.trim();

        // The parse errors below carry no details, so `SettingProblem` loses nothing by dropping
        // them.
        match self {
            Self::Boolean { .. } => match text {
                "true" | "on" => Ok(SettingValue::Boolean(true)),
                "false" | "off" => Ok(SettingValue::Boolean(false)),
                _ => Err(SettingProblem::NotBoolean),
            },
            Self::Count { min, max, .. } => {
                let count: u32 = text
                    .replace('_', "")
                    .parse()
                    .map_err(|_| SettingProblem::NotInteger)?;
                if !(*min..=*max).contains(&count) {
                    return Err(SettingProblem::out_of_range(min, max));
                }

                Ok(SettingValue::Count(count))
            }
            Self::Duration { min, max, .. } => {
                let span = parse_span(text).ok_or(SettingProblem::NotDuration)?;
                if !(*min..=*max).contains(&span) {
                    return Err(SettingProblem::out_of_range(&write_span(*min), &write_span(*max)));
                }

                Ok(SettingValue::Duration(span))
            }
            Self::Level { .. } => {
                let level = Level::ALL.into_iter().find(|level| level.word() == text);
                level.map(SettingValue::Level).ok_or(SettingProblem::NotLogLevel)
            }
            Self::Rates { .. } => text
                .parse()
                .map(SettingValue::Rates)
                .map_err(|_cause| SettingProblem::NotRates),
            Self::Names { .. } => text
                .parse()
                .map(SettingValue::Names)
                .map_err(|_cause| SettingProblem::NotNames),
            Self::Server { .. } => text
                .parse()
                .map(SettingValue::Server)
                .map_err(|_cause| SettingProblem::NotServer),
            Self::AlertRules { .. } => text
                .parse()
                .map(SettingValue::AlertRules)
                .map_err(SettingProblem::from),
            Self::AlertTargets { .. } => text
                .parse()
                .map(SettingValue::AlertTargets)
                .map_err(|_cause| SettingProblem::NotAlertTargets),
            Self::MailServer { .. } => text
                .parse()
                .map(SettingValue::MailServer)
                .map_err(|_cause| SettingProblem::NotMailServer),
            Self::Subnets { .. } => text.parse().map(SettingValue::Subnets),
            Self::Origins { .. } => text.parse().map(SettingValue::Origins),
            Self::ModelAliases { .. } => text.parse().map(SettingValue::ModelAliases),
            Self::Text { max, .. } => {
                if text.chars().count() > *max || text.contains(char::is_control) {
                    let longest = format!("{max} printable characters");
                    return Err(SettingProblem::out_of_range(&0, &longest));
                }

                Ok(SettingValue::Text(text.to_owned()))
            }
        }
    }
}

/// Writes the value in the format that [`SettingKind::parse`] reads.
impl fmt::Display for SettingValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Boolean(on) => on.fmt(f),
            Self::Count(count) => count.fmt(f),
            Self::Duration(span) => f.write_str(&write_span(*span)),
            Self::Level(level) => f.write_str(level.word()),
            Self::Rates(rules) => rules.fmt(f),
            Self::Names(names) => names.fmt(f),
            Self::Server(address) => address.fmt(f),
            Self::AlertRules(rules) => rules.fmt(f),
            Self::AlertTargets(targets) => targets.fmt(f),
            Self::MailServer(server) => server.fmt(f),
            Self::Subnets(subnets) => subnets.fmt(f),
            Self::Origins(origins) => origins.fmt(f),
            Self::ModelAliases(aliases) => aliases.fmt(f),
            Self::Text(text) => f.write_str(text),
        }
    }
}
