//! Input for migration decisions.
//!
//! Migration moves agents, but leaves the choice of their nodes to the placement rules of
//! `supervision`. The methods here are shortcuts to those rules. Some agents are placed by a
//! *steward*, one member that decides for all, instead of by each node for itself.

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
        let desired = inputs.desired_state(name)?;

        // The move starts here, so this node needs an answer even if it is not the steward.
        let as_steward = true;
        match inputs.choose_capable(&desired, as_steward) {
            TargetChoice::Node(node) => Some(node),
            TargetChoice::Assign(nodes) => nodes.first().copied(),
            TargetChoice::Nowhere(_) => None,
        }
    }

    /// Returns the node that would take an agent if it had to leave the node `from`.
    pub(crate) fn successor(self, name: &Name, from: NodeId) -> Option<NodeId> {
        let mut candidates = self.candidates();
        candidates.retain(|candidate| candidate.node != from);
        self.choose(name, &candidates)
    }

    /// Returns the node that placement prefers for an agent; `None` if a steward places the agent.
    pub(super) fn best_node(
        self,
        name: &Name,
        candidates: &[PlacementCandidate<'_>],
    ) -> Option<NodeId> {
        let inputs = self.supervision.decision_inputs(self.view, candidates);
        let desired = inputs.desired_state(name)?;
        if inputs.needs_steward(desired.spec, name) {
            return None;
        }

        self.choose(name, candidates)
    }

    /// Returns the node among `candidates` to which a replica on this node should move, because
    /// fewer replicas of the same agent run there.
    pub(super) fn less_crowded(
        self,
        name: &Name,
        candidates: &[PlacementCandidate<'_>],
    ) -> Option<NodeId> {
        let inputs = self.supervision.decision_inputs(self.view, candidates);
        let desired = inputs.desired_state(name)?;
        let (node, status) = inputs.host_of(name)?;

        let runs_here = node == inputs.me && status.phase == AgentPhase::Running;
        if !runs_here || obstacle(&desired).is_some() {
            return None;
        }

        inputs.less_crowded(&desired)
    }
}
