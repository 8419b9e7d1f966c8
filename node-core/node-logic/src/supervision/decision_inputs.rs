//! Inputs of a decision about an agent, constant during the decision.
//!
//! `DecisionInputs` borrows everything that a decision may depend on. The rules of supervision are
//! methods of this type in the neighbouring files; this file has the lookups that they share. The
//! steward is the one member that assigns nodes to the agents of a namespace.

use covey_types::{
    agent::{AgentPhase, AgentStatus},
    ids::{Epoch, Name, NodeId},
    limits::SHUTDOWN_GRACE,
};

use crate::{
    records::{PeerState, SharedKey, SharedValue},
    supervision::{
        DesiredState, LocalView, agent_leases::AgentLeases, desired_state,
        majority::PartitionTracker, placement::PlacementCandidate, relations::Relations,
        reporting_nodes::ReportingNodes, steward::PendingAssignments, stored_agent,
    },
};

/// Inputs of a decision about an agent.
#[derive(Clone, Copy, Debug)]
pub struct DecisionInputs<'a> {
    pub me: NodeId,
    /// Replicated state, members and their liveness.
    pub view: LocalView<'a>,
    /// Every member as a candidate.
    pub candidates: &'a [PlacementCandidate<'a>],
    /// Hosting nodes of agents.
    pub reporters: &'a ReportingNodes,
    /// Relations between agents.
    pub relations: &'a Relations,
    /// Times at which members became unreachable.
    pub partition: &'a PartitionTracker,
    /// Recent assignments by this node as steward.
    pub assignments: &'a PendingAssignments,
    /// Leases granted to this node.
    pub agent_leases: &'a AgentLeases,
}

impl<'a> DecisionInputs<'a> {
    /// Returns the desired state under `name`.
    #[must_use]
    pub fn desired_state(&self, name: &Name) -> Option<DesiredState<'a>> {
        desired_state(self.view.gossip, name)
    }

    /// Returns the online node that hosts `name`, and the status that it reports.
    #[must_use]
    pub fn host_of(&self, name: &Name) -> Option<(NodeId, &'a AgentStatus)> {
        self.reporters.host_of(name, self.view)
    }

    /// Returns `true` if an agent may run on a node that has not reported it yet.
    ///
    /// This happens right after a move, until the new host's records arrive. It also happens while
    /// the old host shuts down, because its last records, which name the new host, may still be on
    /// their way.
    #[must_use]
    pub fn is_elsewhere(&self, name: &Name) -> bool {
        if self.reporters.is_moving(name, self.view) {
            return true;
        }

        self.reporters
            .all(name, self.view.gossip)
            .any(|(node, status)| status.phase.is_active() && self.has_left_recently(node))
    }

    /// Whether `node` left gracefully, so recently that it may still be shutting down.
    fn has_left_recently(&self, node: NodeId) -> bool {
        if self.view.membership.state(node) != PeerState::Left {
            return false;
        }

        let Some(left_at) = self.partition.lost_since(node) else {
            return false;
        };
        self.view.now.at.since(left_at) < SHUTDOWN_GRACE
    }

    /// Returns the names of the instances behind `name`: the name itself, or its replicas.
    #[must_use]
    pub fn instances(&self, name: &Name) -> Vec<Name> {
        match stored_agent(self.view.gossip, name) {
            Some((spec, _)) => spec.instances().collect(),
            None => vec![name.clone()],
        }
    }

    /// Returns the nodes and epochs of the instances behind `name` that accept messages.
    pub fn running(&self, name: &Name) -> impl Iterator<Item = (NodeId, Epoch)> {
        self.instances(name)
            .into_iter()
            .filter_map(|instance| self.host_of(&instance))
            .filter(|(_, status)| {
                matches!(status.phase, AgentPhase::Running | AgentPhase::Migrating)
            })
            .map(|(node, status)| (node, status.epoch))
    }

    /// Returns the host of an agent, or the node that is about to start it.
    #[must_use]
    pub fn location(&self, name: &Name) -> Option<NodeId> {
        if let Some((node, _)) = self.host_of(name) {
            return Some(node);
        }

        let desired = self.desired_state(name)?;
        if !desired.intent.run {
            return None;
        }

        self.assignments.assigned(name).or_else(|| self.assignment(&desired))
    }

    /// Returns the node that the steward assigned for the current intent.
    #[must_use]
    pub fn assignment(&self, desired: &DesiredState<'_>) -> Option<NodeId> {
        let key = SharedKey::Assignment(desired.name.clone());
        let value = self.view.gossip.shared().get(&key)?;
        if let SharedValue::Assignment(assignment) = value
            && assignment.serial == desired.intent.serial
        {
            Some(assignment.node)
        } else {
            None
        }
    }

    /// Returns a member as a candidate.
    #[must_use]
    pub fn candidate(&self, node: NodeId) -> Option<&'a PlacementCandidate<'a>> {
        self.candidates.iter().find(|candidate| candidate.node == node)
    }
}
