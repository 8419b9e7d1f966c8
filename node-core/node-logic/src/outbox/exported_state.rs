//! State of a node before it joins another cluster: what it takes along, and what stays behind.

use std::sync::Arc;

use covey_cluster_logic::coordination::{CounterView, VariableView};
use covey_types::{
    agent::AgentSpec,
    ids::{ClusterId, Name},
    secret::SecretName,
    time::Wall,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// State of a node in its cluster, apart from the replicated state of the Raft group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ExportedState {
    pub cluster: ClusterId,
    pub cluster_name: String,
    /// Time of the cluster's foundation.
    pub founded: Wall,
    /// Number of other members.
    pub others: u32,
    /// Agents started by this node's user, which are transferred.
    pub agents: Vec<Arc<AgentSpec>>,
    /// Agents started by remote users, which stay.
    pub foreign_agents: Vec<Name>,
    /// CRDT counters as known to this node, which stay.
    pub counters: Vec<CounterView>,
    /// CRDT variables as known to this node, which stay.
    pub variables: Vec<VariableView>,
    /// Variables local to this node, which are transferred.
    pub locals: Vec<Name>,
    /// Number of stored events of this node, which are transferred.
    pub events: u64,
    /// Secrets of this node's user, which are transferred.
    pub secrets: Vec<SecretName>,
}

impl ExportedState {
    /// Returns `true` if the state contains nothing except events.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.others == 0
            && self.agents.is_empty()
            && self.foreign_agents.is_empty()
            && self.counters.is_empty()
            && self.variables.is_empty()
            && self.locals.is_empty()
            && self.secrets.is_empty()
    }
}
