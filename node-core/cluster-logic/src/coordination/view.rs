//! API views of the coordination primitives.
//!
//! These types are what the panel and the command line receive. They are separate from the
//! replicated state, because counters and variables exist in three *scopes*: `cluster` (through
//! Raft), `global` (through gossip) and `local` (on one node). All three share these views; the
//! `new` functions here build them for scope `cluster`.

use covey_types::{
    DurationExt as _,
    event::BarrierOutcome,
    ids::{Name, NodeId},
    lease::{LeaseHolder, LockKey},
    scope::ReplicationScope,
    time::Wall,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::coordination::{
    Barrier, Counter, LockState, MergeStrategy, Variable, VariableTerms, VariableWrite,
};

/// Held lock, election or semaphore.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct LockView {
    pub lock: LockKey,
    /// Maximum number of holders.
    pub permits: u32,
    /// Active leases, in the order of their grants.
    pub leases: Vec<LeaseView>,
    /// Queued waiters, first come, first served.
    pub queue: Vec<LeaseHolder>,
}

/// Lease of one holder.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct LeaseView {
    pub holder: LeaseHolder,
    /// Fencing token; for an election, the term.
    pub token: u64,
    /// Duration of the lease without renewal.
    pub lease_ms: u64,
}

/// State of a barrier.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct BarrierView {
    pub name: Name,
    /// Number of parties required to open.
    pub parties: u32,
    /// Current round; 0 while no party waits.
    pub round: u64,
    /// Waiting parties.
    pub arrived: Vec<LeaseHolder>,
    /// Outcome of the last round, if it is kept.
    pub last: Option<BarrierOutcome>,
}

/// State of a counter.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct CounterView {
    pub name: Name,
    pub scope: ReplicationScope,
    /// Current value in decimal, since it may exceed the range of a JavaScript number.
    pub value: String,
    /// Revision of the last change; in scope `global`, the number of known changes.
    pub version: u64,
}

/// State of a variable.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct VariableView {
    pub name: Name,
    pub scope: ReplicationScope,
    /// Current value; `None` while concurrent writes conflict.
    pub value: Option<String>,
    /// Revision of the last write; in scope `global`, the number of known writes.
    pub version: u64,
    /// Node whose user wrote the value; for a merged value, the last writer.
    pub by: NodeId,
    /// Value rule and permitted writers.
    pub terms: VariableTerms,
    /// Resolution of concurrent writes; `None` in scope `local`, which has none.
    pub strategy: Option<MergeStrategy>,
    /// Concurrent writes from which the value was merged, newest last; empty without a conflict.
    pub conflict: Vec<ConflictView>,
    /// Previous values, newest last, as far as they are kept.
    pub history: Vec<WrittenView>,
}

/// Write to a variable.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct WrittenView {
    pub value: String,
    /// Revision of the write.
    pub version: u64,
    /// Node whose user wrote the value.
    pub by: NodeId,
}

/// One of several concurrent writes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ConflictView {
    pub value: String,
    /// Node whose user wrote the value.
    pub by: NodeId,
    /// Time of the write, by the hybrid clock of that node.
    pub at: Wall,
}

/// Variable in a list, without its value.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct VariableRow {
    pub name: Name,
    pub scope: ReplicationScope,
    /// Size of the value, or of all concurrent values.
    pub bytes: u32,
    /// Revision of the last write; in scope `global`, the number of known writes.
    pub version: u64,
    /// Node whose user wrote the value.
    pub by: NodeId,
    /// Resolution of concurrent writes; `None` in scope `local`.
    pub strategy: Option<MergeStrategy>,
    /// Number of concurrent writes from which the value was merged; more than 1 is a conflict.
    pub writes: u32,
}

/// Write-once decision: a question, with the first answer that was proposed for it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct DecisionView {
    pub question: Name,
    /// Settled answer.
    pub value: String,
    /// Revision of the decision.
    pub version: u64,
    /// Node whose user proposed the answer.
    pub by: NodeId,
}

impl LockView {
    /// Creates the view of a lock.
    #[must_use]
    pub fn new(lock: &LockKey, lock_state: &LockState) -> Self {
        let leases = lock_state.leases.iter().map(|lease| LeaseView {
            holder: lease.holder.clone(),
            token: lease.token,
            lease_ms: lease.lease.saturating_millis(),
        });

        Self {
            lock: lock.clone(),
            permits: lock_state.permits,
            leases: leases.collect(),
            queue: lock_state.queue.iter().map(|waiter| waiter.holder.clone()).collect(),
        }
    }
}

impl BarrierView {
    /// Creates the view of a barrier.
    #[must_use]
    pub fn new(name: &Name, barrier: &Barrier) -> Self {
        Self {
            name: name.clone(),
            parties: barrier.parties,
            round: barrier.round,
            arrived: barrier.arrived.keys().cloned().collect(),
            last: barrier.ended.back().map(|(_, outcome)| outcome.clone()),
        }
    }
}

impl CounterView {
    /// Creates the view of a counter.
    #[must_use]
    pub fn new(name: &Name, counter: Counter) -> Self {
        Self {
            name: name.clone(),
            scope: ReplicationScope::Cluster,
            value: counter.value.to_string(),
            version: counter.version,
        }
    }
}

impl VariableRow {
    /// Creates the list row of a variable.
    #[must_use]
    pub fn new(name: &Name, variable: &Variable) -> Self {
        let VariableWrite { value, version, by } = &variable.last;
        let bytes = u32::try_from(value.len()).unwrap_or(u32::MAX);

        Self {
            name: name.clone(),
            scope: ReplicationScope::Cluster,
            bytes,
            version: *version,
            by: *by,
            strategy: Some(MergeStrategy::Consensus),
            writes: 1,
        }
    }
}

impl VariableView {
    /// Creates the view of a variable.
    #[must_use]
    pub fn new(name: &Name, variable: &Variable) -> Self {
        Self {
            name: name.clone(),
            scope: ReplicationScope::Cluster,
            value: Some(variable.last.value.clone()),
            version: variable.last.version,
            by: variable.last.by,
            terms: variable.terms.clone(),
            strategy: Some(MergeStrategy::Consensus),
            conflict: Vec::new(),
            history: variable.before.iter().map(WrittenView::new).collect(),
        }
    }
}

impl WrittenView {
    /// Creates the view of a write.
    #[must_use]
    pub fn new(write: &VariableWrite) -> Self {
        Self { value: write.value.clone(), version: write.version, by: write.by }
    }
}

impl DecisionView {
    /// Creates the view of a settled question.
    #[must_use]
    pub fn new(question: &Name, decision: &VariableWrite) -> Self {
        let VariableWrite { value, version, by } = decision;
        Self { question: question.clone(), value: value.clone(), version: *version, by: *by }
    }
}

impl VariableRow {
    /// Creates the list row of a variable from its view.
    #[must_use]
    pub fn from_view(view: &VariableView) -> Self {
        let bytes: usize = match &view.value {
            Some(value) => value.len(),
            None => view.conflict.iter().map(|write| write.value.len()).sum(),
        };

        Self {
            name: view.name.clone(),
            scope: view.scope,
            bytes: u32::try_from(bytes).unwrap_or(u32::MAX),
            version: view.version,
            by: view.by,
            strategy: view.strategy,
            writes: u32::try_from(view.conflict.len().max(1)).unwrap_or(u32::MAX),
        }
    }
}
