//! Input for migration decisions.

use covey_types::{
    agent::AgentPhase,
    ids::{Name, NodeId},
};

use crate::{
    migration::plan::obstacle,
    supervision::{LocalView, Supervision, TargetChoice, placement::PlacementCandidate},
};

/// Input for migration decisions.
#[derive(Clone, Copy, Debug)]
pub struct MigrationContext<'a> {
    /// Replicated records, members and their liveness.
    pub view: LocalView<'a>,
    /// Agents per node, and placement.
    pub supervision: &'a Supervision,
}

impl<'a> MigrationContext<'a> {
    /// Returns every member as a placement candidate.
    pub(super) fn candidates(self) -> Vec<PlacementCandidate<'a>> {
        self.supervision.candidates(self.view)
    }

    /// Returns the node among `candidates` on which the agent should run.
    pub(super) fn choose(
        self,
        name: &Name,
        candidates: &[PlacementCandidate<'_>],
    ) -> Option<NodeId> {
        let inputs = self.supervision.decision_inputs(self.view, candidates);
        match inputs.choose_capable(&inputs.desired_state(name)?, true) {
            TargetChoice::Node(node) => Some(node),
            TargetChoice::Assign(nodes) => nodes.first().copied(),
            TargetChoice::Nowhere(_) => None,
        }
    }

    /// Returns the node that would get an agent from `from` in an evacuation.
    pub(crate) fn successor(self, name: &Name, from: NodeId) -> Option<NodeId> {
        let other_candidates: Vec<_> =
            self.candidates().into_iter().filter(|candidate| candidate.node != from).collect();
        self.choose(name, &other_candidates)
    }

    /// Returns the node that placement prefers for an agent; `None` if a steward places the agent.
    pub(super) fn best_node(
        self,
        name: &Name,
        candidates: &[PlacementCandidate<'_>],
    ) -> Option<NodeId> {
        let inputs = self.supervision.decision_inputs(self.view, candidates);
        let desired = inputs.desired_state(name)?;
        let is_placed_locally = !inputs.needs_steward(desired.spec, name);
        is_placed_locally.then(|| self.choose(name, candidates)).flatten()
    }

    /// Returns the node among `candidates` to which a replica on this node should move, because fewer
    /// replicas of the same agent run there.
    pub(super) fn less_crowded(
        self,
        name: &Name,
        candidates: &[PlacementCandidate<'_>],
    ) -> Option<NodeId> {
        let inputs = self.supervision.decision_inputs(self.view, candidates);
        let desired = inputs.desired_state(name)?;
        let (node, status) = inputs.holder(name)?;
        let is_movable = node == inputs.me
            && status.phase == AgentPhase::Running
            && obstacle(&desired).is_none();
        is_movable.then(|| inputs.less_crowded(&desired)).flatten()
    }
}
