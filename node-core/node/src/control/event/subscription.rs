//! Subscriptions of agents to events.
//!
//! A subscription starts a *feed*, which follows the stored events and sends each matching event
//! to the agent as a notification. An agent has at most one feed.

use covey_types::Name;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{FollowEvents, check_kind, stored::resolve_position};
use crate::{
    control::{ApiResult, caller::Caller},
    messages::event_feeds::EventFeed,
};

/// Sends an agent of this node each later event as a notification; replaces an earlier subscription
/// of the agent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct SubscribeEvents {
    /// Event kinds and prefixes of event types, as for a search; default: all events.
    pub kinds: Option<Vec<String>>,
    /// Name of the agent; agents that subscribe themselves may omit the name.
    pub agent: Option<Name>,
    /// Position from an earlier notification or reply, `oldest` or `newest`; default: `newest`.
    pub position: Option<String>,
}

/// Start of a subscription.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct EventsSubscribed {
    /// Position before the first notification, valid on every node.
    pub position: String,
}

/// Ends the subscription of an agent of this node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct UnsubscribeEvents {
    /// Name of the agent; agents that unsubscribe themselves may omit the name.
    pub agent: Option<Name>,
}

pub(crate) async fn subscribe(
    caller: &Caller,
    request: SubscribeEvents,
) -> ApiResult<EventsSubscribed> {
    let kinds = request.kinds.unwrap_or_default();
    for kind in &kinds {
        check_kind(kind)?;
    }

    let agent = caller.local_agent(request.agent)?;
    let store = caller.store.clone();
    let host = caller.messages().host().clone();
    let start = request.position.as_deref().unwrap_or(FollowEvents::NEWEST);
    let position = resolve_position(&store, start).await?;

    let reply = EventsSubscribed { position: position.to_string() };
    caller
        .messages()
        .event_feeds()
        .start(EventFeed { store, host, agent, kinds }, position);
    Ok(reply)
}

pub(crate) async fn unsubscribe(caller: &Caller, request: UnsubscribeEvents) -> ApiResult<()> {
    let agent = caller.local_agent(request.agent)?;
    caller.messages().event_feeds().stop(&agent.name);
    Ok(())
}
