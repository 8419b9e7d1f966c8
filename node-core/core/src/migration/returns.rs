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
    supervision::{LocalView, desired_state, freeze_of, moves_by_hand_off, status_of},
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

#[derive(Debug)]
struct ReturnedNode {
    /// Time at which agents move there.
    due: Instant,
    /// Agents that this node started before it first heard from the member.
    early_agents: BTreeSet<Name>,
}

impl Returns {
    /// Uptime of a node before agents return to it. This keeps agents from a laptop that is opened
    /// briefly, and from a computer that keeps crashing.
    const STABLE_AFTER: Duration = Duration::from_mins(2);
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
        let due = view.now.at + Self::STABLE_AFTER;
        let returned = self
            .returned
            .entry(node)
            .or_insert(ReturnedNode { due, early_agents: BTreeSet::new() });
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

    /// Moves agents back to the nodes whose waiting time has ended. Each move is tried once, so an
    /// agent whose hand-off fails stays here.
    pub(super) fn advance(
        &mut self,
        now: Now,
        outgoing: &mut OutgoingHandOffs,
        context: MigrationContext<'_>,
        out: &mut Outbox,
    ) {
        let me = self.me;
        let view = context.view;
        for (node, returned) in self.returned.extract_if(.., |_, returned| returned.due <= now.at) {
            let local_agents = view.gossip.agents_of(me).map(|(name, _)| name);
            let displaced_agents =
                local_agents.filter(|name| is_displaced(name, node, &returned, view));
            self.waiting.extend(displaced_agents.map(|name| (name.clone(), node)));
        }
        if self.waiting.is_empty() || outgoing.count(HandOffCause::Returned) >= Self::MAX_CONCURRENT
        {
            return;
        }
        let candidates = context.candidates();
        while outgoing.count(HandOffCause::Returned) < Self::MAX_CONCURRENT
            && let Some((name, to)) = self.waiting.pop_front()
        {
            let status = status_of(view.gossip, me, &name);
            let runs = status.is_some_and(|status| status.phase == AgentPhase::Running);
            let is_frozen = freeze_of(view.gossip).is_some();
            if !runs || is_frozen || context.choose(&name, &candidates) != Some(to) {
                continue;
            }
            if moves_by_hand_off(&name, me, to, view) {
                outgoing.begin(now, &name, to, HandOffCause::Returned, view, out);
            } else {
                // The agent has no hand-off and is stopped. Placement then starts it on `to`,
                // because it makes the same choice as above.
                out.internal_event(InternalEvent::AgentReleased(name));
            }
        }
    }
}

/// Returns `true` if an agent prefers `node`, or was placed before `node` was first heard, as after
/// a power cut.
///
/// An agent with data returns only to a preferred node, because its current node was chosen for its
/// data and not by the order of startup.
fn is_displaced(name: &Name, node: NodeId, returned: &ReturnedNode, view: LocalView<'_>) -> bool {
    desired_state(view.gossip, name).is_some_and(|desired| {
        let is_movable = desired.spec.data.is_none() && obstacle(&desired).is_none();
        desired.intent.pin == Some(node) || is_movable && returned.early_agents.contains(name)
    })
}
