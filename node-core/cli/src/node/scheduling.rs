//! Implements `covey node cordon`, `freeze` and `rebalance`, which control where agents run.
//!
//! A cordon keeps new agents off one node, and a freeze keeps all running agents where they are.
//! Rebalancing evens out the load by a plan of moves, which can be previewed, paused and aborted.

use std::time::Duration;

use covey_node::control::{
    CordonNode, FreezePlacement, GetRebalance, PreviewRebalance, RebalanceStep, StartRebalance,
    SteerRebalance,
};
use covey_node_logic::{
    migration::{ImmovableAgents, MoveState, PlanView},
    records::PlannedMove,
};
use covey_types::event::PlanPhase;

use crate::{
    CliResult,
    args::RebalanceVerb,
    client::Client,
    find_node, node,
    out::{Out, table},
    text::{self, NodeNameTable},
};

/// Cordons a node if `on` is set. Otherwise lets it accept agents again, which also ends a drain.
pub(super) async fn cordon(client: &Client, out: &Out, member: &str, on: bool) -> CliResult<()> {
    let node = find_node::member(client, member).await?;
    let text = if on {
        format!("cordoned {member}: it accepts no new agents")
    } else {
        format!("uncordoned {member}")
    };
    client.change(out, &CordonNode { node, on }, &text).await
}

/// Starts or ends a freeze.
pub(super) async fn freeze(client: &Client, out: &Out, request: FreezePlacement) -> CliResult<()> {
    let text = if request.on {
        "placement frozen: running agents stay on their computers until `covey node unfreeze`"
    } else {
        "placement resumed"
    };
    client.change(out, &request, text).await
}

pub(super) async fn rebalance(client: &Client, out: &Out, verb: RebalanceVerb) -> CliResult<()> {
    let step = match verb {
        RebalanceVerb::Preview => return preview(client, out).await,
        RebalanceVerb::Start { interval } => return start(client, out, interval).await,
        RebalanceVerb::Status => return status(client, out).await,
        RebalanceVerb::Pause => RebalanceStep::Pause,
        RebalanceVerb::Resume => RebalanceStep::Resume,
        RebalanceVerb::Abort => RebalanceStep::Abort,
    };

    let text = match step {
        RebalanceStep::Pause => "rebalancing paused",
        RebalanceStep::Resume => "rebalancing resumed",
        RebalanceStep::Abort => "rebalancing stopped",
    };
    client.change(out, &SteerRebalance { step }, text).await
}

async fn preview(client: &Client, out: &Out) -> CliResult<()> {
    let preview = client.request(&PreviewRebalance {}).await?;
    let names = node::names_for(client, out).await?;

    out.result(&preview, || {
        let rows: Vec<_> = preview
            .moves
            .iter()
            .map(|planned_move| move_row(planned_move, &names))
            .collect();
        let moves = if !rows.is_empty() {
            table(&["AGENT", "FROM", "TO", "REASON"], &rows)
        } else if preview.immovable.is_empty() {
            "Already balanced: no agent has to move.".to_owned()
        } else {
            "No agent can move.".to_owned()
        };

        let mut lines = vec![moves];
        if preview.restarts > 0 {
            lines.push(format!("{} agents restart without their state", preview.restarts));
        }
        for ImmovableAgents { node, agents, reason } in &preview.immovable {
            lines.push(format!("{agents} stay on {}: {reason}", names.of(*node)));
        }
        lines.join("\n")
    });
    Ok(())
}

/// Starts the moves that a preview would show now, with `interval` between them.
async fn start(client: &Client, out: &Out, interval: Option<Duration>) -> CliResult<()> {
    let moves = client.request(&PreviewRebalance {}).await?.moves;
    if moves.is_empty() {
        out.done("nothing to move; see `covey node rebalance preview`");
        return Ok(());
    }

    let count = moves.len();
    let text = format!("started {count} moves; `covey node rebalance status` shows the progress");
    let request = StartRebalance { moves, interval_ms: interval.map(text::millis) };
    client.change(out, &request, &text).await
}

async fn status(client: &Client, out: &Out) -> CliResult<()> {
    let plan = client.request(&GetRebalance {}).await?;
    let names = node::names_for(client, out).await?;
    out.result(&plan, || match &plan {
        Some(plan) => plan_text(plan, &names),
        None => "No rebalancing yet.".to_owned(),
    });
    Ok(())
}

fn plan_text(plan: &PlanView, names: &NodeNameTable) -> String {
    let phase = match plan.phase {
        PlanPhase::Running => "running",
        PlanPhase::Paused => "paused",
        PlanPhase::Aborted => "stopped",
    };

    let mut rows = Vec::new();
    for step in &plan.moves {
        let state = match step.state {
            MoveState::Waiting => "waiting",
            MoveState::Moving => "moving",
            MoveState::Done => "done",
            MoveState::Failed => "failed",
            MoveState::Superseded => "superseded",
        };
        rows.push(vec![
            step.planned.name.to_string(),
            names.of(step.planned.from),
            names.of(step.planned.to),
            state.to_owned(),
            text::or_dash(step.error.as_ref()),
        ]);
    }

    format!("plan      {phase}\n{}", table(&["AGENT", "FROM", "TO", "STATE", "REASON"], &rows))
}

fn move_row(planned_move: &PlannedMove, names: &NodeNameTable) -> Vec<String> {
    let PlannedMove { name, from, to, reason } = planned_move;
    vec![name.to_string(), names.of(*from), names.of(*to), reason.clone()]
}
