//! Stacks that stay on their computer because another stack there uses their network.
//!
//! Suppose that stack A creates a container network and stack B joins it. Neither can move to
//! another computer alone. B's compose file names the external network, so B is pinned anyway. But
//! nothing in A's file shows the tie, so we have to compare the two specifications.

use covey_types::{agent::AgentSpec, ids::NodeId};

use crate::{
    gossip::GossipState,
    supervision::{agent_specs, desired_state, placement::Exclusion},
};

/// Returns why a stack must not move to `node` from its home, the computer where it was set up.
pub(super) fn exclusion(gossip: &GossipState, spec: &AgentSpec, node: NodeId) -> Option<Exclusion> {
    let project = spec.compose_project()?;
    let home = project.home?;
    if home == node || spec.is_pinned() {
        return None;
    }

    for other in agent_specs(gossip).filter(|other| other.name != spec.name) {
        let Some(other_project) = other.compose_project() else {
            continue;
        };
        let Some(shared_part) = project.shared_with(other_project) else {
            continue;
        };
        let Some(desired) = desired_state(gossip, &other.name) else {
            continue;
        };

        let other_node = if other.is_pinned() {
            desired.intent.pin
        } else {
            other_project.home
        };
        if desired.intent.run && other_node == Some(home) {
            return Some(Exclusion::SharedWith(other.name.clone(), shared_part));
        }
    }

    None
}
