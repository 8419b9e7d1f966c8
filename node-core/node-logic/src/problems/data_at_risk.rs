//! Operations that check for data at risk before they run, and the data that they would lose or
//! make unreachable.

use covey_types::ids::{Name, NodeId};

/// Operation that may lose or strand data.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Operation {
    /// Move of an agent to another node.
    Move(Name),
    /// Pinning of an agent to the given node, which may leave files behind on its previous node.
    Pin(Name, NodeId),
    /// Removal of an agent.
    Remove(Name),
    /// Drain or removal of a member, whose disk may be wiped next.
    Retire(NodeId),
    /// Departure of this node from its cluster.
    Leave,
    /// Stop of this node.
    Stop,
}

/// Data of an agent that an operation would lose or strand.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DataAtStake {
    pub agent: Name,
    /// Sentence that names the data and the cause, without a full stop.
    pub text: String,
    /// `false` if a replication in progress may remove the risk.
    pub is_lasting: bool,
}
