//! Reads the stored data that a node needs at startup.
//!
//! `Store::open` loads the data once, and the node's state machine starts from the result. Values
//! are *sealed*, which means that they end with a checksum of their row. A single row that fails
//! its checksum or does not decode makes the whole database count as damaged.

use std::{collections::BTreeMap, path::Path, sync::Arc};

use covey_node_logic::{
    event_store::EventStore, message::SeqRange, node::StoredState, records::SharedWrite,
};
use covey_types::{Incarnation, Name, NodeId, event::EventRecord, wire};
use futures::TryStreamExt as _;
use serde::de::DeserializeOwned;

use super::{
    checksum::unseal,
    columns::{StoredAddresses, node_of, number_of},
    error::{BadRow, StoreError},
    events::{self, COLUMNS, JOINS},
    rows,
    sql::{self, QueryBuilder, Sqlite, SqliteConnection},
};

/// Size limit in bytes of the newest events that a node starts with.
const MAX_RECENT_BYTES: usize = 8 * 1024 * 1024;

/// Error of reading a table.
#[derive(Debug)]
pub(super) enum LoadError {
    /// SQLite cannot run the query.
    Sql(sql::Error),
    /// The query returned a damaged row.
    Row(BadRow),
}

impl From<sql::Error> for LoadError {
    fn from(error: sql::Error) -> Self {
        Self::Sql(error)
    }
}

impl From<BadRow> for LoadError {
    fn from(row: BadRow) -> Self {
        Self::Row(row)
    }
}

/// Reads all data except the older events.
pub(super) async fn load(
    connection: &mut SqliteConnection,
    path: &Path,
) -> Result<StoredState, StoreError> {
    load_tables(connection).await.map_err(|error| match error {
        LoadError::Sql(source) => StoreError::from_sql(path, source),
        LoadError::Row(row) => StoreError::row(path, row),
    })
}

async fn load_tables(connection: &mut SqliteConnection) -> Result<StoredState, LoadError> {
    let profile = load_single(rows::PROFILE, connection).await?;
    let incarnation = incarnation(connection).await?.unwrap_or_default();
    let events_from = load_single(rows::EVENTS_FROM, connection).await?;
    let writes_since = load_single(rows::WRITES_SINCE, connection).await?;

    let shared = load_shared(connection).await?;
    let snapshots = load_named("snapshot", "SELECT name, body FROM snapshot", connection).await?;
    let locals = load_named("local", "SELECT name, body FROM local", connection).await?;
    let event_extents = extents(connection).await?;
    let events = load_recent(connection).await?;
    let addresses = load_addresses(connection).await?;

    Ok(StoredState {
        // These two are kept in other files of the data folder, not in the database.
        catalogs: Vec::new(),
        running_stacks: Vec::new(),
        incarnation,
        profile,
        shared,
        snapshots,
        writes_since,
        locals,
        event_extents,
        // Events are numbered from 1, unless this database replaces a lost one.
        events_from: events_from.unwrap_or(1),
        events,
        addresses,
    })
}

/// Returns the last incarnation (the number of the node's latest start); `None` in a new database.
pub(super) async fn incarnation(
    connection: &mut SqliteConnection,
) -> Result<Option<Incarnation>, LoadError> {
    let Some(sealed) = read_single(rows::INCARNATION, connection).await? else {
        return Ok(None);
    };

    let value = unseal(&[rows::INCARNATION.as_bytes()], &sealed).ok_or(BadRow("single"))?;
    let bytes: [u8; 8] = value.try_into().map_err(|_length| BadRow("single"))?;
    Ok(Some(Incarnation(u64::from_be_bytes(bytes))))
}

/// Decodes the row `name` of the table `single`, which holds values that exist only once.
async fn load_single<T: DeserializeOwned>(
    name: &'static str,
    connection: &mut SqliteConnection,
) -> Result<Option<T>, LoadError> {
    let Some(sealed) = read_single(name, connection).await? else {
        return Ok(None);
    };

    Ok(Some(decode_sealed(&[name.as_bytes()], &sealed, "single")?))
}

/// Returns the sealed bytes in the row `name` of the table `single`.
async fn read_single(
    name: &'static str,
    connection: &mut SqliteConnection,
) -> Result<Option<Vec<u8>>, sql::Error> {
    sql::query_scalar("SELECT value FROM single WHERE name = ?")
        .bind(name)
        .fetch_optional(connection)
        .await
}

/// Reads the values that are replicated to all members: one write for each key and writing node.
async fn load_shared(connection: &mut SqliteConnection) -> Result<Vec<SharedWrite>, LoadError> {
    let rows: Vec<(Vec<u8>, Vec<u8>, Vec<u8>)> =
        sql::query_as("SELECT key, stamp, value FROM shared")
            .fetch_all(connection)
            .await?;

    let mut writes = Vec::new();
    for (key, stamp, sealed) in rows {
        let (value, signature) = decode_sealed(&[&key, &stamp], &sealed, "shared")?;
        writes.push(SharedWrite {
            key: decode(&key, "shared")?,
            stamp: decode(&stamp, "shared")?,
            value,
            signature,
        });
    }

    Ok(writes)
}

/// Reads a table that maps names to sealed bodies. `query` must select these two columns.
async fn load_named<T: DeserializeOwned>(
    table: &'static str,
    query: &'static str,
    connection: &mut SqliteConnection,
) -> Result<Vec<(Name, T)>, LoadError> {
    let rows: Vec<(String, Vec<u8>)> = sql::query_as(query).fetch_all(connection).await?;

    let mut entries = Vec::new();
    for (name, sealed) in rows {
        let body = decode_sealed(&[name.as_bytes()], &sealed, table)?;
        let name = Name::new(&name).map_err(|_invalid| BadRow(table))?;
        entries.push((name, body));
    }

    Ok(entries)
}

/// Returns the range of stored events of each node.
pub(super) async fn extents(
    connection: &mut SqliteConnection,
) -> Result<BTreeMap<NodeId, SeqRange>, LoadError> {
    // Node id, the recorded first and last number, and the least and greatest number in the table
    // of events.
    type RangeRow = (Vec<u8>, i64, i64, Option<i64>, Option<i64>);
    let rows: Vec<RangeRow> = sql::query_as(
        "SELECT node, first, last, \
            (SELECT min(seq) FROM event WHERE origin = n.id), \
            (SELECT max(seq) FROM event WHERE origin = n.id) \
         FROM node n WHERE last > 0 OR EXISTS (SELECT * FROM event WHERE origin = n.id)",
    )
    .fetch_all(connection)
    .await?;

    let mut ranges = BTreeMap::new();
    for (node, first, last, min_seq, max_seq) in rows {
        // The recorded range must match the stored events, unless all of them were removed.
        if min_seq.is_some_and(|seq| seq != first) || max_seq.is_some_and(|seq| seq != last) {
            return Err(BadRow("node").into());
        }

        let range = SeqRange { first: number_of(first, "node")?, last: number_of(last, "node")? };
        ranges.insert(node_of(&node, "node")?, range);
    }

    Ok(ranges)
}

/// Returns the newest events of all nodes, oldest first.
async fn load_recent(
    connection: &mut SqliteConnection,
) -> Result<Vec<Arc<EventRecord>>, LoadError> {
    let mut sql = QueryBuilder::<Sqlite>::new(format!(
        "SELECT {COLUMNS} FROM {JOINS} ORDER BY e.wall DESC, e.counter DESC, n.node DESC LIMIT "
    ));
    sql.push_bind(i64::try_from(EventStore::RECENT_CAPACITY).unwrap_or(i64::MAX));
    let query = sql.build();

    let mut rows = query.fetch(connection);
    let mut events = Vec::new();
    let mut size = 0;
    while let Some(row) = rows.try_next().await?
        && size <= MAX_RECENT_BYTES
    {
        let event = events::event_of(&row)?;
        size += event.weight();
        events.push(event);
    }

    events.reverse();
    Ok(events)
}

async fn load_addresses(
    connection: &mut SqliteConnection,
) -> Result<Vec<StoredAddresses>, LoadError> {
    let rows: Vec<(Vec<u8>, String, String)> =
        sql::query_as("SELECT node, lobby, fabric FROM address")
            .fetch_all(connection)
            .await?;

    let mut addresses = Vec::new();
    for (node, lobby, fabric) in rows {
        let lobby: Vec<String> = lobby.lines().map(str::to_owned).collect();
        let fabric: Vec<String> = fabric.lines().map(str::to_owned).collect();
        addresses.push((node_of(&node, "address")?, lobby, fabric));
    }

    Ok(addresses)
}

/// Verifies and decodes a sealed value.
fn decode_sealed<T: DeserializeOwned>(
    row: &[&[u8]],
    sealed: &[u8],
    table: &'static str,
) -> Result<T, BadRow> {
    let value = unseal(row, sealed).ok_or(BadRow(table))?;
    decode(value, table)
}

fn decode<T: DeserializeOwned>(bytes: &[u8], table: &'static str) -> Result<T, BadRow> {
    wire::decode(bytes).map_err(|_garbled| BadRow(table))
}
