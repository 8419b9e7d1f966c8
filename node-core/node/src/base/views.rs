//! Views of a node, which the event loop publishes.
//!
//! A view is a read-only copy of part of the node's state, in the form in which clients show it.

use std::sync::Arc;

use covey_node_logic::{
    node::{AgentView, NodeView, StatusView},
    pairing::PairingView,
};
use covey_types::NodeId;

/// All views of the node, taken together after one step of the event loop.
#[derive(Clone, Debug)]
pub struct Views {
    /// This node and its cluster.
    pub status: StatusView,
    /// Every member.
    pub nodes: Vec<NodeView>,
    /// All agents, sorted by name.
    pub agents: Vec<AgentView>,
    /// Pairing with other clusters.
    pub pairing: PairingView,
    /// The newest events of all nodes, oldest first, at most 500.
    pub events: Vec<Arc<covey_types::event::EventRecord>>,
    /// Agent messages between this node and the others.
    pub traffic: Vec<TrafficView>,
}

/// Agent messages between this node and another node in the last second.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TrafficView {
    /// Id of the other node.
    pub id: NodeId,
    /// Messages sent per second.
    pub sent_per_s: u32,
    /// Messages received per second.
    pub received_per_s: u32,
}
