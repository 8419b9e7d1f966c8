//! Evacuation of a node that is drained, leaves, or is about to sleep.
//!
//! Each agent leaves in one of two ways. In a *hand-off*, its next instance is ready before the one
//! here stops. Otherwise it is *released*: it stops here, and placement starts it elsewhere.
//!
//! There are three kinds of evacuation:
//!
//! - A *drain* is requested by a user, and moves a few agents at a time.
//! - A *leave* empties the node while it shuts down.
//! - A *hand-over* (not to be confused with a hand-off) prepares a node that is still running for a
//!   sleep, a shutdown or a change of cluster. It moves only the agents that would be affected.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use covey_types::{
    agent::AgentPhase,
    event::{EventKind, MoveCause},
    ids::{Name, NodeId},
    time::{Instant, Now, Wall},
};

use crate::{
    migration::{
        MigrationContext,
        outgoing::{EndedHandOff, HandOffCause, OutgoingHandOffs, snapshot_failure},
    },
    outbox::{InternalEvent, Outbox, StopReason},
    records::{DrainProgress, MigrationFailure},
    supervision::{
        DesiredState, LocalView, desired_state, exclusions_of, moves_by_hand_off,
        placement::{Exclusion, PlacementCandidate},
    },
};

/// Kind of an evacuation, with the deadline for its hand-offs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum EvacuationDeadline {
    /// Drain; its deadline survives a restart.
    Drain(Wall),
    /// Graceful leave.
    Leave(Instant),
    /// Hand-over by a node that keeps running; only a shutdown stops agents at the deadline.
    HandOver(HandOverReason, Instant),
}

impl EvacuationDeadline {
    /// Returns the cause of the moves that end by this deadline.
    pub(super) fn cause(self) -> MoveCause {
        match self {
            Self::Drain(_) => MoveCause::Drain,
            Self::Leave(_) | Self::HandOver(HandOverReason::Shutdown, _) => MoveCause::Shutdown,
            Self::HandOver(HandOverReason::Sleep, _) => MoveCause::Sleep,
            Self::HandOver(HandOverReason::Departure, _) => MoveCause::LeftCluster,
        }
    }
}

/// Reason for the hand-over of a node's agents.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HandOverReason {
    /// The computer is about to sleep. If it is a laptop, agents with data that are pinned to it
    /// stay.
    Sleep,
    /// The node is about to leave its cluster. The agents that it owns are not handed over, because
    /// they move with it to the new cluster.
    Departure,
    /// The node wants to stop, and first makes sure that no data is stranded on it. Only agents
    /// with data are handed over, except those that are pinned to this computer if it is a laptop.
    Shutdown,
}

impl HandOverReason {
    /// Whether a hand-over for this reason moves the agent off the node `me`.
    fn applies_to(self, me: NodeId, desired: &DesiredState<'_>, view: LocalView<'_>) -> bool {
        match self {
            Self::Sleep => !stays_on_laptop(me, desired, view),
            Self::Departure => desired.intent.owner != me,
            Self::Shutdown => desired.spec.keeps_state() && !stays_on_laptop(me, desired, view),
        }
    }
}

/// Evacuation of all agents of this node.
#[derive(Debug)]
pub(super) struct Evacuation {
    until: EvacuationDeadline,
    /// Number of agents that have left this node.
    moved: u32,
    /// Reason of the latest failure, by agent.
    failed: BTreeMap<Name, String>,
    /// Failed agents, and the times of their next attempts.
    retries: BTreeMap<Name, Instant>,
    /// Agents that are being stopped here.
    stopping: BTreeSet<Name>,
    /// `true` once the end of the evacuation was reported.
    is_end_reported: bool,
}

impl Evacuation {
    /// Maximum number of concurrent moves: more would share the link without finishing sooner.
    const MAX_CONCURRENT: usize = 8;
    /// Delay before a failed agent is retried.
    const RETRY_DELAY: Duration = Duration::from_secs(2);

    pub(super) fn new(until: EvacuationDeadline) -> Self {
        Self {
            until,
            moved: 0,
            failed: BTreeMap::new(),
            retries: BTreeMap::new(),
            stopping: BTreeSet::new(),
            is_end_reported: false,
        }
    }

    pub(super) fn until(&self) -> EvacuationDeadline {
        self.until
    }

    /// Returns the published progress of a drain.
    pub(super) fn progress(&self) -> Option<DrainProgress> {
        let EvacuationDeadline::Drain(until) = self.until else {
            return None;
        };

        let failed = self
            .failed
            .iter()
            .take(DrainProgress::MAX_FAILED)
            .map(|(name, reason)| MigrationFailure { name: name.clone(), reason: reason.clone() })
            .collect();
        Some(DrainProgress { until, moved: self.moved, failed })
    }

    /// Returns `true` if any agent has left.
    pub(super) fn has_moved_agents(&self) -> bool {
        self.moved > 0
    }

    /// Records the result of a hand-off.
    pub(super) fn on_ended(&mut self, now: Now, hand_off: EndedHandOff) {
        match hand_off.failure {
            None => {
                self.moved += 1;
                self.failed.remove(&hand_off.name);
            }
            Some(reason) => self.schedule_retry(now, hand_off.name, reason),
        }
    }

    fn schedule_retry(&mut self, now: Now, name: Name, reason: String) {
        self.retries.insert(name.clone(), now.at + Self::RETRY_DELAY);
        self.failed.insert(name, reason);
    }

    /// Whether the deadline has passed.
    fn is_past_deadline(&self, now: Now) -> bool {
        match self.until {
            EvacuationDeadline::Drain(until) => until <= now.wall,
            EvacuationDeadline::Leave(until) | EvacuationDeadline::HandOver(_, until) => {
                until <= now.at
            }
        }
    }

    /// Returns the time at which [`Self::advance`] is due.
    pub(super) fn next_timeout(&self, now: Now) -> Option<Instant> {
        if self.is_end_reported || self.is_past_deadline(now) {
            return None;
        }

        let end = match self.until {
            EvacuationDeadline::Leave(until) | EvacuationDeadline::HandOver(_, until) => until,
            EvacuationDeadline::Drain(until) => now.at + until.since(now.wall),
        };
        Some(self.retries.values().copied().fold(end, Instant::min))
    }

    /// Hands off or stops the next agents.
    pub(super) fn advance(
        &mut self,
        now: Now,
        me: NodeId,
        outgoing: &mut OutgoingHandOffs,
        context: MigrationContext<'_>,
        out: &mut Outbox,
    ) {
        let view = context.view;
        let is_past_deadline = self.is_past_deadline(now);

        // Some stacks keep their containers running while the node is off, and need not move.
        let mut local_agents: Vec<(&Name, AgentPhase)> = view
            .gossip
            .agents_of(me)
            .filter(|(name, _)| !context.supervision.kept_stacks().contains(*name))
            .map(|(name, status)| (name, status.phase))
            .collect();

        self.retries.retain(|_, at| *at > now.at);
        self.count_stopped(&local_agents);

        if let EvacuationDeadline::HandOver(reason, _) = self.until {
            // Only a shutdown goes on to stop agents after the deadline.
            let has_given_up = is_past_deadline && reason != HandOverReason::Shutdown;
            if self.is_end_reported || has_given_up {
                return;
            }

            // A hand-over concerns only the agents that are moving already, and those that must
            // leave and have a node to go to.
            local_agents.retain(|(name, _)| {
                let is_moving = self.stopping.contains(*name) || outgoing.get(name).is_some();
                let must_leave = desired_state(view.gossip, name)
                    .is_some_and(|desired| reason.applies_to(me, &desired, view));
                is_moving || (must_leave && context.successor(name, me).is_some())
            });
        }

        if local_agents.is_empty() {
            self.report_end(out);
            return;
        }

        // Agents may have appeared since the end was reported. If so, it is reported again later.
        self.is_end_reported = false;

        let mut candidates = context.candidates();
        candidates.retain(|candidate| candidate.node != me);

        // A drain moves only a few agents at a time, until its deadline.
        let is_throttled = !is_past_deadline && matches!(self.until, EvacuationDeadline::Drain(_));
        for (name, phase) in local_agents {
            let moving_count = outgoing.evacuation_count() + self.stopping.len();
            if is_throttled && moving_count >= Self::MAX_CONCURRENT {
                return;
            }

            let must_wait = if is_past_deadline {
                // After the deadline every agent is stopped, unless its whole state has been sent.
                // The target may already be running that agent, so its answer has to be awaited.
                outgoing.may_run_at_target(name)
            } else {
                self.stopping.contains(name)
                    || self.retries.contains_key(name)
                    || outgoing.get(name).is_some()
            };
            if !must_wait {
                self.evacuate(name, phase, &candidates, outgoing, context, out);
            }
        }
    }

    /// Reports, once, that no agent is left to move. A hand-over that moved nothing records no
    /// event.
    fn report_end(&mut self, out: &mut Outbox) {
        if self.is_end_reported {
            return;
        }
        self.is_end_reported = true;

        let is_hand_over = matches!(self.until, EvacuationDeadline::HandOver(..));
        if self.moved > 0 || !is_hand_over {
            out.event(EventKind::Drained { moved: self.moved });
        }
        if is_hand_over {
            out.internal_event(InternalEvent::HandedOver);
        }
    }

    /// Counts the agents in `stopping` that are no longer on this node as moved.
    fn count_stopped(&mut self, local_agents: &[(&Name, AgentPhase)]) {
        let stopping_count = self.stopping.len();
        let local_names: BTreeSet<&Name> = local_agents.iter().map(|(name, _)| *name).collect();
        self.stopping.retain(|name| local_names.contains(name));

        let stopped_count = u32::try_from(stopping_count - self.stopping.len()).unwrap_or(u32::MAX);
        self.moved = self.moved.saturating_add(stopped_count);
    }

    /// Hands one agent off, releases it so that it restarts elsewhere, or schedules a retry.
    fn evacuate(
        &mut self,
        name: &Name,
        phase: AgentPhase,
        candidates: &[PlacementCandidate<'_>],
        outgoing: &mut OutgoingHandOffs,
        context: MigrationContext<'_>,
        out: &mut Outbox,
    ) {
        let view = context.view;
        let now = view.now;
        let me = outgoing.me;
        let is_past_deadline = self.is_past_deadline(now);
        let is_leaving = matches!(self.until, EvacuationDeadline::Leave(_));
        let Some(desired) = desired_state(view.gossip, name) else {
            return;
        };

        // Leave instances alone that are in a short transition: stopping, still arriving here, or
        // finishing their last requests after the agent has moved.
        let is_replaced = phase == AgentPhase::Migrating && outgoing.get(name).is_none();
        let ends_soon = phase == AgentPhase::Arriving || is_replaced;
        if phase == AgentPhase::Stopping || (ends_soon && !is_past_deadline) {
            return;
        }

        // An agent whose snapshots fail cannot take its data along, so it stays if it can.
        let failure = snapshot_failure(me, name, view);
        if !is_leaving && let Some(reason) = &failure {
            self.schedule_retry(now, name.clone(), reason.clone());
            return;
        }

        let stays_here = is_leaving && stays_on_laptop(me, &desired, view);
        let target = if stays_here {
            None
        } else {
            context.choose(name, candidates)
        };

        // Waiting is no option after the deadline, or on a leaving node that cannot move the agent.
        let cannot_move = target.is_none() || failure.is_some();
        if is_past_deadline || (is_leaving && cannot_move) {
            self.release(name, out);
            return;
        }

        match target {
            Some(to) if moves_by_hand_off(name, me, to, view) => {
                if phase == AgentPhase::Running && outgoing.len() < Self::MAX_CONCURRENT {
                    let cause = HandOffCause::Evacuated(self.until.cause());
                    outgoing.begin(now, name, to, cause, view, out);
                }
            }
            None if desired.intent.run => {
                self.schedule_retry(
                    now,
                    name.clone(),
                    describe_no_target(&desired, candidates, view),
                );
            }
            // The agent can restart elsewhere, or need not run at all.
            _ => self.release(name, out),
        }
    }

    /// Stops an agent on this node without a hand-off.
    fn release(&mut self, name: &Name, out: &mut Outbox) {
        self.stopping.insert(name.clone());
        let reason = StopReason::Released(self.until.cause());
        out.internal_event(InternalEvent::AgentReleased(name.clone(), reason));
    }
}

/// Says that no candidate can run an agent, with the first cause that a check or a start has found.
fn describe_no_target(
    desired: &DesiredState<'_>,
    candidates: &[PlacementCandidate<'_>],
    view: LocalView<'_>,
) -> String {
    for candidate in candidates {
        if let [Exclusion::Unmet(cause) | Exclusion::StartFailure(cause)] =
            exclusions_of(view, desired, candidate).as_slice()
        {
            return format!("no computer can run it: {cause} (on {})", candidate.title());
        }
    }

    "no computer can run it".to_owned()
}

/// Returns `true` if `me` is a portable computer, and the agent has data and is pinned to it. Such
/// an agent stays there while the computer sleeps or is away.
fn stays_on_laptop(me: NodeId, desired: &DesiredState<'_>, view: LocalView<'_>) -> bool {
    desired.intent.pin == Some(me) && desired.travels(view)
}
