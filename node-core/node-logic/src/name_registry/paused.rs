//! Subscriptions that outlast a planned restart, update or move of their agent.
//!
//! A subscription is a membership in a group of the namespace `topic`. When its instance makes way
//! for the next one, the node keeps publishing the membership with the old epoch. Such a
//! subscription is *paused*: publishers see that its epoch does not own the agent's name, and wait.
//! The same node withdraws it once the next instance has subscribed, or is not going to.

use std::{collections::BTreeMap, time::Duration};

use covey_types::{
    agent::AgentPhase,
    ids::{Epoch, Name},
    time::{Instant, Now},
};

use crate::{
    gossip::GossipState,
    name_registry::{Registry, group::GroupMember, machine::publish_membership},
    outbox::Outbox,
    supervision::desired_state,
};

/// Paused subscriptions of this node.
#[derive(Debug, Default)]
pub(super) struct PausedSubscriptions {
    /// Pauses by agent and group.
    pauses: BTreeMap<(Name, Name), Pause>,
    /// Time of the next review; `None` without a pause.
    review_at: Option<Instant>,
}

#[derive(Clone, Copy, Debug)]
struct Pause {
    /// Epoch of the instance that subscribed.
    epoch: Epoch,
    /// Last time at which a node was stopping, starting or running an instance of the agent.
    last_active: Instant,
    /// End of the pause; `None` until the next instance has started or crashed.
    until: Option<Instant>,
}

impl PausedSubscriptions {
    /// Interval of reviews. A pause lasts for seconds, and most of its ends are timeouts anyway.
    const REVIEW_INTERVAL: Duration = Duration::from_millis(100);
    /// Time for a new instance to subscribe, which normally takes milliseconds. After a crash, it
    /// also suffices to undo a failed update.
    const SUBSCRIBE_TIMEOUT: Duration = Duration::from_secs(5);
    /// Time without any instance, after which the agent counts as waiting for a computer.
    const PLACEMENT_TIMEOUT: Duration = Duration::from_secs(10);
    /// Time for the next instance's subscription to reach all nodes. It comes from another node
    /// than the withdrawal, so a publisher could otherwise see neither subscription.
    const OVERLAP: Duration = Duration::from_secs(1);

    pub(super) fn next_timeout(&self) -> Option<Instant> {
        self.review_at
    }
}

impl Pause {
    fn end_by(&mut self, deadline: Instant) {
        self.until = Some(self.until.map_or(deadline, |until| until.min(deadline)));
    }

    fn is_over(&self, now: Instant) -> bool {
        self.until.is_some_and(|until| until <= now)
            || now.since(self.last_active) >= PausedSubscriptions::PLACEMENT_TIMEOUT
    }
}

impl Registry {
    /// Namespace of the groups whose members are the subscribers of a topic.
    pub const TOPIC_NAMESPACE: &str = "topic";

    /// Returns the agents that have a paused subscription on this node.
    pub(crate) fn paused_subscribers(&self) -> impl Iterator<Item = &Name> {
        self.paused.pauses.keys().map(|(agent, _)| agent)
    }

    /// Returns `true` if the membership of `agent` in `group` on this node is paused.
    pub(super) fn is_paused(&self, agent: &Name, group: &Name) -> bool {
        let pause = self.paused.pauses.get(&(agent.clone(), group.clone()));
        pause.is_some_and(|pause| self.own_membership_epoch(agent, group) == Some(pause.epoch))
    }

    /// Pauses the subscriptions of an instance that is about to make way for the next one.
    pub(super) fn pause_subscriptions(&mut self, now: Now, agent: &Name, epoch: Epoch) {
        for (group, member) in self.groups.of(self.me) {
            let is_subscription =
                member.as_ref() == Some(agent) && group.namespace() == Self::TOPIC_NAMESPACE;
            if is_subscription && self.own_membership_epoch(agent, group) == Some(epoch) {
                let pause = Pause { epoch, last_active: now.at, until: None };
                self.paused.pauses.insert((agent.clone(), group.clone()), pause);
                self.paused
                    .review_at
                    .get_or_insert(now.at + PausedSubscriptions::REVIEW_INTERVAL);
            }
        }
    }

    /// Withdraws the paused subscriptions for which publishers should no longer wait.
    pub(crate) fn review_paused(&mut self, now: Now, gossip: &GossipState, out: &mut Outbox) {
        if self.paused.review_at.is_none_or(|due| now.at < due) {
            return;
        }

        for ((agent, group), mut pause) in std::mem::take(&mut self.paused.pauses) {
            // A new instance on this node replaces the membership when it subscribes.
            if self.own_membership_epoch(&agent, &group) != Some(pause.epoch) {
                continue;
            }

            self.follow_next_instance(now.at, &agent, &group, &mut pause);
            let should_run = desired_state(gossip, &agent).is_some_and(|state| state.intent.run);
            if should_run && !pause.is_over(now.at) {
                self.paused.pauses.insert((agent, group), pause);
            } else {
                publish_membership(&group, Some(&agent), None, out);
            }
        }

        self.paused.review_at = if self.paused.pauses.is_empty() {
            None
        } else {
            Some(now.at + PausedSubscriptions::REVIEW_INTERVAL)
        };
    }

    /// Updates the deadlines of a pause from the state of the agent on all live nodes.
    fn follow_next_instance(&self, now: Instant, agent: &Name, group: &Name, pause: &mut Pause) {
        for (node, status) in self.statuses.get(agent).into_iter().flatten() {
            if !self.live_nodes.contains(node) {
                continue;
            }
            if status.phase.is_active() || status.phase == AgentPhase::Arriving {
                pause.last_active = now;
            }
            if status.crash_epoch > pause.epoch {
                pause.end_by(now + PausedSubscriptions::SUBSCRIBE_TIMEOUT);
            }
        }

        let Some(owner) = self.owner(agent).filter(|owner| owner.epoch > pause.epoch) else {
            return;
        };
        let member = GroupMember { node: owner.node, agent: Some(agent.clone()) };
        let membership = self.groups.claim(group, &member);
        if membership.is_some_and(|claim| claim.epoch == owner.epoch) {
            pause.end_by(now + PausedSubscriptions::OVERLAP);
        } else {
            pause.end_by(now + PausedSubscriptions::SUBSCRIBE_TIMEOUT);
        }
    }

    /// Returns the epoch with which `agent` has joined `group` on this node.
    fn own_membership_epoch(&self, agent: &Name, group: &Name) -> Option<Epoch> {
        let member = GroupMember { node: self.me, agent: Some(agent.clone()) };
        Some(self.groups.claim(group, &member)?.epoch)
    }
}
