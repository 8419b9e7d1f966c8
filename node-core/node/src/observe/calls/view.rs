//! The call graph as the panel and the command line receive it.

use std::collections::BTreeSet;

use covey_types::{Name, NodeId, Wall};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::rpc::CallOrigin;

/// Calls to agents, over all computers.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, TS)]
pub struct CallGraph {
    /// One edge for each caller and called agent, sorted by both.
    pub edges: Vec<CallEdge>,
    /// Agents and replicas at the ends of the edges, sorted by name.
    pub agents: Vec<CallGraphAgent>,
    /// All members.
    pub computers: Vec<CountingComputer>,
    /// Calls that are missing from the totals, because a computer had too many edges.
    pub unlisted_calls: u64,
}

/// Member, which counts the calls that are made on it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct CountingComputer {
    pub node: NodeId,
    /// Start of its totals; `None` if it did not answer, so that its calls are missing.
    pub since: Option<Wall>,
}

/// Caller in the graph.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum CallSource {
    /// Agent, wherever it ran.
    Agent { name: Name },
    /// All jobs on a computer.
    Jobs { node: NodeId },
    /// Command line, panel and scripts on a computer.
    Client { node: NodeId },
}

/// Calls of one caller to one agent.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
pub struct CallEdge {
    pub from: CallSource,
    pub to: Name,
    pub stats: CallStats,
    /// Beginning of the latest error's text.
    pub last_error: Option<String>,
}

/// Calls as their callers saw them. Notifications, topic messages and tasks count as calls.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize, TS)]
pub struct CallStats {
    /// Ended calls, errors included.
    pub calls: u64,
    /// Failed calls, timeouts included.
    pub errors: u64,
    /// Calls whose agent did not answer, or did not become reachable, in time.
    pub timeouts: u64,
    /// Rate over the last ten seconds.
    pub calls_per_s: f64,
    /// Rate over the last ten seconds.
    pub errors_per_s: f64,
    /// Mean response time in the last minute that had calls; `None` if no call that expects a
    /// response has reached the agent and ended.
    pub mean_us: Option<u64>,
    /// Longest response time in the same period.
    pub max_us: Option<u64>,
    /// Calls in progress.
    pub pending: u64,
    /// Age of the oldest call in progress.
    pub oldest_pending_ms: Option<u64>,
    /// Time since the last call ended.
    pub idle_ms: Option<u64>,
}

/// Agent that calls or is called.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
pub struct CallGraphAgent {
    pub name: Name,
    /// `false` for a called name that no agent has.
    pub exists: bool,
    /// Current node.
    pub node: Option<NodeId>,
    pub replica_of: Option<Name>,
    /// Calls from all callers.
    pub received: CallStats,
    /// Estimated part of the mean response time in which the agent did not wait for other agents or
    /// for locks; `None` until its current instance was called.
    pub own_us: Option<u64>,
}

impl CallGraph {
    /// Keeps only the edges from and to an agent or its replicas, and the agents at their ends.
    pub fn narrow_to(&mut self, name: &Name) {
        let instances: BTreeSet<&Name> = self
            .agents
            .iter()
            .filter(|agent| agent.name == *name || agent.replica_of.as_ref() == Some(name))
            .map(|agent| &agent.name)
            .collect();
        self.edges
            .retain(|edge| edge.agents().any(|end| instances.contains(end)));

        let ends: BTreeSet<&Name> = self.edges.iter().flat_map(CallEdge::agents).collect();
        self.agents.retain(|agent| ends.contains(&agent.name));
    }
}

impl CallEdge {
    /// Returns the one or two agents at the ends.
    fn agents(&self) -> impl Iterator<Item = &Name> {
        let caller = match &self.from {
            CallSource::Agent { name } => Some(name),
            CallSource::Jobs { .. } | CallSource::Client { .. } => None,
        };
        caller.into_iter().chain([&self.to])
    }
}

impl From<&CallOrigin> for CallSource {
    fn from(origin: &CallOrigin) -> Self {
        match origin {
            CallOrigin::Agent(name) => Self::Agent { name: name.clone() },
            CallOrigin::Jobs(node) => Self::Jobs { node: *node },
            CallOrigin::Client(node) => Self::Client { node: *node },
        }
    }
}
