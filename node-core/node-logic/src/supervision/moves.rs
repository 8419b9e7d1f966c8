//! Moves without a hand-off: the previous node of an agent that starts here, the cause, and the
//! downtime. The target of a hand-off learns all three from the source, in `migration`.

use std::collections::BTreeMap;

use covey_types::{
    DurationExt as _,
    agent::{AgentPhase, AgentStatus},
    event::{EventKind, MoveCause},
    ids::{Epoch, Name, NodeId},
    time::{Instant, Wall},
};

use crate::{
    membership::Loss,
    outbox::Outbox,
    records::{NodeRecord, NodeRecordKey, PeerState, SharedKey, SharedValue},
    supervision::{
        DesiredState, LocalView, ReportingNodes, desired::intent_stamp, desired_state, status_of,
        summary_of,
    },
};

/// Follows where agents run, and records the moves that end on this node.
#[derive(Debug, Default)]
pub(super) struct MoveTracker {
    last_runs: BTreeMap<Name, LastRun>,
    /// Agents that came from a remote node, and do not run here yet.
    arrivals: BTreeMap<Name, Arrival>,
}

/// Latest instance of an agent that was seen running.
#[derive(Clone, Copy, Debug)]
struct LastRun {
    node: NodeId,
    epoch: Epoch,
    generation: u64,
    since: Wall,
    /// Time at which this node saw the instance stop; `None` while it runs, and after a crash.
    ended_at: Option<Instant>,
    /// `true` if a user has stopped the agent since, so that its next start is no move.
    is_stopped: bool,
}

#[derive(Clone, Copy, Debug)]
struct Arrival {
    from: NodeId,
    cause: MoveCause,
    /// Start of the downtime; `None` if this node does not know it.
    down_since: Option<Instant>,
}

impl MoveTracker {
    /// Handles a changed status of an agent on this node; `is_new` is `true` for its first status.
    pub(super) fn on_own_status(
        &mut self,
        me: NodeId,
        name: &Name,
        is_new: bool,
        view: LocalView<'_>,
        out: &mut Outbox,
    ) {
        let Some(phase) = status_of(view.gossip, me, name).map(|status| status.phase) else {
            self.arrivals.remove(name);
            return;
        };
        if is_new
            && phase != AgentPhase::Arriving
            && let Some(arrival) = self.arrival(me, name, view)
        {
            self.arrivals.insert(name.clone(), arrival);
        }
        if phase == AgentPhase::Running
            && let Some(Arrival { from, cause, down_since }) = self.arrivals.remove(name)
        {
            let downtime_ms = down_since.map(|at| view.now.at.since(at).saturating_millis());
            let name = name.clone();
            out.event(EventKind::AgentMoved { name, from, to: me, cause, downtime_ms });
        }
    }

    /// Updates the last run of an agent, after a change of its status on any node.
    pub(super) fn observe(&mut self, name: &Name, holders: &ReportingNodes, view: LocalView<'_>) {
        let desired = desired_state(view.gossip, name);
        if desired.is_none() && holders.all(name, view.gossip).next().is_none() {
            self.last_runs.remove(name);
            return;
        }
        let known_epoch = self.last_runs.get(name).map(|last| last.epoch);
        // The record of an absent node stays as it was, so it counts only if it is news.
        let runs = |(node, status): &(NodeId, &AgentStatus)| {
            matches!(status.phase, AgentPhase::Running | AgentPhase::Migrating)
                && (view.membership.is_present(*node) || Some(status.epoch) > known_epoch)
        };
        let running = holders.all(name, view.gossip).filter(runs);
        if let Some((node, status)) = running.max_by_key(|(_, status)| status.epoch) {
            let AgentStatus { epoch, generation, since, .. } = *status;
            let run = LastRun { node, epoch, generation, since, ended_at: None, is_stopped: false };
            self.last_runs.insert(name.clone(), run);
        }
        let Some(last) = self.last_runs.get_mut(name) else { return };
        let status = status_of(view.gossip, last.node, name);
        if status.is_none_or(|status| status.phase == AgentPhase::Stopping) {
            last.ended_at = last.ended_at.or(Some(view.now.at));
        }
        last.is_stopped |= desired.is_some_and(|desired| !desired.intent.run);
    }

    /// Describes the move of an agent that starts here; `None` if the start is no move.
    fn arrival(&self, me: NodeId, name: &Name, view: LocalView<'_>) -> Option<Arrival> {
        let last = self.last_runs.get(name).filter(|last| last.node != me && !last.is_stopped)?;
        let desired = desired_state(view.gossip, name)?;
        let loss = view.membership.loss(view.now, last.node);
        let (from, cause) = if desired.intent.generation == last.generation {
            let is_preferred = desired.intent.pin == Some(me);
            let fallback = if is_preferred { MoveCause::Return } else { MoveCause::Placement };
            (last.node, departure_cause(last.node, loss, view).unwrap_or(fallback))
        } else if desired.intent.moves > 0 {
            interruption(me, &desired, last, view)
                .unwrap_or_else(|| (last.node, pin_cause(me, &desired, last, view)))
        } else {
            // A user restarted or replaced the agent.
            return None;
        };
        let down_since = match loss {
            Some(Loss::Seen { silent_for }) => {
                let silent_since = view.now.at.ago(silent_for);
                Some(last.ended_at.map_or(silent_since, |at| at.min(silent_since)))
            }
            Some(Loss::Unseen) => None,
            Some(Loss::Announced) | None => last.ended_at,
        };
        Some(Arrival { from, cause, down_since })
    }
}

/// Returns the reason why `node` runs no agents; `None` if it is present and keeps its agents.
fn departure_cause(node: NodeId, loss: Option<Loss>, view: LocalView<'_>) -> Option<MoveCause> {
    let stated_cause = match view.gossip.record_of(node, &NodeRecordKey::Migration) {
        Some(NodeRecord::Migration(status)) => status.cause,
        Some(_) | None => None,
    };
    let is_away = summary_of(view.gossip, node).is_some_and(|summary| summary.away_since.is_some());
    match view.membership.state(node) {
        _ if view.roster.role(node).is_none() => Some(MoveCause::LeftCluster),
        PeerState::Sleeping => Some(MoveCause::Sleep),
        PeerState::Left => stated_cause.or(Some(MoveCause::Shutdown)),
        _ if is_away => Some(MoveCause::LeftHome),
        PeerState::Alive | PeerState::Suspect => stated_cause,
        PeerState::Down | PeerState::Unseen => {
            let is_seen = matches!(loss, Some(Loss::Seen { .. }));
            Some(if is_seen { MoveCause::Lost } else { MoveCause::Unreachable })
        }
    }
}

/// Returns the target or the source of a move to another node, if it has departed, with the cause.
/// The agent then starts here because of that departure, and not because of its pin.
fn interruption(
    me: NodeId,
    desired: &DesiredState<'_>,
    last: &LastRun,
    view: LocalView<'_>,
) -> Option<(NodeId, MoveCause)> {
    let target = desired.intent.pin.filter(|pin| *pin != me)?;
    [target, last.node].into_iter().find_map(|node| {
        let loss = view.membership.loss(view.now, node);
        departure_cause(node, loss, view).map(|cause| (node, cause))
    })
}

/// Returns the cause of a move by a new pin, which either a user or the previous node has set.
fn pin_cause(
    me: NodeId,
    desired: &DesiredState<'_>,
    last: &LastRun,
    view: LocalView<'_>,
) -> MoveCause {
    let shared = view.gossip.shared();
    let author = intent_stamp(view.gossip, &desired.name).map(|stamp| stamp.node);
    let is_planned = match shared.get(&SharedKey::Rebalance) {
        Some(SharedValue::Rebalance(plan)) if plan.started >= last.since => {
            let mut moves = plan.moves.iter();
            moves.any(|planned| planned.name == desired.name && planned.to == me)
        }
        Some(_) | None => false,
    };
    if author != Some(last.node) {
        MoveCause::Requested
    } else if is_planned {
        MoveCause::Rebalance
    } else if desired.spec.replica_count() > 1 {
        // A node spreads its replicas by the same pin that its user would set.
        MoveCause::Placement
    } else {
        MoveCause::Requested
    }
}
