//! Table of the instances on this node, sharded by name to avoid a global lock.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

use covey_types::{Epoch, Name, agent::Port};
use parking_lot::RwLock;

use super::agent::RunningAgent;
use crate::sharded::{NameMap, Sharded};

#[derive(Debug, Default)]
pub(crate) struct InstanceTable(Sharded<InstanceShard>);

#[derive(Debug, Default)]
struct InstanceShard {
    instances: RwLock<NameMap<Vec<Arc<RunningAgent>>>>,
    /// Number of completed calls.
    handled: AtomicU64,
}

/// Result of a lookup.
#[derive(Debug)]
pub(crate) enum InstanceLookup {
    /// Requested instance.
    Found(Arc<RunningAgent>),
    /// The agent has instances on this node, but none with the requested epoch.
    OtherEpoch,
    /// No instance of the agent.
    Missing,
}

impl InstanceTable {
    pub(crate) fn find(&self, name: &Name, epoch: Epoch) -> InstanceLookup {
        let instances = self.0.shard_for(name).instances.read();
        let Some(instances) = instances.get(name) else { return InstanceLookup::Missing };
        instances
            .iter()
            .find(|agent| agent.instance.epoch == epoch)
            .map_or(InstanceLookup::OtherEpoch, |agent| InstanceLookup::Found(Arc::clone(agent)))
    }

    /// Adds an instance. Fails with the highest known epoch if the table already has an instance of
    /// the agent with the same or a higher epoch.
    pub(crate) fn add(&self, agent: Arc<RunningAgent>) -> Result<(), Epoch> {
        let instance = &agent.instance;
        let mut instances = self.0.shard_for(&instance.name).instances.write();
        let instances = instances.entry(instance.name.clone()).or_default();
        match instances.iter().map(|other| other.instance.epoch).max() {
            Some(latest) if latest >= instance.epoch => Err(latest),
            Some(_) | None => {
                instances.push(agent);
                Ok(())
            }
        }
    }

    pub(crate) fn remove(&self, name: &Name, epoch: Epoch) {
        let mut shard = self.0.shard_for(name).instances.write();
        if let Some(instances) = shard.get_mut(name) {
            instances.retain(|agent| agent.instance.epoch != epoch);
            if instances.is_empty() {
                shard.remove(name);
            }
        }
    }

    /// Returns the latest instance of an agent.
    pub(crate) fn latest(&self, name: &Name) -> Option<Arc<RunningAgent>> {
        let shard = self.0.shard_for(name).instances.read();
        shard.get(name)?.iter().max_by_key(|agent| agent.instance.epoch).map(Arc::clone)
    }

    pub(crate) fn all(&self) -> Vec<Arc<RunningAgent>> {
        let instances_of = |shard: &InstanceShard| -> Vec<_> {
            let instances = shard.instances.read();
            instances.values().flatten().map(Arc::clone).collect()
        };
        self.0.iter().flat_map(instances_of).collect()
    }

    /// Waits until the stopping instances that use any of the fixed port numbers in `ports` have
    /// ended.
    pub(crate) async fn ports_released(&self, ports: &[Port]) {
        if ports.iter().all(|port| port.number.is_none()) {
            return;
        }
        for agent in self.all() {
            let instance = &agent.instance;
            let numbers = instance.ports().iter().map(|port| Some(port.local.number));
            let mut conflicts =
                numbers.filter(|number| ports.iter().any(|port| port.number == *number));
            if instance.is_stopping() && conflicts.next().is_some() {
                instance.ended().await;
            }
        }
    }

    /// Counts a completed call.
    pub(crate) fn count(&self, name: &Name) {
        self.0.shard_for(name).handled.fetch_add(1, Ordering::Relaxed);
    }

    /// Returns the total number of completed calls.
    pub(crate) fn handled(&self) -> u64 {
        self.0.iter().map(|shard| shard.handled.load(Ordering::Relaxed)).sum()
    }
}
