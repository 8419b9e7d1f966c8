//! Circuit breaker and bulkhead for each agent that this node calls.

use std::sync::Arc;

use covey_cluster_logic::call_limits::{Breaker, Bulkhead, BulkheadRule};
use covey_runner::sharded::{NameMap, Sharded};
use covey_types::{Instant, Name, NodeId};
use parking_lot::{Mutex, MutexGuard, RwLock};
use tokio::sync::oneshot;

/// Guards of one agent.
#[derive(Debug)]
pub(super) struct Gate {
    pub(super) breaker: Breaker,
    pub(super) bulkhead: Bulkhead<oneshot::Sender<()>>,
    /// Node of the agent before its route last changed.
    pub(super) node: Option<NodeId>,
    /// Calls rejected by the circuit breaker.
    pub(super) rejected_by_breaker: u64,
    /// Calls rejected by the bulkhead.
    pub(super) rejected_by_bulkhead: u64,
}

/// Guards of one agent, shared by its calls.
#[derive(Clone, Debug)]
pub(super) struct SharedGate(Arc<Mutex<Gate>>);

/// Guards of all agents.
#[derive(Debug)]
pub(super) struct Gates {
    pub(super) me: NodeId,
    shards: Sharded<RwLock<NameMap<SharedGate>>>,
}

/// Entries per shard before idle ones are removed. An entry takes some kilobytes; all shards
/// together hold as many agents as a node is designed for.
const SHARD_CAPACITY: usize = 1_024;

impl SharedGate {
    pub(super) fn lock(&self) -> MutexGuard<'_, Gate> {
        self.0.lock()
    }

    fn is_idle(&self, now: Instant) -> bool {
        let is_unused = Arc::strong_count(&self.0) == 1;
        let gate = self.lock();
        is_unused && gate.breaker.is_idle(now) && gate.bulkhead.counts() == (0, 0)
    }
}

impl Gate {
    /// Admits queued calls while the bulkhead has free slots.
    pub(super) fn advance(&mut self, rule: &BulkheadRule) {
        while let Some(waiter) = self.bulkhead.advance(rule) {
            // The send fails if the caller has given up. That caller then finds that its ticket is
            // no longer queued, and releases the slot itself.
            let _gone = waiter.send(()).is_err();
        }
    }
}

impl Gates {
    pub(super) fn new(me: NodeId) -> Self {
        Self { me, shards: Sharded::default() }
    }

    /// Returns the guards of `name`, if present.
    pub(super) fn get(&self, name: &Name) -> Option<SharedGate> {
        self.shards.shard_for(name).read().get(name).cloned()
    }

    /// Returns the guards of `name`; creates them if absent.
    pub(super) fn open(&self, name: &Name, now: Instant) -> SharedGate {
        if let Some(gate) = self.get(name) {
            return gate;
        }
        let gate = || {
            SharedGate(Arc::new(Mutex::new(Gate {
                breaker: Breaker::new(self.me),
                bulkhead: Bulkhead::default(),
                node: None,
                rejected_by_breaker: 0,
                rejected_by_bulkhead: 0,
            })))
        };
        let mut shard = self.shards.shard_for(name).write();
        if shard.len() >= SHARD_CAPACITY {
            shard.retain(|_, gate| !gate.is_idle(now));
        }
        shard.entry(name.clone()).or_insert_with(gate).clone()
    }

    /// Returns `true` if a report of another node may create an entry for `name`. The limit keeps
    /// reports about agents that this node never calls from growing the table without bound.
    pub(super) fn has_room(&self, name: &Name) -> bool {
        let shard = self.shards.shard_for(name).read();
        shard.len() < SHARD_CAPACITY || shard.contains_key(name)
    }

    /// Returns the guards of all agents, sorted by name.
    pub(super) fn all(&self) -> Vec<(Name, SharedGate)> {
        let mut gates: Vec<_> = self
            .shards
            .iter()
            .flat_map(|shard| {
                let shard = shard.read();
                shard.iter().map(|(name, gate)| (name.clone(), gate.clone())).collect::<Vec<_>>()
            })
            .collect();
        gates.sort_by(|(a, _), (b, _)| a.cmp(b));
        gates
    }
}
