//! Statistics of the stored events, and a check for damage.

use std::path::Path;

use covey_types::{NodeId, Wall};
use futures::TryStreamExt as _;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{
    columns::{column, node_of},
    error::{BadRow, EventReadError},
    events::{COLUMNS, JOINS, agent_of, event_of, has_valid_checksum, kind_of},
    expire,
    sql::{self, QueryBuilder, Row as _, Sqlite, SqlitePool},
};

/// Ranges and size of the stored events.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoreEventStatistics {
    /// Size of the events in the database, in bytes.
    pub bytes: u64,
    /// Size of the whole database, in bytes.
    pub file_bytes: u64,
    /// Range of each node with events, past or present.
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

/// Result of the verification.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct EventCheck {
    pub events: u64,
    /// Descriptions of corrupt events, at most 100; empty if all events are intact.
    pub faults: Vec<String>,
}

impl EventCheck {
    /// Maximum number of reported faults. This many already show extensive damage.
    pub const MAX_FAULTS: usize = 100;

    fn note(&mut self, fault: String) {
        if self.faults.len() < Self::MAX_FAULTS {
            self.faults.push(fault);
        }
    }
}

pub(super) async fn statistics(
    from: &SqlitePool,
    path: &Path,
) -> Result<StoreEventStatistics, EventReadError> {
    type Stored = (Vec<u8>, i64, i64, Option<i64>, Option<i64>);
    let stored: Vec<Stored> = sql::query_as(
        "SELECT node, first, last, \
            (SELECT wall FROM event WHERE origin = n.id AND seq = n.first), \
            (SELECT wall FROM event WHERE origin = n.id AND seq = n.last) \
         FROM node n WHERE last > 0 ORDER BY node",
    )
    .fetch_all(from)
    .await?;
    let number = |number: i64| u64::try_from(number).map_err(|_negative| BadRow("node"));
    let origin = |(node, first, last, oldest, newest): Stored| {
        let wall = |wall: Option<i64>| wall.map(number).transpose().map(|wall| wall.map(Wall));
        Ok(EventOrigin {
            node: node_of(&node, "node")?,
            first: number(first)?,
            last: number(last)?,
            oldest: wall(oldest)?,
            newest: wall(newest)?,
        })
    };
    let origins = stored.into_iter().map(origin).collect::<Result<_, BadRow>>()?;
    let mut connection = from.acquire().await?;
    let bytes = expire::size(&mut connection).await?;
    let file_bytes = tokio::fs::metadata(path).await.map_err(sql::Error::Io)?.len();
    Ok(StoreEventStatistics { bytes, file_bytes, origins })
}

pub(super) async fn check(from: &SqlitePool) -> Result<EventCheck, EventReadError> {
    let mut check = EventCheck::default();
    let report: Vec<String> = sql::query_scalar("PRAGMA quick_check").fetch_all(from).await?;
    report.into_iter().filter(|line| line != "ok").for_each(|line| check.note(line));
    contiguity(from, &mut check).await?;
    check_facts(from, &mut check).await?;
    Ok(check)
}

/// Checks that the events of each node are complete from the first to the last, without extra ones.
async fn contiguity(from: &SqlitePool, check: &mut EventCheck) -> Result<(), EventReadError> {
    let nodes: Vec<(i64, Vec<u8>, i64, i64)> =
        sql::query_as("SELECT id, node, first, last FROM node").fetch_all(from).await?;
    for (id, node, first, last) in nodes {
        let (count, least, most): (i64, Option<i64>, Option<i64>) =
            sql::query_as("SELECT count(*), min(seq), max(seq) FROM event WHERE origin = ?")
                .bind(id)
                .fetch_one(from)
                .await?;
        check.events += u64::try_from(count).unwrap_or(0);
        let lost = count_lost_events(from, id).await?;
        let whole = count + lost == last - first + 1
            && (count == 0 || (least, most) == (Some(first), Some(last)));
        if !whole {
            let node = node_of(&node, "node")?.short();
            check.note(format!(
                "of node {node} events {first} to {last} should be there, and {count} are, from \
                 {} to {}",
                least.unwrap_or(0),
                most.unwrap_or(0)
            ));
        }
    }
    Ok(())
}

/// Number of lost events between the stored ones of a node, as the node itself reported.
async fn count_lost_events(from: &SqlitePool, origin: i64) -> Result<i64, EventReadError> {
    let lost: i64 = sql::query_scalar(
        "SELECT coalesce(sum(e.seq - 1 - (SELECT max(seq) FROM event \
            WHERE origin = e.origin AND seq < e.seq)), 0) \
         FROM event e JOIN kind k ON k.id = e.kind \
         WHERE k.name = 'events_lost' AND e.origin = ?",
    )
    .bind(origin)
    .fetch_one(from)
    .await?;
    Ok(lost)
}

/// Checks that each payload is readable, and matches its columns.
async fn check_facts(from: &SqlitePool, check: &mut EventCheck) -> Result<(), EventReadError> {
    let mut sql = QueryBuilder::<Sqlite>::new(format!(
        "SELECT {COLUMNS}, k.name AS kind, e.agent AS agent, e.correlation AS correlation, \
            p.node AS parent, e.parent_seq AS parent_seq, e.id AS id \
         FROM {JOINS} LEFT JOIN kind k ON k.id = e.kind LEFT JOIN node p ON p.id = e.parent_node"
    ));
    let query = sql.build();
    let mut rows = query.fetch(from);
    while let Some(row) = rows.try_next().await? {
        let Ok(event) = event_of(&row) else {
            let what = if has_valid_checksum(&row) == Some(false) {
                "not what was written"
            } else {
                "no event"
            };
            check.note(format!("row {} is {what}", row.try_get::<i64, _>("id")?));
            continue;
        };
        let json: &str = row.try_get(5)?;
        let parent = event.report().and_then(|report| report.parent);
        let agrees = row.try_get::<Option<&str>, _>("kind")? == Some(kind_of(&event.fact, json))
            && row.try_get::<Option<&str>, _>("agent")? == agent_of(&event.fact).as_deref()
            && row.try_get::<Option<&str>, _>("correlation")? == event.correlation().as_deref()
            && row.try_get::<Option<&[u8]>, _>("parent")?
                == parent.as_ref().map(|parent| parent.origin.0.as_slice())
            && row.try_get::<Option<i64>, _>("parent_seq")?
                == parent.map(|parent| column(parent.seq));
        if !agrees {
            check.note(format!("the columns of event {:?} say otherwise than it does", event.id()));
        }
    }
    Ok(())
}
