//! Stacks that stay on their computer because another stack there uses their network.
//!
//! A stack that joins an external network is pinned by its own compose file. The file of the stack
//! that creates the network does not show this tie, so the two specifications have to be compared.

use covey_types::{agent::AgentSpec, ids::NodeId};

use crate::{
    gossip::GossipState,
    supervision::{agent_specs, desired_state, placement::Exclusion},
};

/// Returns the reason why a stack must not leave its home computer for `node`.
pub(super) fn exclusion(gossip: &GossipState, spec: &AgentSpec, node: NodeId) -> Option<Exclusion> {
    let project = spec.compose_project()?;
    let home = project.home?;
    if home == node || spec.is_pinned() {
        return None;
    }

    for other in agent_specs(gossip).filter(|other| other.name != spec.name) {
        let Some(other_project) = other.compose_project() else { continue };
        let Some(shared_part) = project.shared_with(other_project) else { continue };
        let Some(desired) = desired_state(gossip, &other.name) else { continue };

        let other_node = if other.is_pinned() { desired.intent.pin } else { other_project.home };
        if desired.intent.run && other_node == Some(home) {
            return Some(Exclusion::SharedWith(other.name.clone(), shared_part));
        }
    }

    None
}
