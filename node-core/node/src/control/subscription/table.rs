//! Rows that are part of the views: changes appear with the next view.

use std::{sync::Arc, time::Duration};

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
    sent: Option<Arc<Views>>,
    deferred: DeferredChanges,
    changed: bool,
    due: Instant,
}

impl TableFeed {
    /// Interval between checks of the views while other topics change.
    const CHECK_INTERVAL: Duration = Duration::from_millis(10);

    pub(in crate::control) fn new(
        id: u64,
        topic: Topic,
        views: watch::Receiver<Arc<Views>>,
        deferred: DeferredChanges,
    ) -> Self {
        let frames = FrameWriter::new(id, &topic);
        let due = Instant::now();
        Self { frames, topic, views, sent: None, deferred, changed: true, due }
    }

    /// Returns `true` before the snapshot.
    pub(super) fn is_new(&self) -> bool {
        self.sent.is_none()
    }

    /// Returns the next frame; `None` if no view can follow. Cancel safe.
    pub(in crate::control) async fn next(&mut self) -> Option<Frame> {
        loop {
            if !self.changed {
                let news = async {
                    tokio::select! {
                        changed = self.views.changed() => changed,
                        () = self.deferred.due() => Ok(()),
                    }
                };
                match timeout_at(self.frames.silence_ends, news).await {
                    Ok(changed) => changed.ok()?,
                    Err(Elapsed { .. }) => return Some(self.frames.frame(RowChanges::default())),
                }
                self.changed = true;
            }
            sleep_until(self.due).await;
            let now = Arc::clone(&self.views.borrow_and_update());
            self.changed = false;
            let changes = rows::changes(&self.topic, self.sent.as_deref(), &now);
            let changes = self.deferred.filter(changes);
            self.sent = Some(now);
            if changes.is_empty() {
                self.due = Instant::now() + Self::CHECK_INTERVAL;
            } else {
                self.due = Instant::now() + Subscription::FRAME_INTERVAL;
                return Some(self.frames.frame(changes));
            }
        }
    }
}
