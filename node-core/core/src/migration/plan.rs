//! Computation of a rebalance plan.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use covey_types::{
    agent::{AgentPhase, PartitionClass, PlacementStrategy},
    certificate::Role,
    ids::{Name, NodeId},
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    migration::MigrationContext,
    records::{PlannedMove, RebalancePlan},
    supervision::{
        DesiredState, Tables, desired_state, exclusions_of,
        placement::{self, PlacementCandidate},
    },
};

/// Moves that balance the cluster, and the agents that prevent a balance.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct RebalancePreview {
    /// Moves in order; empty if no move narrows a gap.
    pub moves: Vec<PlannedMove>,
    /// Number of moves that restart the agent on the other node, for lack of state hand-off.
    pub restarts: u32,
    /// Agents that cannot leave a node with more than its share.
    pub immovable: Vec<ImmovableAgents>,
}

/// Agents of one node that a rebalance cannot move, for one reason.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ImmovableAgents {
    pub node: NodeId,
    pub agents: u32,
    pub reason: String,
}

/// Agents of one node in the computation of a rebalance.
#[derive(Debug, Default)]
struct NodeAgents {
    agents: u32,
    movable: BTreeSet<Name>,
    /// Number of agents that no other node can run, by reason.
    fixed: BTreeMap<&'static str, u32>,
}

type NodeAgentsTable = BTreeMap<NodeId, NodeAgents>;

/// Plans the moves that make the number of agents on each node proportional to its weight.
///
/// Agents go from the fullest node to the emptiest while that narrows the gap. Agents that keep a
/// gap open are counted by reason.
#[must_use]
pub fn plan_moves(sight: MigrationContext<'_>) -> RebalancePreview {
    let tables = sight.tables;
    let places = sight.places();
    let able = places.iter().filter(|place| place.present() && place.role != Role::Observer);
    let mut loads: NodeAgentsTable =
        able.map(|place| (place.node, load(place.node, tables))).collect();
    let mut preview = RebalancePreview::default();
    while preview.moves.len() < RebalancePlan::MAX_MOVES {
        let Some(step) = next(&places, &loads, tables) else { break };
        if let Some(from) = loads.get_mut(&step.from) {
            from.agents -= 1;
            from.movable.remove(&step.name);
        }
        loads.entry(step.to).or_default().agents += 1;
        preview.restarts += u32::from(!supports_hand_off(&step.name, tables));
        preview.moves.push(step);
    }
    preview.immovable = immovable_agents(&places, &loads, tables);
    preview
}

/// Returns `true` if an agent supports state hand-off.
pub(super) fn supports_hand_off(name: &Name, tables: Tables<'_>) -> bool {
    desired_state(tables.gossip, name).is_some_and(|wanted| wanted.spec.hands_over_state())
}

fn load(node: NodeId, tables: Tables<'_>) -> NodeAgents {
    let mut load = NodeAgents::default();
    for (name, status) in tables.gossip.agents_of(node) {
        load.agents += 1;
        let wanted = desired_state(tables.gossip, name).filter(|it| it.intent.run);
        match wanted.filter(|_| status.phase == AgentPhase::Running).map(|wanted| obstacle(&wanted))
        {
            Some(None) => {
                load.movable.insert(name.clone());
            }
            Some(Some(reason)) => *load.fixed.entry(reason).or_default() += 1,
            None => *load.fixed.entry("not running").or_default() += 1,
        }
    }
    load
}

/// Returns the reason why no plan moves a running agent, independent of the target node.
pub(super) fn obstacle(wanted: &DesiredState<'_>) -> Option<&'static str> {
    let placement = &wanted.spec.placement;
    let restarts = !wanted.spec.hands_over_state();
    if wanted.intent.pin.is_some() {
        Some("pinned to this node")
    } else if !placement.near.is_empty() || !placement.apart.is_empty() {
        Some("placed near or apart from other agents")
    } else if restarts && wanted.spec.class == PartitionClass::Exclusive {
        Some("exclusive, without state hand-off")
    } else if restarts && placement.strategy == PlacementStrategy::Auction {
        Some("placed by auction, without state hand-off")
    } else {
        None
    }
}

/// Gap between two nodes that a move would narrow.
struct LoadGap<'a> {
    width: u64,
    from: &'a PlacementCandidate<'a>,
    /// Target node with the number of agents after the planned moves.
    to: PlacementCandidate<'a>,
}

/// Returns every gap that one more move would narrow, the widest first.
fn gaps<'a>(places: &'a [PlacementCandidate<'a>], loads: &NodeAgentsTable) -> Vec<LoadGap<'a>> {
    let weight = |place: &PlacementCandidate<'_>| u64::from(place.weight().max(1));
    let mut gaps = Vec::new();
    for from in places {
        for to in places.iter().filter(|to| to.node != from.node) {
            let (Some(full), Some(empty)) = (loads.get(&from.node), loads.get(&to.node)) else {
                continue;
            };
            // full / weight > (empty + 1) / weight, in whole numbers.
            let before = u64::from(full.agents) * weight(to);
            let after = (u64::from(empty.agents) + 1) * weight(from);
            if before > after {
                let to = PlacementCandidate { agents: empty.agents, ..*to };
                gaps.push(LoadGap { width: before - after, from, to });
            }
        }
    }
    gaps.sort_by_key(|gap| (Reverse(gap.width), gap.from.node, gap.to.node));
    gaps
}

/// Returns the move that narrows the widest gap that can be narrowed.
fn next(
    places: &[PlacementCandidate<'_>],
    loads: &NodeAgentsTable,
    tables: Tables<'_>,
) -> Option<PlannedMove> {
    gaps(places, loads).into_iter().find_map(|LoadGap { from, to, .. }| {
        let full = loads.get(&from.node)?;
        let able = full.movable.iter().filter(|name| excluded(name, &to, tables).is_none());
        let name =
            able.max_by_key(|name| placement::score(name.as_str(), to.node, to.weight()))?.clone();
        let full = full.agents;
        let empty = to.agents;
        let reason = format!("{} has {full} agents, {} has {empty}", from.title(), to.title());
        Some(PlannedMove { name, from: from.node, to: to.node, reason })
    })
}

/// Returns the first rule that keeps an agent off `to`.
fn excluded(name: &Name, to: &PlacementCandidate<'_>, tables: Tables<'_>) -> Option<String> {
    let Some(wanted) = desired_state(tables.gossip, name) else {
        return Some("removed".to_owned());
    };
    if to.is_last_choice(&wanted.intent) {
        return Some(format!("{}: portable", to.title()));
    }
    let excluded = exclusions_of(tables.gossip, &wanted, to).into_iter().next()?;
    Some(format!("{}: {excluded}", to.title()))
}

/// Counts the agents that keep gaps open, by node and reason.
fn immovable_agents(
    places: &[PlacementCandidate<'_>],
    loads: &NodeAgentsTable,
    tables: Tables<'_>,
) -> Vec<ImmovableAgents> {
    let mut seen = BTreeSet::new();
    let mut found = Vec::new();
    for LoadGap { from, to, .. } in gaps(places, loads) {
        let Some(load) = loads.get(&from.node).filter(|_| seen.insert(from.node)) else { continue };
        let mut reasons: BTreeMap<String, u32> =
            load.fixed.iter().map(|(reason, agents)| ((*reason).to_owned(), *agents)).collect();
        for reason in load.movable.iter().filter_map(|name| excluded(name, &to, tables)) {
            *reasons.entry(reason).or_default() += 1;
        }
        let of_node = |(reason, agents)| ImmovableAgents { node: from.node, agents, reason };
        found.extend(reasons.into_iter().map(of_node));
    }
    found.sort_by_key(|it| Reverse(it.agents));
    found
}
