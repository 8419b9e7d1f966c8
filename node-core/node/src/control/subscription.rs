//! Subscriptions to topics.

mod log;
mod table;

use std::time::Duration;

use covey_core::{
    Node,
    registry::{ChangeKind, ChangeView},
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
/// A slow reader receives all missed changes in one patch, so a subscription costs the memory of
/// the last sent view only.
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
    id: u64,
    topic: &'static str,
    seq: u64,
    /// Time of the next keep-alive frame.
    silence_ends: Instant,
}

/// Changes of names, in order.
#[derive(Debug)]
struct NameFeed {
    frames: FrameWriter,
    prefix: String,
    /// Number of the last sent change; `None` before the snapshot.
    place: Option<u64>,
    heads: watch::Receiver<u64>,
}

/// Versions of the settings, in order.
#[derive(Debug)]
struct SettingsFeed {
    frames: FrameWriter,
    /// Version that the subscriber starts after; `None` for future versions only.
    after: Option<u64>,
    /// Last sent version; `None` before the snapshot.
    place: Option<u64>,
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
                place: None,
                heads: node.names.clone(),
            }),
            Topic::Settings { after } => {
                let versions = node.settings().version();
                TopicFeed::Settings(SettingsFeed { frames, after, place: None, versions })
            }
            table @ (Topic::Status
            | Topic::Nodes
            | Topic::Agents
            | Topic::Pairing
            | Topic::Traffic
            | Topic::Alerts
            | Topic::Events) => TopicFeed::Table(TableFeed::new(id, table, node.views(), deferred)),
        };
        Self { node, viewport, feed }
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
                    // Without subscribers, the published views may be stale.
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
        let Some(mut place) = self.place else {
            self.place = Some(*self.heads.borrow_and_update());
            return Some(self.frames.frame(RowChanges::snapshot()));
        };
        loop {
            self.heads.mark_unchanged();
            let prefix = self.prefix.clone();
            let look = move |node: &Node| node.registry().changes().after(place, &prefix);
            let (changes, next) = node.read(look).await.ok()?;
            let moved = std::mem::replace(&mut place, next) != next;
            self.place = Some(place);
            if !changes.is_empty() {
                return Some(self.frames.frame(name_rows(&changes)));
            }
            if !moved && let Some(silence) = self.frames.wait(&mut self.heads).await? {
                return Some(silence);
            }
        }
    }
}

/// Returns the rows of name changes; a gap makes them a snapshot.
pub(super) fn name_rows(changes: &[ChangeView]) -> RowChanges {
    let whole = changes.iter().any(|change| matches!(change.change, ChangeKind::Gap { .. }));
    RowChanges {
        rows: changes.iter().map(rows::row).collect(),
        is_snapshot: whole,
        ..RowChanges::default()
    }
}

impl SettingsFeed {
    async fn next(&mut self, node: &NodeHandle) -> Option<Frame> {
        loop {
            let head = *self.versions.borrow_and_update();
            let whole = self.place.is_none();
            let place = self.place.unwrap_or_else(|| self.after.unwrap_or(head));
            let fresh = node.settings().versions(place);
            self.place = Some(fresh.last().map_or(place, |version| version.version));
            if whole || !fresh.is_empty() {
                let rows = fresh.iter().map(rows::row).collect();
                return Some(self.frames.frame(RowChanges {
                    rows,
                    is_snapshot: whole,
                    ..RowChanges::default()
                }));
            }
            if let Some(silence) = self.frames.wait(&mut self.versions).await? {
                return Some(silence);
            }
        }
    }
}

impl FrameWriter {
    fn new(id: u64, topic: &Topic) -> Self {
        let silence_ends = Instant::now() + Subscription::SILENCE_TIMEOUT;
        Self { id, topic: topic.name(), seq: 0, silence_ends }
    }

    fn frame(&mut self, changes: RowChanges) -> Frame {
        self.seq += 1;
        self.silence_ends = Instant::now() + Subscription::SILENCE_TIMEOUT;
        let RowChanges { rows, removed, is_snapshot: whole, .. } = changes;
        let id = self.id;
        let seq = self.seq;
        let topic = self.topic.to_owned();
        let rows = FrameRows { id, topic, seq, at: clock::wall(), rows, removed };
        if whole { Frame::Snapshot(rows) } else { Frame::Patch(rows) }
    }

    /// Waits for a change of `head`; returns a keep-alive frame if the silence ends first, and the
    /// outer `None` if no change can follow.
    async fn wait(&mut self, head: &mut watch::Receiver<u64>) -> Option<Option<Frame>> {
        match timeout_at(self.silence_ends, head.changed()).await {
            Ok(changed) => changed.ok().map(|()| None),
            Err(Elapsed { .. }) => Some(Some(self.frame(RowChanges::default()))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn idle_name_and_setting_subscriptions_get_an_empty_patch() {
        let (head, mut heads) = watch::channel(3);
        let mut frames = FrameWriter::new(1, &Topic::Settings { after: None });
        let start = Instant::now();

        let silence = frames.wait(&mut heads).await;

        let Some(Some(Frame::Patch(rows))) = silence else { panic!("{silence:?}") };
        assert_eq!((start.elapsed(), rows.rows.len()), (Subscription::SILENCE_TIMEOUT, 0));
        head.send_replace(4);
        assert_eq!(frames.wait(&mut heads).await, Some(None));
    }
}
