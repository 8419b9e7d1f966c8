//! Precedence of the values that are set for a node.

use std::collections::BTreeMap;

use covey_types::{
    event::SettingLayer,
    ids::{Name, NodeId},
    time::Wall,
};

use crate::settings::{
    ChangeOrigin, SCHEMA, Setting, SettingScope, SettingTarget, SettingValue, Settings,
    StoredSetting, Values,
};

/// All sources of a node's settings.
#[derive(Clone, Copy, Debug)]
pub struct SettingSources<'a> {
    pub me: NodeId,
    /// Values from the settings file and the command line.
    pub file: &'a BTreeMap<Name, String>,
    /// Replicated settings.
    pub cluster: &'a Settings,
    /// Overrides on the running node.
    pub runtime: &'a BTreeMap<Name, StoredSetting>,
}

/// Effective value with its source.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Resolved {
    pub value: SettingValue,
    pub layer: SettingLayer,
    /// Node whose user set the value, and the time of the change; `None` for a file or a default.
    pub by: Option<(NodeId, Wall)>,
    /// Version of the settings that set the value, if replicated.
    pub version: Option<u64>,
}

impl SettingSources<'_> {
    /// Returns the effective values of all settings.
    #[must_use]
    pub fn values(&self) -> Values {
        let mut values = Values::default();
        for setting in SCHEMA {
            values.set(setting.key, self.resolve(setting).value);
        }
        values
    }

    /// Returns the effective value of a setting.
    #[must_use]
    pub fn resolve(&self, setting: &Setting) -> Resolved {
        let default = Resolved {
            value: setting.kind.default(),
            layer: SettingLayer::Default,
            by: None,
            version: None,
        };
        self.layers(setting).pop().unwrap_or(default)
    }

    /// Returns the valid values set for this node, in order of precedence; the last takes effect.
    #[must_use]
    pub fn layers(&self, setting: &Setting) -> Vec<Resolved> {
        let key = setting.name();
        let parse_layer = |layer: SettingLayer, text: &str, origin: Option<&ChangeOrigin>| {
            let value = setting.kind.parse(text).ok()?;
            let is_replicated = matches!(layer, SettingLayer::Cluster | SettingLayer::Node);
            let version = origin.filter(|_| is_replicated).map(|origin| origin.version);
            Some(Resolved {
                value,
                layer,
                by: origin.map(|origin| (origin.by, origin.at)),
                version,
            })
        };
        let stored_layer = |layer, entry: Option<&StoredSetting>| {
            entry.and_then(|entry| parse_layer(layer, &entry.value, Some(&entry.origin)))
        };
        let cluster =
            stored_layer(SettingLayer::Cluster, self.cluster.value(SettingTarget::Cluster, &key));
        if setting.scope == SettingScope::Cluster {
            return cluster.into_iter().collect();
        }
        [
            self.file.get(&key).and_then(|text| parse_layer(SettingLayer::File, text, None)),
            cluster,
            stored_layer(
                SettingLayer::Node,
                self.cluster.value(SettingTarget::Node(self.me), &key),
            ),
            stored_layer(SettingLayer::Runtime, self.runtime.get(&key)),
        ]
        .into_iter()
        .flatten()
        .collect()
    }
}
