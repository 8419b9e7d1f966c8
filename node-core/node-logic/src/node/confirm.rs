//! Verification of assertions about agents in requests to the Raft group.
//!
//! A request may rely on a fact that the Raft state does not contain, such as "this agent is mine".
//! Agents are described in the gossip state, so the Raft layer asks the node to check such facts.

use covey_cluster_logic::cluster_state::Assertion;

use crate::{node::Node, supervision::desired_state};

impl Node {
    /// Returns `true` if the data of this node supports the assertion.
    #[must_use]
    pub fn confirms(&self, assertion: &Assertion) -> bool {
        match assertion {
            Assertion::Owned { agent, owner } => desired_state(&self.gossip, agent)
                .is_some_and(|desired| desired.intent.owner == *owner),
        }
    }
}
