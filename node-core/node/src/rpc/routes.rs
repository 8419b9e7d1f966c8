//! Routing table, read by callers on all threads and written by the driver.

use covey_core::outbox::Route;
use covey_host::sharded::{NameMap, Sharded};
use covey_types::Name;
use parking_lot::RwLock;

/// Routing table of agents.
#[derive(Debug, Default)]
pub struct Routes(Sharded<RwLock<NameMap<Route>>>);

impl Routes {
    /// Returns the route to `name`.
    #[must_use]
    pub fn get(&self, name: &Name) -> Option<Route> {
        self.0.of(name).read().get(name).copied()
    }

    /// Sets or removes the route to `name`.
    pub(crate) fn set(&self, name: Name, route: Option<Route>) {
        let mut shard = self.0.of(&name).write();
        match route {
            Some(route) => shard.insert(name, route),
            None => shard.remove(&name),
        };
    }
}
