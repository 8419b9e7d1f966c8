//! Stacks that stay on their computer because another stack there uses their network.
//!
//! The stack that joins an external network is pinned by its own file. The file of the stack that
//! creates the network does not show the tie, so it follows from both specifications.

use covey_types::{agent::AgentSpec, ids::NodeId};

use crate::{
    gossip::GossipState,
    supervision::{agent_specs, desired_state, placement::Exclusion},
};

/// Returns the reason why a stack must not leave its home computer for `node`.
pub(super) fn exclusion(gossip: &GossipState, spec: &AgentSpec, node: NodeId) -> Option<Exclusion> {
    let project = spec.compose_project()?;
    let home = project.home.filter(|home| *home != node && !spec.is_pinned())?;

    agent_specs(gossip).filter(|other| other.name != spec.name).find_map(|other| {
        let other_project = other.compose_project()?;
        let part = project.shared_with(other_project)?;
        let intent = desired_state(gossip, &other.name)?.intent;
        let place = if other.is_pinned() { intent.pin } else { other_project.home };
        (intent.run && place == Some(home)).then(|| Exclusion::SharedWith(other.name.clone(), part))
    })
}
