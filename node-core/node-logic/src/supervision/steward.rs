//! Choice of the node on which an agent runs.
//!
//! For most agents, every node computes the same target by rendezvous hashing. A placement that
//! depends on other agents (by load, affinity or replicas) is decided by one node, the *steward*.
//!
//! The steward of a namespace is itself chosen by hashing, among the online members. Its
//! assignments are replicated, so the next steward can continue from them. If two nodes both act as
//! steward for a moment, the later write wins.

use std::collections::{BTreeMap, BTreeSet};

use covey_types::{
    agent::{AgentSpec, PlacementStrategy},
    certificate::Role,
    credits::Ask,
    ids::{Name, NodeId},
};

use crate::{
    outbox::PlacementRule,
    supervision::{
        DataGate, DesiredState, HoldReason, Lineage,
        decision_inputs::DecisionInputs,
        placement::{self, Exclusion, MemberReachability, PlacementCandidate},
        proven_host::{fallback_host, previous_host},
        start_failure::{data_exclusion, excluding_failure, exclusions_of},
    },
};

/// Identifies a zone, the unit across which replicas are spread. It holds the bytes of a node id,
/// or of a label's value if the agent is spread by that label (one zone per room, for example).
type ZoneKey = Vec<u8>;

/// Assignments that this node has made as steward, but that don't show in the nodes' reports yet.
/// Without them, a burst of new agents would all go to the node that looks least busy.
#[derive(Clone, Debug, Default)]
pub struct PendingAssignments {
    /// Assigned node of each agent that is not hosted yet.
    pending: BTreeMap<Name, NodeId>,
    /// Number of entries in `pending` for each node.
    counts: BTreeMap<NodeId, u32>,
    /// Number of agents assigned to a node since it last published a sample of its load.
    unsampled: BTreeMap<NodeId, u32>,
}

impl PendingAssignments {
    /// CPU load that we assume for a new agent, in percent of one CPU. This is the smallest change
    /// of load that a node would publish.
    const ASSUMED_CPU_PERCENT: u32 = 10;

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

    /// Records that a node published a new load sample, which replaces the estimate for its recent
    /// assignments.
    pub fn record_sample(&mut self, node: NodeId) {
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

    /// Returns the CPU load that the agents assigned since the node's latest sample will add.
    fn estimated_percent(&self, node: NodeId) -> u32 {
        let count = self.unsampled.get(&node).copied().unwrap_or(0);
        count.saturating_mul(Self::ASSUMED_CPU_PERCENT)
    }
}

/// Rating of a node for an agent.
#[derive(Clone, Debug)]
pub struct NodeRating {
    pub node: NodeId,
    /// Violated constraints.
    pub excluded: Vec<Exclusion>,
    /// Number of the agent's other replicas in this node's zone; the fewest come first.
    pub replicas: u32,
    /// `true` for a portable computer of another owner, which ranks after the other nodes
    /// regardless of its rating.
    pub is_last_choice: bool,
    /// Rating by the agent's strategy; the highest comes first.
    pub rating: i64,
    /// Rendezvous score, as the tie-breaker.
    score: u32,
}

impl NodeRating {
    /// Returns the criteria that count before the rating; the lowest tier comes first.
    fn tier(&self) -> (u32, bool) {
        (self.replicas, self.is_last_choice)
    }
}

/// Returns `true` if `node` is among `ratings` and violates no constraint.
pub(super) fn is_eligible(ratings: &[NodeRating], node: NodeId) -> bool {
    ratings
        .iter()
        .any(|rating| rating.node == node && rating.excluded.is_empty())
}

/// Target of an agent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TargetChoice {
    /// Selected node.
    Node(NodeId),
    /// This node is the steward, and has to pick one of these nodes at random and publish its
    /// choice.
    Assign(Vec<NodeId>),
    /// No node for now.
    Nowhere(HoldReason),
}

impl DecisionInputs<'_> {
    /// Returns the steward of a namespace.
    #[must_use]
    pub fn steward(&self, namespace: &str) -> Option<NodeId> {
        let members = self
            .candidates
            .iter()
            .filter(|candidate| candidate.present() && candidate.role != Role::Observer)
            .map(|candidate| candidate.node);
        placement::steward(namespace, members)
    }

    /// Returns `true` if the placement of an agent depends on other agents.
    #[must_use]
    pub fn needs_steward(&self, spec: &AgentSpec, name: &Name) -> bool {
        let rule = &spec.placement;
        let depends_on_others = match rule.strategy {
            PlacementStrategy::LeastLoaded
            | PlacementStrategy::Spread
            | PlacementStrategy::Random
            | PlacementStrategy::Auction => true,
            PlacementStrategy::Rendezvous => {
                spec.replica_count() > 1
                    || !rule.near.is_empty()
                    || !rule.apart.is_empty()
                    || self.relations.anti_affinity_of(&spec.name).next().is_some()
                    || self.relations.anti_affinity_of(name).next().is_some()
            }
            PlacementStrategy::Pinned => false,
        };

        depends_on_others && !spec.is_pinned()
    }

    /// Returns the rating of every member for an agent, with the violated constraints.
    #[must_use]
    pub fn rate_nodes(&self, desired: &DesiredState<'_>) -> Vec<NodeRating> {
        let mut near_agents = Vec::new();
        for name in &desired.spec.placement.near {
            let hosts: BTreeSet<NodeId> = self.running(name).map(|(node, _)| node).collect();
            near_agents.push((name, hosts));
        }
        let anti_affine = self.anti_affine_agents(desired);
        let replica_counts = self.replicas_by_zone(desired);
        let tie = self.tie_exclusion(desired);

        let mut ratings = Vec::with_capacity(self.candidates.len());
        for candidate in self.candidates {
            let mut excluded = exclusions_of(self.view, desired, candidate);
            for (name, hosts) in &near_agents {
                if !hosts.contains(&candidate.node) {
                    excluded.push(Exclusion::Affinity((*name).clone()));
                }
            }
            for (name, host) in &anti_affine {
                if *host == candidate.node {
                    excluded.push(Exclusion::AntiAffinity(name.clone()));
                }
            }
            if let Some((exclusion, permitted)) = &tie
                && !permitted.contains(&candidate.node)
            {
                excluded.push(exclusion.clone());
            }

            let zone = self.zone_of(desired.spec, candidate);
            ratings.push(NodeRating {
                node: candidate.node,
                excluded,
                replicas: replica_counts.get(&zone).copied().unwrap_or(0),
                is_last_choice: candidate.is_last_choice(&desired.intent),
                rating: self.rating(desired, candidate),
                score: candidate.score_for(&desired.name, desired.spec),
            });
        }

        ratings
    }

    /// Returns the agents that must not share a node with this agent, each with its node.
    fn anti_affine_agents(&self, desired: &DesiredState<'_>) -> Vec<(Name, NodeId)> {
        let by_own_spec = desired.spec.placement.apart.iter();
        let by_others = self.relations.anti_affinity_of(&desired.spec.name);
        let by_others_of_instance = self.relations.anti_affinity_of(&desired.name);
        let names: BTreeSet<&Name> =
            by_own_spec.chain(by_others).chain(by_others_of_instance).collect();

        let mut agents = Vec::new();
        for name in names {
            for instance in self.instances(name) {
                if instance != desired.name
                    && let Some(node) = self.location(&instance)
                {
                    agents.push((instance, node));
                }
            }
        }

        agents
    }

    /// Returns the number of other replicas in each zone.
    fn replicas_by_zone(&self, desired: &DesiredState<'_>) -> BTreeMap<ZoneKey, u32> {
        let mut counts = BTreeMap::new();
        if desired.spec.replica_count() == 1 {
            return counts;
        }

        for name in desired.spec.instances().filter(|name| *name != desired.name) {
            if let Some(node) = self.location(&name)
                && let Some(candidate) = self.candidate(node)
            {
                *counts.entry(self.zone_of(desired.spec, candidate)).or_default() += 1;
            }
        }

        counts
    }

    /// Returns the best node to which a local replica could move so that the replicas are spread
    /// more evenly; `None` if no eligible node's zone has fewer other replicas than ours.
    #[must_use]
    pub fn less_crowded(&self, desired: &DesiredState<'_>) -> Option<NodeId> {
        if desired.spec.replica_count() == 1 || self.frozen_target(desired).is_some() {
            return None;
        }

        let mut ratings = self.rate_nodes(desired);
        let local_replicas = ratings.iter().find(|candidate| candidate.node == self.me)?.replicas;
        ratings.retain(|candidate| candidate.replicas < local_replicas);
        self.best_nodes(desired.spec, &ratings).first().copied()
    }

    /// Returns the zone of a node. All nodes that lack the `spread_by` label share the empty key.
    fn zone_of(&self, spec: &AgentSpec, candidate: &PlacementCandidate<'_>) -> ZoneKey {
        let Some(label) = &spec.placement.spread_by else {
            return candidate.node.0.to_vec();
        };
        let value = candidate.summary.and_then(|summary| summary.labels.get(label));
        value.map(|value| value.clone().into_bytes()).unwrap_or_default()
    }

    /// Rates a node by the agent's placement strategy; a higher number is better.
    fn rating(&self, desired: &DesiredState<'_>, candidate: &PlacementCandidate<'_>) -> i64 {
        let node = candidate.node;
        match desired.spec.placement.strategy {
            PlacementStrategy::Rendezvous | PlacementStrategy::Pinned => {
                i64::from(candidate.score_for(&desired.name, desired.spec))
            }
            PlacementStrategy::LeastLoaded => {
                i64::from(candidate.idle_percent())
                    - i64::from(self.assignments.estimated_percent(node))
            }
            PlacementStrategy::Spread => {
                let agents = i64::from(candidate.agents) + i64::from(self.assignments.count(node));
                // The node's weight per agent, if it got this agent too. The factor keeps the
                // integer division precise.
                i64::from(candidate.weight()) * 100_000 / (agents + 1)
            }
            // All nodes are equally good, so any constant will do.
            PlacementStrategy::Random => 1,
            PlacementStrategy::Auction => {
                // The ask is the node's price. The default of zero never wins, because nodes
                // without an ask are excluded.
                let ask = candidate.summary.and_then(|summary| summary.ask).map_or(0, Ask::get);
                let cpus = candidate.summary.map_or(1, |summary| summary.cpus.max(1));
                let added_load_percent =
                    i64::from(self.assignments.estimated_percent(node)) / i64::from(cpus);

                // The cheapest node wins, so the price is negated.
                -(i64::from(ask) * (100 + added_load_percent))
            }
        }
    }

    /// Returns the price that a node asks; `None` unless the agent is placed by auction.
    #[must_use]
    pub fn auction_ask(&self, desired: &DesiredState<'_>, node: NodeId) -> Option<Ask> {
        if desired.spec.placement.strategy != PlacementStrategy::Auction {
            return None;
        }

        self.candidate(node)?.summary?.ask
    }

    /// Explains a node's rating in short phrases for users; empty if it is random or a price.
    #[must_use]
    pub fn rating_terms(&self, desired: &DesiredState<'_>, node: NodeId) -> Vec<String> {
        let Some(candidate) = self.candidate(node) else {
            return Vec::new();
        };
        let weight = format!("weight {}", candidate.weight());

        match desired.spec.placement.strategy {
            PlacementStrategy::Rendezvous | PlacementStrategy::Pinned => vec![weight],
            PlacementStrategy::LeastLoaded => {
                let mut terms = vec![format!("{} % CPU idle", candidate.idle_percent())];
                let percent = self.assignments.estimated_percent(node);
                if percent > 0 {
                    terms.push(format!("{percent} % for recent placements"));
                }
                terms
            }
            PlacementStrategy::Spread => {
                let agents = candidate.agents.saturating_add(self.assignments.count(node));
                vec![format!("{agents} agents"), weight]
            }
            PlacementStrategy::Random | PlacementStrategy::Auction => Vec::new(),
        }
    }

    /// Returns the target of an agent among the nodes that meet its requirements. With `as_steward`
    /// set, the result is the one that the steward would get, even if this node is not the steward.
    #[must_use]
    pub fn choose_capable(&self, desired: &DesiredState<'_>, as_steward: bool) -> TargetChoice {
        let (target, _rule) = self.choose_by_rule(desired, as_steward);
        let TargetChoice::Node(node) = target else {
            return target;
        };
        let Some(shortage) = self.memory_shortage(desired, node) else {
            return target;
        };

        // A stack without a tie can use another standby, if that of its group is too small.
        if !self.is_tied(&desired.name) {
            let mut others = self.candidates.to_vec();
            others.retain(|candidate| candidate.node != node);
            let inputs = DecisionInputs { candidates: &others, ..*self };
            if let other @ TargetChoice::Node(_) = inputs.choose_capable(desired, as_steward) {
                return other;
            }
        }

        TargetChoice::Nowhere(shortage)
    }

    /// Returns the rule by which this node has become the target of an agent.
    pub(super) fn own_placement_rule(&self, desired: &DesiredState<'_>) -> PlacementRule {
        let as_steward = false;
        match self.choose_by_rule(desired, as_steward) {
            (TargetChoice::Node(node), rule) if node == self.me => rule,
            _ => PlacementRule::LastResort,
        }
    }

    /// Returns the result of [`Self::choose_capable`], and the rule that has decided.
    fn choose_by_rule(
        &self,
        desired: &DesiredState<'_>,
        as_steward: bool,
    ) -> (TargetChoice, PlacementRule) {
        // The lineage (the history of the agent's data) matters only while no node hosts the agent.
        let is_unplaced = desired.spec.keeps_state() && self.host_of(&desired.name).is_none();
        let lineage = if is_unplaced {
            Some(Lineage::of(&desired.name, self.view))
        } else {
            None
        };

        // The rules are tried in order of precedence.
        if let Some(lineage) = &lineage
            && let Some(target) = self.target_by_data(desired, lineage)
        {
            return (target, PlacementRule::Data);
        }
        if let Some(target) = self.frozen_target(desired) {
            return (target, PlacementRule::Frozen);
        }
        if let Some(target) = self.target_by_ties(desired) {
            return (target, PlacementRule::Tied);
        }
        if let Some(target) = self.target_by_preference(desired) {
            let rule = match desired.intent.pin {
                Some(_) => PlacementRule::Preferred,
                None => PlacementRule::ProvenHost,
            };
            return (target, rule);
        }
        if desired.spec.is_pinned() {
            let hold = desired.intent.pin.map_or(HoldReason::NoPin, HoldReason::PinAway);
            return (TargetChoice::Nowhere(hold), PlacementRule::Preferred);
        }

        if let Some(lineage) = &lineage
            && let Some(node) = self.first_folder_host(desired, lineage)
        {
            return (TargetChoice::Node(node), PlacementRule::Data);
        }
        if self.needs_steward(desired.spec, &desired.name) {
            return (self.assigned_or_picked(desired, as_steward), PlacementRule::Steward);
        }

        // Prefer the node that has the data folder already, then the one where the stack was set
        // up.
        let data_home = lineage.and_then(|lineage| self.candidate(lineage.home()?));
        let origin = self.origin_of_stack(desired.spec);
        for (home, rule) in [(data_home, PlacementRule::Data), (origin, PlacementRule::Origin)] {
            if let Some(home) = home
                && exclusions_of(self.view, desired, home).is_empty()
            {
                return (TargetChoice::Node(home.node), rule);
            }
        }

        (self.target_by_hashing(desired), PlacementRule::Hashing)
    }

    /// Returns the target that the agent's data dictates; `None` if the data leaves a choice.
    fn target_by_data(
        &self,
        desired: &DesiredState<'_>,
        lineage: &Lineage<'_>,
    ) -> Option<TargetChoice> {
        // If a node has changes that it failed to snapshot, the agent can only run there. That
        // holds even if the node is being drained, or the agent is pinned elsewhere.
        if let DataGate::Only(node) = lineage.gate() {
            if let Some(primary) = self.candidate(node)
                && excluding_failure(self.view.gossip, desired, primary).is_none()
            {
                return Some(TargetChoice::Node(node));
            }
            return Some(TargetChoice::Nowhere(HoldReason::LastSnapshot(node)));
        }

        // An agent that is pinned to a laptop with its data waits while that laptop shuts down.
        let leaving_node = self.leaving_with(desired, lineage)?;
        Some(TargetChoice::Nowhere(HoldReason::PinAway(leaving_node)))
    }

    /// Selects the agent's preferred node or, after a failed start, the node on which it last ran
    /// well. Returns `None` unless that node is eligible or about to connect.
    fn target_by_preference(&self, desired: &DesiredState<'_>) -> Option<TargetChoice> {
        let mut node = fallback_host(self.view.gossip, desired)?;
        // A move that is about to be undone must not take the agent to a third node.
        if excluding_failure(self.view.gossip, desired, self.candidate(node)?).is_some()
            && let Some(former_host) = previous_host(self.view.gossip, desired)
        {
            node = former_host;
        }
        if desired.intent.pin.is_none() && !self.has_failed_start(desired) {
            return None;
        }

        let candidate = self.candidate(node)?;
        let can_run = if self.needs_steward(desired.spec, &desired.name) {
            is_eligible(&self.rate_nodes(desired), node)
        } else {
            exclusions_of(self.view, desired, candidate).is_empty()
        };

        if can_run {
            Some(TargetChoice::Node(node))
        } else if candidate.reachability == MemberReachability::Awaited {
            Some(TargetChoice::Nowhere(HoldReason::Awaited(node)))
        } else {
            None
        }
    }

    /// Selects one of the nodes that can run the agent by rendezvous hashing.
    fn target_by_hashing(&self, desired: &DesiredState<'_>) -> TargetChoice {
        let capable = self.candidates.iter().filter(|candidate| {
            excluding_failure(self.view.gossip, desired, candidate).is_none()
                && candidate.lacks(desired.spec).is_none()
                && data_exclusion(self.view, &desired.name, desired.spec, candidate).is_none()
        });

        match placement::best_node(&desired.name, desired.spec, &desired.intent, capable) {
            Some(node) => TargetChoice::Node(node),
            None => TargetChoice::Nowhere(HoldReason::Nowhere),
        }
    }

    /// Returns the computer on which a stack's compose file was applied, unless it is a laptop. The
    /// router and other stacks expect to find the stack's ports and networks there.
    fn origin_of_stack(&self, spec: &AgentSpec) -> Option<&PlacementCandidate<'_>> {
        let origin = self.candidate(spec.compose_project()?.home?)?;
        if origin.summary?.portable { None } else { Some(origin) }
    }

    /// Returns the assigned node while it is eligible, or else the nodes among which the steward
    /// picks.
    fn assigned_or_picked(&self, desired: &DesiredState<'_>, as_steward: bool) -> TargetChoice {
        let ratings = self.rate_nodes(desired);
        if let Some(node) = self.assignment(desired) {
            if is_eligible(&ratings, node) {
                return TargetChoice::Node(node);
            }
            if let Some(member) = self.candidate(node)
                && member.reachability == MemberReachability::Awaited
            {
                return TargetChoice::Nowhere(HoldReason::Awaited(node));
            }
        }

        let best = self.best_nodes(desired.spec, &ratings);
        if best.is_empty() {
            return TargetChoice::Nowhere(HoldReason::Nowhere);
        }

        match self.steward(desired.name.namespace()) {
            Some(node) if node == self.me || as_steward => TargetChoice::Assign(best),
            Some(node) => TargetChoice::Nowhere(HoldReason::Steward(node)),
            None => TargetChoice::Nowhere(HoldReason::Nowhere),
        }
    }

    /// Returns the best eligible node; all equally good nodes if the strategy is random.
    fn best_nodes(&self, spec: &AgentSpec, ratings: &[NodeRating]) -> Vec<NodeId> {
        let mut eligible: Vec<&NodeRating> = ratings
            .iter()
            .filter(|rating| rating.excluded.is_empty() && self.has_room_for_agent(rating.node))
            .collect();
        let best_tier = eligible.iter().map(|rating| rating.tier()).min();
        eligible.retain(|rating| Some(rating.tier()) == best_tier);

        if spec.placement.strategy == PlacementStrategy::Random {
            return eligible.iter().map(|rating| rating.node).collect();
        }

        match eligible
            .iter()
            .max_by_key(|rated| (rated.rating, rated.score, rated.node))
        {
            Some(best) => vec![best.node],
            None => Vec::new(),
        }
    }

    /// Returns `true` if a node is below its limit of agents, including its pending assignments.
    fn has_room_for_agent(&self, node: NodeId) -> bool {
        let Some(candidate) = self.candidate(node) else {
            return false;
        };

        let max_agents = candidate.summary.map_or(0, |summary| summary.max_agents);
        candidate.agents.saturating_add(self.assignments.count(node)) < max_agents
    }
}
