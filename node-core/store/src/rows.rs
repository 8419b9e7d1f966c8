//! Conversion of records to rows.

use std::{
    collections::BTreeMap,
    sync::{Arc, LazyLock},
};

use covey_core::{
    outbox::StoreRecord,
    records::{LocalVariable, Profile, SharedKey, SharedValue, Snapshot},
};
use covey_types::{Name, NodeId, Wall, event::EventRecord, hlc::Stamp, wire};
use tokio::try_join;

use super::{
    columns::{StoredAddresses, column},
    events::{Encoded, EventRow, Ids},
    seal::seal,
    sql::{self, AssertSqlSafe, QueryBuilder, SqlSafeStr as _, Sqlite, SqliteConnection},
};

/// Row of [`single`](super::schema) with the incarnation: eight bytes, big-endian.
pub(super) const INCARNATION: &str = "incarnation";
/// Row with the first number for new events of this node, if earlier ones may be on a lost disk.
pub(super) const EVENTS_FROM: &str = "events_from";
/// Row with the start of this node's writes to CRDT data.
pub(super) const WRITES_SINCE: &str = "writes_since";
/// Row with the [`Profile`].
pub(super) const PROFILE: &str = "profile";

/// Approximate bytes of a row and of its index entries, without the payload.
const ROW_SIZE: u64 = 120;

/// Rows of one insert, whose compiled form is cached; smaller remainders are not worth caching.
const ROWS_PER_INSERT: usize = 128;

type StampAndValue = (Vec<u8>, Vec<u8>);

/// Merged records, in the order of their addition: a later one replaces an earlier one with the
/// same key.
#[derive(Debug, Default)]
pub(super) struct RecordBatch {
    pub(super) clear_shared: bool,
    shared: BTreeMap<Vec<u8>, StampAndValue>,
    snapshots: BTreeMap<Name, Option<Snapshot>>,
    locals: BTreeMap<Name, Option<LocalVariable>>,
    writes_since: Option<(Wall, u32)>,
    pub(super) profile: Option<Profile>,
    events: Vec<Arc<EventRecord>>,
    starts: BTreeMap<NodeId, u64>,
    /// Shared values that belong in the recovery file.
    pub(super) members: BTreeMap<SharedKey, (Stamp, SharedValue)>,
    pub(super) addresses: Option<Vec<StoredAddresses>>,
}

impl RecordBatch {
    pub(super) fn add(&mut self, record: StoreRecord) {
        match record {
            StoreRecord::Shared { key, stamp, value } => {
                if is_in_recovery_file(&key) {
                    self.members.insert(key.clone(), (stamp, value.clone()));
                }
                let (key, row) = shared_row(&key, &stamp, &value);
                self.shared.insert(key, row);
            }
            StoreRecord::ClearShared => {
                self.clear_shared = true;
                self.shared.clear();
                self.members.clear();
                self.writes_since = None;
            }
            StoreRecord::WritesSince(since) => self.writes_since = Some(since),
            StoreRecord::Local(name, variable) => drop(self.locals.insert(name, variable)),
            StoreRecord::Snapshot(name, snapshot) => drop(self.snapshots.insert(name, snapshot)),
            StoreRecord::Profile(profile) => self.profile = Some(profile),
            StoreRecord::Event(event) => self.events.push(event),
            StoreRecord::EventsFrom { origin, first } => drop(self.starts.insert(origin, first)),
        }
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
            && self.starts.is_empty()
            && self.addresses.is_none()
    }

    /// Greatest event number of `node` in the batch.
    pub(super) fn last_of(&self, node: NodeId) -> Option<u64> {
        self.events.iter().filter(|event| event.origin == node).map(|event| event.seq).max()
    }

    pub(super) fn event_count(&self) -> usize {
        self.events.len()
    }

    /// Returns `true` if the batch adds or removes events.
    pub(super) fn has_events(&self) -> bool {
        !self.events.is_empty() || !self.starts.is_empty()
    }

    /// Writes the batch to a connection in a transaction; returns the approximate size of the
    /// events in bytes.
    pub(super) async fn write(
        &self,
        ids: &mut Ids,
        to: &mut SqliteConnection,
    ) -> Result<u64, sql::Error> {
        if self.clear_shared {
            sql::query("DELETE FROM shared").execute(&mut *to).await?;
            sql::query("DELETE FROM single WHERE name = ?")
                .bind(WRITES_SINCE)
                .execute(&mut *to)
                .await?;
        }
        if let Some(since) = &self.writes_since {
            write_single(WRITES_SINCE, wire::encode(since), to).await?;
        }
        let shared: Vec<_> = self.shared.iter().collect();
        for rows in shared.chunks(ROWS_PER_INSERT) {
            write_shared(rows, to).await?;
        }
        for (name, snapshot) in &self.snapshots {
            let body = snapshot.as_ref().map(wire::encode);
            write_named(BodyTable::Snapshot, name, body, to).await?;
        }
        for (name, variable) in &self.locals {
            let body = variable.as_ref().map(wire::encode);
            write_named(BodyTable::Local, name, body, to).await?;
        }
        if let Some(profile) = &self.profile {
            write_single(PROFILE, wire::encode(profile), to).await?;
        }
        let size = write_events(&self.events, ids, to).await?;
        for (origin, first) in &self.starts {
            let origin = ids.node(*origin, to).await?;
            write_start(origin, column(*first), to).await?;
        }
        if let Some(addresses) = &self.addresses {
            write_addresses(addresses, to).await?;
        }
        Ok(size)
    }
}

pub(super) async fn write_single(
    name: &'static str,
    value: Vec<u8>,
    to: &mut SqliteConnection,
) -> Result<(), sql::Error> {
    sql::query(
        "INSERT INTO single (name, value) VALUES (?, ?) \
         ON CONFLICT (name) DO UPDATE SET value = excluded.value",
    )
    .bind(name)
    .bind(seal(&[name.as_bytes()], value))
    .execute(to)
    .await?;
    Ok(())
}

/// Table of bodies by name.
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
    to: &mut SqliteConnection,
) -> Result<(), sql::Error> {
    let name = name.as_str().to_owned();
    let query = match body {
        Some(body) => {
            let body = seal(&[name.as_bytes()], body);
            sql::query(table.insert()).bind(name).bind(body)
        }
        None => sql::query(table.delete()).bind(name),
    };
    query.execute(to).await?;
    Ok(())
}

async fn write_shared(
    rows: &[(&Vec<u8>, &StampAndValue)],
    to: &mut SqliteConnection,
) -> Result<(), sql::Error> {
    let mut insert = QueryBuilder::<Sqlite>::new("INSERT INTO shared (key, stamp, value) ");
    insert.push_values(rows, |mut row, (key, (stamp, value))| {
        row.push_bind(key.as_slice()).push_bind(stamp.as_slice()).push_bind(value.as_slice());
    });
    insert.push(" ON CONFLICT (key) DO UPDATE SET stamp = excluded.stamp, value = excluded.value");
    execute(insert, rows.len(), to).await
}

fn shared_row(key: &SharedKey, stamp: &Stamp, value: &SharedValue) -> (Vec<u8>, StampAndValue) {
    let key = wire::encode(key);
    let stamp = wire::encode(stamp);
    let value = seal(&[&key, &stamp], wire::encode(value));
    (key, (stamp, value))
}

/// Encodes and writes shared values.
pub(super) async fn write_members(
    members: &BTreeMap<SharedKey, (Stamp, SharedValue)>,
    to: &mut SqliteConnection,
) -> Result<(), sql::Error> {
    let encoded =
        |(key, (stamp, value)): (&SharedKey, &(Stamp, SharedValue))| shared_row(key, stamp, value);
    let members: Vec<(Vec<u8>, StampAndValue)> = members.iter().map(encoded).collect();
    let rows: Vec<_> = members.iter().map(|(key, value)| (key, value)).collect();
    for rows in rows.chunks(ROWS_PER_INSERT) {
        write_shared(rows, to).await?;
    }
    Ok(())
}

/// Writes events. An event that is already stored is skipped: its origin and number identify it.
///
/// A failure rolls back the whole commit, so SQLite need not record how to undo this insert alone.
async fn write_events(
    events: &[Arc<EventRecord>],
    ids: &mut Ids,
    to: &mut SqliteConnection,
) -> Result<u64, sql::Error> {
    let mut size = 0;
    let mut lasts = BTreeMap::new();
    let mut parts = events.chunks(ROWS_PER_INSERT);
    let mut next = parts.next().map(encoded).transpose()?;
    while let Some(events) = next {
        let mut rows = Vec::with_capacity(events.len());
        for event in events {
            let row = EventRow::new(event, ids, to).await?;
            size += row.fact.len() as u64 + ROW_SIZE;
            lasts.insert(row.origin, row.seq);
            rows.push(row);
        }
        // SQLite uses another thread: meanwhile the next events are encoded.
        let ahead = async { parts.next().map(encoded).transpose() };
        ((), next) = try_join!(biased; insert_events(rows, to), ahead)?;
    }
    for (origin, last) in lasts {
        sql::query("UPDATE node SET last = max(last, ?) WHERE id = ?")
            .bind(last)
            .bind(origin)
            .execute(&mut *to)
            .await?;
    }
    Ok(size)
}

fn encoded(events: &[Arc<EventRecord>]) -> Result<Vec<Encoded<'_>>, sql::Error> {
    events.iter().map(|event| Encoded::new(event)).collect()
}

async fn insert_events(rows: Vec<EventRow>, to: &mut SqliteConnection) -> Result<(), sql::Error> {
    let source = rows.first().map(EventRow::origin_and_actor);
    if let Some(source) = source
        && rows.iter().all(|row| row.is_plain() && row.origin_and_actor() == source)
    {
        return insert_plain(rows, source, to).await;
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
            .push_bind(event.parent.map(|(node, _)| node))
            .push_bind(event.parent.map(|(_, seq)| seq))
            .push_bind(event.fact)
            .push_bind(event.sum);
    });
    insert.push(" ON CONFLICT (origin, seq) DO NOTHING");
    execute(insert, count, to).await
}

/// Inserts plain rows with a common origin and actor, as most are: origin and actor are bound once,
/// and empty columns not at all.
async fn insert_plain(
    rows: Vec<EventRow>,
    (origin, actor): (i64, Option<i64>),
    to: &mut SqliteConnection,
) -> Result<(), sql::Error> {
    static WHOLE: LazyLock<String> = LazyLock::new(|| plain_insert_sql(ROWS_PER_INSERT));
    let count = rows.len();
    let text = if count == ROWS_PER_INSERT {
        WHOLE.as_str().into_sql_str()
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
            .bind(row.fact)
            .bind(row.sum);
    }
    insert.persistent(is_cacheable(count)).execute(to).await?;
    Ok(())
}

/// Returns the SQL of [`insert_plain`].
fn plain_insert_sql(rows: usize) -> String {
    let rows = vec!["(?, ?, ?, ?, ?, ?)"; rows].join(", ");
    format!(
        "INSERT OR ROLLBACK INTO event (origin, actor, seq, wall, counter, kind, fact, sum) \
         SELECT ?, ?, * FROM (VALUES {rows}) WHERE true ON CONFLICT (origin, seq) DO NOTHING"
    )
}

/// Removes the events of a node before `first`; the next event has that number, or a later one.
async fn write_start(origin: i64, first: i64, to: &mut SqliteConnection) -> Result<(), sql::Error> {
    sql::query("DELETE FROM event WHERE origin = ? AND seq < ?")
        .bind(origin)
        .bind(first)
        .execute(&mut *to)
        .await?;
    sql::query("UPDATE node SET first = ?1, last = max(last, ?1 - 1) WHERE id = ?2")
        .bind(first)
        .bind(origin)
        .execute(to)
        .await?;
    Ok(())
}

pub(super) async fn write_addresses(
    rows: &[StoredAddresses],
    to: &mut SqliteConnection,
) -> Result<(), sql::Error> {
    sql::query("DELETE FROM address").execute(&mut *to).await?;
    for rows in rows.chunks(ROWS_PER_INSERT) {
        let mut insert =
            QueryBuilder::<Sqlite>::new("INSERT OR REPLACE INTO address (node, lobby, fabric) ");
        insert.push_values(rows, |mut row, (node, lobby, fabric)| {
            row.push_bind(node.0.to_vec()).push_bind(lobby.join("\n")).push_bind(fabric.join("\n"));
        });
        execute(insert, rows.len(), to).await?;
    }
    Ok(())
}

async fn execute(
    mut insert: QueryBuilder<Sqlite>,
    rows: usize,
    to: &mut SqliteConnection,
) -> Result<(), sql::Error> {
    insert.build().persistent(is_cacheable(rows)).execute(to).await?;
    Ok(())
}

/// Returns `true` if inserts of `rows` rows are frequent enough to cache their compiled form.
fn is_cacheable(rows: usize) -> bool {
    rows == 1 || rows == ROWS_PER_INSERT
}

/// Returns `true` if the recovery file contains the shared value.
pub(super) fn is_in_recovery_file(key: &SharedKey) -> bool {
    matches!(key, SharedKey::Member(_) | SharedKey::Revoked(_) | SharedKey::Generation)
}
