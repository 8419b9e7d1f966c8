//! Circuit breaker and bulkhead for each agent that this node calls.
//!
//! The two together are the agent's *gate*, which is created at the first call. Every call looks up
//! its gate, so the table is sharded and each gate has a lock of its own.

use std::sync::Arc;

use covey_cluster_logic::call_limits::{Breaker, Bulkhead, BulkheadRule};
use covey_runner::sharded::{NameMap, Sharded};
use covey_types::{Instant, Name, NodeId};
use parking_lot::{Mutex, MutexGuard, RwLock};
use tokio::sync::oneshot;

/// The circuit breaker and the bulkhead (concurrency limit) for calls to one agent.
#[derive(Debug)]
pub(super) struct Gate {
    pub(super) breaker: Breaker,
    /// For each queued call, holds the sender that wakes the call when it gets a slot.
    pub(super) bulkhead: Bulkhead<oneshot::Sender<()>>,
    /// The node on which the agent ran before its last routing change; used to detect a move.
    pub(super) node: Option<NodeId>,
    /// Calls rejected by the circuit breaker.
    pub(super) rejected_by_breaker: u64,
    /// Calls rejected by the bulkhead.
    pub(super) rejected_by_bulkhead: u64,
}

/// An agent's gate, shared by all calls to that agent.
#[derive(Clone, Debug)]
pub(super) struct SharedGate(Arc<Mutex<Gate>>);

/// The gates of all agents, by name.
#[derive(Debug)]
pub(super) struct Gates {
    pub(super) me: NodeId,
    shards: Sharded<RwLock<NameMap<SharedGate>>>,
}

/// Entries per shard before idle ones are removed. An entry takes some kilobytes; all shards
/// together hold as many agents as a node is designed for.
const SHARD_CAPACITY: usize = 1_024;

impl SharedGate {
    fn new(me: NodeId) -> Self {
        let gate = Gate {
            breaker: Breaker::new(me),
            bulkhead: Bulkhead::default(),
            node: None,
            rejected_by_breaker: 0,
            rejected_by_bulkhead: 0,
        };
        Self(Arc::new(Mutex::new(gate)))
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, Gate> {
        self.0.lock()
    }

    /// Whether the gate can be removed: only the table refers to it, and it has no state to keep.
    fn is_idle(&self, now: Instant) -> bool {
        let is_unused = Arc::strong_count(&self.0) == 1;
        let gate = self.lock();
        is_unused && gate.is_idle(now)
    }
}

impl Gate {
    /// Whether the circuit breaker is idle, and no call is running or queued.
    pub(super) fn is_idle(&self, now: Instant) -> bool {
        let (running, queued) = self.bulkhead.counts();
        self.breaker.is_idle(now) && running == 0 && queued == 0
    }

    /// Admits queued calls while the bulkhead has free slots.
    pub(super) fn advance(&mut self, rule: &BulkheadRule) {
        while let Some(waiter) = self.bulkhead.advance(rule) {
            // The send fails if the caller has given up. That caller then finds that its ticket is
            // no longer queued, and releases the slot itself.
            let _ = waiter.send(());
        }
    }
}

impl Gates {
    pub(super) fn new(me: NodeId) -> Self {
        Self { me, shards: Sharded::default() }
    }

    /// Returns the gate of `name`, if it has one.
    pub(super) fn get(&self, name: &Name) -> Option<SharedGate> {
        self.shards.shard_for(name).read().get(name).cloned()
    }

    /// Returns the gate of `name`, and creates it if necessary. This does not "open" the breaker.
    pub(super) fn open(&self, name: &Name, now: Instant) -> SharedGate {
        if let Some(gate) = self.get(name) {
            return gate;
        }

        let mut shard = self.shards.shard_for(name).write();
        if shard.len() >= SHARD_CAPACITY {
            shard.retain(|_, gate| !gate.is_idle(now));
        }

        // Another call may have created the gate since the lookup above.
        shard
            .entry(name.clone())
            .or_insert_with(|| SharedGate::new(self.me))
            .clone()
    }

    /// Whether `name` has a gate, or its shard has room for one.
    ///
    /// Other nodes report their open breakers to us, even for agents that we never call. This check
    /// keeps those reports from growing the table without bound.
    pub(super) fn has_room(&self, name: &Name) -> bool {
        let shard = self.shards.shard_for(name).read();
        shard.len() < SHARD_CAPACITY || shard.contains_key(name)
    }

    /// Returns the gates of all agents, sorted by name.
    pub(super) fn all(&self) -> Vec<(Name, SharedGate)> {
        let mut gates: Vec<(Name, SharedGate)> = Vec::new();
        for shard in self.shards.iter() {
            gates.extend(shard.read().iter().map(|(name, gate)| (name.clone(), gate.clone())));
        }

        gates.sort_by(|(a, _), (b, _)| a.cmp(b));
        gates
    }
}
