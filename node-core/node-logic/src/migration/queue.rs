//! Automatic migrations: to nodes that joined, and by plan.
//!
//! `NewNodeChecks` reconsiders the placement of this node's agents shortly after another node has
//! become available. `PlannedMoves` carries out the rebalance plan, a shared value from which each
//! node takes the moves of its own agents. An agent that cannot be handed off is moved by pinning
//! it to the target until it has restarted there.

use std::{
    collections::{BTreeMap, VecDeque},
    time::Duration,
};

use covey_types::{
    agent::{AgentPhase, replica::base_of},
    event::PlanPhase,
    ids::{Name, NodeId},
    time::{Instant, Now},
};

use crate::{
    migration::{
        MigrationContext,
        outgoing::{HandOffCause, OutgoingHandOffs},
        plan::supports_hand_off,
    },
    outbox::Outbox,
    records::{MigrationFailure, PlannedMove, RebalancePlan, SharedKey, SharedValue},
    supervision::{LocalView, desired_state, moves_by_hand_off, status_of},
};

/// Agents to check for placement on a new node.
#[derive(Debug, Default)]
pub(super) struct NewNodeChecks {
    /// Nodes that became live recently, and the end of their waiting time.
    new_nodes: BTreeMap<NodeId, Instant>,
    /// Agents of this node that are still to be checked.
    waiting: VecDeque<Name>,
}

impl NewNodeChecks {
    /// Minimum time that a node is live before agents move there, so that a flapping node gets
    /// none.
    const SETTLED_AFTER: Duration = Duration::from_secs(5);
    /// Maximum number of agents of one node that move to new nodes concurrently.
    const MAX_CONCURRENT: usize = 2;

    /// Starts the waiting time of a node that can take agents.
    pub(super) fn on_node_available(&mut self, now: Now, node: NodeId) {
        self.new_nodes.insert(node, now.at + Self::SETTLED_AFTER);
    }

    /// Forgets a node that is down.
    pub(super) fn on_node_down(&mut self, node: NodeId) {
        self.new_nodes.remove(&node);
    }

    /// Returns the time at which [`Self::advance`] is due.
    pub(super) fn next_timeout(&self) -> Option<Instant> {
        self.new_nodes.values().min().copied()
    }

    /// Queues all agents of this node when the waiting time of a new node has ended, and starts the
    /// next moves.
    ///
    /// An agent moves if it asks for redistribution and placement prefers another node. A replica
    /// moves if another node runs fewer replicas of the same agent.
    pub(super) fn advance(
        &mut self,
        now: Now,
        me: NodeId,
        outgoing: &mut OutgoingHandOffs,
        planned: &mut PlannedMoves,
        context: MigrationContext<'_>,
        out: &mut Outbox,
    ) {
        let view = context.view;

        let new_node_count = self.new_nodes.len();
        self.new_nodes.retain(|_, until| *until > now.at);
        let has_node_settled = self.new_nodes.len() < new_node_count;
        if has_node_settled {
            self.waiting = view.gossip.agents_of(me).map(|(name, _)| name.clone()).collect();
        }
        if self.waiting.is_empty() {
            return;
        }

        // Nodes that are still in their waiting time get no agents yet.
        let candidates: Vec<_> = context
            .candidates()
            .into_iter()
            .filter(|candidate| !self.new_nodes.contains_key(&candidate.node))
            .collect();
        if candidates
            .iter()
            .any(|candidate| candidate.node == me && candidate.cordoned)
        {
            self.waiting.clear();
        }

        // The loop is bounded because it may put agents back into the queue.
        for _ in 0..self.waiting.len() {
            if outgoing.count(HandOffCause::Joined) >= Self::MAX_CONCURRENT {
                return;
            }
            let Some(name) = self.waiting.pop_front() else { return };

            if let Some(to) = context.less_crowded(&name, &candidates) {
                if planned.is_moving_sibling_replica(&name) {
                    // The best node for this replica depends on where the other replica arrives.
                    self.waiting.push_back(name);
                } else {
                    // A rejected move leaves the replica in its place.
                    let _ = planned.restart(now, &name, to, context, out);
                }
                continue;
            }

            let wants_redistribution = desired_state(view.gossip, &name).is_some_and(|desired| {
                desired.spec.placement.redistribute && desired.spec.hands_over_state()
            });
            if wants_redistribution && let Some(to) = context.best_node(&name, &candidates) {
                outgoing.begin(now, &name, to, HandOffCause::Joined, view, out);
            }
        }
    }
}

/// Progress of this node in the rebalance plan.
#[derive(Debug, Default)]
pub(super) struct PlannedMoves {
    /// Id of the plan; 0 before the first plan.
    id: u64,
    /// Index of the next move to check.
    next: usize,
    /// Time by which the clock of the plan's author is ahead of the local clock. It is added to the
    /// local time, so that a plan with a start in the future is not delayed.
    lead: Duration,
    failed: Vec<MigrationFailure>,
    /// Agents without hand-off that restart on another node, to which they are pinned.
    restarting: BTreeMap<Name, PlannedRestart>,
}

/// Move of an agent that is pinned to its target until it has restarted there.
#[derive(Debug)]
struct PlannedRestart {
    to: NodeId,
    /// `true` once the agent was seen running on `to`.
    runs: bool,
    /// End of the pin.
    until: Instant,
}

impl PlannedMoves {
    /// Maximum number of concurrent planned moves of one node; the interval of the plan limits the
    /// rate.
    const MAX_CONCURRENT: usize = 4;
    /// Maximum time for an agent to start on the other node, in addition to its stop timeout.
    const RESTART_TIMEOUT: Duration = Duration::from_secs(20);
    /// How long an agent stays pinned after it is seen running on its target. Otherwise a node
    /// could learn of the unpinning before it learns of the new instance, and would start another.
    const PROPAGATION_TIME: Duration = Duration::from_secs(2);

    /// Returns the plan's id and this node's failed moves; `None` if no move has failed.
    pub(super) fn progress(&self) -> Option<(u64, Vec<MigrationFailure>)> {
        if self.id == 0 || self.failed.is_empty() {
            return None;
        }
        Some((self.id, self.failed.clone()))
    }

    /// Records a failed move.
    pub(super) fn on_failed(&mut self, name: Name, reason: String) {
        self.failed.push(MigrationFailure { name, reason });
    }

    /// Starts the moves that are due.
    pub(super) fn advance(
        &mut self,
        now: Now,
        me: NodeId,
        outgoing: &mut OutgoingHandOffs,
        context: MigrationContext<'_>,
        out: &mut Outbox,
    ) {
        let view = context.view;
        self.unpin(now, context, out);

        let Some(plan) = current_plan(view) else { return };
        if plan.id != self.id {
            // A new plan resets the progress, but earlier pins still have to be removed.
            let restarting = std::mem::take(&mut self.restarting);
            *self = Self { id: plan.id, restarting, ..Self::default() };
        }

        if now.wall.is_far_behind(plan.started) {
            self.lead = self.lead.max(plan.started.since(now.wall));
        }

        while plan.phase == PlanPhase::Running
            && self.active_count(outgoing) < Self::MAX_CONCURRENT
            && plan.due(self.next) <= now.wall + self.lead
            && let Some(planned_move) = plan.moves.get(self.next)
        {
            self.next += 1;
            if planned_move.from != me || status_of(view.gossip, me, &planned_move.name).is_none() {
                continue;
            }

            if let Err(reason) = self.start_move(now, planned_move, outgoing, context, out) {
                self.on_failed(planned_move.name.clone(), reason);
            }
        }
    }

    /// Starts a planned move away from this node: by hand-off if possible, otherwise by a restart.
    fn start_move(
        &mut self,
        now: Now,
        planned_move: &PlannedMove,
        outgoing: &mut OutgoingHandOffs,
        context: MigrationContext<'_>,
        out: &mut Outbox,
    ) -> Result<(), String> {
        let view = context.view;
        let PlannedMove { name, from, to, .. } = planned_move;

        let can_hand_off =
            supports_hand_off(name, view) || moves_by_hand_off(name, *from, *to, view);
        if !can_hand_off {
            return self.restart(now, name, *to, context, out);
        }

        if !outgoing.begin(now, name, *to, HandOffCause::Planned, view, out) {
            return Err("the agent does not run here, or the other computer is offline".to_owned());
        }
        Ok(())
    }

    /// Returns the number of planned hand-offs and restarts in progress.
    fn active_count(&self, outgoing: &OutgoingHandOffs) -> usize {
        outgoing.count(HandOffCause::Planned) + self.restarting.len()
    }

    /// Restarts an agent on the node `to`, by pinning it there for a while.
    fn restart(
        &mut self,
        now: Now,
        name: &Name,
        to: NodeId,
        context: MigrationContext<'_>,
        out: &mut Outbox,
    ) -> Result<(), String> {
        let desired = desired_state(context.view.gossip, name);
        if desired.as_ref().is_some_and(|desired| desired.intent.pin.is_some()) {
            return Err("a computer was chosen for the agent meanwhile".to_owned());
        }

        context
            .supervision
            .pin_as_host(name, Some(to), context.view, out)
            .map_err(|error| error.to_string())?;

        let grace = desired.map(|desired| desired.spec.stop_grace()).unwrap_or_default();
        let until = now.at + grace + Self::RESTART_TIMEOUT;
        self.restarting
            .insert(name.clone(), PlannedRestart { to, runs: false, until });
        Ok(())
    }

    /// Returns `true` if another replica of the same agent is on its way.
    fn is_moving_sibling_replica(&self, name: &Name) -> bool {
        let base = base_of(name);
        self.restarting
            .keys()
            .any(|other_name| other_name != name && base_of(other_name) == base)
    }

    /// Unpins agents that have run on their planned node for a while, or have not started there in
    /// time.
    fn unpin(&mut self, now: Now, context: MigrationContext<'_>, out: &mut Outbox) {
        let view = context.view;
        for (name, restart) in &mut self.restarting {
            if !restart.runs && runs_on(restart.to, name, view) {
                restart.runs = true;
                restart.until = now.at + Self::PROPAGATION_TIME;
            }
        }

        let expired_restarts: Vec<_> = self
            .restarting
            .extract_if(.., |_, restart| restart.until <= now.at)
            .collect();
        for (name, PlannedRestart { to, .. }) in expired_restarts {
            let pin = desired_state(view.gossip, &name).and_then(|desired| desired.intent.pin);
            // An admin may have pinned or removed the agent since.
            if pin != Some(to) {
                continue;
            }

            let no_pin = None;
            if let Err(error) = context.supervision.pin_as_host(&name, no_pin, view, out) {
                self.on_failed(name, error.to_string());
            } else if !runs_on(to, &name, view) {
                self.on_failed(name, "the agent did not start there in time".to_owned());
            }
        }
    }

    /// Returns the time at which [`Self::advance`] is due.
    pub(super) fn next_timeout(
        &self,
        outgoing: &OutgoingHandOffs,
        view: LocalView<'_>,
    ) -> Option<Instant> {
        let next_unpin = self.restarting.values().map(|restart| restart.until).min();
        let next_move = self.next_due(outgoing, view);
        [next_move, next_unpin].into_iter().flatten().min()
    }

    /// Returns the time of the next move of the plan; `None` if this node cannot start any.
    fn next_due(&self, outgoing: &OutgoingHandOffs, view: LocalView<'_>) -> Option<Instant> {
        let plan = current_plan(view).filter(|plan| plan.phase == PlanPhase::Running)?;
        let has_moves_left = self.next < plan.moves.len() || plan.id != self.id;
        if !has_moves_left || self.active_count(outgoing) >= Self::MAX_CONCURRENT {
            return None;
        }

        // The plan uses wall time, whereas timers use the monotonic clock.
        let now = view.now;
        let wait_ms = plan.due(self.next).0.saturating_sub((now.wall + self.lead).0);
        Some(now.at + Duration::from_millis(wait_ms.max(1)))
    }
}

fn runs_on(node: NodeId, name: &Name, view: LocalView<'_>) -> bool {
    status_of(view.gossip, node, name).is_some_and(|status| status.phase == AgentPhase::Running)
}

/// Returns the current rebalance plan.
pub(super) fn current_plan(view: LocalView<'_>) -> Option<&RebalancePlan> {
    let value = view.gossip.shared().get(&SharedKey::Rebalance)?;
    if let SharedValue::Rebalance(plan) = value {
        Some(plan)
    } else {
        None
    }
}
