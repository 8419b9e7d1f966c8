//! Counters and variables of every scope.
//!
//! The *scope* of a value says how it is replicated: `cluster` through the Raft log, `global` as a
//! CRDT by gossip, and `local` not at all. The last two need no majority and live in the node's own
//! state machine. `ScopedPrimitives` gives access to all three scopes.

use std::sync::Arc;

use covey_cluster_logic::coordination::{CounterView, VariableRow, VariableView};
use covey_node_logic::{
    Command, CommandOutcome, Node,
    crdt::{CrdtCommand, CrdtScope},
    outbox::CrdtOutcome,
};
use covey_raft::{CoordinationView, Primitives, RaftGroup};
use covey_types::{Name, scope::ReplicationScope};

use super::NodeHandle;
use crate::base::requests::{AskError, RequestQueue};

/// Kind of value whose name can exist in several scopes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ScopedValueKind {
    /// A counter.
    Counter,
    /// A variable.
    Variable,
}

/// Coordination primitives of every scope; cheap to clone, and does not keep the node running.
#[derive(Clone, Debug)]
pub struct ScopedPrimitives {
    /// Primitives of the Raft group.
    pub consensus: Primitives,
    requests: RequestQueue,
}

impl NodeHandle {
    /// Returns the primitives of the Raft group.
    #[must_use]
    pub fn primitives(&self) -> Primitives {
        Primitives::new(self.id, self.parts.consensus.clone())
    }

    /// Returns the primitives of every scope.
    #[must_use]
    pub fn scoped_primitives(&self) -> ScopedPrimitives {
        let requests = RequestQueue::new(self.requests.downgrade());
        ScopedPrimitives { consensus: self.primitives(), requests }
    }
}

impl ScopedPrimitives {
    /// Returns a client that acts for a local agent, so that the locks it acquires belong to that
    /// agent.
    #[must_use]
    pub(crate) fn for_agent(&self, agent: Name) -> Self {
        Self { consensus: self.consensus.for_agent(agent), requests: self.requests.clone() }
    }

    /// Executes a change without consensus; the change is on this node's disk on return and is then
    /// replicated by gossip.
    ///
    /// If the future is dropped, the change may still be applied.
    ///
    /// # Errors
    ///
    /// See [`AskError`].
    pub async fn change(&self, command: CrdtCommand) -> Result<CrdtOutcome, AskError> {
        let response = self
            .requests
            .command(self.consensus.node(), Command::Crdt(command))
            .await?;
        let CommandOutcome::Crdt(outcome) = response else {
            return Err(AskError::TimedOut);
        };
        Ok(outcome)
    }

    /// Returns this node's replica of a counter with scope `global`; `None` if no change is known.
    ///
    /// # Errors
    ///
    /// [`AskError::Stopped`].
    pub async fn crdt_counter(&self, counter: Name) -> Result<Option<CounterView>, AskError> {
        self.requests.read(move |node| node.crdt_counter(&counter)).await
    }

    /// Returns this node's replica of a variable with scope `global` or `local`.
    ///
    /// # Errors
    ///
    /// [`AskError::Stopped`].
    pub async fn crdt_variable(
        &self,
        variable: Name,
        scope: CrdtScope,
    ) -> Result<Option<VariableView>, AskError> {
        self.requests
            .read(move |node| node.crdt_variable(&variable, scope))
            .await
    }

    /// Returns the scopes in which `name` exists, as far as this node knows. Normally there is at
    /// most one, but the two sides of a partition may have created the name in different scopes.
    ///
    /// # Errors
    ///
    /// [`AskError::Stopped`].
    pub async fn scopes(
        &self,
        kind: ScopedValueKind,
        name: Name,
    ) -> Result<Vec<ReplicationScope>, AskError> {
        let is_in_cluster_scope = self
            .consensus
            .group()
            .is_ok_and(|group| is_in_consensus(&group, kind, &name));

        let mut scopes = self.requests.read(move |node| crdt_scopes(node, kind, &name)).await?;
        if is_in_cluster_scope {
            scopes.push(ReplicationScope::Cluster);
        }

        Ok(scopes)
    }

    /// Returns the coordination state of all scopes as known to this node.
    ///
    /// # Errors
    ///
    /// [`AskError::Stopped`].
    pub async fn view_all_scopes(&self) -> Result<CoordinationView, AskError> {
        const MAX_LISTED: usize = Primitives::MAX_LISTED;

        let (counters, variables) = self
            .requests
            .read(|node| {
                let counters: Vec<_> = node.crdt_counters().take(MAX_LISTED).collect();
                let mut variables = node.crdt_variables(CrdtScope::Global, MAX_LISTED);
                variables.extend(node.crdt_variables(CrdtScope::Local, MAX_LISTED));
                (counters, variables)
            })
            .await?;

        let mut view = self.consensus.view();
        view.counters.extend(counters);
        view.counters.sort_by(|a, b| a.name.cmp(&b.name));
        view.counters.truncate(MAX_LISTED);

        view.variables.extend(variables.iter().map(VariableRow::from_view));
        view.variables.sort_by(|a, b| a.name.cmp(&b.name));
        view.variables.truncate(MAX_LISTED);

        Ok(view)
    }
}

/// Returns `true` if the name exists in this node's copy of the Raft state.
fn is_in_consensus(group: &Arc<RaftGroup>, kind: ScopedValueKind, name: &Name) -> bool {
    let (exists, _revision) = group.read_local(|state| {
        let state = state.coordination();
        match kind {
            // A counter that does not exist reads as version 0.
            ScopedValueKind::Counter => state.counter(name).version > 0,
            ScopedValueKind::Variable => state.variable(name).is_some(),
        }
    });
    exists
}

/// Returns which of the scopes `global` and `local` contain the name.
fn crdt_scopes(node: &Node, kind: ScopedValueKind, name: &Name) -> Vec<ReplicationScope> {
    let mut scopes = Vec::new();
    match kind {
        // Counters have no local scope.
        ScopedValueKind::Counter => {
            if node.crdt_counter(name).is_some() {
                scopes.push(ReplicationScope::Global);
            }
        }
        ScopedValueKind::Variable => {
            if node.crdt_variable(name, CrdtScope::Global).is_some() {
                scopes.push(ReplicationScope::Global);
            }
            if node.crdt_variable(name, CrdtScope::Local).is_some() {
                scopes.push(ReplicationScope::Local);
            }
        }
    }

    scopes
}
