//! Application of the settings to a node.

use covey_cluster_logic::settings::Values;
use covey_types::time::Now;

use crate::{event_store::Retention, node::Node};

impl Node {
    /// Applies new settings.
    pub(super) fn on_settings(&mut self, now: Now, values: Values) {
        // The other members need these three settings for placement.
        let weight = u8::try_from(values.weight).unwrap_or(u8::MAX);
        let has_placement_changed = self.machine.weight != weight
            || self.machine.max_agents != values.max_agents
            || self.machine.ask != values.market_ask;
        if has_placement_changed {
            self.machine.weight = weight;
            self.machine.max_agents = values.max_agents;
            self.machine.ask = values.market_ask;
            self.publish_summary();
        }

        let retention =
            Retention { age: values.event_age, bytes: u64::from(values.event_mib) << 20 };
        if self.events.retention() != retention {
            self.events.on_retention(now, retention);
        }

        let is_renamed = self.settings.cluster_name != values.cluster_name;
        self.settings = values;
        if is_renamed {
            self.update_pairing(now);
        }
    }

    /// Returns the name of the cluster: the setting, or else the name from its founding.
    pub(super) fn cluster_name(&self) -> String {
        let name = &self.settings.cluster_name;
        if name.is_empty() {
            self.profile.cluster_name.clone()
        } else {
            name.clone()
        }
    }
}
