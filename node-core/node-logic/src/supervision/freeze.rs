//! Freeze of placement by a user: running agents stay on their nodes.
//!
//! The freeze records which node hosts each agent. From then on, the agent may only start on that
//! node, and waits for it if it goes offline. Agents that a user has started, restarted or moved
//! since the freeze are placed as usual, and so are agents that had no node at the time.

use std::collections::{BTreeMap, BTreeSet};

use covey_types::hlc::Stamp;

use crate::{
    gossip::GossipState,
    records::{Freeze, SharedKey, SharedValue},
    supervision::{
        DecisionInputs, DesiredState, HoldReason, LocalView, Supervision, TargetChoice,
        desired::intent_stamp, exclusions_of,
    },
};

/// Returns the freeze of placement with its time and author; `None` if placement is not frozen.
pub(crate) fn freeze_of(gossip: &GossipState) -> Option<(Stamp, &Freeze)> {
    let stamp = gossip.shared().stamp(&SharedKey::Freeze)?;
    match gossip.shared().get(&SharedKey::Freeze)? {
        SharedValue::Freeze(freeze) => Some((stamp, &**freeze)),
        _ => None,
    }
}

impl Supervision {
    /// Records which agents each online node hosts right now.
    pub(crate) fn freeze(&self, view: LocalView<'_>) -> Freeze {
        let mut agents = BTreeMap::new();
        for (node, _) in view.roster.iter() {
            let mut held = BTreeSet::new();
            for (name, _) in view.gossip.agents_of(node) {
                if self.host_of(name, view).is_some_and(|(host, _)| host == node) {
                    held.insert(name.clone());
                }
            }
            agents.insert(node, held);
        }

        Freeze { agents }
    }
}

impl DecisionInputs<'_> {
    /// Returns the target of an agent that a freeze keeps on its node; `None` for other agents.
    pub(super) fn frozen_target(&self, desired: &DesiredState<'_>) -> Option<TargetChoice> {
        let gossip = self.view.gossip;
        let (freeze_stamp, freeze) = freeze_of(gossip)?;

        // A command after the freeze releases the agent. For a replica, the command may have gone
        // to its own intent or to the intent of the replicated agent.
        let own_stamp = intent_stamp(gossip, &desired.name);
        let common_stamp = intent_stamp(gossip, &desired.spec.name);
        if own_stamp > Some(freeze_stamp) || common_stamp > Some(freeze_stamp) {
            return None;
        }

        let (node, _) = freeze
            .agents
            .iter()
            .find(|(_, agents)| agents.contains(&desired.name))?;
        let is_eligible = self
            .candidate(*node)
            .is_some_and(|candidate| exclusions_of(self.view, desired, candidate).is_empty());
        if !is_eligible {
            return Some(TargetChoice::Nowhere(HoldReason::Frozen(*node)));
        }

        Some(TargetChoice::Node(*node))
    }
}
