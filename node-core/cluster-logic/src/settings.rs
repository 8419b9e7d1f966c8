//! Settings of nodes and the cluster: schema, versioned values, and their precedence.
//!
//! The schema defines what each setting is for, which values it accepts, and whether it may differ
//! between nodes. Users set values for the whole cluster or for one node, and both kinds are
//! replicated through the Raft log ([`Settings::apply`]). A replicated value takes precedence over
//! the node's settings file, and a runtime override takes precedence over both
//! ([`SettingSources`]).
//!
//! # Invariants
//!
//! - **T1 All or nothing.** The changes of a command are applied together or not at all, and form
//!   one version.
//! - **T2 Same validation.** Every node validates the value of a known key by the same schema,
//!   whichever node proposed it. Otherwise, one node could accept a change that another rejects.
//!   The bounds of a key therefore never change: different bounds require a new key. An unknown
//!   key, set by a newer version of Covey, is stored and shown but never applied.
//! - **T3 Rollback.** A single command restores any version in the history.
//! - **T4 Bounded.** Keys, values, changes per command and versions are limited; a request beyond a
//!   limit returns an error.
//! - **T5 Effective.** Every setting in the schema has an effect, which a test demonstrates.
//!
//! T1–T4 are checked by `settings/tests`, T5 by `node-core/node/src/settings/tests`.
//!
//! # Out of scope
//!
//! The effects of settings, runtime overrides, and changes that wait for a majority are in
//! `covey_node::settings`.

mod alert_rules;
mod alert_targets;
mod aliases;
mod command;
mod credentials;
mod error;
mod kind;
mod layer;
mod lists;
mod machine;
mod mail_server;
mod names;
mod schema;
mod server;
mod span;
#[cfg(test)]
mod tests;
mod version;
mod view;

pub use alert_rules::{MetricRule, MetricRuleError, MetricRules, RuleSubjects};
pub use alert_targets::{AlertTarget, AlertTargetError, AlertTargets};
pub use aliases::ModelAliases;
pub use command::{
    SettingChange, SettingTarget, SettingsCommand, SettingsResponse, SettingsResult,
};
pub use credentials::{conceal_credentials, credential_secrets};
pub use error::{SettingProblem, SettingsError};
pub use kind::{Level, SettingKind, SettingValue};
pub use layer::{Resolved, SettingSources};
pub use lists::{Origins, Subnets};
pub use machine::Settings;
pub use mail_server::{MailServer, MailServerError, SmtpUrl};
pub use names::{NamePatternError, Names};
pub use schema::{SCHEMA, Setting, SettingScope, SettingTopic, Values, public_value, setting};
pub use server::{ServerAddress, ServerAddressError};
pub use span::{parse_span, write_span};
pub use version::{ChangeOrigin, SettingEdit, SettingsChangeKind, SettingsVersion, StoredSetting};
pub use view::{
    SettingKindView, SettingLayerView, SettingView, SettingsVersionView, UnknownSettingView,
};
