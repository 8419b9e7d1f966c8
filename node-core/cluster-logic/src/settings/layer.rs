//! Precedence of the values that are set for a node.
//!
//! A setting can have a value in several layers. From lowest to highest, these are the default, the
//! node's settings file, the replicated value for the cluster, the replicated value for this node,
//! and an override on the running node. The highest layer with a valid value takes effect.

use std::collections::BTreeMap;

use covey_types::{
    event::SettingLayer,
    ids::{Name, NodeId},
    time::Wall,
};

use crate::settings::{
    SCHEMA, Setting, SettingScope, SettingTarget, SettingValue, Settings, StoredSetting, Values,
};

/// All sources of a node's settings.
#[derive(Clone, Copy, Debug)]
pub struct SettingSources<'a> {
    /// Node whose settings are resolved.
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
        self.layers(setting).pop().unwrap_or_else(|| Resolved {
            value: setting.kind.default(),
            layer: SettingLayer::Default,
            by: None,
            version: None,
        })
    }

    /// Returns the valid values set for this node, from the lowest layer to the highest. The
    /// default is not included.
    #[must_use]
    pub fn layers(&self, setting: &Setting) -> Vec<Resolved> {
        let key = setting.name();
        let mut layers = Vec::new();

        // Some settings must be equal on all nodes. For these, only the cluster's value counts.
        let may_differ_by_node = setting.scope != SettingScope::Cluster;

        if may_differ_by_node
            && let Some(text) = self.file.get(&key)
            && let Ok(value) = setting.kind.parse(text)
        {
            layers.push(Resolved { value, layer: SettingLayer::File, by: None, version: None });
        }

        if let Some(stored) = self.cluster.value(SettingTarget::Cluster, &key) {
            layers.extend(parse_stored(setting, SettingLayer::Cluster, stored));
        }

        if may_differ_by_node {
            if let Some(stored) = self.cluster.value(SettingTarget::Node(self.me), &key) {
                layers.extend(parse_stored(setting, SettingLayer::Node, stored));
            }
            if let Some(stored) = self.runtime.get(&key) {
                layers.extend(parse_stored(setting, SettingLayer::Runtime, stored));
            }
        }

        layers
    }
}

/// Parses the value that is stored in `layer`; `None` if it is not valid for `setting`.
fn parse_stored(
    setting: &Setting,
    layer: SettingLayer,
    stored: &StoredSetting,
) -> Option<Resolved> {
    let value = setting.kind.parse(&stored.value).ok()?;

    let origin = stored.origin;
    let is_replicated = matches!(layer, SettingLayer::Cluster | SettingLayer::Node);
    let version = if is_replicated { Some(origin.version) } else { None };

    Some(Resolved { value, layer, by: Some((origin.by, origin.at)), version })
}
