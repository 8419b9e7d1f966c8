//! Placement that depends on other agents, decided by the steward of the namespace.
//!
//! The steward of a namespace is the present member with the highest score for the name of the
//! namespace. Its assignments are shared values, from which the next steward continues; conflicting
//! assignments by two stewards with different views are resolved like all concurrent writes.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use covey_types::{
    agent::{AgentSpec, PlacementStrategy},
    certificate::Role,
    credits::Ask,
    ids::{Name, NodeId},
};

use crate::supervision::{
    DataGate, DesiredState, HoldReason, Lineage,
    decision_inputs::DecisionInputs,
    placement::{self, Exclusion, MemberReachability, PlacementCandidate, score},
    start_failure::{exclusions_of, start_failure},
};

/// Assignments by this node as steward that node records do not reflect yet.
#[derive(Clone, Debug, Default)]
pub struct PendingAssignments {
    pending: BTreeMap<Name, NodeId>,
    counts: BTreeMap<NodeId, u32>,
    /// Number of agents assigned to a node since its latest sample.
    unsampled: BTreeMap<NodeId, u32>,
}

impl PendingAssignments {
    /// Assumed CPU time of an agent until the next sample, in percent of one CPU: the least change
    /// of load that a node publishes.
    const GUESS_PERCENT: u32 = 10;

    /// Records the assignment of an agent to a node.
    pub fn assign(&mut self, name: &Name, node: NodeId) {
        self.remove(name);
        self.pending.insert(name.clone(), node);
        *self.counts.entry(node).or_default() += 1;
        *self.unsampled.entry(node).or_default() += 1;
    }

    /// Removes the assignment of an agent that is hosted or no longer wanted.
    pub fn remove(&mut self, name: &Name) {
        if let Some(node) = self.pending.remove(name)
            && let Some(count) = self.counts.get_mut(&node)
        {
            *count = count.saturating_sub(1);
        }
    }

    /// Records a new sample of a node.
    pub fn sampled(&mut self, node: NodeId) {
        self.unsampled.remove(&node);
    }

    /// Returns the assigned node of an agent that is not hosted yet.
    #[must_use]
    pub fn assigned(&self, name: &Name) -> Option<NodeId> {
        self.pending.get(name).copied()
    }

    fn count(&self, node: NodeId) -> u32 {
        self.counts.get(&node).copied().unwrap_or(0)
    }

    fn estimated_percent(&self, node: NodeId) -> u32 {
        let count = self.unsampled.get(&node).copied().unwrap_or(0);
        count.saturating_mul(Self::GUESS_PERCENT)
    }
}

/// Rating of a node for an agent.
#[derive(Clone, Debug)]
pub struct NodeRating {
    pub node: NodeId,
    /// Violated constraints.
    pub excluded: Vec<Exclusion>,
    /// Number of replicas of the same agent in the same location; the fewest come first.
    pub replicas: u32,
    /// `true` for a portable computer of another owner, which follows the others regardless of its
    /// rating.
    pub is_last_choice: bool,
    /// Rating by the agent's strategy; the highest comes first.
    pub rating: i64,
    /// Rendezvous score, as the tie-breaker.
    score: u32,
}

/// Target of an agent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TargetChoice {
    /// Selected node.
    Node(NodeId),
    /// Equally suitable nodes, of which this node has to draw and publish one.
    Assign(Vec<NodeId>),
    /// No node for now.
    Nowhere(HoldReason),
}

impl DecisionInputs<'_> {
    /// Returns the steward of a namespace.
    #[must_use]
    pub fn steward(&self, namespace: &str) -> Option<NodeId> {
        let is_eligible = |candidate: &&PlacementCandidate<'_>| {
            candidate.present() && candidate.role != Role::Observer
        };
        placement::steward(
            namespace,
            self.candidates.iter().filter(is_eligible).map(|candidate| candidate.node),
        )
    }

    /// Returns `true` if the placement of an agent depends on other agents.
    #[must_use]
    pub fn needs_steward(&self, spec: &AgentSpec, name: &Name) -> bool {
        let rule = &spec.placement;
        let aware = match rule.strategy {
            PlacementStrategy::LeastLoaded
            | PlacementStrategy::Spread
            | PlacementStrategy::Random
            | PlacementStrategy::Auction => true,
            PlacementStrategy::Rendezvous => {
                spec.copies() > 1
                    || !rule.near.is_empty()
                    || !rule.apart.is_empty()
                    || self.relations.anti_affinity_of(&spec.name).next().is_some()
                    || self.relations.anti_affinity_of(name).next().is_some()
            }
            PlacementStrategy::Pinned => false,
        };
        aware && rule.strategy != PlacementStrategy::Pinned
    }

    /// Returns the rating of every member for an agent, with the violated constraints.
    #[must_use]
    pub fn places(&self, desired: &DesiredState<'_>) -> Vec<NodeRating> {
        let near = &desired.spec.placement.near;
        let near: Vec<(&Name, BTreeSet<NodeId>)> = near
            .iter()
            .map(|name| (name, self.running(name).map(|(node, _)| node).collect()))
            .collect();
        let apart = self.anti_affine_agents(desired);
        let beside = self.replicas_by_location(desired);
        let candidate = |candidate: &PlacementCandidate<'_>| {
            let mut excluded = exclusions_of(self.view.gossip, desired, candidate);
            let far = near.iter().filter(|(_, nodes)| !nodes.contains(&candidate.node));
            excluded.extend(far.map(|(name, _)| Exclusion::Far((*name).clone())));
            let met = apart.iter().filter(|(_, node)| *node == candidate.node);
            excluded.extend(met.map(|(name, _)| Exclusion::Near(name.clone())));
            let group = self.place_of(desired.spec, candidate);
            NodeRating {
                node: candidate.node,
                excluded,
                replicas: beside.get(&group).copied().unwrap_or(0),
                is_last_choice: candidate.is_last_choice(&desired.intent),
                rating: self.rating(desired, candidate),
                score: score(desired.name.as_str(), candidate.node, candidate.weight()),
            }
        };
        self.candidates.iter().map(candidate).collect()
    }

    /// Returns the agents that must not share a node with the agent, with their locations.
    fn anti_affine_agents(&self, desired: &DesiredState<'_>) -> Vec<(Name, NodeId)> {
        let published = desired.spec.placement.apart.iter();
        let by_others = self.relations.anti_affinity_of(&desired.spec.name);
        let of_one = self.relations.anti_affinity_of(&desired.name);
        let names: BTreeSet<&Name> = published.chain(by_others).chain(of_one).collect();
        let instances = names.into_iter().flat_map(|name| self.instances(name));
        instances
            .filter(|name| *name != desired.name)
            .filter_map(|name| self.location(&name).map(|node| (name, node)))
            .collect()
    }

    /// Returns the number of other replicas per location.
    fn replicas_by_location(&self, desired: &DesiredState<'_>) -> BTreeMap<Vec<u8>, u32> {
        let mut counts = BTreeMap::new();
        if desired.spec.copies() == 1 {
            return counts;
        }
        for name in desired.spec.instances().filter(|name| *name != desired.name) {
            let node = self.location(&name).and_then(|node| self.candidate(node));
            if let Some(candidate) = node {
                *counts.entry(self.place_of(desired.spec, candidate)).or_default() += 1;
            }
        }
        counts
    }

    /// Returns a node whose location has fewer replicas of the agent, apart from this one, than the
    /// location of this node.
    #[must_use]
    pub fn less_crowded(&self, desired: &DesiredState<'_>) -> Option<NodeId> {
        if desired.spec.copies() == 1 || self.frozen_target(desired).is_some() {
            return None;
        }
        let mut candidates = self.places(desired);
        let beside = candidates.iter().find(|candidate| candidate.node == self.me)?.replicas;
        candidates.retain(|candidate| candidate.replicas < beside);
        self.best(desired.spec, &candidates).first().copied()
    }

    /// Returns the location of a node for replicas: the node itself, or the value of a label.
    fn place_of(&self, spec: &AgentSpec, candidate: &PlacementCandidate<'_>) -> Vec<u8> {
        let Some(label) = &spec.placement.spread_by else { return candidate.node.0.to_vec() };
        let value = candidate.summary.and_then(|summary| summary.labels.get(label));
        value.map(|value| value.clone().into_bytes()).unwrap_or_default()
    }

    fn rating(&self, desired: &DesiredState<'_>, candidate: &PlacementCandidate<'_>) -> i64 {
        let node = candidate.node;
        match desired.spec.placement.strategy {
            PlacementStrategy::Rendezvous | PlacementStrategy::Pinned => {
                i64::from(score(desired.name.as_str(), node, candidate.weight()))
            }
            PlacementStrategy::LeastLoaded => {
                i64::from(candidate.idle_percent())
                    - i64::from(self.assignments.estimated_percent(node))
            }
            PlacementStrategy::Spread => {
                let agents = i64::from(candidate.agents) + i64::from(self.assignments.count(node));
                // Share of the node per agent after a further placement, in proportion to the
                // weight.
                i64::from(candidate.weight()) * 100_000 / (agents + 1)
            }
            PlacementStrategy::Random => 1,
            PlacementStrategy::Auction => {
                // Nodes without an ask are excluded.
                let ask = candidate.summary.and_then(|summary| summary.ask).map_or(0, Ask::get);
                let cpus = candidate.summary.map_or(1, |summary| summary.cpus.max(1));
                let since = i64::from(self.assignments.estimated_percent(node)) / i64::from(cpus);
                -(i64::from(ask) * (100 + since))
            }
        }
    }

    /// Returns the ask of a node; `None` unless the agent is placed by auction.
    #[must_use]
    pub fn auction_ask(&self, desired: &DesiredState<'_>, node: NodeId) -> Option<Ask> {
        let is_auctioned = desired.spec.placement.strategy == PlacementStrategy::Auction;
        self.candidate(node).filter(|_| is_auctioned)?.summary?.ask
    }

    /// Returns the terms of a node's rating as phrases; none if the rating is random or a price.
    #[must_use]
    pub fn rating_terms(&self, desired: &DesiredState<'_>, node: NodeId) -> Vec<String> {
        let Some(candidate) = self.candidate(node) else { return Vec::new() };
        let weight = format!("weight {}", candidate.weight());
        match desired.spec.placement.strategy {
            PlacementStrategy::Rendezvous | PlacementStrategy::Pinned => vec![weight],
            PlacementStrategy::LeastLoaded => {
                let percent = self.assignments.estimated_percent(node);
                let recent = format!("{percent} % for recent placements");
                let idle = format!("{} % CPU idle", candidate.idle_percent());
                [idle].into_iter().chain((percent > 0).then_some(recent)).collect()
            }
            PlacementStrategy::Spread => {
                let agents = candidate.agents.saturating_add(self.assignments.count(node));
                vec![format!("{agents} agents"), weight]
            }
            PlacementStrategy::Random | PlacementStrategy::Auction => Vec::new(),
        }
    }

    /// Returns the target of an agent; `steward` permits decisions that are reserved to the
    /// steward.
    #[must_use]
    pub fn choose(&self, desired: &DesiredState<'_>, steward: bool) -> TargetChoice {
        let is_unplaced = desired.spec.data.is_some() && self.holder(&desired.name).is_none();
        let lineage = is_unplaced.then(|| Lineage::of(&desired.name, self.view));
        if let Some(DataGate::Only(node)) = lineage.as_ref().map(Lineage::gate) {
            // A drain or a choice of another node does not separate the agent from its data.
            let can_run = start_failure(self.view.gossip, desired, node).is_none();
            let waits = TargetChoice::Nowhere(HoldReason::LastSnapshot(node));
            return if can_run { TargetChoice::Node(node) } else { waits };
        }
        if let Some(node) = lineage.as_ref().and_then(|it| self.leaving_with(desired, it)) {
            return TargetChoice::Nowhere(HoldReason::PinAway(node));
        }
        if let Some(target) = self.frozen_target(desired) {
            return target;
        }
        let pin = desired.intent.pin.and_then(|pin| self.candidate(pin));
        let relations = self.needs_steward(desired.spec, &desired.name);
        if let Some(chosen) = pin {
            let eligible = if relations {
                self.places(desired).iter().any(|p| p.node == chosen.node && p.excluded.is_empty())
            } else {
                exclusions_of(self.view.gossip, desired, chosen).is_empty()
            };
            if eligible {
                return TargetChoice::Node(chosen.node);
            }
            if chosen.reachability == MemberReachability::Awaited {
                return TargetChoice::Nowhere(HoldReason::Awaited(chosen.node));
            }
        }
        if desired.spec.placement.strategy == PlacementStrategy::Pinned {
            let hold = desired.intent.pin.map_or(HoldReason::NoPin, HoldReason::PinAway);
            return TargetChoice::Nowhere(hold);
        }
        if relations {
            return self.assigned_or_picked(desired, steward);
        }
        let gossip = self.view.gossip;
        let home = lineage.and_then(|lineage| self.candidate(lineage.home()?));
        if let Some(home) = home.filter(|home| exclusions_of(gossip, desired, home).is_empty()) {
            return TargetChoice::Node(home.node);
        }
        let untried = |candidate: &&PlacementCandidate<'_>| {
            start_failure(gossip, desired, candidate.node).is_none()
        };
        placement::highest(
            &desired.name,
            desired.spec,
            &desired.intent,
            self.candidates.iter().filter(untried),
        )
        .map_or(TargetChoice::Nowhere(HoldReason::Nowhere), TargetChoice::Node)
    }

    fn assigned_or_picked(&self, desired: &DesiredState<'_>, steward: bool) -> TargetChoice {
        let candidates = self.places(desired);
        if let Some(node) = self.assignment(desired) {
            if candidates
                .iter()
                .any(|candidate| candidate.node == node && candidate.excluded.is_empty())
            {
                return TargetChoice::Node(node);
            }
            if self
                .candidate(node)
                .is_some_and(|place| place.reachability == MemberReachability::Awaited)
            {
                return TargetChoice::Nowhere(HoldReason::Awaited(node));
            }
        }
        let best = self.best(desired.spec, &candidates);
        if best.is_empty() {
            return TargetChoice::Nowhere(HoldReason::Nowhere);
        }
        match self.steward(desired.name.namespace()) {
            Some(node) if node == self.me || steward => TargetChoice::Assign(best),
            Some(node) => TargetChoice::Nowhere(HoldReason::Steward(node)),
            None => TargetChoice::Nowhere(HoldReason::Nowhere),
        }
    }

    /// Returns the best place; several if the choice is random.
    fn best(&self, spec: &AgentSpec, places: &[NodeRating]) -> Vec<NodeId> {
        let room = |rating: &&NodeRating| {
            rating.excluded.is_empty()
                && self.candidate(rating.node).is_some_and(|candidate| {
                    let most = candidate.summary.map_or(0, |summary| summary.max_agents);
                    candidate.agents.saturating_add(self.assignments.count(rating.node)) < most
                })
        };
        let eligible: Vec<&NodeRating> = places.iter().filter(room).collect();
        let tier = |rating: &NodeRating| (rating.replicas, rating.is_last_choice);
        let least = eligible.iter().map(|candidate| tier(candidate)).min();
        let eligible = eligible.into_iter().filter(|candidate| Some(tier(candidate)) == least);
        if spec.placement.strategy == PlacementStrategy::Random {
            return eligible.map(|candidate| candidate.node).collect();
        }
        let best = eligible
            .min_by_key(|candidate| Reverse((candidate.rating, candidate.score, candidate.node)));
        best.map(|place| place.node).into_iter().collect()
    }
}
