//! Placement of agents: constraints and scores.
//!
//! [`exclusions`] returns the constraints that exclude a node regardless of other agents; [`score`]
//! ranks the remaining nodes, with the same result on every node.

mod exclusion;
mod score;
mod secret_rights;
mod system;

pub use exclusion::{
    Exclusion, exclusions, is_barred_away, is_keeper, is_permitted, is_suitable, travels_with,
};
pub use score::{score, steward};
pub use secret_rights::SecretRights;
pub use system::{SystemLimit, system_limit};

use covey_types::{
    agent::{AgentSpec, Intent, Requirement, UnmetRequirements},
    certificate::Role,
    ids::{Name, NodeId},
    node_summary::NodeSummary,
};

/// Node as a candidate for agents.
#[derive(Clone, Copy, Debug)]
pub struct PlacementCandidate<'a> {
    pub node: NodeId,
    pub role: Role,
    pub reachability: MemberReachability,
    /// `true` if the node accepts no new agents: an admin cordoned it, or it is shutting down.
    pub cordoned: bool,
    /// Number of agents on the node.
    pub agents: u32,
    /// The node's description of its system, load and policies; `None` until it has arrived.
    pub summary: Option<&'a NodeSummary>,
    /// Last known name, also of a node that is offline.
    pub name: Option<&'a str>,
    pub secrets: SecretRights<'a>,
    /// Requirements of agents that the node reports as unmet; `None` if there are none.
    pub unmet: Option<&'a UnmetRequirements>,
    /// `true` to give the node another chance, although the agent has failed to start there.
    pub is_retried: bool,
}

/// Reachability of a member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MemberReachability {
    /// Reachable.
    Present,
    /// Reachable, and synchronizing after a resume from sleep.
    Resuming,
    /// Expected at any moment, because the member has not had time to connect yet.
    Awaited,
    /// Unreachable.
    Away,
    /// Left gracefully, without a heartbeat since.
    Left,
}

impl PlacementCandidate<'_> {
    /// Returns `true` if the node is reachable and synchronized.
    #[must_use]
    pub fn present(&self) -> bool {
        self.reachability == MemberReachability::Present
    }

    /// Returns the weight of the node in the distribution of agents.
    #[must_use]
    pub fn weight(&self) -> u8 {
        self.summary
            .map_or(NodeSummary::DEFAULT_WEIGHT, |summary| summary.weight)
    }

    /// Returns `true` if the node gets an agent only when no other node can run it. This applies to
    /// a portable computer whose user does not own the agent.
    #[must_use]
    pub fn is_last_choice(&self, intent: &Intent) -> bool {
        intent.owner != self.node && self.summary.is_some_and(|summary| summary.portable)
    }

    /// Returns the rendezvous score of the node for the instance `name` of an agent. The stacks of
    /// one home computer all get the same score, so that they choose the same standby.
    #[must_use]
    pub fn score_for(&self, name: &Name, spec: &AgentSpec) -> u32 {
        match spec.compose_project().and_then(|project| project.home) {
            Some(home) => group_score(home, self),
            None => score(name.as_str(), self.node, self.weight()),
        }
    }

    /// Describes the first program, folder, image or address that the node lacks for the agent.
    #[must_use]
    pub fn lacks(&self, spec: &AgentSpec) -> Option<&str> {
        let unmet = self.unmet?;
        spec.requirements()
            .iter()
            .find_map(|requirement| unmet.get(requirement))
            .or_else(|| unmet.get(&Requirement::Address(spec.name.clone())))
            .or_else(|| unmet.get(&Requirement::NoClash(spec.name.clone())))
            .map(String::as_str)
    }

    /// Returns the idle CPU time of the latest sample, in percent of one CPU.
    #[must_use]
    pub fn idle_percent(&self) -> u32 {
        let Some(summary) = self.summary else { return 0 };

        let capacity_percent = u32::from(summary.cpus) * 100;
        capacity_percent.saturating_sub(summary.load.cpu_percent)
    }

    /// Returns the name of the node for display.
    #[must_use]
    pub fn title(&self) -> String {
        match self.name {
            Some(name) => name.to_owned(),
            None => self.node.short(),
        }
    }
}

/// Returns the rendezvous score of `candidate` for the stacks whose home computer is `home`.
#[must_use]
pub fn group_score(home: NodeId, candidate: &PlacementCandidate<'_>) -> u32 {
    score(&home.to_string(), candidate.node, candidate.weight())
}

/// Returns the permitted node with the highest score for `name`. Other users' laptops are chosen
/// only if no other node is permitted.
#[must_use]
pub fn best_node<'a>(
    name: &Name,
    spec: &AgentSpec,
    intent: &Intent,
    candidates: impl IntoIterator<Item = &'a PlacementCandidate<'a>>,
) -> Option<NodeId> {
    let eligible = candidates
        .into_iter()
        .filter(|candidate| exclusions(spec, intent, candidate).is_empty());

    // The node id breaks ties, so that every node arrives at the same choice.
    let best = eligible.max_by_key(|candidate| {
        let score = candidate.score_for(name, spec);
        (!candidate.is_last_choice(intent), score, candidate.node)
    })?;
    Some(best.node)
}
