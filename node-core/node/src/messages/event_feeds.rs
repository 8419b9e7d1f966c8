//! Delivery of new events to agents of this node.
//!
//! An agent that subscribes to events gets a feed: a task that follows the event log in the
//! database, and sends each selected event to the agent's mailbox. Every notification carries its
//! position in the log, from which a later feed can continue.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
    time::Duration,
};

use bytes::Bytes;
use covey_database::{EventGap, EventReadError, FollowPage, FollowPosition, Store};
use covey_os::task::Task;
use covey_runner::{AgentIdentity, Host, LocalCall, LocalCallError};
use covey_types::{Name, event::EventRecord};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use crate::base::supervisor::Supervisor;

/// Running feeds by agent; cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct EventFeeds {
    feeds: Arc<Mutex<BTreeMap<Name, Task>>>,
    supervisor: Supervisor,
}

/// Delivery of new events to one instance of an agent.
#[derive(Clone, Debug)]
pub(crate) struct EventFeed {
    pub(crate) store: Store,
    pub(crate) host: Host,
    pub(crate) agent: AgentIdentity,
    /// Selected kinds, as in a query; all events if empty.
    pub(crate) kinds: Vec<String>,
}

/// Progress of a feed. The progress outlives a panic of the task, so that the restarted task skips
/// no event, and repeats at most the event that was being delivered.
#[derive(Debug, Default)]
struct FeedProgress {
    /// Position after the events that were read.
    position: FollowPosition,
    /// Events of the last read that wait for their delivery, oldest first.
    pending: VecDeque<Arc<EventRecord>>,
    /// Position after the event that is being delivered.
    delivered: FollowPosition,
    /// Ranges of deleted events, which the next notification reports.
    gaps: Vec<EventGap>,
}

impl FeedProgress {
    /// Queues the events of a newly read page. Delivery starts at the old read position.
    fn begin(&mut self, page: FollowPage) {
        self.delivered = std::mem::replace(&mut self.position, page.position);
        self.pending = page.events.into();
        self.gaps.extend(page.gaps);
    }

    /// Adds the position and the unreported gaps to the JSON of an event.
    fn notification(&self, mut event: Value) -> Bytes {
        if let Some(fields) = event.as_object_mut() {
            fields.insert("position".to_owned(), self.delivered.to_string().into());
            if !self.gaps.is_empty() {
                fields.insert("gaps".to_owned(), json!(self.gaps));
            }
        }

        event.to_string().into()
    }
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
    pub(crate) fn new(supervisor: Supervisor) -> Self {
        Self { feeds: Arc::default(), supervisor }
    }

    /// Delivers each event after `position` until the instance ends; replaces an earlier feed of
    /// the agent.
    pub(crate) fn start(&self, feed: EventFeed, position: FollowPosition) {
        let name = feed.agent.name.clone();
        let progress = Arc::new(Mutex::new(FeedProgress { position, ..FeedProgress::default() }));
        let run = move || feed.clone().run(Arc::clone(&progress));
        let task = Task::spawn(self.supervisor.supervise("event feed", run));

        let mut feeds = self.feeds.lock();
        feeds.retain(|_, feed| !feed.is_finished());
        feeds.insert(name, task);
    }

    /// Ends the feed of an agent, if there is one.
    pub(crate) fn stop(&self, agent: &Name) {
        self.feeds.lock().remove(agent);
    }
}

impl EventFeed {
    /// Method of the notifications.
    const METHOD: &str = "event.message";
    /// Maximum number of events per read.
    const BATCH_SIZE: u32 = 100;
    /// Timeout of one attempt, and the pause after it while the mailbox is full.
    const RETRY_INTERVAL: Duration = Duration::from_millis(200);

    async fn run(self, progress: Arc<Mutex<FeedProgress>>) {
        let AgentIdentity { name, epoch, .. } = &self.agent;
        tokio::select! {
            () = self.host.ended(name, *epoch) => {}
            result = self.follow(&progress) => if let Err(error) = result {
                tracing::warn!(agent = %name, %error, "agent receives no more events");
            },
        }
    }

    /// Delivers events until the store closes.
    async fn follow(&self, progress: &Mutex<FeedProgress>) -> Result<(), FeedError> {
        let mut commits = self.store.subscribe_events();

        // After a panic, the previous run may have left a page half delivered.
        self.deliver_pending(progress).await?;

        loop {
            // Marked before the read, so that the wait misses no event.
            commits.mark_unchanged();
            let position = progress.lock().position.clone();
            let page = self.store.follow_events(&position, Self::BATCH_SIZE).await?;
            let has_more = page.more;

            progress.lock().begin(page);
            self.deliver_pending(progress).await?;

            if !has_more && commits.changed().await.is_err() {
                return Ok(());
            }
        }
    }

    /// Delivers the selected events among the pending events.
    async fn deliver_pending(&self, progress: &Mutex<FeedProgress>) -> Result<(), LocalCallError> {
        loop {
            let next = progress.lock().pending.front().cloned();
            let Some(event) = next else { return Ok(()) };

            progress.lock().delivered.advance(&event);
            let json = serde_json::to_value(&*event).unwrap_or_default();
            if is_selected(&self.kinds, &json) {
                let notification = progress.lock().notification(json);
                self.deliver(notification).await?;
                progress.lock().gaps.clear();
            }

            // The event leaves the queue only now, so that a panic cannot lose it.
            progress.lock().pending.pop_front();
        }
    }

    /// Waits until the agent's mailbox has accepted the event.
    async fn deliver(&self, event: Bytes) -> Result<(), LocalCallError> {
        let AgentIdentity { name, epoch, .. } = &self.agent;
        loop {
            let deadline = Instant::now() + Self::RETRY_INTERVAL;
            let call = LocalCall {
                expects_response: false,
                ..LocalCall::new(Self::METHOD, event.clone(), deadline)
            };

            match self.host.call(name, *epoch, call).await {
                Err(LocalCallError::Busy | LocalCallError::TimedOut) => {
                    sleep(Self::RETRY_INTERVAL).await;
                }
                // The instance is ending. Wait here until `run` sees that, and ends the feed
                // without a warning.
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
    if kinds.is_empty() {
        return true;
    }

    let kind = event.pointer("/payload/kind").and_then(Value::as_str);
    let application_type = event.pointer("/payload/type").and_then(Value::as_str);

    kinds.iter().any(|selector| {
        kind == Some(selector.as_str())
            || application_type.is_some_and(|name| selects_type(selector, name))
    })
}

/// Whether `selector` is a prefix of an application's event type. Only whole segments match:
/// `shop.order` selects `shop.order.paid`, but not `shop.orders`.
fn selects_type(selector: &str, application_type: &str) -> bool {
    if !selector.contains('.') {
        return false;
    }

    let prefix = selector.trim_suffix('.');
    let Some(rest) = application_type.strip_prefix(prefix) else {
        return false;
    };
    rest.is_empty() || rest.starts_with('.')
}

#[cfg(test)]
mod tests {
    use covey_types::NodeId;

    use super::*;

    #[test]
    fn gap_is_reported_also_after_a_page_without_a_selected_event() {
        let gap = EventGap { origin: NodeId([1; 32]), from: 1, to: 7 };
        let mut progress = FeedProgress::default();

        progress.begin(FollowPage { gaps: vec![gap], ..FollowPage::default() });
        progress.begin(FollowPage::default());

        let event: Value = serde_json::from_slice(&progress.notification(json!({}))).unwrap();
        assert_eq!(event["gaps"], json!([gap]));
    }

    #[test]
    fn events_are_selected_by_kind_or_type_prefix() {
        let order = json!({ "payload": { "kind": "reported", "type": "shop.order.paid" } });
        let started = json!({ "payload": { "kind": "agent_started", "name": "shop.order" } });
        let matches_kind = |kind: &str, event| is_selected(&[kind.to_owned()], event);

        assert!(
            ["shop.", "shop.order", "reported"]
                .iter()
                .all(|kind| matches_kind(kind, &order))
        );
        assert!(
            !["shop.ord", "agent_started"]
                .iter()
                .any(|kind| matches_kind(kind, &order))
        );
        assert!(matches_kind("agent_started", &started) && !matches_kind("shop.", &started));
        assert!(is_selected(&[], &order) && is_selected(&[], &started));
    }
}
