//! Table of the instances on this node, sharded by name to avoid a global lock.
//!
//! Every call looks up its instance here. An agent may have several instances at a time, for
//! example while the previous instance is still stopping; their epochs tell them apart.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

use covey_types::{Epoch, Name, agent::Port};
use parking_lot::RwLock;

use super::agent::RunningAgent;
use crate::sharded::{NameMap, Sharded};

/// Instances on this node, by the names of their agents.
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
        let shard = self.0.shard_for(name).instances.read();
        let Some(instances) = shard.get(name) else {
            return InstanceLookup::Missing;
        };

        match instances.iter().find(|agent| agent.instance.epoch == epoch) {
            Some(agent) => InstanceLookup::Found(Arc::clone(agent)),
            None => InstanceLookup::OtherEpoch,
        }
    }

    /// Adds an instance. Fails with the highest known epoch if the table already has an instance of
    /// the agent with the same or a higher epoch.
    pub(crate) fn add(&self, agent: Arc<RunningAgent>) -> Result<(), Epoch> {
        let instance = &agent.instance;
        let mut shard = self.0.shard_for(&instance.name).instances.write();
        let instances = shard.entry(instance.name.clone()).or_default();

        if let Some(latest) = instances.iter().map(|other| other.instance.epoch).max()
            && latest >= instance.epoch
        {
            return Err(latest);
        }

        instances.push(agent);
        Ok(())
    }

    pub(crate) fn remove(&self, name: &Name, epoch: Epoch) {
        let mut shard = self.0.shard_for(name).instances.write();
        let Some(instances) = shard.get_mut(name) else { return };

        instances.retain(|agent| agent.instance.epoch != epoch);
        if instances.is_empty() {
            shard.remove(name);
        }
    }

    /// Returns the latest instance of an agent.
    pub(crate) fn latest(&self, name: &Name) -> Option<Arc<RunningAgent>> {
        let shard = self.0.shard_for(name).instances.read();
        shard
            .get(name)?
            .iter()
            .max_by_key(|agent| agent.instance.epoch)
            .map(Arc::clone)
    }

    pub(crate) fn all(&self) -> Vec<Arc<RunningAgent>> {
        let mut agents = Vec::new();
        for shard in self.0.iter() {
            let instances = shard.instances.read();
            agents.extend(instances.values().flatten().map(Arc::clone));
        }
        agents
    }

    /// Waits until no stopping instance occupies one of the fixed port numbers in `ports`, so that
    /// a new instance can bind them.
    pub(crate) async fn ports_released(&self, ports: &[Port]) {
        let fixed_numbers: Vec<u16> = ports.iter().filter_map(|port| port.number).collect();
        if fixed_numbers.is_empty() {
            return;
        }

        for agent in self.all() {
            let instance = &agent.instance;
            let has_conflict = instance
                .ports()
                .iter()
                .any(|port| fixed_numbers.contains(&port.local.number));
            if has_conflict && instance.is_stopping() {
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
