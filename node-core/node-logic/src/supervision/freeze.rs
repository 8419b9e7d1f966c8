//! Freeze of placement by a user: running agents stay on their nodes.
//!
//! A frozen agent restarts only on the node that held the agent when placement was frozen, also
//! after a restart of that node, and waits while the node is away. Agents that a user started,
//! restarted or moved since are placed as usual, and so are agents that ran on no node.

use std::collections::BTreeSet;

use covey_types::{
    hlc::Stamp,
    ids::{Name, NodeId},
};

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
    let value = gossip.shared().get(&SharedKey::Freeze)?;
    if let SharedValue::Freeze(freeze) = value { Some((stamp, &**freeze)) } else { None }
}

impl Supervision {
    /// Returns a freeze of all agents on present nodes.
    pub(crate) fn freeze(&self, view: LocalView<'_>) -> Freeze {
        let held_by = |node: NodeId| {
            let names = view.gossip.agents_of(node).map(|(name, _)| name.clone());
            let is_held =
                |name: &Name| self.holder(name, view).is_some_and(|(holder, _)| holder == node);
            names.filter(is_held).collect::<BTreeSet<Name>>()
        };
        Freeze { agents: view.roster.iter().map(|(node, _)| (node, held_by(node))).collect() }
    }
}

impl DecisionInputs<'_> {
    /// Returns the target of an agent that a freeze keeps on its node; `None` for other agents.
    pub(super) fn frozen_target(&self, desired: &DesiredState<'_>) -> Option<TargetChoice> {
        let gossip = self.view.gossip;
        let (freeze_stamp, freeze) = freeze_of(gossip)?;
        let is_newer = |name: &Name| intent_stamp(gossip, name) > Some(freeze_stamp);
        // A replica follows the intent of the replicated agent, unless a user gave it a separate one.
        if is_newer(&desired.name) || is_newer(&desired.spec.name) {
            return None;
        }
        let (node, _) = freeze.agents.iter().find(|(_, agents)| agents.contains(&desired.name))?;
        let is_eligible = self
            .candidate(*node)
            .is_some_and(|candidate| exclusions_of(self.view, desired, candidate).is_empty());
        Some(if is_eligible {
            TargetChoice::Node(*node)
        } else {
            TargetChoice::Nowhere(HoldReason::Frozen(*node))
        })
    }
}
