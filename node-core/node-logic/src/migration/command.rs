//! Commands for migrations: each writes a shared value, which the nodes concerned act on.
//!
//! A *cordon* keeps new agents off a node, and a *drain* also moves its current agents away. A
//! *freeze* suspends placement in the whole cluster. A *rebalance plan* is a list of moves that
//! start one after the other. None of these commands waits for the moves that it causes.

use std::{sync::Arc, time::Duration};

use covey_types::{
    DurationExt as _,
    event::{EventKind, PlanPhase},
    ids::NodeId,
    time::Wall,
};

use crate::{
    migration::{Migration, queue::current_plan, scheduling_of},
    outbox::{CommandError, Outbox},
    records::{PlannedMove, RebalancePlan, Scheduling, SharedKey, SharedValue},
    supervision::{LocalView, Supervision, freeze_of},
};

/// Command for the rebalance plan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Rebalance {
    /// Start these moves, one per interval; they replace an earlier plan.
    Start { moves: Vec<PlannedMove>, interval: Duration },
    /// Start no further moves until [`Self::Resume`].
    Pause,
    /// Continue a paused plan.
    Resume,
    /// End the plan; start no further moves.
    Abort,
}

impl Migration {
    /// Maximum time between two planned moves.
    const MAX_INTERVAL: Duration = Duration::from_hours(1);

    /// Cordons or uncordons `node`; uncordoning ends a drain.
    ///
    /// # Errors
    ///
    /// [`CommandError::NoNode`].
    pub fn cordon(
        actor: NodeId,
        node: NodeId,
        cordoned: bool,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) -> Result<(), CommandError> {
        require_member(node, view)?;

        let old_scheduling = scheduling_of(view, node);
        let drain_until = if cordoned { old_scheduling.drain_until } else { None };
        let scheduling = Scheduling { cordoned, drain_until };
        if scheduling != old_scheduling {
            write_scheduling(node, scheduling, out);
            out.event_by(actor, EventKind::NodeCordoned { node, cordoned });
        }

        Ok(())
    }

    /// Drains `node`: agents are handed off until the deadline, and the remaining ones are then
    /// stopped.
    ///
    /// # Errors
    ///
    /// [`CommandError::NoNode`], [`CommandError::Frozen`], or [`CommandError::Invalid`] for a
    /// deadline above [`Self::MAX_DRAIN`].
    pub fn drain(
        actor: NodeId,
        node: NodeId,
        deadline: Duration,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) -> Result<(), CommandError> {
        require_member(node, view)?;
        require_unfrozen(view)?;
        if deadline > Self::MAX_DRAIN {
            let value = format!("{} s", deadline.as_secs());
            return Err(CommandError::Invalid { field: "deadline", value });
        }

        let deadline_ms = deadline.saturating_millis();
        let until = Wall(view.now.wall.0.saturating_add(deadline_ms));
        write_scheduling(node, Scheduling { cordoned: true, drain_until: Some(until) }, out);
        out.event_by(actor, EventKind::DrainRequested { node, until });
        Ok(())
    }

    /// Freezes placement, or resumes it. A freeze also pauses the rebalance plan and ends drains;
    /// the drained nodes stay cordoned.
    ///
    /// # Errors
    ///
    /// Same as [`Self::rebalance`].
    pub fn freeze(
        supervision: &Supervision,
        actor: NodeId,
        frozen: bool,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) -> Result<(), CommandError> {
        if freeze_of(view.gossip).is_some() == frozen {
            return Ok(());
        }

        let value = if frozen {
            Self::halt_moves(actor, view, out)?;
            SharedValue::Freeze(Arc::new(supervision.freeze(view)))
        } else {
            SharedValue::Deleted
        };

        out.write_shared(SharedKey::Freeze, value);
        out.event_by(actor, EventKind::PlacementFrozen { frozen });
        Ok(())
    }

    /// Pauses a running rebalance plan, and ends all drains.
    fn halt_moves(
        actor: NodeId,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) -> Result<(), CommandError> {
        if plan_in_phase(PlanPhase::Running, view).is_ok() {
            Self::rebalance(actor, Rebalance::Pause, view, out)?;
        }

        for (node, _) in view.roster.iter() {
            let scheduling = scheduling_of(view, node);
            if scheduling.drain_until.is_some() {
                write_scheduling(node, Scheduling { drain_until: None, ..scheduling }, out);
            }
        }

        Ok(())
    }

    /// Starts, pauses, resumes or aborts a rebalance plan.
    ///
    /// # Errors
    ///
    /// [`CommandError::NoPlan`], [`CommandError::Frozen`], or [`CommandError::Invalid`] for no
    /// moves, too many, or too long an interval.
    pub fn rebalance(
        actor: NodeId,
        request: Rebalance,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) -> Result<(), CommandError> {
        let now = view.now.wall;
        if matches!(request, Rebalance::Start { .. } | Rebalance::Resume) {
            require_unfrozen(view)?;
        }

        let plan = match request {
            Rebalance::Start { moves, interval } => Self::new_plan(now, moves, interval, out)?,
            Rebalance::Pause => {
                let plan = plan_in_phase(PlanPhase::Running, view)?;
                RebalancePlan { phase: PlanPhase::Paused, paused: Some(now), ..plan }
            }
            Rebalance::Resume => {
                let plan = plan_in_phase(PlanPhase::Paused, view)?;

                // The start is shifted by the length of the pause, so that the remaining moves keep
                // their interval.
                let pause_ms = plan.paused.map_or(0, |at| now.0.saturating_sub(at.0));
                let started = Wall(plan.started.0.saturating_add(pause_ms));
                RebalancePlan { started, phase: PlanPhase::Running, paused: None, ..plan }
            }
            Rebalance::Abort => {
                let plan = current_plan(view).ok_or(CommandError::NoPlan)?;
                if plan.phase == PlanPhase::Aborted {
                    return Err(CommandError::NoPlan);
                }
                RebalancePlan { phase: PlanPhase::Aborted, ..plan.clone() }
            }
        };

        let moves = u32::try_from(plan.moves.len()).unwrap_or(u32::MAX);
        out.event_by(actor, EventKind::RebalanceSet { phase: plan.phase, moves });
        out.write_shared(SharedKey::Rebalance, SharedValue::Rebalance(Arc::new(plan)));
        Ok(())
    }

    /// Validates the arguments, and returns a running plan. Its random id is never 0, which stands
    /// for "no plan".
    fn new_plan(
        now: Wall,
        moves: Vec<PlannedMove>,
        interval: Duration,
        out: &mut Outbox,
    ) -> Result<RebalancePlan, CommandError> {
        if moves.is_empty() || moves.len() > RebalancePlan::MAX_MOVES {
            return Err(CommandError::Invalid { field: "moves", value: moves.len().to_string() });
        }
        if interval > Self::MAX_INTERVAL {
            let value = format!("{} s", interval.as_secs());
            return Err(CommandError::Invalid { field: "interval", value });
        }

        Ok(RebalancePlan {
            id: out.random_below(u64::MAX - 1) + 1,
            moves,
            started: now,
            interval_ms: interval.saturating_millis(),
            phase: PlanPhase::Running,
            paused: None,
        })
    }
}

/// Returns the current plan if it is in `phase`.
fn plan_in_phase(phase: PlanPhase, view: LocalView<'_>) -> Result<RebalancePlan, CommandError> {
    current_plan(view)
        .filter(|plan| plan.phase == phase)
        .cloned()
        .ok_or(CommandError::NoPlan)
}

fn require_member(node: NodeId, view: LocalView<'_>) -> Result<(), CommandError> {
    if view.roster.role(node).is_some() {
        Ok(())
    } else {
        Err(CommandError::NoNode { node })
    }
}

fn require_unfrozen(view: LocalView<'_>) -> Result<(), CommandError> {
    if freeze_of(view.gossip).is_some() {
        Err(CommandError::Frozen)
    } else {
        Ok(())
    }
}

fn write_scheduling(node: NodeId, scheduling: Scheduling, out: &mut Outbox) {
    let value = SharedValue::Scheduling(Arc::new(scheduling));
    out.write_shared(SharedKey::Scheduling(node), value);
}
