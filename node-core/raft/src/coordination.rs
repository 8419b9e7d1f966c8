//! Client of the Raft group: locks, elections, semaphores, barriers, counters, variables and
//! decisions.
//!
//! `Primitives` serves both the node's user and its agents. It turns changes into proposals, and
//! answers reads from the cluster state; the rules of each primitive are in `covey-cluster-logic`.
//! A *holder* is the agent or the user's session to which a lease is granted.
//!
//! Each read also returns the *revision* of the state that it saw: the number of proposals that had
//! been applied.

use std::{sync::Arc, time::Duration};

use covey_cluster_logic::{
    cluster_state::{ApplyResponse, ClusterState},
    coordination::{
        BarrierView, Coordination, CoordinationCommand, CoordinationResponse, Counter, CounterView,
        DecisionView, LockState, LockView, Variable, VariableRow, VariableWrite,
    },
    name_leases::NameLeaseView,
    request_key::IdempotencyKey,
};
use covey_types::{
    Name, NodeId,
    lease::{LeaseHolder, LockKey},
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{ConsensusHandle, GroupView, PROPOSE_TIMEOUT, ProposeError, RaftGroup};

mod agent_lease;
mod waiting;

pub use agent_lease::AgentLeaseView;
pub use waiting::{Acquire, Arrive, VariableWrites};

/// Coordination primitives of the cluster and of this node; cheap to clone, and does not keep the
/// node running.
#[derive(Clone, Debug)]
pub struct Primitives {
    me: NodeId,
    /// Agent of this node that makes the requests; `None` for the node's user.
    agent: Option<Name>,
    consensus: ConsensusHandle,
}

/// Coordination state as applied by this node; may be stale.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct CoordinationView {
    /// Raft group; `None` while this node opens its store, or if the store is unusable.
    pub group: Option<GroupView>,
    /// Revision of the cluster state that the lists below were read from.
    pub index: u64,
    /// Held locks, elections, semaphores and leases of nodes, at most [`Primitives::MAX_LISTED`].
    pub locks: Vec<LockView>,
    /// Barriers, same limit.
    pub barriers: Vec<BarrierView>,
    /// Counters, same limit.
    pub counters: Vec<CounterView>,
    /// Variables without their values, same limit.
    pub variables: Vec<VariableRow>,
    /// Decisions, same limit.
    pub decisions: Vec<DecisionView>,
    /// Leased names in the namespaces that use Raft, same limit.
    pub names: Vec<NameLeaseView>,
}

/// Consistency of a read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Freshness {
    /// Linearizable; requires a majority.
    #[default]
    Linearizable,
    /// Local state of this node; available at once and without a majority.
    Stale,
}

impl Primitives {
    /// Maximum number of listed items of each kind.
    pub const MAX_LISTED: usize = 1_000;

    /// Returns the primitives for the user of node `me`.
    #[must_use]
    pub fn new(me: NodeId, consensus: ConsensusHandle) -> Self {
        Self { me, agent: None, consensus }
    }

    /// Returns the primitives for an agent of this node, which is then the holder of its leases.
    #[must_use]
    pub fn for_agent(&self, agent: Name) -> Self {
        Self { agent: Some(agent), ..self.clone() }
    }

    /// Returns the holder for a request: a session of the agent, or of this node's user. The
    /// session with the agent's own name stands for the agent as a whole.
    pub(super) fn holder(&self, session: Name) -> LeaseHolder {
        match &self.agent {
            Some(agent) => LeaseHolder {
                agent_session: Some(session).filter(|session| session != agent),
                ..LeaseHolder::agent(self.me, agent.clone())
            },
            None => LeaseHolder::session(self.me, session),
        }
    }

    /// Proposes a change; the change is on the disks of a majority on return.
    ///
    /// If the future is dropped, the change may still be applied.
    ///
    /// # Errors
    ///
    /// See [`ProposeError`].
    pub async fn propose(
        &self,
        command: CoordinationCommand,
        key: Option<IdempotencyKey>,
    ) -> Result<CoordinationResponse, ProposeError> {
        self.propose_with_timeout(command, key, PROPOSE_TIMEOUT).await
    }

    /// Proposes a change like [`Self::propose`], with a longer timeout if `limit` exceeds the
    /// default.
    pub(super) async fn propose_with_timeout(
        &self,
        command: CoordinationCommand,
        key: Option<IdempotencyKey>,
        limit: Duration,
    ) -> Result<CoordinationResponse, ProposeError> {
        command.check_for_user()?;

        let group = self.wait_for_group().await?;
        let limit = limit.max(PROPOSE_TIMEOUT);
        let response = group
            .propose_as(&group.number(), self.agent.as_ref(), command.into(), key, limit)
            .await?;

        match response {
            ApplyResponse::Coordination(response) => Ok(response),
            _ => Err(ProposeError::Unknown),
        }
    }

    /// Returns the leases and the queue of a lock, election or semaphore, and the revision.
    ///
    /// # Errors
    ///
    /// See [`ProposeError`].
    pub async fn lock_state(
        &self,
        lock: &LockKey,
        freshness: Freshness,
    ) -> Result<(Option<LockState>, u64), ProposeError> {
        self.read(freshness, |state| state.lock_state(lock).cloned()).await
    }

    /// Returns the locks that any of the `agents` holds or awaits, as applied by this node; at most
    /// [`Self::MAX_LISTED`].
    ///
    /// # Errors
    ///
    /// See [`Self::wait_for_group`].
    pub async fn locks_of(&self, agents: &[Name]) -> Result<Vec<LockView>, ProposeError> {
        let (locks, _revision) = self
            .read(Freshness::Stale, |state| {
                state
                    .locks()
                    .filter(|(_, lock_state)| involves_any(lock_state, agents))
                    .take(Self::MAX_LISTED)
                    .map(|(lock, lock_state)| LockView::new(lock, lock_state))
                    .collect()
            })
            .await?;
        Ok(locks)
    }

    /// Returns a counter, and the revision.
    ///
    /// # Errors
    ///
    /// See [`ProposeError`].
    pub async fn counter(
        &self,
        counter: &Name,
        freshness: Freshness,
    ) -> Result<(Counter, u64), ProposeError> {
        self.read(freshness, |state| state.counter(counter)).await
    }

    /// Returns a variable, and the revision.
    ///
    /// # Errors
    ///
    /// See [`ProposeError`].
    pub async fn variable(
        &self,
        variable: &Name,
        freshness: Freshness,
    ) -> Result<(Option<Variable>, u64), ProposeError> {
        self.read(freshness, |state| state.variable(variable).cloned()).await
    }

    /// Returns the settled answer to a question, and the revision.
    ///
    /// # Errors
    ///
    /// See [`ProposeError`].
    pub async fn decision(
        &self,
        question: &Name,
        freshness: Freshness,
    ) -> Result<(Option<VariableWrite>, u64), ProposeError> {
        self.read(freshness, |state| state.decision(question).cloned()).await
    }

    /// Returns the coordination state as applied by this node.
    #[must_use]
    pub fn view(&self) -> CoordinationView {
        let Ok(group) = self.group() else {
            return CoordinationView::default();
        };

        let (view, index) = group.read_local(|state| CoordinationView {
            names: list_name_leases(state),
            ..list_primitives(state.coordination())
        });
        CoordinationView { group: Some(group.view()), index, ..view }
    }

    /// Reads the coordination state.
    pub(super) async fn read<T>(
        &self,
        freshness: Freshness,
        reader: impl FnOnce(&Coordination) -> T,
    ) -> Result<(T, u64), ProposeError> {
        self.read_all(freshness, |state| reader(state.coordination())).await
    }

    /// Passes the whole cluster state to `reader`, and returns its result and the revision.
    ///
    /// # Errors
    ///
    /// See [`ProposeError`].
    pub async fn read_all<T>(
        &self,
        freshness: Freshness,
        reader: impl FnOnce(&ClusterState) -> T,
    ) -> Result<(T, u64), ProposeError> {
        let group = self.wait_for_group().await?;
        match freshness {
            Freshness::Linearizable => group.read_linearizable(PROPOSE_TIMEOUT, reader).await,
            Freshness::Stale => Ok(group.read_local(reader)),
        }
    }

    /// Returns the id of this node.
    #[must_use]
    pub fn node(&self) -> NodeId {
        self.me
    }

    /// Returns the Raft group, and waits while it opens.
    ///
    /// # Errors
    ///
    /// [`ProposeError::NoLeader`]; see [`ConsensusHandle::wait_for_group`].
    pub async fn wait_for_group(&self) -> Result<Arc<RaftGroup>, ProposeError> {
        self.consensus.wait_for_group().await
    }

    /// Returns the open Raft group.
    ///
    /// # Errors
    ///
    /// [`ProposeError::NoLeader`] if it is not open.
    pub fn group(&self) -> Result<Arc<RaftGroup>, ProposeError> {
        self.consensus.group().ok_or(ProposeError::NoLeader)
    }
}

/// Returns `true` if any of the `agents` holds or awaits a lock.
fn involves_any(lock_state: &LockState, agents: &[Name]) -> bool {
    let holders = lock_state.leases.iter().map(|lease| &lease.holder);
    let waiters = lock_state.queue.iter().map(|waiter| &waiter.holder);
    holders
        .chain(waiters)
        .filter_map(LeaseHolder::agent_name)
        .any(|name| agents.contains(name))
}

/// Lists the primitives of each kind, up to the limit; the caller fills in the other fields.
fn list_primitives(state: &Coordination) -> CoordinationView {
    const LIMIT: usize = Primitives::MAX_LISTED;

    CoordinationView {
        group: None,
        index: 0,
        locks: state
            .locks()
            .take(LIMIT)
            .map(|(lock, lock_state)| LockView::new(lock, lock_state))
            .collect(),
        barriers: state
            .barriers()
            .take(LIMIT)
            .map(|(name, barrier)| BarrierView::new(name, barrier))
            .collect(),
        counters: state
            .counters()
            .take(LIMIT)
            .map(|(name, counter)| CounterView::new(name, *counter))
            .collect(),
        variables: state
            .variables()
            .take(LIMIT)
            .map(|(name, variable)| VariableRow::new(name, variable))
            .collect(),
        decisions: state
            .decisions()
            .take(LIMIT)
            .map(|(name, decision)| DecisionView::new(name, decision))
            .collect(),
        names: Vec::new(),
    }
}

fn list_name_leases(state: &ClusterState) -> Vec<NameLeaseView> {
    state
        .name_leases()
        .iter()
        .take(Primitives::MAX_LISTED)
        .map(|(name, lease)| NameLeaseView::new(name, lease))
        .collect()
}
