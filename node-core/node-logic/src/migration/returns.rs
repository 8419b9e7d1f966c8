//! Return of agents to their nodes after an outage (V8).

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    time::Duration,
};

use covey_types::{
    agent::AgentPhase,
    ids::{Name, NodeId},
    time::{Instant, Now},
};

use crate::{
    migration::{
        MigrationContext,
        outgoing::{HandOffCause, OutgoingHandOffs},
        plan::obstacle,
    },
    outbox::{InternalEvent, Outbox},
    supervision::{
        DesiredState, LocalView, desired_state, freeze_of, moves_by_hand_off, status_of,
    },
};

/// Members that are back, and the agents of this node that may belong there.
#[derive(Debug)]
pub(super) struct Returns {
    me: NodeId,
    /// Members that this node has not heard from since its start.
    unheard: BTreeSet<NodeId>,
    returned: BTreeMap<NodeId, ReturnedNode>,
    /// Agents that are still to be moved, each with its target node.
    waiting: VecDeque<(Name, NodeId)>,
}

#[derive(Debug, Default)]
struct ReturnedNode {
    /// Next time at which agents move there.
    due: Instant,
    /// `true` once the waiting time has ended.
    is_stable: bool,
    /// Agents that this node started before it first heard from the member.
    early_agents: BTreeSet<Name>,
    /// Agents that were sent there, each with the time of the attempt and the pause after it.
    attempts: BTreeMap<Name, (Instant, Duration)>,
}

impl Returns {
    /// Uptime of a node before agents return to it. This keeps agents from a laptop that is opened
    /// briefly, and from a computer that keeps crashing.
    const STABLE_AFTER: Duration = Duration::from_mins(2);
    /// Interval at which the agents of this node are compared with the nodes where they belong.
    const CHECK_INTERVAL: Duration = Duration::from_secs(10);
    /// Longest pause between two returns of an agent. The pause doubles from `STABLE_AFTER`,
    /// because a failed return interrupts an agent that runs well here.
    const MAX_PAUSE: Duration = Duration::from_hours(6);
    /// Maximum number of concurrent hand-offs, each of which may transfer a folder.
    const MAX_CONCURRENT: usize = 2;

    pub(super) fn new(me: NodeId) -> Self {
        Self { me, unheard: BTreeSet::new(), returned: BTreeMap::new(), waiting: VecDeque::new() }
    }

    /// Records the members at the start of this node.
    pub(super) fn begin(&mut self, view: LocalView<'_>) {
        self.unheard = view.roster.iter().map(|(node, _)| node).collect();
    }

    /// Starts the waiting time of a node that can take agents.
    pub(super) fn on_node_available(&mut self, node: NodeId, view: LocalView<'_>) {
        let returned = self.returned.entry(node).or_default();
        returned.due = view.now.at + Self::STABLE_AFTER;
        returned.is_stable = false;
        if self.unheard.remove(&node) {
            returned.early_agents =
                view.gossip.agents_of(self.me).map(|(name, _)| name.clone()).collect();
        }
    }

    /// Forgets a node that is down.
    pub(super) fn on_node_down(&mut self, node: NodeId) {
        if self.returned.remove(&node).is_some_and(|returned| !returned.early_agents.is_empty()) {
            self.unheard.insert(node);
        }
        self.waiting.retain(|(_, to)| *to != node);
    }

    /// Returns the time at which [`Self::advance`] is due.
    pub(super) fn next_timeout(&self) -> Option<Instant> {
        self.returned.values().map(|returned| returned.due).min()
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
        self.queue_displaced_agents(view);
        if self.waiting.is_empty() || outgoing.count(HandOffCause::Returned) >= Self::MAX_CONCURRENT
        {
            return;
        }
        let candidates = context.candidates();
        while outgoing.count(HandOffCause::Returned) < Self::MAX_CONCURRENT
            && let Some((name, to)) = self.waiting.pop_front()
        {
            let Some(returned) = self.returned.get_mut(&to) else { continue };
            let status = status_of(view.gossip, me, &name);
            let runs = status.is_some_and(|status| status.phase == AgentPhase::Running);
            if !runs || outgoing.get(&name).is_some() || freeze_of(view.gossip).is_some() {
                continue;
            }
            returned.early_agents.remove(&name);
            if context.choose(&name, &candidates) != Some(to) {
                continue;
            }

            let pause =
                returned.attempts.get(&name).map_or(Self::STABLE_AFTER, |(_, last)| *last * 2);
            returned.attempts.insert(name.clone(), (now.at, pause.min(Self::MAX_PAUSE)));
            if moves_by_hand_off(&name, me, to, view) {
                outgoing.begin(now, &name, to, HandOffCause::Returned, view, out);
            } else {
                // The agent has no hand-off and is stopped. Placement then starts it on `to`,
                // because it makes the same choice as above.
                out.internal_event(InternalEvent::AgentReleased(name));
            }
        }
    }

    /// Queues the agents that belong on a node whose check is due.
    fn queue_displaced_agents(&mut self, view: LocalView<'_>) {
        let now = view.now.at;
        let is_due = |returned: &ReturnedNode| returned.due <= now;
        if !self.returned.values().any(is_due) {
            return;
        }

        // All stable nodes share one timer.
        let next_check = now + Self::CHECK_INTERVAL;
        for returned in self.returned.values_mut().filter(|node| node.is_stable || is_due(node)) {
            returned.is_stable = true;
            returned.due = next_check;
            returned.attempts.retain(|name, _| desired_state(view.gossip, name).is_some());
        }

        self.waiting.clear();
        for (name, _) in view.gossip.agents_of(self.me) {
            let Some(desired) = desired_state(view.gossip, name) else { continue };
            for (node, returned) in self.returned.iter().filter(|(_, node)| node.is_stable) {
                let attempt = returned.attempts.get(name);
                let is_paused = attempt.is_some_and(|(at, pause)| now.since(*at) < *pause);
                if !is_paused && is_displaced(&desired, *node, returned) {
                    self.waiting.push_back((name.clone(), *node));
                }
            }
        }
    }
}

/// Returns `true` if an agent prefers `node`, or was placed before `node` was first heard, as after
/// a power cut.
///
/// An agent with data returns only to a preferred node, because its current node was chosen for its
/// data and not by the order of startup.
fn is_displaced(desired: &DesiredState<'_>, node: NodeId, returned: &ReturnedNode) -> bool {
    let is_movable = || desired.spec.data.is_none() && obstacle(desired).is_none();
    desired.intent.pin == Some(node)
        || returned.early_agents.contains(&desired.name) && is_movable()
}
