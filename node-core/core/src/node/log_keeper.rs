//! Choice of the member that stores the copy of an agent's log.

use covey_types::ids::{Name, NodeId};

use crate::{
    node::Node,
    records::PeerState,
    supervision::{desired_state, placement},
};

impl Node {
    /// Returns the other member that stores the copy of an agent's log; `None` if the agent is
    /// unknown, or its owner trusts no live member.
    #[must_use]
    pub fn log_keeper(&self, agent: &Name) -> Option<NodeId> {
        let desired = desired_state(&self.gossip, agent)?;
        let keepers = self.roster.iter().filter(|(node, role)| {
            *node != self.me
                && self.membership.state(*node) == PeerState::Alive
                && placement::is_keeper(desired.spec, &desired.intent, *node, Some(*role))
        });
        placement::steward(agent.as_str(), keepers.map(|(node, _)| node))
    }
}
