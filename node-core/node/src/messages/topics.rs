//! Delivery of a published message to the subscribers of its topic.
//!
//! A subscription belongs to one instance of an agent. During a planned restart, update or move it
//! is *paused*: the registry still lists it, but its instance no longer owns the agent's name. A
//! message then waits until the next instance subscribes, or the registry drops the subscription.

use std::{collections::BTreeMap, time::Duration};

use covey_node_logic::Node;
use covey_runner::AgentIdentity;
use covey_types::{Epoch, Name};
use futures::future::join_all;
use tokio::{
    sync::watch,
    time::{Instant, timeout_at},
};

use super::{Messages, SendMessageError};
use crate::{
    base::requests::AskError,
    rpc::{AgentCallError, CallReply, RpcCall},
};

/// Publisher of one message.
#[derive(Debug)]
pub(crate) struct TopicPublisher<'a> {
    pub(crate) messages: &'a Messages,
    /// Group whose members are the subscribers.
    pub(crate) group: Name,
    /// Instance that publishes; `None` for a user or a job.
    pub(crate) agent: Option<&'a AgentIdentity>,
    /// Receiver that wakes at each change of the name registry.
    pub(crate) name_changes: &'a watch::Receiver<u64>,
}

/// Latest subscription of an agent.
#[derive(Clone, Copy, Debug)]
struct Subscription {
    epoch: Epoch,
    is_paused: bool,
}

/// Outcome of the delivery to one subscriber.
type Delivery = Result<CallReply, AgentCallError>;

impl TopicPublisher<'_> {
    /// Sends each subscriber the message from `make_call`, and returns the outcomes sorted by name.
    /// An agent whose subscription ends during the wait has no outcome.
    pub(crate) async fn publish(
        &self,
        make_call: impl Fn(Name) -> RpcCall,
    ) -> Result<Vec<(Name, Delivery)>, SendMessageError> {
        let subscriptions = self.subscriptions().await?;
        if subscriptions.len() > Messages::MAX_TARGETS {
            return Err(SendMessageError::TooMany);
        }

        let mut deliveries = Vec::new();
        for (name, subscription) in &subscriptions {
            deliveries.push(self.deliver(make_call(name.clone()), *subscription));
        }
        let results = join_all(deliveries).await;

        let mut outcomes = Vec::new();
        for (name, result) in subscriptions.into_keys().zip(results) {
            if let Some(delivery) = result {
                outcomes.push((name, delivery));
            }
        }
        Ok(outcomes)
    }

    /// Delivers a message to an instance that has subscribed; `None` if the subscription ends first.
    async fn deliver(&self, call: RpcCall, mut subscription: Subscription) -> Option<Delivery> {
        let deadline = Instant::now() + call.timeout;
        let unreachable = || AgentCallError::Unreachable { name: call.name.clone(), node: None };

        loop {
            if !subscription.is_paused {
                let timeout = deadline.duration_since(Instant::now()).max(Duration::from_millis(1));
                let attempt = RpcCall { latest: Some(subscription.epoch), timeout, ..call.clone() };
                match self.messages.call(attempt).await {
                    // The instance has ended before it got the message.
                    Err(AgentCallError::Stopped { .. }) => {}
                    result => return Some(result),
                }
            }

            // An agent cannot wait for itself: the next instance starts only after this one has
            // ended, and a new instance that is waiting here does not subscribe.
            if let Some(agent) = self.agent.filter(|agent| agent.name == call.name) {
                if agent.epoch > subscription.epoch {
                    return None;
                }
                return Some(Err(unreachable()));
            }

            let resumed = self.resumed(&call.name, subscription);
            subscription = match timeout_at(deadline, resumed).await {
                Ok(Ok(next)) => next?,
                Ok(Err(_stopped)) => return Some(Err(AgentCallError::NodeStopped)),
                Err(_elapsed) => return Some(Err(unreachable())),
            };
        }
    }

    /// Waits for a subscription of `name` that can take the message which `last` could not; `None`
    /// if the agent has no subscription any more.
    async fn resumed(
        &self,
        name: &Name,
        last: Subscription,
    ) -> Result<Option<Subscription>, AskError> {
        let mut changes = self.name_changes.clone();
        loop {
            // Marked before the read, so that the wait misses no change.
            changes.mark_unchanged();
            let Some(next) = self.subscriptions().await?.remove(name) else {
                return Ok(None);
            };

            // A subscription also seems paused if it has arrived before its instance's claim.
            let is_untried = last.is_paused || next.epoch != last.epoch;
            if is_untried && !next.is_paused {
                return Ok(Some(next));
            }

            changes.changed().await.map_err(|_| AskError::Stopped)?;
        }
    }

    async fn subscriptions(&self) -> Result<BTreeMap<Name, Subscription>, AskError> {
        let group = self.group.clone();
        self.messages
            .requests
            .read(move |node| subscriptions_of(node, &group))
            .await
    }
}

/// Returns the subscription of each agent in `group`. After a move an agent briefly has two, and
/// the one that is not paused counts.
fn subscriptions_of(node: &Node, group: &Name) -> BTreeMap<Name, Subscription> {
    let registry = node.registry();

    let mut subscriptions = BTreeMap::new();
    for member in registry.members(group) {
        let Some(agent) = member.agent else { continue };
        let is_paused = registry.owner(&agent).is_none_or(|owner| owner.epoch != member.epoch);
        if !is_paused || !subscriptions.contains_key(&agent) {
            subscriptions.insert(agent, Subscription { epoch: member.epoch, is_paused });
        }
    }
    subscriptions
}
