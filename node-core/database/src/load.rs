//! Reads the data for the start of a node.

use std::{collections::BTreeMap, path::Path, sync::Arc};

use covey_node_logic::{
    event_store::EventStore, message::SeqRange, node::StoredState, records::SharedWrite,
};
use covey_types::{Incarnation, Name, NodeId, event::EventRecord, wire};
use futures::TryStreamExt as _;
use serde::de::DeserializeOwned;

use super::{
    checksum::unseal,
    columns::{StoredAddresses, node_of},
    error::{BadRow, StoreError},
    events::{self, COLUMNS, JOINS},
    rows,
    sql::{self, QueryBuilder, Sqlite, SqliteConnection},
};

/// Reads all data except the older events.
pub(super) async fn load(
    connection: &mut SqliteConnection,
    path: &Path,
) -> Result<StoredState, StoreError> {
    let sql_error = |source| StoreError::from_sql(path, source);
    let row_error = |row| StoreError::row(path, row);
    let profile =
        load_single(rows::PROFILE, connection).await.map_err(sql_error)?.map_err(row_error)?;
    let incarnation =
        incarnation(connection).await.map_err(sql_error)?.map_err(row_error)?.unwrap_or_default();
    let events_from =
        load_single(rows::EVENTS_FROM, connection).await.map_err(sql_error)?.map_err(row_error)?;
    let writes_since =
        load_single(rows::WRITES_SINCE, connection).await.map_err(sql_error)?.map_err(row_error)?;
    let shared = load_shared(connection).await.map_err(sql_error)?.map_err(row_error)?;
    let snapshots = load_named("snapshot", "SELECT name, body FROM snapshot", connection)
        .await
        .map_err(sql_error)?;
    let snapshots = snapshots.map_err(row_error)?;
    let locals =
        load_named("local", "SELECT name, body FROM local", connection).await.map_err(sql_error)?;
    let locals = locals.map_err(row_error)?;
    let event_extents = extents(connection).await.map_err(sql_error)?.map_err(row_error)?;
    let events = load_recent(connection).await.map_err(sql_error)?.map_err(row_error)?;
    let addresses = load_addresses(connection).await.map_err(sql_error)?.map_err(row_error)?;
    Ok(StoredState {
        catalogs: Vec::new(),
        running_stacks: Vec::new(),
        incarnation,
        profile,
        shared,
        snapshots,
        writes_since,
        locals,
        event_extents,
        events_from: events_from.unwrap_or(1),
        events,
        addresses,
    })
}

/// Returns the last incarnation; `None` in a new database.
pub(super) async fn incarnation(
    connection: &mut SqliteConnection,
) -> LoadedRows<Option<Incarnation>> {
    let row: Option<Vec<u8>> = sql::query_scalar("SELECT value FROM single WHERE name = ?")
        .bind(rows::INCARNATION)
        .fetch_optional(connection)
        .await?;
    let decode_number = |sealed: Vec<u8>| {
        let bytes = unseal(&[rows::INCARNATION.as_bytes()], &sealed)?.try_into().ok()?;
        Some(Incarnation(u64::from_be_bytes(bytes)))
    };
    Ok(row.map(|sealed| decode_number(sealed).ok_or(BadRow("single"))).transpose())
}

/// Content of a table, or a damaged row, or an error of SQLite.
pub(super) type LoadedRows<T> = Result<Result<T, BadRow>, sql::Error>;

async fn load_single<T: DeserializeOwned>(
    name: &'static str,
    connection: &mut SqliteConnection,
) -> LoadedRows<Option<T>> {
    let row: Option<Vec<u8>> = sql::query_scalar("SELECT value FROM single WHERE name = ?")
        .bind(name)
        .fetch_optional(connection)
        .await?;
    let decode_row = |sealed: Vec<u8>| decode_sealed(&[name.as_bytes()], &sealed, "single");
    Ok(row.map(decode_row).transpose())
}

async fn load_shared(connection: &mut SqliteConnection) -> LoadedRows<Vec<SharedWrite>> {
    let rows: Vec<(Vec<u8>, Vec<u8>, Vec<u8>)> =
        sql::query_as("SELECT key, stamp, value FROM shared").fetch_all(connection).await?;
    let decode_row = |(key, stamp, value): (Vec<u8>, Vec<u8>, Vec<u8>)| {
        let (value, signature) = decode_sealed(&[&key, &stamp], &value, "shared")?;
        let key = decode(&key, "shared")?;
        Ok(SharedWrite { key, stamp: decode(&stamp, "shared")?, value, signature })
    };
    Ok(rows.into_iter().map(decode_row).collect())
}

async fn load_named<T: DeserializeOwned>(
    table: &'static str,
    query: &'static str,
    connection: &mut SqliteConnection,
) -> LoadedRows<Vec<(Name, T)>> {
    let rows: Vec<(String, Vec<u8>)> = sql::query_as(query).fetch_all(connection).await?;
    let decode_row = |(name, body): (String, Vec<u8>)| {
        let body = decode_sealed(&[name.as_bytes()], &body, table)?;
        Ok((Name::new(&name).map_err(|_invalid| BadRow(table))?, body))
    };
    Ok(rows.into_iter().map(decode_row).collect())
}

/// Returns the range of stored events of each node.
pub(super) async fn extents(
    connection: &mut SqliteConnection,
) -> LoadedRows<BTreeMap<NodeId, SeqRange>> {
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
    let number = |number: i64| u64::try_from(number).map_err(|_negative| BadRow("node"));
    let decode_row = |(node, first, last, min_seq, max_seq): RangeRow| {
        if min_seq.unwrap_or(first) != first || max_seq.unwrap_or(last) != last {
            return Err(BadRow("node"));
        }
        let range = SeqRange { first: number(first)?, last: number(last)? };
        Ok((node_of(&node, "node")?, range))
    };
    Ok(rows.into_iter().map(decode_row).collect())
}

/// Size limit in bytes of the newest events that a node starts with.
const MAX_RECENT_BYTES: usize = 8 * 1024 * 1024;

async fn load_recent(connection: &mut SqliteConnection) -> LoadedRows<Vec<Arc<EventRecord>>> {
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
        match events::event_of(&row) {
            Ok(event) => {
                size += event.weight();
                events.push(event);
            }
            Err(error) => return Ok(Err(error)),
        }
    }
    events.reverse();
    Ok(Ok(events))
}

async fn load_addresses(connection: &mut SqliteConnection) -> LoadedRows<Vec<StoredAddresses>> {
    let rows: Vec<(Vec<u8>, String, String)> =
        sql::query_as("SELECT node, lobby, fabric FROM address").fetch_all(connection).await?;
    let to_list = |text: String| text.lines().map(str::to_owned).collect();
    let decode_row = |(node, lobby, fabric): (Vec<u8>, String, String)| {
        Ok((node_of(&node, "address")?, to_list(lobby), to_list(fabric)))
    };
    Ok(rows.into_iter().map(decode_row).collect())
}

/// Verifies and decodes a sealed value.
fn decode_sealed<T: DeserializeOwned>(
    row: &[&[u8]],
    sealed: &[u8],
    table: &'static str,
) -> Result<T, BadRow> {
    decode(unseal(row, sealed).ok_or(BadRow(table))?, table)
}

fn decode<T: DeserializeOwned>(bytes: &[u8], table: &'static str) -> Result<T, BadRow> {
    wire::decode(bytes).map_err(|_garbled| BadRow(table))
}
