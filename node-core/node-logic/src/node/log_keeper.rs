//! Members that store the copy of an agent's log, and those that may read the log.

use covey_types::{
    audience::Audience,
    certificate::Role,
    ids::{Name, NodeId},
};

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

    /// Returns `true` if a member may read the log of an agent. Once the owner has named keepers, or
    /// the agent is gone, workers and observers may only as such keepers.
    #[must_use]
    pub fn may_read_log(&self, agent: &Name, member: NodeId) -> bool {
        let role = self.roster.role(member);
        role >= Some(Role::Operator)
            || desired_state(&self.gossip, agent).is_some_and(|desired| {
                role.is_some() && desired.spec.placement.keepers == Audience::Operators
                    || placement::is_keeper(desired.spec, &desired.intent, member, role)
            })
    }
}
