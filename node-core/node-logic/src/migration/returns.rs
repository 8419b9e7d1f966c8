//! Return of agents to their nodes after an outage (invariant V8 in `migration`).
//!
//! This node may run agents that belong on another member, because that member was down or started
//! later. Once the member has been up for a while, this node looks for such agents periodically and
//! moves them back. A return that fails is repeated with growing pauses.
//!
//! A failover group that has left nothing behind waits longer, for the night.
//!
//! Stacks that are tied to each other don't wait that long once one of them has gone ahead, because
//! they don't work apart. This is called *gathering*.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    time::Duration,
};

use covey_types::{
    agent::AgentPhase,
    event::MoveCause,
    ids::{Name, NodeId},
    time::{Instant, Now},
};

use crate::{
    migration::{
        MigrationContext,
        outgoing::{HandOffCause, OutgoingHandOffs},
        plan::obstacle,
    },
    outbox::{InternalEvent, Outbox, StopReason},
    supervision::{
        DesiredState, LocalView, desired_state, freeze_of, moves_by_hand_off, status_of,
    },
};

/// Time for which a node must be up before agents return to it. This keeps agents from moving to a
/// laptop that is opened only briefly, or to a computer that keeps crashing.
pub(crate) const RETURN_DELAY: Duration = Duration::from_mins(2);

/// Members that are back, and the agents of this node that may belong there.
#[derive(Debug)]
pub(super) struct Returns {
    me: NodeId,
    /// Members that this node has not heard from since its start.
    unheard: BTreeSet<NodeId>,
    /// Members that have become available, and have not gone down since.
    returned: BTreeMap<NodeId, ReturnedNode>,
    /// Agents that are still to be moved, each with its target node.
    waiting: VecDeque<(Name, NodeId)>,
    /// Next look for stacks that are apart from those that they are tied to; `None` without ties.
    gathers_at: Option<Instant>,
    /// Stacks that the last look has found apart, each with the node of the others.
    parted: BTreeSet<(Name, NodeId)>,
}

#[derive(Debug, Default)]
struct ReturnedNode {
    /// Next time at which agents move there.
    due: Instant,
    /// `true` once the node has been up for `RETURN_DELAY`.
    is_stable: bool,
    /// Agents that this node started before it first heard from the member. They may be here only
    /// because this computer booted faster.
    early_agents: BTreeSet<Name>,
    /// Last attempt to send each agent there.
    attempts: BTreeMap<Name, Attempt>,
}

#[derive(Debug)]
struct Attempt {
    at: Instant,
    /// Time that must pass before the next attempt.
    pause: Duration,
}

impl ReturnedNode {
    fn is_paused(&self, name: &Name, now: Instant) -> bool {
        self.attempts
            .get(name)
            .is_some_and(|attempt| now.since(attempt.at) < attempt.pause)
    }
}

impl Returns {
    /// Interval at which the agents of this node are compared with the nodes where they belong.
    const CHECK_INTERVAL: Duration = Duration::from_secs(10);
    /// Longest pause between two returns of an agent. The pause doubles from `RETURN_DELAY`,
    /// because a failed return interrupts an agent that runs well here.
    const MAX_PAUSE: Duration = Duration::from_hours(6);
    /// Maximum number of concurrent hand-offs, each of which may transfer a folder.
    const MAX_CONCURRENT: usize = 2;
    /// Like [`Self::MAX_CONCURRENT`], for stacks of a group, which are down while they are apart.
    const MAX_CONCURRENT_IN_GROUP: usize = 8;
    /// Interval of the looks for parted stacks. Two looks in a row must agree, so that a record that
    /// is a few gossip rounds late moves nothing.
    const GATHER_INTERVAL: Duration = Duration::from_secs(3);

    pub(super) fn new(me: NodeId) -> Self {
        Self {
            me,
            unheard: BTreeSet::new(),
            returned: BTreeMap::new(),
            waiting: VecDeque::new(),
            gathers_at: None,
            parted: BTreeSet::new(),
        }
    }

    /// Notes, when this node starts, that it has not heard from any member yet.
    pub(super) fn begin(&mut self, view: LocalView<'_>) {
        self.unheard = view.roster.iter().map(|(node, _)| node).collect();
    }

    /// Starts the waiting time of a node that can take agents.
    pub(super) fn on_node_available(&mut self, node: NodeId, view: LocalView<'_>) {
        let returned = self.returned.entry(node).or_default();
        returned.due = view.now.at + RETURN_DELAY;
        returned.is_stable = false;

        if self.unheard.remove(&node) {
            returned.early_agents =
                view.gossip.agents_of(self.me).map(|(name, _)| name.clone()).collect();
        }
    }

    /// Forgets a node that is down.
    pub(super) fn on_node_down(&mut self, node: NodeId) {
        // A member that went down before its agents returned counts as unheard again, so that they
        // can still move there when it is back.
        if let Some(returned) = self.returned.remove(&node)
            && !returned.early_agents.is_empty()
        {
            self.unheard.insert(node);
        }

        self.waiting.retain(|(_, to)| *to != node);
    }

    /// Returns the time at which [`Self::advance`] is due.
    pub(super) fn next_timeout(&self) -> Option<Instant> {
        self.returned
            .values()
            .map(|returned| returned.due)
            .chain(self.gathers_at)
            .min()
    }

    /// Moves agents back to the nodes whose waiting time has ended. A move that is not possible
    /// yet, or fails, is tried again.
    pub(super) fn advance(
        &mut self,
        now: Now,
        outgoing: &mut OutgoingHandOffs,
        context: MigrationContext<'_>,
        out: &mut Outbox,
    ) {
        let me = self.me;
        let view = context.view;
        let groups = context.supervision.failover_groups();
        self.queue_displaced_agents(context);
        self.queue_parted_stacks(context);

        let limit = if self
            .waiting
            .iter()
            .any(|(name, _)| groups.shared_home(name).is_some())
        {
            Self::MAX_CONCURRENT_IN_GROUP
        } else {
            Self::MAX_CONCURRENT
        };
        if self.waiting.is_empty() || outgoing.count(HandOffCause::Returned) >= limit {
            return;
        }

        let candidates = context.candidates();
        while outgoing.count(HandOffCause::Returned) < limit
            && let Some((name, to)) = self.waiting.pop_front()
        {
            let Some(returned) = self.returned.get_mut(&to) else {
                continue;
            };

            // An agent that cannot move right now is queued again by the next check.
            let runs = status_of(view.gossip, me, &name)
                .is_some_and(|status| status.phase == AgentPhase::Running);
            let is_moving = outgoing.get(&name).is_some();
            if !runs || is_moving || freeze_of(view.gossip).is_some() {
                continue;
            }

            // An early agent is reconsidered only once, whichever node placement chooses.
            returned.early_agents.remove(&name);
            if context.choose(&name, &candidates) != Some(to) {
                continue;
            }

            let pause = match returned.attempts.get(&name) {
                Some(last) => (last.pause * 2).min(Self::MAX_PAUSE),
                None => RETURN_DELAY,
            };
            returned.attempts.insert(name.clone(), Attempt { at: now.at, pause });

            if moves_by_hand_off(&name, me, to, view) {
                outgoing.begin(now, &name, to, HandOffCause::Returned, view, out);
            } else {
                // The agent has no hand-off and is stopped. Placement then starts it on `to`,
                // because it makes the same choice as above.
                let reason = StopReason::Released(MoveCause::Return);
                out.internal_event(InternalEvent::AgentReleased(name, reason));
            }
        }
    }

    /// Queues the stacks that two looks in a row have found apart from those they are tied to.
    fn queue_parted_stacks(&mut self, context: MigrationContext<'_>) {
        let view = context.view;
        let now = view.now.at;
        if !context.supervision.failover_groups().has_ties() {
            self.gathers_at = None;
            return;
        }
        if self.gathers_at.is_some_and(|at| at > now) {
            return;
        }
        self.gathers_at = Some(now + Self::GATHER_INTERVAL);

        let before = std::mem::take(&mut self.parted);
        if !context.supervision.may_place(view) {
            return;
        }

        let candidates = context.candidates();
        let inputs = context.supervision.decision_inputs(view, &candidates);
        for (name, _) in view.gossip.agents_of(self.me) {
            self.parted
                .extend(inputs.gathering_site(name).map(|site| (name.clone(), site)));
        }

        for entry @ (name, site) in self.parted.intersection(&before) {
            let is_paused = self.returned.get(site).is_none_or(|it| it.is_paused(name, now));
            if !is_paused && !self.waiting.contains(entry) {
                self.waiting.push_back(entry.clone());
            }
        }
    }

    /// Queues the agents that belong on a node whose check is due.
    fn queue_displaced_agents(&mut self, context: MigrationContext<'_>) {
        let MigrationContext { view, supervision } = context;
        let groups = supervision.failover_groups();
        let now = view.now.at;
        if self.returned.values().all(|returned| returned.due > now) {
            return;
        }

        // All stable nodes share one timer.
        let next_check = now + Self::CHECK_INTERVAL;
        for returned in self.returned.values_mut() {
            if returned.is_stable || returned.due <= now {
                returned.is_stable = true;
                returned.due = next_check;
                returned
                    .attempts
                    .retain(|name, _| desired_state(view.gossip, name).is_some());
            }
        }

        let mut postponed: BTreeSet<NodeId> = self.returned.keys().copied().collect();
        postponed.retain(|home| supervision.postpones_return(*home, view));

        self.waiting.clear();
        for (name, _) in view.gossip.agents_of(self.me) {
            let Some(desired) = desired_state(view.gossip, name) else {
                continue;
            };

            for (node, returned) in self.returned.iter().filter(|(_, node)| node.is_stable) {
                let is_home = groups.home_of(name) == Some(*node);
                if is_home && postponed.contains(node) {
                    continue;
                }

                // A stack without data has no pin. It would otherwise be left behind by its group,
                // or by its own home services.
                let is_missed =
                    groups.shared_home(name).is_some() || desired.spec.fails_over_in_part();
                let returns_unpinned = is_home && is_missed && desired.intent.pin.is_none();
                if (returns_unpinned || is_displaced(&desired, *node, returned))
                    && !returned.is_paused(name, now)
                {
                    self.waiting.push_back((name.clone(), *node));
                }
            }
        }
    }
}

/// Returns `true` if an agent may belong on `node`: it is pinned there, or it started here before
/// `node` was up, as happens after a power cut.
///
/// The second case excludes agents with data. They start where their data is, regardless of the
/// order in which computers boot.
fn is_displaced(desired: &DesiredState<'_>, node: NodeId, returned: &ReturnedNode) -> bool {
    if desired.intent.pin == Some(node) {
        return true;
    }

    let is_stack = desired.spec.compose_project().is_some() && desired.intent.pin.is_none();
    returned.early_agents.contains(&desired.name)
        && !desired.spec.keeps_state()
        && (is_stack || obstacle(desired).is_none())
}
