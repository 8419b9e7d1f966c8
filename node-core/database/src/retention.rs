//! Removal of the oldest events.
//!
//! The node sets an age limit and a size limit, and the writer calls `expire` between two commits.
//! Each call removes only a chunk, because appends wait meanwhile. An event's *origin* is the node
//! that recorded it. Each origin's events are removed oldest first, so that the rest has no gaps
//! (invariant S5 in the crate docs).

use covey_node_logic::outbox::Expiry;
use covey_types::NodeId;

use super::{
    columns::{column, node_of},
    sql::{self, AssertSqlSafe, Connection as _, SqliteConnection},
};

/// Number of events removed in one commit. Appends wait for that commit, about 20 ms.
const CHUNK_SIZE: i64 = 2_000;
/// The slack is 1/32 of the size limit. A removal goes that far below the limit, and leaves up to
/// that much as free pages in the file.
///
/// Without this slack the file would shrink and grow with every page, and each page would be
/// written twice.
const SLACK_DIVISOR: u64 = 32;

/// Result of a removal.
#[derive(Debug, Default)]
pub(super) struct ExpiredEvents {
    /// Number of the first remaining event, for each affected node.
    pub(super) firsts: Vec<(NodeId, u64)>,
    /// Set if there may be more to remove.
    pub(super) more: bool,
}

/// Protects this node's newest events from removal, because no other member has a copy of them yet.
#[derive(Clone, Copy)]
struct OwnLimit {
    /// Database id of this node; 0, which matches no event, if the node has no id yet.
    origin: i64,
    /// Last sequence number that may be removed.
    last: i64,
}

/// Events to remove for one origin.
struct Removal {
    /// Database id of the origin.
    origin: i64,
    /// Node id of the origin, as stored.
    node: Vec<u8>,
    /// Last sequence number to remove.
    last: i64,
}

/// Size of the events in bytes: used pages of the file, without the content of the other tables.
pub(super) async fn size(connection: &mut SqliteConnection) -> Result<u64, sql::Error> {
    let size: i64 = sql::query_scalar(
        "SELECT (p.page_count - f.freelist_count) * s.page_size \
            - (SELECT coalesce(sum(length(key) + length(stamp) + length(value)), 0) FROM shared) \
            - (SELECT coalesce(sum(length(body)), 0) FROM snapshot) \
         FROM pragma_page_count p, pragma_freelist_count f, pragma_page_size s",
    )
    .fetch_one(connection)
    .await?;

    Ok(u64::try_from(size).unwrap_or(0))
}

/// Removes a chunk of the events that are too old or, if there are none, that exceed the size
/// limit. Removal starts at the first event of each node.
pub(super) async fn expire(
    connection: &mut SqliteConnection,
    expiry: Expiry,
) -> Result<ExpiredEvents, sql::Error> {
    let mut transaction = connection.begin().await?;
    let own_limit = find_own_limit(&mut transaction, expiry).await?;
    let mut removals = find_expired_events(&mut transaction, expiry, own_limit).await?;
    if removals.is_empty() {
        removals = find_surplus_events(&mut transaction, expiry, own_limit).await?;
    }

    let mut outcome = ExpiredEvents::default();
    for Removal { origin, node, last } in removals {
        let deletion = sql::query("DELETE FROM event WHERE origin = ? AND seq <= ?")
            .bind(origin)
            .bind(last)
            .execute(&mut *transaction)
            .await?;
        let first = update_first_seq(origin, last, &mut transaction).await?;

        outcome.more |= deletion.rows_affected() > 0;
        if let Ok(node) = node_of(&node, "node")
            && let Ok(first) = u64::try_from(first)
        {
            outcome.firsts.push((node, first));
        }
    }
    transaction.commit().await?;

    if outcome.more {
        release_free_pages(connection, expiry.bytes / SLACK_DIVISOR).await?;
    }
    Ok(outcome)
}

/// Stores and returns the number of an origin's first remaining event, after its events up to
/// `last` were removed. That is `last + 1`, unless the events right after `last` were lost.
async fn update_first_seq(
    origin: i64,
    last: i64,
    connection: &mut SqliteConnection,
) -> Result<i64, sql::Error> {
    sql::query_scalar(
        "UPDATE node SET first = coalesce( \
            (SELECT min(seq) FROM event WHERE origin = ?1 AND seq > ?2), ?2 + 1) \
         WHERE id = ?1 RETURNING first",
    )
    .bind(origin)
    .bind(last)
    .fetch_one(connection)
    .await
}

/// Returns free pages to the file system, except `spare_bytes` bytes.
async fn release_free_pages(
    connection: &mut SqliteConnection,
    spare_bytes: u64,
) -> Result<(), sql::Error> {
    let (free_pages, page_size): (i64, i64) = sql::query_as(
        "SELECT f.freelist_count, s.page_size FROM pragma_freelist_count f, pragma_page_size s",
    )
    .fetch_one(&mut *connection)
    .await?;

    let spare_pages = column(spare_bytes) / page_size.max(1);
    let pages = free_pages - spare_pages;
    if pages > 0 {
        let vacuum = AssertSqlSafe(format!("PRAGMA incremental_vacuum({pages})"));
        sql::raw_sql(vacuum).execute(connection).await?;
    }
    Ok(())
}

async fn find_own_limit(
    connection: &mut SqliteConnection,
    expiry: Expiry,
) -> Result<OwnLimit, sql::Error> {
    let (node, last) = expiry.own;
    let id: Option<i64> = sql::query_scalar("SELECT id FROM node WHERE node = ?")
        .bind(node.0.to_vec())
        .fetch_optional(connection)
        .await?;

    Ok(OwnLimit { origin: id.unwrap_or(0), last: column(last) })
}

/// Finds the events that are older than the age limit. For each origin, the search stops at the
/// first event that is young enough. This node's events are included only up to `own_limit`.
async fn find_expired_events(
    connection: &mut SqliteConnection,
    expiry: Expiry,
    own_limit: OwnLimit,
) -> Result<Vec<Removal>, sql::Error> {
    // Only a node whose first event has expired has anything to remove.
    let before = column(expiry.before.0);
    let nodes: Vec<(i64, Vec<u8>, i64)> = sql::query_as(
        "SELECT n.id, n.node, n.first FROM node n \
         JOIN event e ON e.origin = n.id AND e.seq = n.first WHERE e.wall < ?",
    )
    .bind(before)
    .fetch_all(&mut *connection)
    .await?;

    let mut removals = Vec::new();
    for (id, node, first) in nodes {
        let (chunk_end, first_young_seq): (i64, Option<i64>) = sql::query_as(
            "SELECT max(seq), min(seq) FILTER (WHERE wall >= ?) FROM \
             (SELECT seq, wall FROM event WHERE origin = ? AND seq >= ? ORDER BY seq LIMIT ?)",
        )
        .bind(before)
        .bind(id)
        .bind(first)
        .bind(CHUNK_SIZE)
        .fetch_one(&mut *connection)
        .await?;

        let mut last = match first_young_seq {
            Some(seq) => seq - 1,
            None => chunk_end,
        };
        if id == own_limit.origin {
            last = last.min(own_limit.last);
        }

        if last >= first {
            removals.push(Removal { origin: id, node, last });
        }
    }

    Ok(removals)
}

/// Finds the oldest events across all nodes, about as many as bring the size below the limit.
async fn find_surplus_events(
    connection: &mut SqliteConnection,
    expiry: Expiry,
    own_limit: OwnLimit,
) -> Result<Vec<Removal>, sql::Error> {
    let size = size(&mut *connection).await?;
    if size <= expiry.bytes {
        return Ok(Vec::new());
    }

    let count: i64 = sql::query_scalar("SELECT coalesce(sum(last - first + 1), 0) FROM node")
        .fetch_one(&mut *connection)
        .await?;
    let target_size = expiry.bytes - expiry.bytes / SLACK_DIVISOR;
    let surplus = u128::from(size - target_size);

    // Converts the surplus in bytes to a number of events, by their average size.
    let removal_count = surplus * u128::try_from(count).unwrap_or(0) / u128::from(size);
    let removal_count = i64::try_from(removal_count)
        .unwrap_or(CHUNK_SIZE)
        .clamp(1, CHUNK_SIZE);

    let rows: Vec<(i64, Vec<u8>, i64)> = sql::query_as(
        "SELECT n.id, n.node, max(e.seq) FROM ( \
             SELECT origin, seq FROM event \
             WHERE NOT (origin = ? AND seq > ?) ORDER BY wall, counter LIMIT ? \
         ) e JOIN node n ON n.id = e.origin GROUP BY n.id",
    )
    .bind(own_limit.origin)
    .bind(own_limit.last)
    .bind(removal_count)
    .fetch_all(connection)
    .await?;

    Ok(rows
        .into_iter()
        .map(|(origin, node, last)| Removal { origin, node, last })
        .collect())
}
