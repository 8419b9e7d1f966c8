//! Detects moves without a hand-off, and records them as events.
//!
//! In a hand-off (see `migration`), the source tells the target where the agent comes from, why it
//! moves and how long it was down. After a takeover or a restart on another node, nobody does. Each
//! node therefore remembers where it last saw every agent run, and infers these facts when an agent
//! starts locally.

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
    serial: u64,
    since: Wall,
    /// Time at which this node saw the instance stop; `None` while it runs, and after a crash.
    ended_at: Option<Instant>,
    /// `true` if a user has stopped the agent since, so that its next start is not a move.
    is_stopped: bool,
}

/// Move to this node, which becomes an event once the agent runs here.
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

        // An agent in the phase `Arriving` comes by a hand-off, which `migration` records.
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
    pub(super) fn observe(&mut self, name: &Name, reporters: &ReportingNodes, view: LocalView<'_>) {
        let desired = desired_state(view.gossip, name);
        if desired.is_none() && reporters.all(name, view.gossip).next().is_none() {
            self.last_runs.remove(name);
            return;
        }

        // An offline node's last record says "running" forever. We accept it only if it is about a
        // newer instance than the one we know, or it would overwrite what we have learned since.
        let known_epoch = self.last_runs.get(name).map(|last| last.epoch);
        let running = reporters.all(name, view.gossip).filter(|(node, status)| {
            let is_running = matches!(status.phase, AgentPhase::Running | AgentPhase::Migrating);
            let is_news = Some(status.epoch) > known_epoch;
            is_running && (view.membership.is_present(*node) || is_news)
        });
        if let Some((node, status)) = running.max_by_key(|(_, status)| status.epoch) {
            let AgentStatus { epoch, serial, since, .. } = *status;
            let run = LastRun { node, epoch, serial, since, ended_at: None, is_stopped: false };
            self.last_runs.insert(name.clone(), run);
        }

        let Some(last) = self.last_runs.get_mut(name) else {
            return;
        };
        let status = status_of(view.gossip, last.node, name);
        let has_ended = status.is_none_or(|status| status.phase == AgentPhase::Stopping);
        if has_ended && last.ended_at.is_none() {
            last.ended_at = Some(view.now.at);
        }
        if desired.is_some_and(|desired| !desired.intent.run) {
            last.is_stopped = true;
        }
    }

    /// Describes the move of an agent that starts here; `None` if the start is not a move.
    fn arrival(&self, me: NodeId, name: &Name, view: LocalView<'_>) -> Option<Arrival> {
        let last = self.last_runs.get(name)?;
        if last.node == me || last.is_stopped {
            return None;
        }

        let desired = desired_state(view.gossip, name)?;
        let loss = view.membership.loss(view.now, last.node);

        let (from, cause) = if desired.intent.serial == last.serial {
            // Nobody has asked for a new instance, so the cause usually lies with the last node.
            let is_preferred = desired.intent.pin == Some(me);
            let fallback = if is_preferred {
                MoveCause::Return
            } else {
                MoveCause::Placement
            };
            (last.node, departure_cause(last.node, loss, view).unwrap_or(fallback))
        } else if desired.intent.moves > 0 {
            // The agent was restarted because it was pinned to another node.
            interrupted_move(me, &desired, last, view)
                .unwrap_or_else(|| (last.node, pin_cause(me, &desired, last, view)))
        } else {
            // A user restarted or replaced the agent.
            return None;
        };

        // The downtime began when the instance stopped or its node fell silent, whichever came
        // first.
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

/// Returns why `node` has given up its agents; `None` if it is online and keeps them.
fn departure_cause(node: NodeId, loss: Option<Loss>, view: LocalView<'_>) -> Option<MoveCause> {
    if view.roster.role(node).is_none() {
        return Some(MoveCause::LeftCluster);
    }

    let published_cause = match view.gossip.record_of(node, &NodeRecordKey::Migration) {
        Some(NodeRecord::Migration(status)) => status.cause,
        _ => None,
    };
    let is_away = summary_of(view.gossip, node).is_some_and(|summary| summary.away_since.is_some());

    match view.membership.state(node) {
        PeerState::Sleeping => Some(MoveCause::Sleep),
        PeerState::Left => published_cause.or(Some(MoveCause::Shutdown)),
        _ if is_away => Some(MoveCause::LeftHome),
        PeerState::Alive | PeerState::Suspect => published_cause,
        PeerState::Down | PeerState::Unseen => match loss {
            Some(Loss::Seen { .. }) => Some(MoveCause::Lost),
            _ => Some(MoveCause::Unreachable),
        },
    }
}

/// Explains why an agent starts here although it was being moved to a third node: the target or the
/// source dropped out during the move. Returns that node, and why it dropped out.
fn interrupted_move(
    me: NodeId,
    desired: &DesiredState<'_>,
    last: &LastRun,
    view: LocalView<'_>,
) -> Option<(NodeId, MoveCause)> {
    let target = desired.intent.pin?;
    if target == me {
        return None;
    }

    for node in [target, last.node] {
        let loss = view.membership.loss(view.now, node);
        if let Some(cause) = departure_cause(node, loss, view) {
            return Some((node, cause));
        }
    }

    None
}

/// Returns the cause of a move by a new pin, which either a user or the previous node has set.
fn pin_cause(
    me: NodeId,
    desired: &DesiredState<'_>,
    last: &LastRun,
    view: LocalView<'_>,
) -> MoveCause {
    let author = intent_stamp(view.gossip, &desired.name).map(|stamp| stamp.node);
    if author != Some(last.node) {
        return MoveCause::Requested;
    }

    let is_planned = match view.gossip.shared().get(&SharedKey::Rebalance) {
        Some(SharedValue::Rebalance(plan)) if plan.started >= last.since => plan
            .moves
            .iter()
            .any(|planned| planned.name == desired.name && planned.to == me),
        _ => false,
    };

    if is_planned {
        MoveCause::Rebalance
    } else if desired.spec.replica_count() > 1 {
        // We can't tell whether the node itself or its user set the pin. For a replica, we assume
        // that the node did, in order to spread the replicas evenly.
        MoveCause::Placement
    } else {
        MoveCause::Requested
    }
}
