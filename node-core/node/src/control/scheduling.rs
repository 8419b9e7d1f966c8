//! Commands to cordon and drain nodes, to run a drill, and to rebalance the cluster.
//!
//! A cordoned node gets no new agents, and a drained node also hands over the agents that it has.
//! A rebalance is a list of moves that a client first previews and then starts.

use std::time::Duration;

use covey_node_logic::{
    Command, Node,
    migration::{PlanView, Rebalance, RebalancePreview},
    problems::Operation,
    records::PlannedMove,
};
use covey_types::NodeId;
use futures::future::try_join_all;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiResult, Control, GetRebalance, PreviewRebalance, agent::check_move};
use crate::operations::retire::precondition;

/// Moves the stacks of a computer to their standby and back. The `drill` of the computer's view
/// shows the progress, and then the report.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct StartDrill {
    /// Home computer of the stacks.
    pub node: NodeId,
}

/// Default interval between two moves of a rebalance, so that the agents do not all pause at once.
const MOVE_INTERVAL: Duration = Duration::from_millis(500);

/// Cordons or uncordons a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct CordonNode {
    pub node: NodeId,
    /// `true` stops placement of agents on the node; `false` permits placement again and ends a
    /// drain.
    pub on: bool,
}

/// Drains a node: hands its agents over to other nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct DrainNode {
    pub node: NodeId,
    /// Timeout of the hand-over in milliseconds; default `drains.deadline`. The remaining agents
    /// are then stopped, and started elsewhere.
    #[ts(optional)]
    pub deadline_ms: Option<u64>,
    /// `true` proceeds even if data would be lost or stranded; default `false`.
    #[serde(default)]
    #[ts(as = "Option<bool>", optional)]
    pub force: bool,
}

/// Starts planned migrations; replaces an earlier plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct StartRebalance {
    /// Migrations in order, from `rebalance.preview`.
    pub moves: Vec<PlannedMove>,
    /// Interval between migrations in milliseconds; default 500.
    #[ts(optional)]
    pub interval_ms: Option<u64>,
}

/// Change of a running rebalance plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum RebalanceStep {
    /// Starts no further migrations.
    Pause,
    /// Resumes the plan.
    Resume,
    /// Ends the plan.
    Abort,
}

/// Pauses, resumes or ends the rebalance plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct SteerRebalance {
    /// Change to apply.
    pub step: RebalanceStep,
}

/// Freezes the placement of agents, or resumes it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct FreezePlacement {
    /// `true` keeps running agents on their nodes; `false` resumes placement.
    pub on: bool,
}

pub(super) async fn cordon(control: &Control, request: CordonNode) -> ApiResult<()> {
    control
        .execute(Command::Cordon { node: request.node, on: request.on })
        .await
}

pub(super) async fn drain(control: &Control, request: DrainNode) -> ApiResult<()> {
    precondition::check(&control.node, Operation::Retire(request.node), request.force).await?;

    let deadline = match request.deadline_ms {
        Some(millis) => Duration::from_millis(millis),
        None => control.node.settings().values().drain_deadline,
    };
    control.execute(Command::Drain { node: request.node, deadline }).await
}

/// Starts a drill, after the checks of a move for each of its stacks.
pub(super) async fn drill(control: &Control, request: StartDrill) -> ApiResult<()> {
    let StartDrill { node: home } = request;
    let plan = control.node.read(move |node| node.drill_plan(home)).await??;

    let force = false;
    let checks = plan
        .stacks
        .iter()
        .map(|stack| check_move(control, stack, plan.to, force));
    try_join_all(checks).await?;

    control.execute(Command::StartDrill { node: home }).await
}

pub(super) async fn freeze(control: &Control, request: FreezePlacement) -> ApiResult<()> {
    control.execute(Command::Freeze { on: request.on }).await
}

pub(super) async fn preview(control: &Control, _: PreviewRebalance) -> ApiResult<RebalancePreview> {
    Ok(control.node.read(Node::preview_rebalance).await?)
}

pub(super) async fn start(control: &Control, request: StartRebalance) -> ApiResult<()> {
    let interval = request.interval_ms.map_or(MOVE_INTERVAL, Duration::from_millis);
    let moves = request.moves;
    control
        .execute(Command::Rebalance(Rebalance::Start { moves, interval }))
        .await
}

pub(super) async fn steer(control: &Control, request: SteerRebalance) -> ApiResult<()> {
    let command = match request.step {
        RebalanceStep::Pause => Rebalance::Pause,
        RebalanceStep::Resume => Rebalance::Resume,
        RebalanceStep::Abort => Rebalance::Abort,
    };
    control.execute(Command::Rebalance(command)).await
}

pub(super) async fn status(control: &Control, _: GetRebalance) -> ApiResult<Option<PlanView>> {
    Ok(control.node.read(Node::rebalance).await?)
}
