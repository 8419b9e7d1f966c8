//! Routing table, read by callers on all threads and written by the driver.

use std::collections::BTreeMap;

use covey_core::outbox::Route;
use covey_host::sharded::{NameMap, Sharded};
use covey_types::{
    Name,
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
}

/// Names and routes of the replicas of a service, by their numbers.
type ReplicaRoutes = BTreeMap<u32, (Name, Route)>;

impl Routes {
    /// Returns the route to `name`.
    #[must_use]
    pub fn get(&self, name: &Name) -> Option<Route> {
        self.agents.shard_for(name).read().get(name).copied()
    }

    /// Returns the replicas of `service` that have a route, in the order of their numbers.
    pub(crate) fn replicas(&self, service: &Name) -> Vec<(Name, Route)> {
        let shard = self.services.shard_for(service).read();
        shard.get(service).map(|replicas| replicas.values().cloned().collect()).unwrap_or_default()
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
        let Some((service, number)) = base_of(name).zip(number_of(name)) else { return };
        if number > AgentSpec::MAX_REPLICAS {
            return;
        }
        let mut shard = self.services.shard_for(&service).write();
        if let Some(route) = route {
            shard.entry(service).or_default().insert(number, (name.clone(), route));
        } else if let Some(replicas) = shard.get_mut(&service) {
            replicas.remove(&number);
            if replicas.is_empty() {
                shard.remove(&service);
            }
        }
    }
}
