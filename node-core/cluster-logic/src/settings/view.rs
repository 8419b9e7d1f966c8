//! API views of the settings.
//!
//! The panel and the command line receive settings in these forms, with all values as text. A
//! *layer* is one source of a value, such as the settings file or the cluster; see `layer.rs`.

use covey_types::{
    event::SettingLayer,
    ids::{Name, NodeId},
    time::Wall,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::settings::{
    Level, Resolved, SCHEMA, Setting, SettingEdit, SettingKind, SettingScope, SettingSources,
    SettingTarget, SettingTopic, Settings, SettingsChangeKind, SettingsVersion, setting,
    write_span,
};

/// Setting with its effective value on a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct SettingView {
    pub key: String,
    pub topic: SettingTopic,
    /// Short name that is shown to users.
    pub title: String,
    /// Description in one sentence.
    pub description: String,
    pub scope: SettingScope,
    pub kind: SettingKindView,
    /// Default value.
    pub default: String,
    /// Effective value on this node.
    pub value: String,
    /// Layer of the effective value.
    pub layer: SettingLayer,
    /// All values set for this node, in order of precedence; the last takes effect.
    pub layers: Vec<SettingLayerView>,
    /// Values set for individual nodes, including other nodes than this one.
    pub nodes: Vec<SettingLayerView>,
}

/// Value type of a setting.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum SettingKindView {
    /// Boolean: `true` or `false`.
    Boolean,
    /// Whole number.
    Count {
        /// Minimum.
        min: u32,
        /// Maximum.
        max: u32,
        unit: String,
    },
    /// Duration, such as `30s` or `10m`.
    Duration {
        /// Minimum.
        min: String,
        /// Maximum.
        max: String,
    },
    /// Choice from a list.
    Choice { choices: Vec<String> },
    /// Rate limits, such as `agent.call:* 100/s burst 200; variable.set 10/m cluster`.
    Rates,
    /// Names and prefixes, such as `ticker, shop/*`.
    Names,
    /// Address of an HTTP server, such as `http://127.0.0.1:4318`; empty: none.
    Server,
    /// Alert rules, such as `late: agent worker queue > 100 for 30s`, separated by semicolons.
    AlertRules,
    /// Destinations of notifications, such as `https://example.org/hook mailto:ann@example.org`.
    AlertTargets,
    /// Address of an SMTP server, such as `smtps://ann:password@mail.example.org`; empty: none.
    MailServer,
    /// List of subnets.
    Subnets,
    /// List of origins.
    Origins,
    /// Line of text.
    Text {
        /// Maximum number of characters.
        max: usize,
    },
    /// Aliases for models, such as `gpt-4o = qwen3; small = gemma3, phi4`.
    ModelAliases,
}

/// Value set in one layer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct SettingLayerView {
    pub layer: SettingLayer,
    /// Node that the value was set for; `None` in all layers but `node`.
    pub node: Option<NodeId>,
    pub value: String,
    /// Node whose user set the value; `None` for a file.
    pub by: Option<NodeId>,
    /// Time of the change.
    pub at: Option<Wall>,
    /// Version of the settings that set the value, if replicated.
    pub version: Option<u64>,
}

/// Key unknown to this version of Covey: set by a newer node, and without effect here.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct UnknownSettingView {
    pub key: Name,
    pub target: SettingTarget,
    pub value: String,
}

/// Version of the settings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct SettingsVersionView {
    pub version: u64,
    /// Node whose user created the version.
    pub by: NodeId,
    /// Time of the change.
    pub at: Wall,
    pub kind: SettingsChangeKind,
    pub edits: Vec<SettingEdit>,
}

impl SettingView {
    /// Creates the view of a setting on a node.
    #[must_use]
    pub fn new(setting: &Setting, sources: SettingSources<'_>) -> Self {
        let resolved = sources.resolve(setting);
        let layers = sources
            .layers(setting)
            .iter()
            .map(|value| SettingLayerView::new(value, sources.me))
            .collect();

        Self {
            key: setting.key.to_owned(),
            topic: setting.topic,
            title: setting.title.to_owned(),
            description: setting.doc.to_owned(),
            scope: setting.scope,
            kind: SettingKindView::from(&setting.kind),
            default: setting.kind.default().to_string(),
            value: resolved.value.to_string(),
            layer: resolved.layer,
            layers,
            nodes: node_overrides(setting, sources.cluster),
        }
    }

    /// Creates the views of all settings on a node.
    #[must_use]
    pub fn all(sources: SettingSources<'_>) -> Vec<Self> {
        SCHEMA.iter().map(|setting| Self::new(setting, sources)).collect()
    }
}

/// Returns the values of `setting` that are set for individual nodes, across the whole cluster.
fn node_overrides(setting: &Setting, replicated: &Settings) -> Vec<SettingLayerView> {
    let mut overrides = Vec::new();
    for (target, key, entry) in replicated.values() {
        let SettingTarget::Node(node) = target else { continue };
        if key.as_str() != setting.key {
            continue;
        }

        overrides.push(SettingLayerView {
            layer: SettingLayer::Node,
            node: Some(node),
            value: entry.value.clone(),
            by: Some(entry.origin.by),
            at: Some(entry.origin.at),
            version: Some(entry.origin.version),
        });
    }

    overrides
}

impl SettingLayerView {
    /// Creates the view of a value that applies to the node `me`.
    fn new(resolved: &Resolved, me: NodeId) -> Self {
        let node = if resolved.layer == SettingLayer::Node {
            Some(me)
        } else {
            None
        };
        let (by, at) = resolved.by.unzip();

        Self {
            layer: resolved.layer,
            node,
            value: resolved.value.to_string(),
            by,
            at,
            version: resolved.version,
        }
    }
}

impl UnknownSettingView {
    /// Returns the keys unknown to this version of Covey.
    #[must_use]
    pub fn all(replicated: &Settings) -> Vec<Self> {
        let mut unknown = Vec::new();
        for (target, key, entry) in replicated.values() {
            if setting(key.as_str()).is_none() {
                unknown.push(Self { key: key.clone(), target, value: entry.value.clone() });
            }
        }

        unknown
    }
}

impl From<&SettingKind> for SettingKindView {
    fn from(kind: &SettingKind) -> Self {
        match kind {
            SettingKind::Boolean { .. } => Self::Boolean,
            SettingKind::Count { min, max, unit, .. } => {
                Self::Count { min: *min, max: *max, unit: (*unit).to_owned() }
            }
            SettingKind::Duration { min, max, .. } => {
                Self::Duration { min: write_span(*min), max: write_span(*max) }
            }
            SettingKind::Rates { .. } => Self::Rates,
            SettingKind::Names { .. } => Self::Names,
            SettingKind::Server { .. } => Self::Server,
            SettingKind::AlertRules { .. } => Self::AlertRules,
            SettingKind::AlertTargets { .. } => Self::AlertTargets,
            SettingKind::MailServer { .. } => Self::MailServer,
            SettingKind::Subnets { .. } => Self::Subnets,
            SettingKind::Origins { .. } => Self::Origins,
            SettingKind::ModelAliases { .. } => Self::ModelAliases,
            SettingKind::Text { max, .. } => Self::Text { max: *max },
            SettingKind::Level { .. } => {
                Self::Choice { choices: Level::ALL.map(|level| level.word().to_owned()).to_vec() }
            }
        }
    }
}

impl From<&SettingsVersion> for SettingsVersionView {
    fn from(version: &SettingsVersion) -> Self {
        let SettingsVersion { origin, kind, edits } = version.clone();
        Self { version: origin.version, by: origin.by, at: origin.at, kind, edits }
    }
}
