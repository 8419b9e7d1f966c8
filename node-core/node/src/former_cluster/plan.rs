//! Preview of a change of cluster.
//!
//! Before a node joins another cluster, a person can see which parts of its state it takes along,
//! which parts go to an archive, and which stay behind. Making the preview changes nothing.

use covey_node_logic::outbox::ExportedState;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::ArchivedGroup;

/// What happens to this node's state if it joins another cluster. We cannot know in advance which
/// names the new cluster uses already. Where names clash, the new cluster's value wins, and the
/// conflict is recorded as an event.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct JoinPlan {
    /// Name of the cluster to leave.
    pub cluster_name: String,
    /// Number of its other members, which continue without this node.
    pub others: u32,
    /// Agents that this node's user started; kept if the node joins as an admin,
    /// otherwise archived.
    pub agents: Listed,
    /// Variables with scope `local`; kept.
    pub locals: Listed,
    /// Number of this node's events; kept.
    pub events: u64,
    /// Agents of other users; left behind.
    pub foreign_agents: Listed,
    /// Settings; archived.
    pub settings: Listed,
    /// Held locks, elections, semaphores and exclusive agents; archived.
    pub locks: Listed,
    /// Barriers; archived.
    pub barriers: Listed,
    /// Counters; archived.
    pub counters: Listed,
    /// Variables; archived.
    pub variables: Listed,
    /// Decisions; archived.
    pub decisions: Listed,
    /// Secrets of this node's user; kept or archived like the agents. In the new cluster, any
    /// member that accepts agents from other nodes can read them.
    pub secrets: Listed,
    /// Virtual addresses and the domain of a single computer; kept only if it joins as an admin,
    /// and the new cluster has none for the same purpose.
    pub addresses: Listed,
}

/// Count of items, with the names of the first few.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct Listed {
    pub count: u32,
    /// At most [`Listed::MAX_NAMES`] names.
    pub names: Vec<String>,
}

impl Listed {
    /// Maximum number of listed names, chosen to fit on a screen.
    pub const MAX_NAMES: usize = 50;

    fn from_names(names: impl Iterator<Item = impl ToString>) -> Self {
        let mut listed = Self::default();
        for name in names {
            listed.count = listed.count.saturating_add(1);
            if listed.names.len() < Self::MAX_NAMES {
                listed.names.push(name.to_string());
            }
        }
        listed
    }
}

impl JoinPlan {
    /// Creates the plan from the node's `state` and `addresses`, and its Raft state, `group`.
    #[must_use]
    pub fn new(state: &ExportedState, addresses: &[String], group: &ArchivedGroup) -> Self {
        // A counter or variable is replicated either through Raft or by gossip, so list both kinds.
        let counters = group.counters.iter().chain(&state.counters);
        let variables = group.variables.iter().chain(&state.variables);

        Self {
            cluster_name: state.cluster_name.clone(),
            others: state.others,
            agents: Listed::from_names(state.agents.iter().map(|spec| &spec.name)),
            locals: Listed::from_names(state.locals.iter()),
            events: state.events,
            foreign_agents: Listed::from_names(state.foreign_agents.iter()),
            settings: Listed::from_names(group.settings.iter().map(|change| &change.key)),
            locks: Listed::from_names(group.locks.iter().map(|view| &view.lock)),
            barriers: Listed::from_names(group.barriers.iter().map(|barrier| &barrier.name)),
            counters: Listed::from_names(counters.map(|counter| &counter.name)),
            variables: Listed::from_names(variables.map(|variable| &variable.name)),
            decisions: Listed::from_names(group.decisions.iter().map(|view| &view.question)),
            secrets: Listed::from_names(state.secrets.iter()),
            addresses: Listed::from_names(addresses.iter()),
        }
    }
}
