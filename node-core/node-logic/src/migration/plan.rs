//! Computation of a rebalance plan.
//!
//! A rebalance gives each node a share of the agents that is proportional to its weight. Two nodes
//! have a *gap* if moving one agent would bring them closer to that proportion. The plan is greedy:
//! it narrows the widest gap until no agent can move. Nothing moves here; `queue` carries the plan
//! out.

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
        DesiredState, LocalView, desired_state, exclusions_of,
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
    /// Number of agents after the moves planned so far.
    agents: u32,
    /// Agents that the plan may still move away.
    movable: BTreeSet<Name>,
    /// Number of agents that no plan can move, by reason.
    fixed: BTreeMap<&'static str, u32>,
}

type NodeAgentsTable = BTreeMap<NodeId, NodeAgents>;

/// Plans the moves that make the number of agents on each node proportional to its weight.
///
/// Agents go from the fullest node to the emptiest while that narrows the gap. Agents that keep a
/// gap open are counted by reason.
#[must_use]
pub fn plan_moves(context: MigrationContext<'_>) -> RebalancePreview {
    let view = context.view;
    let candidates = context.candidates();
    let mut loads = NodeAgentsTable::new();
    for candidate in &candidates {
        if candidate.present() && candidate.role != Role::Observer {
            loads.insert(candidate.node, node_load(candidate.node, view));
        }
    }

    let mut preview = RebalancePreview::default();
    while preview.moves.len() < RebalancePlan::MAX_MOVES {
        let Some(planned_move) = next_move(&candidates, &loads, view) else {
            break;
        };

        // The agent does not become movable at its target, so no agent moves twice.
        if let Some(from) = loads.get_mut(&planned_move.from) {
            from.agents -= 1;
            from.movable.remove(&planned_move.name);
        }
        loads.entry(planned_move.to).or_default().agents += 1;

        if !supports_hand_off(&planned_move.name, view) {
            preview.restarts += 1;
        }
        preview.moves.push(planned_move);
    }

    preview.immovable = immovable_agents(&candidates, &loads, view);
    preview
}

/// Returns `true` if an agent supports state hand-off.
pub(super) fn supports_hand_off(name: &Name, view: LocalView<'_>) -> bool {
    desired_state(view.gossip, name).is_some_and(|desired| desired.spec.hands_over_state())
}

/// Counts the agents of `node`, and sorts them into movable and fixed ones.
fn node_load(node: NodeId, view: LocalView<'_>) -> NodeAgents {
    let mut load = NodeAgents::default();
    for (name, status) in view.gossip.agents_of(node) {
        load.agents += 1;

        let fixed_because = match desired_state(view.gossip, name) {
            Some(desired) if desired.intent.run && status.phase == AgentPhase::Running => {
                obstacle(&desired)
            }
            _ => Some("not running"),
        };
        if let Some(reason) = fixed_because {
            *load.fixed.entry(reason).or_default() += 1;
        } else {
            load.movable.insert(name.clone());
        }
    }

    load
}

/// Returns the reason why no plan moves a running agent, independent of the target node.
pub(super) fn obstacle(desired: &DesiredState<'_>) -> Option<&'static str> {
    let placement = &desired.spec.placement;
    let restarts = !desired.spec.hands_over_state();

    if desired.intent.pin.is_some() {
        Some("pinned to this computer")
    } else if desired
        .spec
        .compose_project()
        .is_some_and(|project| project.home.is_some())
    {
        Some("a stack, which stays with the others of its computer")
    } else if !placement.near.is_empty() || !placement.apart.is_empty() {
        Some("placed near or apart from other agents")
    } else if restarts && desired.spec.class == PartitionClass::Exclusive {
        Some("exclusive, without state hand-off")
    } else if restarts && placement.strategy == PlacementStrategy::Auction {
        Some("placed by auction, without state hand-off")
    } else {
        None
    }
}

/// Gap between two nodes that a move would narrow.
struct LoadGap<'a> {
    /// Size of the imbalance. It has no unit, and serves only to order the gaps.
    width: u64,
    from: &'a PlacementCandidate<'a>,
    /// Target node with the number of agents after the planned moves.
    to: PlacementCandidate<'a>,
}

/// Returns every gap that one more move would narrow, the widest first.
fn gaps<'a>(candidates: &'a [PlacementCandidate<'a>], loads: &NodeAgentsTable) -> Vec<LoadGap<'a>> {
    let mut gaps = Vec::new();
    for from in candidates {
        let Some(from_load) = loads.get(&from.node) else {
            continue;
        };

        for to in candidates.iter().filter(|to| to.node != from.node) {
            let Some(to_load) = loads.get(&to.node) else { continue };

            // Checks `from_agents / from_weight > (to_agents + 1) / to_weight`, multiplied out to
            // stay in integers.
            let from_share = u64::from(from_load.agents) * weight(to);
            let to_share = (u64::from(to_load.agents) + 1) * weight(from);
            if from_share > to_share {
                let to = PlacementCandidate { agents: to_load.agents, ..*to };
                gaps.push(LoadGap { width: from_share - to_share, from, to });
            }
        }
    }

    gaps.sort_by_key(|gap| (Reverse(gap.width), gap.from.node, gap.to.node));
    gaps
}

/// Returns the weight of a node, but at least 1, because it serves as a divisor.
fn weight(candidate: &PlacementCandidate<'_>) -> u64 {
    u64::from(candidate.weight().max(1))
}

/// Returns the move that narrows the widest gap that can be narrowed.
fn next_move(
    candidates: &[PlacementCandidate<'_>],
    loads: &NodeAgentsTable,
    view: LocalView<'_>,
) -> Option<PlannedMove> {
    for LoadGap { from, to, .. } in gaps(candidates, loads) {
        let Some(from_load) = loads.get(&from.node) else {
            continue;
        };

        // Of the agents that may run on the target, take the one that placement favours there.
        let best_agent = from_load
            .movable
            .iter()
            .filter(|name| exclusion_reason(name, &to, view).is_none())
            .max_by_key(|name| placement::score(name.as_str(), to.node, to.weight()));
        let Some(name) = best_agent else { continue };

        let from_agents = from_load.agents;
        let to_agents = to.agents;
        let reason =
            format!("{} has {from_agents} agents, {} has {to_agents}", from.title(), to.title());
        return Some(PlannedMove { name: name.clone(), from: from.node, to: to.node, reason });
    }

    None
}

/// Returns the first rule that keeps an agent off `to`.
fn exclusion_reason(
    name: &Name,
    to: &PlacementCandidate<'_>,
    view: LocalView<'_>,
) -> Option<String> {
    let Some(desired) = desired_state(view.gossip, name) else {
        return Some("removed".to_owned());
    };
    if to.is_last_choice(&desired.intent) {
        return Some(format!("{}: portable", to.title()));
    }

    let exclusion = exclusions_of(view, &desired, to).into_iter().next()?;
    Some(format!("{}: {exclusion}", to.title()))
}

/// Counts the agents that keep gaps open, by node and reason.
fn immovable_agents(
    candidates: &[PlacementCandidate<'_>],
    loads: &NodeAgentsTable,
    view: LocalView<'_>,
) -> Vec<ImmovableAgents> {
    let mut seen_nodes = BTreeSet::new();
    let mut immovable = Vec::new();
    for LoadGap { from, to, .. } in gaps(candidates, loads) {
        let Some(load) = loads.get(&from.node) else { continue };
        // Each node is reported once, for its widest gap.
        if !seen_nodes.insert(from.node) {
            continue;
        }

        let mut reasons: BTreeMap<String, u32> = load
            .fixed
            .iter()
            .map(|(reason, agents)| ((*reason).to_owned(), *agents))
            .collect();
        for reason in load
            .movable
            .iter()
            .filter_map(|name| exclusion_reason(name, &to, view))
        {
            *reasons.entry(reason).or_default() += 1;
        }

        for (reason, agents) in reasons {
            immovable.push(ImmovableAgents { node: from.node, agents, reason });
        }
    }

    immovable.sort_by_key(|entry| Reverse(entry.agents));
    immovable
}
