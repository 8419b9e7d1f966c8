//! Cache of the nodes that would take over the agents.
//!
//! The view of each agent shows where it would start if its node were lost. That is too costly to
//! compute for each view, so the result is kept until an important input changes or it expires.

use std::{
    hash::{DefaultHasher, Hash as _, Hasher as _},
    mem::discriminant,
    time::Duration,
};

use covey_node_logic::{
    Node,
    node::{AgentView, Forecast, NodeView, VerdictView},
};
use tokio::time::Instant;

/// Latest result of [`Node::forecast`].
#[derive(Debug, Default)]
pub(super) struct TakeoverCache {
    forecast: Forecast,
    /// Hash of the inputs from which `forecast` was computed, and the time at which it expires.
    validity: Option<(u64, Instant)>,
}

impl TakeoverCache {
    /// Minimum lifetime of a result. A change that the hash does not cover, such as a change of
    /// load, shows only once the result has expired.
    const MIN_LIFETIME: Duration = Duration::from_secs(2);
    /// A result lives this many times as long as it took to compute, so that a quiet cluster spends
    /// at most 0.5 % of its time on this.
    const LIFETIME_PER_COST: u32 = 200;

    /// Sets the `verdict` of each node's view and the `takeover` of each agent's, after recomputing
    /// the cache if it is stale.
    pub(super) fn fill(&mut self, node: &Node, nodes: &mut [NodeView], agents: &mut [AgentView]) {
        let hash = hash_inputs(nodes, agents);
        let now = Instant::now();

        let is_valid = self
            .validity
            .is_some_and(|(known_hash, until)| known_hash == hash && now < until);
        if !is_valid {
            self.forecast = node.forecast();

            let lifetime = Self::MIN_LIFETIME.max(now.elapsed() * Self::LIFETIME_PER_COST);
            self.validity = Some((hash, now + lifetime));
        }

        for member in nodes {
            member.verdict = self.forecast.verdicts.get(&member.id).cloned();
        }
        for agent in agents {
            agent.takeover = self
                .forecast
                .takeovers
                .get(&agent.id)
                .map(|to| node.takeover_view(&agent.id, *to));
        }
    }

    /// Returns the verdict as of the last call of [`Self::fill`].
    pub(super) fn verdict(&self) -> Option<VerdictView> {
        self.forecast.verdict.clone()
    }
}

/// Hashes the inputs that must invalidate the cache at once: the states of the nodes, where each
/// agent runs or is pinned, and whether its data has a copy.
fn hash_inputs(nodes: &[NodeView], agents: &[AgentView]) -> u64 {
    let mut hasher = DefaultHasher::new();

    for node in nodes {
        node.id.hash(&mut hasher);
        discriminant(&node.state).hash(&mut hasher);
        node.scheduling.is_some().hash(&mut hasher);
        node.labels.hash(&mut hasher);
        node.drill
            .as_ref()
            .map(|drill| discriminant(&drill.state))
            .hash(&mut hasher);
    }

    for agent in agents {
        let has_copy = agent.data.as_ref().is_some_and(|data| !data.nodes.is_empty());
        agent.id.as_str().hash(&mut hasher);
        agent.node.hash(&mut hasher);
        agent.pin.hash(&mut hasher);
        agent.should_run.hash(&mut hasher);
        has_copy.hash(&mut hasher);
    }

    hasher.finish()
}
