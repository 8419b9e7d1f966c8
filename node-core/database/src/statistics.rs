//! Statistics of the stored events, and a check for damage.
//!
//! The check runs on request, and before a database is moved aside as damaged. It is more thorough
//! than the check in `integrity`, which runs after every start: it also decodes every event and
//! looks for gaps.

use std::path::Path;

use covey_types::{NodeId, Wall, event::EventRecord};
use futures::TryStreamExt as _;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{
    columns::{column, node_of, number_of},
    error::{BadRow, EventReadError},
    events::{COLUMNS, JOINS, agent_of, event_of, has_valid_checksum, kind_of, position},
    retention,
    sql::{self, QueryBuilder, Row as _, Sqlite, SqlitePool, SqliteRow},
};

/// Ranges and size of the stored events.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoreEventStatistics {
    /// Size of the events in the database, in bytes.
    pub bytes: u64,
    /// Size of the whole database, in bytes.
    pub file_bytes: u64,
    /// One entry for each node that has recorded events, even if all of them have been removed.
    pub origins: Vec<EventOrigin>,
}

/// Statistics of the events of a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct EventOrigin {
    pub node: NodeId,
    /// Sequence number of the first stored event; `last + 1` if there are none.
    pub first: u64,
    /// Sequence number of the last event.
    pub last: u64,
    /// Time of the first stored event, in milliseconds since the Unix epoch.
    pub oldest: Option<Wall>,
    /// Time of the last stored event, in milliseconds since the Unix epoch.
    pub newest: Option<Wall>,
}

/// Result of checking the stored events for damage.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct EventCheck {
    /// Number of events checked.
    pub events: u64,
    /// Descriptions of corrupt events, at most 100; empty if all events are intact.
    pub faults: Vec<String>,
}

impl EventCheck {
    /// Maximum number of reported faults. This many already show extensive damage.
    pub const MAX_FAULTS: usize = 100;

    fn add_fault(&mut self, fault: String) {
        if self.faults.len() < Self::MAX_FAULTS {
            self.faults.push(fault);
        }
    }
}

/// Returns the statistics of the database at `path`, which `pool` reads.
pub(super) async fn statistics(
    pool: &SqlitePool,
    path: &Path,
) -> Result<StoreEventStatistics, EventReadError> {
    // Node id, first and last sequence number, and the times of the first and the last event.
    type NodeRow = (Vec<u8>, i64, i64, Option<i64>, Option<i64>);
    let rows: Vec<NodeRow> = sql::query_as(
        "SELECT node, first, last, \
            (SELECT wall FROM event WHERE origin = n.id AND seq = n.first), \
            (SELECT wall FROM event WHERE origin = n.id AND seq = n.last) \
         FROM node n WHERE last > 0 ORDER BY node",
    )
    .fetch_all(pool)
    .await?;

    let mut origins = Vec::new();
    for (node, first, last, oldest, newest) in rows {
        origins.push(EventOrigin {
            node: node_of(&node, "node")?,
            first: number_of(first, "node")?,
            last: number_of(last, "node")?,
            oldest: wall_of(oldest)?,
            newest: wall_of(newest)?,
        });
    }

    let mut connection = pool.acquire().await?;
    let bytes = retention::size(&mut connection).await?;
    let file_bytes = tokio::fs::metadata(path).await.map_err(sql::Error::Io)?.len();
    Ok(StoreEventStatistics { bytes, file_bytes, origins })
}

/// Converts the value of a nullable column to a time.
fn wall_of(value: Option<i64>) -> Result<Option<Wall>, BadRow> {
    match value {
        Some(millis) => Ok(Some(Wall(number_of(millis, "node")?))),
        None => Ok(None),
    }
}

/// Checks the pages of the file, the ranges of the events, and every single event.
pub(super) async fn check(pool: &SqlitePool) -> Result<EventCheck, EventReadError> {
    let mut check = EventCheck::default();

    let report: Vec<String> = sql::query_scalar("PRAGMA quick_check").fetch_all(pool).await?;
    for line in report {
        if line != "ok" {
            check.add_fault(line);
        }
    }

    check_contiguity(pool, &mut check).await?;
    check_payloads(pool, &mut check).await?;
    Ok(check)
}

/// Checks that each node's events have no gaps between its first and last sequence number, and that
/// no event lies outside this range.
async fn check_contiguity(pool: &SqlitePool, check: &mut EventCheck) -> Result<(), EventReadError> {
    let nodes: Vec<(i64, Vec<u8>, i64, i64)> =
        sql::query_as("SELECT id, node, first, last FROM node")
            .fetch_all(pool)
            .await?;

    for (id, node, first, last) in nodes {
        let (count, min_seq, max_seq): (i64, Option<i64>, Option<i64>) =
            sql::query_as("SELECT count(*), min(seq), max(seq) FROM event WHERE origin = ?")
                .bind(id)
                .fetch_one(pool)
                .await?;
        check.events += u64::try_from(count).unwrap_or(0);

        let lost_count = count_lost_events(pool, id).await?;
        let count_matches = count + lost_count == last - first + 1;
        let bounds_match = count == 0 || (min_seq == Some(first) && max_seq == Some(last));
        if !count_matches || !bounds_match {
            let node = node_of(&node, "node")?.short();
            check.add_fault(format!(
                "of node {node} events {first} to {last} should be there, and {count} are, from \
                 {} to {}",
                min_seq.unwrap_or(0),
                max_seq.unwrap_or(0)
            ));
        }
    }

    Ok(())
}

/// Counts a node's sequence numbers that are missing for a known reason. A node that lost its
/// database skips some numbers, and then records an `events_lost` event. That gap is not damage.
async fn count_lost_events(pool: &SqlitePool, origin: i64) -> Result<i64, EventReadError> {
    let lost_count: i64 = sql::query_scalar(
        "SELECT coalesce(sum(e.seq - 1 - (SELECT max(seq) FROM event \
            WHERE origin = e.origin AND seq < e.seq)), 0) \
         FROM event e JOIN kind k ON k.id = e.kind \
         WHERE k.name = 'events_lost' AND e.origin = ?",
    )
    .bind(origin)
    .fetch_one(pool)
    .await?;
    Ok(lost_count)
}

/// Checks that each payload is readable, and matches its columns.
async fn check_payloads(pool: &SqlitePool, check: &mut EventCheck) -> Result<(), EventReadError> {
    let mut sql = QueryBuilder::<Sqlite>::new(format!(
        "SELECT {COLUMNS}, k.name AS kind, e.agent AS agent, e.correlation AS correlation, \
            p.node AS parent, e.parent_seq AS parent_seq, e.id AS id \
         FROM {JOINS} LEFT JOIN kind k ON k.id = e.kind LEFT JOIN node p ON p.id = e.parent_node"
    ));
    let query = sql.build();

    let mut rows = query.fetch(pool);
    while let Some(row) = rows.try_next().await? {
        let Ok(event) = event_of(&row) else {
            let description = if has_valid_checksum(&row) == Some(false) {
                "not what was written"
            } else {
                "no event"
            };
            let id: i64 = row.try_get("id")?;
            check.add_fault(format!("row {id} is {description}"));
            continue;
        };

        if !columns_match(&row, &event)? {
            check.add_fault(format!(
                "the columns of event {:?} do not match its content",
                event.id()
            ));
        }
    }

    Ok(())
}

/// Returns `true` if the columns that serve queries agree with the event they were derived from.
fn columns_match(row: &SqliteRow, event: &EventRecord) -> Result<bool, sql::Error> {
    let json: &str = row.try_get(position::PAYLOAD)?;
    let kind = kind_of(&event.payload, json);
    let agent = agent_of(&event.payload);
    let correlation = event.correlation();

    let parent = event.report().and_then(|report| report.parent);
    let parent_node = parent.as_ref().map(|parent| parent.origin.0.as_slice());
    let parent_seq = parent.map(|parent| column(parent.seq));

    Ok(row.try_get::<Option<&str>, _>("kind")? == Some(kind)
        && row.try_get::<Option<&str>, _>("agent")? == agent.as_deref()
        && row.try_get::<Option<&str>, _>("correlation")? == correlation.as_deref()
        && row.try_get::<Option<&[u8]>, _>("parent")? == parent_node
        && row.try_get::<Option<i64>, _>("parent_seq")? == parent_seq)
}
