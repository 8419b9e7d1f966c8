//! Removal of the oldest events.

use covey_core::outbox::Expiry;
use covey_types::NodeId;

use super::{
    columns::{column, node_of},
    sql::{self, AssertSqlSafe, Connection as _, SqliteConnection},
};

/// Number of events removed in one commit. Appends wait for that commit, about 20 ms.
const CHUNK: i64 = 2_000;
/// Divisor of the size limit: a removal ends this fraction below the limit, and leaves up to this
/// fraction free in the file. A file that shrinks and grows with every page would be written twice.
const SLACK: u64 = 32;

/// Result of a removal.
#[derive(Debug, Default)]
pub(super) struct ExpiredEvents {
    /// Number of the first remaining event, for each affected node.
    pub(super) firsts: Vec<(NodeId, u64)>,
    /// Set if there may be more to remove.
    pub(super) more: bool,
}

/// Size of the events in bytes: used pages of the file, without the content of the other tables.
pub(super) async fn size(from: &mut SqliteConnection) -> Result<u64, sql::Error> {
    let size: i64 = sql::query_scalar(
        "SELECT (p.page_count - f.freelist_count) * s.page_size \
            - (SELECT coalesce(sum(length(key) + length(stamp) + length(value)), 0) FROM shared) \
            - (SELECT coalesce(sum(length(body)), 0) FROM snapshot) \
         FROM pragma_page_count p, pragma_freelist_count f, pragma_page_size s",
    )
    .fetch_one(from)
    .await?;
    Ok(u64::try_from(size).unwrap_or(0))
}

/// Removes expired events, or a part of them, from the first event of each node on.
pub(super) async fn expire(
    from: &mut SqliteConnection,
    expiry: Expiry,
) -> Result<ExpiredEvents, sql::Error> {
    let mut transaction = from.begin().await?;
    let own = own_limits(&mut transaction, expiry.own).await?;
    let mut ends = find_expired_events(&mut transaction, expiry, own).await?;
    if ends.is_empty() {
        ends = find_surplus_events(&mut transaction, expiry, own).await?;
    }
    let mut dropped = ExpiredEvents::default();
    for (origin, node, last) in ends {
        let gone = sql::query("DELETE FROM event WHERE origin = ? AND seq <= ?")
            .bind(origin)
            .bind(last)
            .execute(&mut *transaction)
            .await?;
        let first = first_after(origin, last, &mut transaction).await?;
        dropped.more |= gone.rows_affected() > 0;
        if let (Ok(node), Ok(first)) = (node_of(&node, "node"), u64::try_from(first)) {
            dropped.firsts.push((node, first));
        }
    }
    transaction.commit().await?;
    if dropped.more {
        release_free_pages(from, expiry.bytes / SLACK).await?;
    }
    Ok(dropped)
}

/// Records and returns the first event of an origin after `last`: the next one, or a later one
/// after lost events.
async fn first_after(origin: i64, last: i64, to: &mut SqliteConnection) -> Result<i64, sql::Error> {
    sql::query_scalar(
        "UPDATE node SET first = coalesce( \
            (SELECT min(seq) FROM event WHERE origin = ?1 AND seq > ?2), ?2 + 1) \
         WHERE id = ?1 RETURNING first",
    )
    .bind(origin)
    .bind(last)
    .fetch_one(to)
    .await
}

/// Returns free pages to the file system, except `spare` bytes.
async fn release_free_pages(from: &mut SqliteConnection, spare: u64) -> Result<(), sql::Error> {
    let (free, page): (i64, i64) = sql::query_as(
        "SELECT f.freelist_count, s.page_size FROM pragma_freelist_count f, pragma_page_size s",
    )
    .fetch_one(&mut *from)
    .await?;
    let pages = free - column(spare) / page.max(1);
    if pages > 0 {
        let give = AssertSqlSafe(format!("PRAGMA incremental_vacuum({pages})"));
        sql::raw_sql(give).execute(from).await?;
    }
    Ok(())
}

/// Database id of this node, and the last of its events that may be removed.
async fn own_limits(
    from: &mut SqliteConnection,
    (node, last): (NodeId, u64),
) -> Result<(i64, i64), sql::Error> {
    let id: Option<i64> = sql::query_scalar("SELECT id FROM node WHERE node = ?")
        .bind(node.0.to_vec())
        .fetch_optional(from)
        .await?;
    Ok((id.unwrap_or(0), column(last)))
}

/// Node, and the last of its events to remove.
type ExpiryEnd = (i64, Vec<u8>, i64);

/// Finds events above the age limit, up to the first younger one of each node.
async fn find_expired_events(
    from: &mut SqliteConnection,
    expiry: Expiry,
    (me, own): (i64, i64),
) -> Result<Vec<ExpiryEnd>, sql::Error> {
    let before = column(expiry.before.0);
    let nodes: Vec<(i64, Vec<u8>, i64)> = sql::query_as(
        "SELECT n.id, n.node, n.first FROM node n \
         JOIN event e ON e.origin = n.id AND e.seq = n.first WHERE e.wall < ?",
    )
    .bind(before)
    .fetch_all(&mut *from)
    .await?;
    let mut ends = Vec::new();
    for (id, node, first) in nodes {
        let (last, young): (i64, Option<i64>) = sql::query_as(
            "SELECT max(seq), min(seq) FILTER (WHERE wall >= ?) FROM \
             (SELECT seq, wall FROM event WHERE origin = ? AND seq >= ? ORDER BY seq LIMIT ?)",
        )
        .bind(before)
        .bind(id)
        .bind(first)
        .bind(CHUNK)
        .fetch_one(&mut *from)
        .await?;
        let last = young.map_or(last, |young| young - 1);
        let last = if id == me { last.min(own) } else { last };
        if last >= first {
            ends.push((id, node, last));
        }
    }
    Ok(ends)
}

/// Finds the oldest events of all nodes, as long as the events exceed the size limit.
async fn find_surplus_events(
    from: &mut SqliteConnection,
    expiry: Expiry,
    (me, own): (i64, i64),
) -> Result<Vec<ExpiryEnd>, sql::Error> {
    let size = size(&mut *from).await?;
    if size <= expiry.bytes {
        return Ok(Vec::new());
    }
    let count: i64 = sql::query_scalar("SELECT coalesce(sum(last - first + 1), 0) FROM node")
        .fetch_one(&mut *from)
        .await?;
    let surplus = u128::from(size - (expiry.bytes - expiry.bytes / SLACK));
    let share = surplus * u128::try_from(count).unwrap_or(0) / u128::from(size);
    let share = i64::try_from(share).unwrap_or(CHUNK).clamp(1, CHUNK);
    sql::query_as(
        "SELECT n.id, n.node, max(e.seq) FROM ( \
             SELECT origin, seq FROM event \
             WHERE NOT (origin = ? AND seq > ?) ORDER BY wall, counter LIMIT ? \
         ) e JOIN node n ON n.id = e.origin GROUP BY n.id",
    )
    .bind(me)
    .bind(own)
    .bind(share)
    .fetch_all(from)
    .await
}
