//! Tests of the replicated settings, and of their effective values on a node.

mod alerts;
mod layers;
mod schema;
mod versions;

use covey_types::{
    ids::{Name, NodeId},
    time::Wall,
};

use super::{
    ChangeOrigin, SettingChange, SettingTarget, Settings, SettingsCommand, SettingsResult,
};

pub(super) const A: NodeId = NodeId([1; 32]);
pub(super) const B: NodeId = NodeId([2; 32]);

/// Settings under test, and the index of the last applied entry.
#[derive(Default)]
struct Log {
    settings: Settings,
    index: u64,
}

impl Log {
    fn apply(&mut self, command: SettingsCommand) -> SettingsResult {
        self.index += 1;
        let origin = ChangeOrigin { version: self.index, by: A, at: Wall(self.index * 1_000) };
        self.settings.apply(origin, command)
    }

    fn set(&mut self, key: &str, value: &str) -> SettingsResult {
        self.apply(changes(vec![change(SettingTarget::Cluster, key, Some(value))]))
    }

    fn text(&self, target: SettingTarget, name: &str) -> Option<&str> {
        self.settings
            .value(target, &key(name))
            .map(|entry| entry.value.as_str())
    }
}

fn key(text: &str) -> Name {
    Name::new(text).unwrap()
}

fn change(target: SettingTarget, name: &str, value: Option<&str>) -> SettingChange {
    SettingChange { key: key(name), target, value: value.map(str::to_owned) }
}

fn changes(changes: Vec<SettingChange>) -> SettingsCommand {
    SettingsCommand::Change { changes, expected: None }
}
