//! Conversion of records to rows.
//!
//! The writer collects the records of several appends in a `RecordBatch`, and writes the batch in
//! one transaction. Events are by far the most frequent records, so they are inserted many rows at
//! a time. A *shared value* is a last-writer-wins value that all members replicate; it has one row
//! for each node that wrote it.

use std::{
    collections::BTreeMap,
    sync::{Arc, LazyLock},
};

use covey_node_logic::{
    outbox::StoreRecord,
    records::{LocalVariable, Profile, SharedKey, SharedWrite, Snapshot},
};
use covey_types::{Name, NodeId, Wall, event::EventRecord, wire};
use tokio::try_join;

use super::{
    checksum::seal,
    columns::{StoredAddresses, column},
    events::{EncodedEvent, EventRow, Ids},
    sql::{self, AssertSqlSafe, QueryBuilder, SqlSafeStr as _, Sqlite, SqliteConnection},
};

/// Name of the row in the table `single` that holds the incarnation (the number of the node's
/// latest start), as eight big-endian bytes.
pub(super) const INCARNATION: &str = "incarnation";
/// Name of the row with the first sequence number for new events of this node. It exists if lower
/// numbers may have been used in a lost database.
pub(super) const EVENTS_FROM: &str = "events_from";
/// Name of the row that says when this node first wrote to the cluster's CRDT counters and
/// variables.
pub(super) const WRITES_SINCE: &str = "writes_since";
/// Name of the row with the [`Profile`].
pub(super) const PROFILE: &str = "profile";

/// Approximate bytes of a row and of its index entries, without the payload.
const ROW_SIZE: u64 = 120;

/// Number of rows in a full `INSERT` statement. Statements of this size are prepared once and
/// cached.
const ROWS_PER_INSERT: usize = 128;

/// Identifies the row of a shared value: its key, and the node that wrote it.
pub(super) type SharedSlot = (SharedKey, NodeId);

/// Records that are written in one transaction. A later record replaces an earlier one with the
/// same key.
#[derive(Debug, Default)]
pub(super) struct RecordBatch {
    /// Whether all stored shared values are deleted before `shared` is written.
    pub(super) clear_shared: bool,
    /// Writes of shared values; `None` deletes the row.
    shared: BTreeMap<SharedSlot, Option<SharedWrite>>,
    /// States of agents; `None` deletes the row.
    snapshots: BTreeMap<Name, Option<Snapshot>>,
    /// Variables that are not shared with other nodes; `None` deletes the row.
    locals: BTreeMap<Name, Option<LocalVariable>>,
    /// New value for the row `WRITES_SINCE`: a timestamp, as wall time and logical counter.
    writes_since: Option<(Wall, u32)>,
    pub(super) profile: Option<Profile>,
    events: Vec<Arc<EventRecord>>,
    /// New first sequence number for each node's event log; earlier events are deleted.
    first_seqs: BTreeMap<NodeId, u64>,
    /// Replacement for the whole address book.
    pub(super) addresses: Option<Vec<StoredAddresses>>,
}

impl RecordBatch {
    pub(super) fn add(&mut self, record: StoreRecord) {
        match record {
            StoreRecord::Shared(write) => {
                self.shared.insert((write.key.clone(), write.stamp.node), Some(write));
            }
            StoreRecord::ForgetShared(key, writer) => {
                self.shared.insert((key, writer), None);
            }
            StoreRecord::ClearShared => {
                // The node joins another cluster, so queued writes for the old one are obsolete
                // too.
                self.clear_shared = true;
                self.shared.clear();
                self.writes_since = None;
            }
            StoreRecord::WritesSince(since) => self.writes_since = Some(since),
            StoreRecord::Local(name, variable) => {
                self.locals.insert(name, variable);
            }
            StoreRecord::Snapshot(name, snapshot) => {
                self.snapshots.insert(name, snapshot);
            }
            StoreRecord::Profile(profile) => self.profile = Some(profile),
            StoreRecord::Event(event) => self.events.push(event),
            StoreRecord::EventsFrom { origin, first } => {
                self.first_seqs.insert(origin, first);
            }
        }
    }

    /// Returns the changes to the cluster's membership, which the recovery file keeps a copy of.
    pub(super) fn members(&self) -> impl Iterator<Item = (&SharedSlot, &Option<SharedWrite>)> {
        self.shared.iter().filter(|((key, _), _)| is_in_recovery_file(key))
    }

    pub(super) fn set_addresses(&mut self, addresses: Vec<StoredAddresses>) {
        self.addresses = Some(addresses);
    }

    pub(super) fn is_empty(&self) -> bool {
        !self.clear_shared
            && self.shared.is_empty()
            && self.snapshots.is_empty()
            && self.locals.is_empty()
            && self.writes_since.is_none()
            && self.profile.is_none()
            && self.events.is_empty()
            && self.first_seqs.is_empty()
            && self.addresses.is_none()
    }

    /// Greatest event number of `node` in the batch.
    pub(super) fn last_of(&self, node: NodeId) -> Option<u64> {
        self.events
            .iter()
            .filter(|event| event.origin == node)
            .map(|event| event.seq)
            .max()
    }

    pub(super) fn event_count(&self) -> usize {
        self.events.len()
    }

    /// Returns `true` if the batch adds or removes events.
    pub(super) fn has_events(&self) -> bool {
        !self.events.is_empty() || !self.first_seqs.is_empty()
    }

    /// Writes the batch, and returns the approximate size of its events in bytes. The caller has
    /// begun a transaction on the connection.
    pub(super) async fn write(
        &self,
        ids: &mut Ids,
        connection: &mut SqliteConnection,
    ) -> Result<u64, sql::Error> {
        if self.clear_shared {
            sql::query("DELETE FROM shared").execute(&mut *connection).await?;
            sql::query("DELETE FROM single WHERE name = ?")
                .bind(WRITES_SINCE)
                .execute(&mut *connection)
                .await?;
        }
        if let Some(since) = &self.writes_since {
            write_single(WRITES_SINCE, wire::encode(since), connection).await?;
        }

        let writes: Vec<&SharedWrite> = self.shared.values().flatten().collect();
        write_shared(&writes, connection).await?;
        for ((key, writer), write) in &self.shared {
            if write.is_none() {
                sql::query("DELETE FROM shared WHERE key = ? AND writer = ?")
                    .bind(wire::encode(key))
                    .bind(writer.0.to_vec())
                    .execute(&mut *connection)
                    .await?;
            }
        }

        for (name, snapshot) in &self.snapshots {
            let body = snapshot.as_ref().map(wire::encode);
            write_named(BodyTable::Snapshot, name, body, connection).await?;
        }
        for (name, variable) in &self.locals {
            let body = variable.as_ref().map(wire::encode);
            write_named(BodyTable::Local, name, body, connection).await?;
        }
        if let Some(profile) = &self.profile {
            write_single(PROFILE, wire::encode(profile), connection).await?;
        }

        let size = write_events(&self.events, ids, connection).await?;
        for (origin, first) in &self.first_seqs {
            let origin = ids.node(*origin, connection).await?;
            delete_events_before(origin, column(*first), connection).await?;
        }

        if let Some(addresses) = &self.addresses {
            write_addresses(addresses, connection).await?;
        }

        Ok(size)
    }
}

/// Sets the row `name` in the table `single`, which holds values that exist only once.
pub(super) async fn write_single(
    name: &'static str,
    value: Vec<u8>,
    connection: &mut SqliteConnection,
) -> Result<(), sql::Error> {
    sql::query(
        "INSERT INTO single (name, value) VALUES (?, ?) \
         ON CONFLICT (name) DO UPDATE SET value = excluded.value",
    )
    .bind(name)
    .bind(seal(&[name.as_bytes()], value))
    .execute(connection)
    .await?;
    Ok(())
}

/// Table that maps a name to an encoded body.
enum BodyTable {
    Snapshot,
    Local,
}

impl BodyTable {
    fn insert(&self) -> &'static str {
        match self {
            Self::Snapshot => {
                "INSERT INTO snapshot (name, body) VALUES (?, ?) \
                 ON CONFLICT (name) DO UPDATE SET body = excluded.body"
            }
            Self::Local => {
                "INSERT INTO local (name, body) VALUES (?, ?) \
                 ON CONFLICT (name) DO UPDATE SET body = excluded.body"
            }
        }
    }

    fn delete(&self) -> &'static str {
        match self {
            Self::Snapshot => "DELETE FROM snapshot WHERE name = ?",
            Self::Local => "DELETE FROM local WHERE name = ?",
        }
    }
}

/// Writes a body; `None` deletes the row.
async fn write_named(
    table: BodyTable,
    name: &Name,
    body: Option<Vec<u8>>,
    connection: &mut SqliteConnection,
) -> Result<(), sql::Error> {
    let name = name.as_str().to_owned();
    let query = match body {
        Some(body) => {
            let body = seal(&[name.as_bytes()], body);
            sql::query(table.insert()).bind(name).bind(body)
        }
        None => sql::query(table.delete()).bind(name),
    };

    query.execute(connection).await?;
    Ok(())
}

/// Encodes and writes shared values.
pub(super) async fn write_shared(
    writes: &[&SharedWrite],
    connection: &mut SqliteConnection,
) -> Result<(), sql::Error> {
    for rows in writes.chunks(ROWS_PER_INSERT) {
        let mut insert =
            QueryBuilder::<Sqlite>::new("INSERT INTO shared (key, writer, stamp, value) ");
        insert.push_values(rows, |mut row, write| {
            let key = wire::encode(&write.key);
            let stamp = wire::encode(&write.stamp);
            let value = seal(&[&key, &stamp], wire::encode(&(&write.value, &write.signature)));
            let writer = write.stamp.node.0.to_vec();
            row.push_bind(key).push_bind(writer).push_bind(stamp).push_bind(value);
        });
        insert.push(
            " ON CONFLICT (key, writer) DO UPDATE SET stamp = excluded.stamp, value = excluded.value",
        );

        execute(insert, rows.len(), connection).await?;
    }
    Ok(())
}

/// Writes events, and returns their approximate size in bytes. An event is skipped if one with the
/// same origin and number is already stored.
///
/// The inserts use `OR ROLLBACK`: a failure rolls back the whole transaction, so SQLite needs no
/// journal to undo a single statement.
async fn write_events(
    events: &[Arc<EventRecord>],
    ids: &mut Ids,
    connection: &mut SqliteConnection,
) -> Result<u64, sql::Error> {
    let mut size = 0;
    let mut last_seqs = BTreeMap::new();

    let mut chunks = events.chunks(ROWS_PER_INSERT);
    let mut next_chunk = chunks.next().map(encode_events).transpose()?;
    while let Some(events) = next_chunk {
        let mut rows = Vec::with_capacity(events.len());
        for event in events {
            let row = EventRow::new(event, ids, connection).await?;
            size += row.payload_json.len() as u64 + ROW_SIZE;
            last_seqs.insert(row.origin, row.seq);
            rows.push(row);
        }

        // SQLite inserts on another thread, so the next chunk is encoded in the meantime.
        let encode_next = async { chunks.next().map(encode_events).transpose() };
        ((), next_chunk) = try_join!(biased; insert_events(rows, connection), encode_next)?;
    }

    // The table `node` records the range of each origin's events.
    for (origin, last) in last_seqs {
        sql::query("UPDATE node SET last = max(last, ?) WHERE id = ?")
            .bind(last)
            .bind(origin)
            .execute(&mut *connection)
            .await?;
    }

    Ok(size)
}

fn encode_events(events: &[Arc<EventRecord>]) -> Result<Vec<EncodedEvent<'_>>, sql::Error> {
    events.iter().map(|event| EncodedEvent::new(event)).collect()
}

/// Inserts one chunk of events with a single statement.
async fn insert_events(
    rows: Vec<EventRow>,
    connection: &mut SqliteConnection,
) -> Result<(), sql::Error> {
    if let Some(&EventRow { origin, actor, .. }) = rows.first()
        && rows
            .iter()
            .all(|row| row.is_plain() && row.origin == origin && row.actor == actor)
    {
        return insert_plain(rows, origin, actor, connection).await;
    }

    let count = rows.len();
    let mut insert = QueryBuilder::<Sqlite>::new(
        "INSERT OR ROLLBACK INTO event (origin, seq, wall, counter, kind, actor, agent, \
         correlation, parent_node, parent_seq, fact, sum) ",
    );
    insert.push_values(rows, |mut row, event| {
        row.push_bind(event.origin)
            .push_bind(event.seq)
            .push_bind(event.wall)
            .push_bind(event.counter)
            .push_bind(event.kind)
            .push_bind(event.actor)
            .push_bind(event.agent)
            .push_bind(event.correlation)
            .push_bind(event.parent_node)
            .push_bind(event.parent_seq)
            .push_bind(event.payload_json)
            .push_bind(event.sum);
    });
    insert.push(" ON CONFLICT (origin, seq) DO NOTHING");

    execute(insert, count, connection).await
}

/// Inserts rows that have the same origin and actor, and no agent, correlation or parent. This
/// common case is faster, because it binds fewer parameters.
async fn insert_plain(
    rows: Vec<EventRow>,
    origin: i64,
    actor: Option<i64>,
    connection: &mut SqliteConnection,
) -> Result<(), sql::Error> {
    static FULL_INSERT_SQL: LazyLock<String> = LazyLock::new(|| plain_insert_sql(ROWS_PER_INSERT));

    let count = rows.len();
    let text = if count == ROWS_PER_INSERT {
        FULL_INSERT_SQL.as_str().into_sql_str()
    } else {
        AssertSqlSafe(plain_insert_sql(count)).into_sql_str()
    };

    let mut insert = sql::query(text).bind(origin).bind(actor);
    for row in rows {
        insert = insert
            .bind(row.seq)
            .bind(row.wall)
            .bind(row.counter)
            .bind(row.kind)
            .bind(row.payload_json)
            .bind(row.sum);
    }

    insert.persistent(is_cacheable(count)).execute(connection).await?;
    Ok(())
}

/// Returns the SQL of [`insert_plain`].
fn plain_insert_sql(row_count: usize) -> String {
    let rows = vec!["(?, ?, ?, ?, ?, ?)"; row_count].join(", ");

    // Without `WHERE true`, SQLite would parse the `ON` as part of a join.
    format!(
        "INSERT OR ROLLBACK INTO event (origin, actor, seq, wall, counter, kind, fact, sum) \
         SELECT ?, ?, * FROM (VALUES {rows}) WHERE true ON CONFLICT (origin, seq) DO NOTHING"
    )
}

/// Deletes a node's events before number `first`, and records that its log now starts there.
async fn delete_events_before(
    origin: i64,
    first: i64,
    connection: &mut SqliteConnection,
) -> Result<(), sql::Error> {
    sql::query("DELETE FROM event WHERE origin = ? AND seq < ?")
        .bind(origin)
        .bind(first)
        .execute(&mut *connection)
        .await?;

    sql::query("UPDATE node SET first = ?1, last = max(last, ?1 - 1) WHERE id = ?2")
        .bind(first)
        .bind(origin)
        .execute(connection)
        .await?;
    Ok(())
}

/// Replaces the address book.
pub(super) async fn write_addresses(
    addresses: &[StoredAddresses],
    connection: &mut SqliteConnection,
) -> Result<(), sql::Error> {
    sql::query("DELETE FROM address").execute(&mut *connection).await?;

    for rows in addresses.chunks(ROWS_PER_INSERT) {
        let mut insert =
            QueryBuilder::<Sqlite>::new("INSERT OR REPLACE INTO address (node, lobby, fabric) ");
        insert.push_values(rows, |mut row, (node, lobby, fabric)| {
            row.push_bind(node.0.to_vec())
                .push_bind(lobby.join("\n"))
                .push_bind(fabric.join("\n"));
        });
        execute(insert, rows.len(), connection).await?;
    }

    Ok(())
}

async fn execute(
    mut insert: QueryBuilder<Sqlite>,
    rows: usize,
    connection: &mut SqliteConnection,
) -> Result<(), sql::Error> {
    insert
        .build()
        .persistent(is_cacheable(rows))
        .execute(connection)
        .await?;
    Ok(())
}

/// Returns `true` if inserts of `rows` rows are frequent enough to cache their compiled form.
fn is_cacheable(rows: usize) -> bool {
    rows == 1 || rows == ROWS_PER_INSERT
}

/// Returns `true` if the recovery file contains the shared value.
pub(super) fn is_in_recovery_file(key: &SharedKey) -> bool {
    key.is_membership() || matches!(key, SharedKey::Generation | SharedKey::Successors(_))
}
