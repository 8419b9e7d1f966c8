//! Publish and subscribe: a message on a topic reaches all subscribed agents.
//!
//! Each topic is a group in the name registry: the subscribers of `news` are the members of the
//! group `topic/news`. Each instance of an agent has to subscribe. During a planned restart, update
//! or move, messages wait until the next instance has done so.

use std::sync::Arc;

use bytes::Bytes;
use covey_node_logic::name_registry::{NameCommand, Registry};
use covey_types::Name;
use serde::{Deserialize, Serialize};
use serde_json::json;
use ts_rs::TS;

use super::{TargetOutcome, call_timeout, json};
use crate::{
    control::{ApiResult, ErrorCode, caller::Caller},
    messages::topics::TopicPublisher,
    rpc::RpcCall,
};

/// Method of the notifications to subscribers.
const MESSAGE_METHOD: &str = "topic.message";

/// Publishes a message on a topic.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct Publish {
    /// Name of the topic, without a namespace.
    pub topic: Name,
    #[serde(default)]
    #[ts(type = "unknown")]
    pub body: serde_json::Value,
    /// Timeout for delivery to the subscribers' mailboxes, in milliseconds: default
    /// `calls.timeout`, at most 600,000.
    pub timeout_ms: Option<u64>,
    /// Name under which the message is counted for rate limits; default `operator`.
    pub session: Option<Name>,
    /// Idempotency key of the message to each subscriber, as in `agent.call`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
}

/// Delivery of a published message.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
pub struct Published {
    /// Number of subscribers whose mailbox received the message.
    pub delivered: u32,
    /// Subscribers that did not receive the message, with the reasons.
    pub failed: Vec<TargetOutcome>,
}

/// Subscribes an agent of this node to a topic.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct Subscribe {
    /// Name of the topic, without a namespace.
    pub topic: Name,
    /// Name of the agent; agents that subscribe themselves may omit the name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub agent: Option<Name>,
}

/// Unsubscribes an agent of this node from a topic.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct Unsubscribe {
    /// Name of the topic, without a namespace.
    pub topic: Name,
    /// Name of the agent; agents that unsubscribe themselves may omit the name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub agent: Option<Name>,
}

pub(crate) async fn publish(caller: &Caller, request: Publish) -> ApiResult<Published> {
    let Publish { topic, body, timeout_ms, session, key } = request;
    let actor = caller.acting_name(session)?;
    let timeout = call_timeout(timeout_ms, caller)?;

    let publisher = TopicPublisher {
        messages: caller.messages(),
        group: topic_group(&topic)?,
        agent: caller.agent(),
        name_changes: &caller.name_changes,
    };
    let params = notification_params(&topic, &body, caller.name().as_ref());
    let method: Arc<str> = MESSAGE_METHOD.into();
    let key: Option<Arc<str>> = key.map(Into::into);

    let _waiting = caller.begin_wait();
    let deliveries = publisher
        .publish(|name| RpcCall {
            actor: actor.clone(),
            origin: Some(caller.origin()),
            key: key.clone(),
            expects_response: false,
            trace: caller.trace,
            ..RpcCall::new(name, Arc::clone(&method), params.clone(), timeout)
        })
        .await?;

    let mut report = Published { delivered: 0, failed: Vec::new() };
    for (name, delivery) in deliveries {
        match delivery {
            Ok(_) => report.delivered += 1,
            Err(error) => {
                let outcome = TargetOutcome { name, answer: None, error: Some(error.into()) };
                report.failed.push(outcome);
            }
        }
    }
    Ok(report)
}

pub(crate) async fn subscribe(caller: &Caller, request: Subscribe) -> ApiResult<()> {
    let agent = Some(subscriber(caller, request.agent)?);
    let group = topic_group(&request.topic)?;
    let metadata = Default::default();

    // An agent subscribes as it starts, but a subscription belongs to the instance that owns the
    // name. Until this instance does, we would fail, or subscribe its predecessor.
    if let Some(instance) = caller.agent() {
        let timeout = call_timeout(None, caller)?;
        caller
            .messages()
            .rpc
            .await_instance(&instance.name, instance.epoch, timeout)
            .await?;
    }

    caller
        .messages()
        .change_group(NameCommand::Join { group, agent, metadata })
        .await?;
    Ok(())
}

pub(crate) async fn unsubscribe(caller: &Caller, request: Unsubscribe) -> ApiResult<()> {
    let agent = Some(subscriber(caller, request.agent)?);
    let group = topic_group(&request.topic)?;

    caller
        .messages()
        .change_group(NameCommand::Quit { group, agent })
        .await?;
    Ok(())
}

/// Returns the parameters of the notification; `from` is the publishing agent, if any.
fn notification_params(topic: &Name, body: &serde_json::Value, from: Option<&Name>) -> Bytes {
    json(&json!({ "topic": topic, "body": body, "from": from }))
}

/// Returns the agent that a request is about: the caller itself, or the agent that a user names.
fn subscriber(caller: &Caller, agent: Option<Name>) -> ApiResult<Name> {
    let Some(name) = caller.acting_name(agent)? else {
        let reason = "specify the agent that subscribes".to_owned();
        return Err(ErrorCode::BadArguments { reason }.into());
    };

    Ok(name)
}

/// Returns the name of the group whose members are the subscribers of `topic`.
fn topic_group(topic: &Name) -> ApiResult<Name> {
    format!("{}/{topic}", Registry::TOPIC_NAMESPACE)
        .parse()
        .map_err(|_| ErrorCode::bad_value("topic", topic.as_str()).into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn notification_names_the_publishing_agent() {
        let topic = Name::new("news").unwrap();
        let publisher = Name::new("me").unwrap();

        let params = notification_params(&topic, &json!(1), Some(&publisher));

        let params: serde_json::Value = serde_json::from_slice(&params).unwrap();
        assert_eq!(params, json!({ "topic": "news", "body": 1, "from": "me" }));
    }
}
