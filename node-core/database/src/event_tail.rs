//! Lets a subscriber follow the stored events, like `tail -f`, from the position it has reached.
//!
//! Every node numbers its own events, and is called their *origin*. A subscriber's position
//! therefore has one number per origin, and a page merges the logs of all origins. Events that were
//! deleted before the subscriber read them are reported as gaps.

use std::{collections::BTreeMap, str::FromStr, sync::Arc};

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use covey_types::{NodeId, event::EventRecord, wire};
use futures::TryStreamExt as _;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{
    columns::{column, node_of, number_of},
    error::EventReadError,
    events::{COLUMNS, JOINS, event_of},
    sql::{self, QueryBuilder, Sqlite, SqlitePool},
};

/// Position of a subscriber: for each node, the number of the last event that the subscriber has.
///
/// A position means the same on every node. Its text form is one URL-safe token.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FollowPosition(BTreeMap<NodeId, u64>);

/// Error of parsing a text that is not a position. Valid positions come from earlier responses.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected a position that a reply gave")]
pub struct FollowPositionError;

impl FollowPosition {
    /// Number of the last event of `node` that the subscriber has.
    #[must_use]
    pub fn last(&self, node: NodeId) -> u64 {
        self.0.get(&node).copied().unwrap_or(0)
    }

    /// Moves the position past `event`.
    pub fn advance(&mut self, event: &EventRecord) {
        self.0.insert(event.origin, event.seq);
    }
}

impl FromIterator<(NodeId, u64)> for FollowPosition {
    fn from_iter<T: IntoIterator<Item = (NodeId, u64)>>(lasts: T) -> Self {
        Self(lasts.into_iter().filter(|(_, last)| *last > 0).collect())
    }
}

impl std::fmt::Display for FollowPosition {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let lasts: Vec<(NodeId, u64)> = self.0.iter().map(|(node, last)| (*node, *last)).collect();
        f.write_str(&URL_SAFE_NO_PAD.encode(wire::encode(&lasts)))
    }
}

impl FromStr for FollowPosition {
    type Err = FollowPositionError;

    fn from_str(text: &str) -> Result<Self, FollowPositionError> {
        // A position is opaque to clients, so the cause of the failure would not help them.
        let bytes = URL_SAFE_NO_PAD.decode(text).map_err(|_| FollowPositionError)?;
        let lasts: Vec<(NodeId, u64)> = wire::decode(&bytes).map_err(|_| FollowPositionError)?;
        Ok(lasts.into_iter().collect())
    }
}

/// Range of deleted events.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, TS)]
pub struct EventGap {
    pub origin: NodeId,
    /// Sequence number of the first deleted event.
    pub from: u64,
    /// Sequence number of the last deleted event.
    pub to: u64,
}

/// Events after a position.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FollowPage {
    /// Events in delivery order. The events of one node are in sequence, without gaps except those
    /// in `gaps`. Events of different nodes are ordered by stamp, as far as possible.
    pub events: Vec<Arc<EventRecord>>,
    /// Missing events before or between the returned ones.
    pub gaps: Vec<EventGap>,
    /// Position after these events.
    pub position: FollowPosition,
    /// Set if more events are stored.
    pub more: bool,
}

/// Approximate size in bytes of the events in one response.
const MAX_BATCH_BYTES: usize = 4 * 1024 * 1024;

/// Returns the position after the newest events.
pub(super) async fn end(pool: &SqlitePool) -> Result<FollowPosition, EventReadError> {
    let ranges = stored_ranges(pool).await?;
    Ok(ranges.into_iter().map(|range| (range.node, range.last)).collect())
}

/// Returns the position before the oldest events.
pub(super) async fn start(pool: &SqlitePool) -> Result<FollowPosition, EventReadError> {
    let ranges = stored_ranges(pool).await?;
    Ok(ranges
        .into_iter()
        .map(|range| (range.node, range.first.saturating_sub(1)))
        .collect())
}

/// Returns at most `limit` events after `position`.
pub(super) async fn follow(
    pool: &SqlitePool,
    position: &FollowPosition,
    limit: u32,
) -> Result<FollowPage, EventReadError> {
    let mut page = FollowPage { position: position.clone(), ..FollowPage::default() };

    // Load the next events of each origin.
    let mut events_by_origin: BTreeMap<NodeId, Vec<Arc<EventRecord>>> = BTreeMap::new();
    for range in stored_ranges(pool).await? {
        let last_seen = position.last(range.node);
        if range.last <= last_seen {
            continue;
        }

        let events = load_after(pool, range.id, last_seen, limit).await?;
        if events.is_empty() && range.first > last_seen + 1 {
            // All events that the subscriber lacks have been deleted.
            page.skip(range.node, last_seen + 1, range.first - 1);
        } else {
            // In reverse, so that the next event is cheap to take from the end.
            events_by_origin.insert(range.node, events.into_iter().rev().collect());
        }
    }

    // Merge them by timestamp until the page is full.
    let mut size = 0;
    while let Some(event) = pop_earliest(&mut events_by_origin) {
        size += event.weight();
        // The first event is returned whatever its size, so that the subscriber makes progress.
        let is_too_large = size > MAX_BATCH_BYTES && !page.events.is_empty();
        if page.events.len() >= limit as usize || is_too_large {
            page.more = true;
            break;
        }

        let expected_seq = page.position.last(event.origin) + 1;
        if event.seq > expected_seq {
            page.skip(event.origin, expected_seq, event.seq - 1);
        }
        page.position.advance(&event);
        page.events.push(event);
    }

    Ok(page)
}

impl FollowPage {
    /// Records a gap of deleted events, and advances the position past it.
    fn skip(&mut self, origin: NodeId, from: u64, to: u64) {
        self.gaps.push(EventGap { origin, from, to });
        self.position.0.insert(origin, to);
    }
}

/// Compares each origin's next event, which is last in its list, and takes the earliest.
fn pop_earliest(
    events_by_origin: &mut BTreeMap<NodeId, Vec<Arc<EventRecord>>>,
) -> Option<Arc<EventRecord>> {
    let (_stamp, node) = events_by_origin
        .iter()
        .filter_map(|(node, events)| Some((events.last()?.stamp, *node)))
        .min()?;

    events_by_origin.get_mut(&node)?.pop()
}

/// Range of stored events of a node.
struct StoredRange {
    /// Row id of the node in the table `node`.
    id: i64,
    node: NodeId,
    first: u64,
    last: u64,
}

/// Returns the range of stored events of each node.
async fn stored_ranges(pool: &SqlitePool) -> Result<Vec<StoredRange>, EventReadError> {
    let rows: Vec<(i64, Vec<u8>, i64, i64)> =
        sql::query_as("SELECT id, node, first, last FROM node")
            .fetch_all(pool)
            .await?;

    let mut ranges = Vec::new();
    for (id, node, first, last) in rows {
        ranges.push(StoredRange {
            id,
            node: node_of(&node, "node")?,
            first: number_of(first, "node")?,
            last: number_of(last, "node")?,
        });
    }

    Ok(ranges)
}

/// Loads the events of `origin` after number `last`: at most `limit + 1`, and about
/// `MAX_BATCH_BYTES` at most.
async fn load_after(
    pool: &SqlitePool,
    origin: i64,
    last: u64,
    limit: u32,
) -> Result<Vec<Arc<EventRecord>>, EventReadError> {
    let mut sql =
        QueryBuilder::<Sqlite>::new(format!("SELECT {COLUMNS} FROM {JOINS} WHERE e.origin = "));
    sql.push_bind(origin).push(" AND e.seq > ").push_bind(column(last));
    // One extra row shows that more events follow.
    sql.push(" ORDER BY e.seq LIMIT ").push_bind(i64::from(limit) + 1);
    let query = sql.build();

    let mut rows = query.fetch(pool);
    let mut events = Vec::new();
    let mut size = 0;
    while let Some(row) = rows.try_next().await?
        && size <= MAX_BATCH_BYTES
    {
        let event = event_of(&row)?;
        size += event.weight();
        events.push(event);
    }

    Ok(events)
}
