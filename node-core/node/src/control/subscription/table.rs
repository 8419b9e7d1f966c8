//! Feed of the topics whose rows are part of the views, such as the nodes and the agents.
//!
//! The node publishes all views together whenever one of them changes. The feed compares the newest
//! views with the views that it sent last, and limits the rate of its frames.

use std::{sync::Arc, time::Duration};

use covey_node_logic::node::AgentView;
use tokio::{
    sync::watch,
    time::{Instant, error::Elapsed, sleep_until, timeout_at},
};

use super::{FrameWriter, Subscription};
use crate::{
    Views,
    control::{
        Frame, Topic,
        rows::{self, RowChanges},
        viewport::DeferredChanges,
    },
};

/// Frames of a topic whose rows are part of the views.
#[derive(Debug)]
pub(in crate::control) struct TableFeed {
    frames: FrameWriter,
    topic: Topic,
    views: watch::Receiver<Arc<Views>>,
    /// Last sent view.
    last_sent: Option<Arc<Views>>,
    /// Numeric changes of the rows that the subscriber does not see.
    deferred: DeferredChanges,
    /// `true` if the views must be compared with `last_sent` without waiting for a change.
    changed: bool,
    /// Earliest time of the next comparison.
    next_check_at: Instant,
    /// `true` if the subscriber may not read the private parts of agents.
    pub(super) is_redacted: bool,
}

impl TableFeed {
    /// Pause after a comparison that found no change. A change of any topic wakes this feed, so
    /// without the pause, a busy topic would keep it comparing all the time.
    const CHECK_INTERVAL: Duration = Duration::from_millis(10);

    pub(in crate::control) fn new(
        id: u64,
        topic: Topic,
        views: watch::Receiver<Arc<Views>>,
        deferred: DeferredChanges,
    ) -> Self {
        let frames = FrameWriter::new(id, &topic);
        let next_check_at = Instant::now();
        let (last_sent, changed, is_redacted) = (None, true, false);
        Self { frames, topic, views, last_sent, deferred, changed, next_check_at, is_redacted }
    }

    /// Returns `true` before the snapshot.
    pub(super) fn is_new(&self) -> bool {
        self.last_sent.is_none()
    }

    /// Returns the next frame; `None` if the sender of the views is gone. Cancel safe.
    pub(in crate::control) async fn next(&mut self) -> Option<Frame> {
        loop {
            if !self.changed {
                let next_change = async {
                    tokio::select! {
                        changed = self.views.changed() => changed,
                        () = self.deferred.due() => Ok(()),
                    }
                };
                match timeout_at(self.frames.keep_alive_at, next_change).await {
                    Ok(changed) => changed.ok()?,
                    // Nothing has changed for a while, so send an empty patch as a keep-alive.
                    Err(Elapsed { .. }) => return Some(self.frames.frame(RowChanges::default())),
                }

                // The caller may drop this future during the sleep below. Record the change in
                // `self`, so that the next call handles it instead of waiting for another one.
                self.changed = true;
            }

            sleep_until(self.next_check_at).await;
            let mut views = Arc::clone(&self.views.borrow_and_update());
            self.changed = false;
            if self.is_redacted && self.topic == Topic::Agents {
                Arc::make_mut(&mut views)
                    .agents
                    .iter_mut()
                    .for_each(AgentView::redact);
            }

            let changes = rows::changes(&self.topic, self.last_sent.as_deref(), &views);
            let changes = self.deferred.filter(changes);
            self.last_sent = Some(views);

            if changes.is_empty() {
                self.next_check_at = Instant::now() + Self::CHECK_INTERVAL;
            } else {
                self.next_check_at = Instant::now() + Subscription::FRAME_INTERVAL;
                return Some(self.frames.frame(changes));
            }
        }
    }
}
