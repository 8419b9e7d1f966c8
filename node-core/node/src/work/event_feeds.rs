//! Delivery of new events to agents of this node.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use bytes::Bytes;
use covey_host::{AgentIdentity, Host, LocalCall, LocalCallError};
use covey_os::task::Task;
use covey_store::{Edge, EventReadError, FollowPosition, Store};
use covey_types::Name;
use parking_lot::Mutex;
use serde_json::Value;
use tokio::time::{Instant, sleep};

/// Running feeds by agent; cheap to clone.
#[derive(Clone, Debug, Default)]
pub(crate) struct EventFeeds(Arc<Mutex<BTreeMap<Name, Task>>>);

/// Delivery of new events to one instance of an agent.
#[derive(Debug)]
pub(crate) struct EventFeed {
    pub(crate) store: Store,
    pub(crate) host: Host,
    pub(crate) agent: AgentIdentity,
    /// Selected kinds, as in a query; all events if empty.
    pub(crate) kinds: Vec<String>,
}

/// Reason for the early end of a feed.
#[derive(Debug, thiserror::Error)]
enum FeedError {
    /// The store cannot be read.
    #[error(transparent)]
    Read(#[from] EventReadError),
    /// The agent accepts no such message.
    #[error(transparent)]
    Agent(#[from] LocalCallError),
}

impl EventFeeds {
    /// Delivers each later event until the instance ends; replaces an earlier feed of the agent.
    pub(crate) async fn start(&self, feed: EventFeed) -> Result<(), EventReadError> {
        let position = feed.store.event_position(Edge::Newest).await?;
        let name = feed.agent.name.clone();
        let task = Task::spawn(feed.run(position));
        let mut feeds = self.0.lock();
        feeds.retain(|_, feed| !feed.is_finished());
        feeds.insert(name, task);
        Ok(())
    }

    /// Ends the feed of an agent, if there is one.
    pub(crate) fn stop(&self, agent: &Name) {
        self.0.lock().remove(agent);
    }
}

impl EventFeed {
    /// Method of the notifications.
    const METHOD: &str = "event.message";
    /// Maximum number of events per read.
    const BATCH_SIZE: u32 = 100;
    /// Timeout of one attempt, and the pause after it while the mailbox is full.
    const RETRY_INTERVAL: Duration = Duration::from_millis(200);

    async fn run(self, position: FollowPosition) {
        let AgentIdentity { name, epoch, .. } = &self.agent;
        tokio::select! {
            () = self.host.ended(name, *epoch) => {}
            result = self.follow(position) => if let Err(error) = result {
                tracing::warn!(agent = %name, %error, "agent receives no more events");
            },
        }
    }

    /// Delivers events until the store closes.
    async fn follow(&self, mut position: FollowPosition) -> Result<(), FeedError> {
        let mut commits = self.store.subscribe_events();
        loop {
            // Marked before the read, so that the wait misses no event.
            commits.mark_unchanged();
            let page = self.store.follow_events(&position, Self::BATCH_SIZE).await?;
            for event in &page.events {
                let event = serde_json::to_value(event).unwrap_or_default();
                if is_selected(&self.kinds, &event) {
                    self.deliver(event.to_string().into()).await?;
                }
            }
            position = page.position;
            if !page.more && commits.changed().await.is_err() {
                return Ok(());
            }
        }
    }

    /// Waits until the agent's mailbox has accepted the event.
    async fn deliver(&self, event: Bytes) -> Result<(), LocalCallError> {
        let AgentIdentity { name, epoch, .. } = &self.agent;
        loop {
            let call =
                LocalCall::new(Self::METHOD, event.clone(), Instant::now() + Self::RETRY_INTERVAL);
            let call = LocalCall { expects_response: false, ..call };
            match self.host.call(name, *epoch, call).await {
                Err(LocalCallError::Busy | LocalCallError::TimedOut) => {
                    sleep(Self::RETRY_INTERVAL).await;
                }
                // The instance is about to end, and the feed with it.
                Err(
                    LocalCallError::Unknown
                    | LocalCallError::StaleEpoch
                    | LocalCallError::Stopping
                    | LocalCallError::Crashed,
                ) => std::future::pending().await,
                result => return result.map(drop),
            }
        }
    }
}

/// Returns `true` if an event, as JSON, matches one of `kinds`. Each of these is the name of a
/// built-in kind or, if it contains a dot, a prefix of an application's event type.
fn is_selected(kinds: &[String], event: &Value) -> bool {
    let text = |pointer| event.pointer(pointer).and_then(Value::as_str);
    let kind = text("/payload/kind");
    let application_type = text("/payload/type");
    let has_type_prefix = |prefix: &str| {
        let rest = application_type.and_then(|name| name.strip_prefix(prefix));
        rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
    };
    let matches_event = |selector: &String| {
        let prefix = selector.strip_suffix('.').unwrap_or(selector);
        kind == Some(selector.as_str()) || selector.contains('.') && has_type_prefix(prefix)
    };
    kinds.is_empty() || kinds.iter().any(matches_event)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn events_are_selected_by_kind_or_type_prefix() {
        let order = json!({ "payload": { "kind": "reported", "type": "shop.order.paid" } });
        let started = json!({ "payload": { "kind": "agent_started", "name": "shop.order" } });
        let matches_kind = |kind: &str, event| is_selected(&[kind.to_owned()], event);

        assert!(["shop.", "shop.order", "reported"].iter().all(|kind| matches_kind(kind, &order)));
        assert!(!["shop.ord", "agent_started"].iter().any(|kind| matches_kind(kind, &order)));
        assert!(matches_kind("agent_started", &started) && !matches_kind("shop.", &started));
        assert!(is_selected(&[], &order) && is_selected(&[], &started));
    }
}
