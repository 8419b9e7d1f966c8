//! Views of migrations for clients.
//!
//! The views show the progress of drains and of the rebalance plan. They are computed from
//! replicated records, so any node can report on moves between other nodes.

use covey_types::{
    event::PlanPhase,
    ids::{Name, NodeId},
    time::Wall,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    migration::{queue::current_plan, scheduling_of},
    records::{
        MigrationFailure, MigrationStatus, NodeRecord, NodeRecordKey, PeerState, PlannedMove,
    },
    supervision::{LocalView, Supervision, desired_state, is_leaving},
};

/// Scheduling state of a node that accepts no agents.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct SchedulingView {
    /// `true` if an admin cordoned the node.
    pub cordoned: bool,
    /// `true` if the node is shutting down.
    pub leaving: bool,
    /// Drain in progress.
    pub drain: Option<DrainView>,
}

/// Progress of a drain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct DrainView {
    /// Deadline; the remaining agents are then stopped and started elsewhere.
    pub deadline: Wall,
    /// Number of agents still on the node.
    pub remaining: u32,
    /// Number of agents that have left the node.
    pub moved: u32,
    /// Agents whose last hand-off failed, with the reason; at most twenty.
    pub failed: Vec<MigrationFailure>,
}

/// Rebalance plan and its progress.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct PlanView {
    pub phase: PlanPhase,
    /// Time between two moves in milliseconds.
    pub interval_ms: u64,
    /// Due time of the first move.
    pub started: Wall,
    pub moves: Vec<PlannedMoveView>,
}

/// Planned move and its state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct PlannedMoveView {
    #[serde(flatten)]
    #[ts(flatten)]
    pub planned: PlannedMove,
    pub state: MoveState,
    /// Reason of a failure.
    pub error: Option<String>,
}

/// State of a planned move.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum MoveState {
    /// The agent still runs on its old node.
    Waiting,
    /// The agent is migrating.
    Moving,
    /// The agent runs on its planned node.
    Done,
    /// The agent stays on its old node; the move is not retried.
    Failed,
    /// The agent runs on another node, or on none.
    Superseded,
}

/// Returns the scheduling state of a node; `None` if it accepts agents.
#[must_use]
pub(crate) fn scheduling_view(node: NodeId, view: LocalView<'_>) -> Option<SchedulingView> {
    let scheduling = scheduling_of(view, node);

    // A node that gave up its agents before a sleep still has `leaving` in its record, but should
    // not be shown as shutting down. `Down` counts as asleep too, because that is how a sleeping
    // node appears if its announcement was lost.
    let is_asleep = matches!(view.membership.state(node), PeerState::Sleeping | PeerState::Down);
    let leaving = is_leaving(view, node) && !is_asleep;
    if !scheduling.cordoned && !leaving {
        return None;
    }

    let drain = match scheduling.drain_until {
        Some(deadline) if scheduling.cordoned => Some(drain_view(node, deadline, view)),
        _ => None,
    };
    Some(SchedulingView { cordoned: scheduling.cordoned, leaving, drain })
}

/// Returns the progress of the drain of `node` that ends at `deadline`.
fn drain_view(node: NodeId, deadline: Wall, view: LocalView<'_>) -> DrainView {
    let remaining = view.gossip.agents_of(node).count();
    // Progress with another deadline belongs to another drain.
    let progress = migration_status_of(node, view)
        .and_then(|status| status.drained.as_ref())
        .filter(|progress| progress.until == deadline);

    DrainView {
        deadline,
        remaining: u32::try_from(remaining).unwrap_or(u32::MAX),
        moved: progress.map_or(0, |progress| progress.moved),
        failed: progress.map(|progress| progress.failed.clone()).unwrap_or_default(),
    }
}

/// Returns the rebalance plan; `None` if there has never been one.
#[must_use]
pub(crate) fn plan_view(supervision: &Supervision, view: LocalView<'_>) -> Option<PlanView> {
    let plan = current_plan(view)?;
    let moves = plan
        .moves
        .iter()
        .map(|planned| move_view(plan.id, planned, supervision, view))
        .collect();

    Some(PlanView {
        phase: plan.phase,
        interval_ms: plan.interval_ms,
        started: plan.started,
        moves,
    })
}

/// Derives the state of a planned move from the node that has the agent now.
fn move_view(
    plan_id: u64,
    planned: &PlannedMove,
    supervision: &Supervision,
    view: LocalView<'_>,
) -> PlannedMoveView {
    let failure = failure_of(plan_id, planned, view);
    let host = supervision.host_of(&planned.name, view).map(|(node, _)| node);

    let state = match host {
        Some(node) if node == planned.to => MoveState::Done,
        Some(node) if node == planned.from => {
            if failure.is_some() {
                MoveState::Failed
            } else if supervision.migration_target(&planned.name, view) == Some(planned.to) {
                MoveState::Moving
            } else {
                MoveState::Waiting
            }
        }
        // An agent that moves by a restart runs nowhere for a moment, and is pinned to its target.
        None if pin_of(&planned.name, view) == Some(planned.to) => MoveState::Moving,
        _ => MoveState::Superseded,
    };

    let error = if state == MoveState::Failed { failure } else { None };
    PlannedMoveView { planned: planned.clone(), state, error }
}

/// Returns the reason why a planned move failed, as published by its source node.
fn failure_of(plan_id: u64, planned: &PlannedMove, view: LocalView<'_>) -> Option<String> {
    let (reported_plan_id, failures) = migration_status_of(planned.from, view)?.plan.as_ref()?;
    if *reported_plan_id != plan_id {
        return None;
    }

    let failure = failures.iter().find(|failure| failure.name == planned.name)?;
    Some(failure.reason.clone())
}

fn pin_of(name: &Name, view: LocalView<'_>) -> Option<NodeId> {
    desired_state(view.gossip, name)?.intent.pin
}

/// Returns the migration status that `node` has published.
fn migration_status_of<'a>(node: NodeId, view: LocalView<'a>) -> Option<&'a MigrationStatus> {
    let value = view.gossip.record_of(node, &NodeRecordKey::Migration)?;
    if let NodeRecord::Migration(status) = value {
        Some(status)
    } else {
        None
    }
}
