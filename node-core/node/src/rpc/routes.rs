//! Routing table, read by callers on all threads and written by the node's event loop.
//!
//! A route names the node and the epoch of an agent's running instance. The table also knows which
//! members are *overdue*, that is, late with their heartbeats but not yet down. Requests to a
//! service on such a member may go to its *spare*, a second instance on another member.

use std::collections::BTreeMap;

use covey_node_logic::outbox::{Detours, Route};
use covey_runner::sharded::{NameMap, Sharded};
use covey_types::{
    Name, NodeId,
    agent::{
        AgentSpec,
        replica::{base_of, number_of},
    },
};
use parking_lot::RwLock;

/// Routing table of agents, and of services with their replicas.
#[derive(Debug, Default)]
pub struct Routes {
    agents: Sharded<RwLock<NameMap<Route>>>,
    /// Services that have a route to at least one replica.
    services: Sharded<RwLock<NameMap<ReplicaRoutes>>>,
    /// Silent members, and the routes to spares.
    detours: RwLock<Detours>,
}

/// Names and routes of the replicas of a service, by their numbers.
type ReplicaRoutes = BTreeMap<u32, (Name, Route)>;

impl Routes {
    /// Returns the route to `name`.
    #[must_use]
    pub fn get(&self, name: &Name) -> Option<Route> {
        self.agents.shard_for(name).read().get(name).copied()
    }

    /// Returns the route that the gateway uses for the service `name`, which may lead to its spare.
    /// RPC calls use [`Self::get`] instead, and never go to a spare.
    pub(crate) fn serving(&self, name: &Name) -> Option<Route> {
        let regular_route = self.get(name);
        self.detours.read().route(name, regular_route)
    }

    /// Returns `true` if `route` leads to the instance or the spare of `name`.
    pub(crate) fn leads_to(&self, name: &Name, route: Route) -> bool {
        self.get(name) == Some(route) || self.detours.read().spares.get(name) == Some(&route)
    }

    /// Returns `true` if a member still counts as up, but is late with its heartbeats.
    pub fn is_overdue(&self, node: NodeId) -> bool {
        self.detours.read().overdue.contains(&node)
    }

    /// Returns `true` if a member has been declared down.
    pub(crate) fn is_down(&self, node: NodeId) -> bool {
        self.detours.read().down.contains(&node)
    }

    /// Returns `true` if `service` has an instance, a spare or a replica on a member that is not
    /// overdue.
    pub(crate) fn is_responsive(&self, service: &Name) -> bool {
        match self.serving(service) {
            Some(route) => !self.is_overdue(route.node),
            None => self
                .replicas(service)
                .iter()
                .any(|(_, route)| !self.is_overdue(route.node)),
        }
    }

    /// Replaces the silent members and the spares, and returns the previous ones.
    pub(crate) fn set_detours(&self, detours: Detours) -> Detours {
        std::mem::replace(&mut self.detours.write(), detours)
    }

    /// Returns the replicas of `service` that have a route, in the order of their numbers.
    pub(crate) fn replicas(&self, service: &Name) -> Vec<(Name, Route)> {
        let shard = self.services.shard_for(service).read();
        match shard.get(service) {
            Some(replicas) => replicas.values().cloned().collect(),
            None => Vec::new(),
        }
    }

    /// Sets or removes the route to `name`.
    pub(crate) fn set(&self, name: Name, route: Option<Route>) {
        self.set_replica(&name, route);

        let mut shard = self.agents.shard_for(&name).write();
        match route {
            Some(route) => shard.insert(name, route),
            None => shard.remove(&name),
        };
    }

    /// Sets or removes the route in the table of the service that `name` is a replica of. Does
    /// nothing if `name` is not the name of a replica.
    fn set_replica(&self, name: &Name, route: Option<Route>) {
        let (Some(service), Some(number)) = (base_of(name), number_of(name)) else {
            return;
        };
        if number > AgentSpec::MAX_REPLICAS {
            return;
        }

        let mut shard = self.services.shard_for(&service).write();
        if let Some(route) = route {
            shard
                .entry(service)
                .or_default()
                .insert(number, (name.clone(), route));
        } else if let Some(replicas) = shard.get_mut(&service) {
            replicas.remove(&number);
            if replicas.is_empty() {
                shard.remove(&service);
            }
        }
    }
}
