//! Members that store the copy of an agent's log, and those that may read the log.
//!
//! The log of an agent is stored on its node, with a copy on one other member. A *keeper* is a
//! member that the agent's owner trusts with its data and its log.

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

        // Choose by rendezvous hashing, so that the same keepers always give the same choice.
        placement::steward(agent.as_str(), keepers.map(|(node, _)| node))
    }

    /// Returns `true` if a member may read the log of an agent.
    ///
    /// A program may print whatever it was started with, so its log is no less private than that.
    /// Admins always may read it, and so may the keepers that the owner has named. Without such a
    /// list, the workers may that can run the agent.
    #[must_use]
    pub fn may_read_log(&self, agent: &Name, member: NodeId) -> bool {
        let role = self.roster.role(member);
        if role == Some(Role::Admin) {
            return true;
        }
        let Some(desired) = desired_state(&self.gossip, agent) else {
            return false;
        };

        let may_run = self.may_read_spec(desired.spec, member);
        let has_default_keepers = desired.spec.placement.keepers == Audience::Admins;
        (may_run && has_default_keepers)
            || placement::is_keeper(desired.spec, &desired.intent, member, role)
    }
}
