//! Subscriptions, by which clients such as the panel follow a topic.
//!
//! A subscriber receives *frames*: first a snapshot of the topic's rows, then patches. Each kind of
//! topic has a *feed*, which remembers what was sent and computes the next frame. While nothing
//! changes, empty patches tell the subscriber that the node is still alive.

mod log;
mod table;

use std::time::Duration;

use covey_node_logic::{
    Node,
    name_registry::{ChangeKind, ChangeView},
};
use covey_os::clock;
use tokio::{
    sync::watch,
    time::{Instant, error::Elapsed, timeout_at},
};

use self::log::LogFeed;
#[cfg(test)]
pub(super) use self::log::LogTail;
pub(super) use self::table::TableFeed;
use super::{
    Frame, FrameRows, Topic,
    rows::{self, RowChanges},
    viewport::{DeferredChanges, Viewport},
};
use crate::NodeHandle;

/// Subscription of one reader to one topic: a snapshot, then patches, each computed on request.
///
/// Frames are never queued. The subscription remembers only the view that it sent last, so a slow
/// reader uses no extra memory, and receives all missed changes in one patch.
#[derive(Debug)]
pub struct Subscription {
    node: NodeHandle,
    viewport: Viewport,
    feed: TopicFeed,
}

/// Source of the rows of a topic.
#[derive(Debug)]
enum TopicFeed {
    Table(TableFeed),
    Log(LogFeed),
    Names(NameFeed),
    Settings(SettingsFeed),
}

/// Numbers the frames of a subscription, and decides on keep-alive frames.
#[derive(Debug)]
struct FrameWriter {
    /// Id of the subscription, which every frame carries.
    id: u64,
    topic: &'static str,
    /// Sequence number of the last frame.
    seq: u64,
    /// Time at which a keep-alive frame is due, unless another frame is sent before.
    keep_alive_at: Instant,
}

/// Reason why the wait of a feed has ended.
#[derive(Debug, PartialEq)]
enum Wakeup {
    /// The source of the feed has changed.
    Changed,
    /// Nothing has changed for so long that this frame is due.
    KeepAlive(Frame),
    /// The source of the feed is gone.
    Closed,
}

/// Feed of the changes in the name registry, in order.
#[derive(Debug)]
struct NameFeed {
    frames: FrameWriter,
    prefix: String,
    /// Number of the last sent change; `None` before the snapshot.
    cursor: Option<u64>,
    /// Number of the newest change in the name registry.
    head_receiver: watch::Receiver<u64>,
}

/// Feed of the versions of the settings, in order.
#[derive(Debug)]
struct SettingsFeed {
    frames: FrameWriter,
    /// Version that the subscriber starts after; `None` for future versions only.
    after: Option<u64>,
    /// Last sent version; `None` before the snapshot.
    cursor: Option<u64>,
    /// Newest version of the settings.
    versions: watch::Receiver<u64>,
}

impl Subscription {
    /// Minimum interval between frames: ten per second look smooth. The first frame after a pause
    /// is sent at once.
    pub const FRAME_INTERVAL: Duration = Duration::from_millis(100);
    /// Time without changes after which an empty patch confirms that the topic is unchanged.
    pub const SILENCE_TIMEOUT: Duration = Duration::from_secs(5);

    pub(super) fn new(node: NodeHandle, id: u64, topic: Topic) -> Self {
        let frames = FrameWriter::new(id, &topic);
        let deferred = DeferredChanges::new();
        let viewport = deferred.viewport();

        let feed = match topic {
            Topic::Logs { name } => TopicFeed::Log(LogFeed::new(frames, name)),
            Topic::Names { prefix } => TopicFeed::Names(NameFeed {
                frames,
                prefix,
                cursor: None,
                head_receiver: node.names.clone(),
            }),
            Topic::Settings { after } => {
                let versions = node.settings().version();
                TopicFeed::Settings(SettingsFeed { frames, after, cursor: None, versions })
            }
            table @ (Topic::Status
            | Topic::Nodes
            | Topic::Agents
            | Topic::Pairing
            | Topic::Events) => TopicFeed::Table(TableFeed::new(id, table, node.views(), deferred)),
        };

        Self { node, viewport, feed }
    }

    /// Leaves the private parts of agents out of all frames.
    pub(super) fn redacted(mut self) -> Self {
        if let TopicFeed::Table(feed) = &mut self.feed {
            feed.is_redacted = true;
        }
        self
    }

    /// Returns the viewport; initially all rows are visible.
    #[must_use]
    pub fn viewport(&self) -> Viewport {
        self.viewport.clone()
    }

    /// Returns the next frame; `None` once the node has stopped. Cancel safe.
    pub async fn next(&mut self) -> Option<Frame> {
        let Self { node, feed, .. } = self;
        tokio::select! {
            frame = feed.next(node) => frame,
            _ = node.stopped() => None,
        }
    }
}

impl TopicFeed {
    async fn next(&mut self, node: &NodeHandle) -> Option<Frame> {
        match self {
            Self::Table(feed) => {
                if feed.is_new() {
                    // The published views may be stale while nobody is subscribed. `view_now`
                    // refreshes them, so that the first snapshot is current.
                    node.view_now().await.ok()?;
                }
                feed.next().await
            }
            Self::Log(feed) => Some(feed.next(node).await),
            Self::Names(feed) => feed.next(node).await,
            Self::Settings(feed) => feed.next(node).await,
        }
    }
}

impl NameFeed {
    async fn next(&mut self, node: &NodeHandle) -> Option<Frame> {
        let Some(mut cursor) = self.cursor else {
            // Only future changes are sent, so the snapshot is empty.
            self.cursor = Some(*self.head_receiver.borrow_and_update());
            return Some(self.frames.frame(RowChanges::snapshot()));
        };

        loop {
            // Reset the signal before the read, so that a change during the read ends the wait
            // below.
            self.head_receiver.mark_unchanged();
            let prefix = self.prefix.clone();
            let (changes, next_cursor) = node
                .read(move |node: &Node| node.registry().changes().after(cursor, &prefix))
                .await
                .ok()?;

            let has_advanced = next_cursor != cursor;
            cursor = next_cursor;
            self.cursor = Some(cursor);

            if !changes.is_empty() {
                return Some(self.frames.frame(name_rows(&changes)));
            }
            if has_advanced {
                // The changes that were read concern other names, but more may follow them.
                continue;
            }

            match self.frames.wait(&mut self.head_receiver).await {
                Wakeup::Changed => {}
                Wakeup::KeepAlive(frame) => return Some(frame),
                Wakeup::Closed => return None,
            }
        }
    }
}

/// Converts changes of names to rows. A gap means that the subscriber has missed some changes, so
/// the rows are then sent as a snapshot, which replaces the subscriber's earlier rows.
pub(super) fn name_rows(changes: &[ChangeView]) -> RowChanges {
    let has_gap = changes
        .iter()
        .any(|change| matches!(change.change, ChangeKind::Gap { .. }));
    RowChanges {
        rows: changes.iter().map(rows::row).collect(),
        is_snapshot: has_gap,
        ..RowChanges::default()
    }
}

impl SettingsFeed {
    async fn next(&mut self, node: &NodeHandle) -> Option<Frame> {
        loop {
            let head = *self.versions.borrow_and_update();
            let is_snapshot = self.cursor.is_none();
            // Continue after the last sent version. The first frame starts where the subscriber
            // asked, or else at the newest version.
            let cursor = self.cursor.or(self.after).unwrap_or(head);

            let new_versions = node.settings().versions(cursor);
            self.cursor = Some(new_versions.last().map_or(cursor, |version| version.version));

            if is_snapshot || !new_versions.is_empty() {
                let rows = new_versions.iter().map(rows::row).collect();
                let changes = RowChanges { rows, is_snapshot, ..RowChanges::default() };
                return Some(self.frames.frame(changes));
            }

            match self.frames.wait(&mut self.versions).await {
                Wakeup::Changed => {}
                Wakeup::KeepAlive(frame) => return Some(frame),
                Wakeup::Closed => return None,
            }
        }
    }
}

impl FrameWriter {
    fn new(id: u64, topic: &Topic) -> Self {
        let keep_alive_at = Instant::now() + Subscription::SILENCE_TIMEOUT;
        Self { id, topic: topic.name(), seq: 0, keep_alive_at }
    }

    /// Wraps `changes` in the next frame, and postpones the keep-alive frame.
    fn frame(&mut self, changes: RowChanges) -> Frame {
        self.seq += 1;
        self.keep_alive_at = Instant::now() + Subscription::SILENCE_TIMEOUT;

        let RowChanges { rows, removed, is_snapshot, .. } = changes;
        let rows = FrameRows {
            id: self.id,
            topic: self.topic.to_owned(),
            seq: self.seq,
            at: clock::wall(),
            rows,
            removed,
        };

        if is_snapshot {
            Frame::Snapshot(rows)
        } else {
            Frame::Patch(rows)
        }
    }

    /// Waits until `head` changes or a keep-alive frame is due.
    async fn wait(&mut self, head: &mut watch::Receiver<u64>) -> Wakeup {
        match timeout_at(self.keep_alive_at, head.changed()).await {
            Ok(Ok(())) => Wakeup::Changed,
            Ok(Err(_sender_dropped)) => Wakeup::Closed,
            Err(Elapsed { .. }) => Wakeup::KeepAlive(self.frame(RowChanges::default())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn idle_name_and_setting_subscriptions_get_an_empty_patch() {
        let (head, mut head_receiver) = watch::channel(3);
        let mut frames = FrameWriter::new(1, &Topic::Settings { after: None });
        let start = Instant::now();

        let keep_alive = frames.wait(&mut head_receiver).await;

        let Wakeup::KeepAlive(Frame::Patch(rows)) = keep_alive else {
            panic!("{keep_alive:?}")
        };
        assert_eq!((start.elapsed(), rows.rows.len()), (Subscription::SILENCE_TIMEOUT, 0));
        head.send_replace(4);
        assert_eq!(frames.wait(&mut head_receiver).await, Wakeup::Changed);
    }
}
