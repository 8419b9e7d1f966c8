//! Route for messages to a name.
//!
//! The node tells the shell where each agent runs, so that calls need not pass through the state
//! machine. A *spare* is a second instance of a service, which answers while the node of the first
//! instance is silent.

use std::collections::{BTreeMap, BTreeSet};

use covey_types::ids::{Epoch, Name, NodeId};
use serde::{Deserialize, Serialize};

/// Route for messages to a name. A message carries the epoch, and a node with a different instance
/// of the agent rejects the message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Route {
    pub node: NodeId,
    /// Epoch of the agent instance.
    pub epoch: Epoch,
    /// Fencing token, if consensus granted the name. An agent's own name never has one.
    pub token: Option<u64>,
}

/// Ways around members that have fallen silent.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Detours {
    /// Members whose heartbeats are overdue, but that have not been declared down.
    pub overdue: BTreeSet<NodeId>,
    /// Members that have been declared down, so that no request waits for their responses.
    pub down: BTreeSet<NodeId>,
    /// Members that are down, asleep or have left, so that no query or tunnel waits for them.
    pub gone: BTreeSet<NodeId>,
    /// Routes to the spares of services, on members that are not overdue.
    pub spares: BTreeMap<Name, Route>,
}

impl Detours {
    /// Returns the route for requests to the service `name`. That is its `primary` route, unless
    /// that is missing or leads to an overdue member; then the spare is used.
    #[must_use]
    pub fn route(&self, name: &Name, primary: Option<Route>) -> Option<Route> {
        if let Some(route) = primary
            && !self.overdue.contains(&route.node)
        {
            return Some(route);
        }

        // Without a spare, an overdue member is still the best chance.
        self.spares.get(name).copied().or(primary)
    }
}
