//! Reads the data for the start of a node.

use std::{collections::BTreeMap, path::Path, sync::Arc};

use covey_core::{
    event_store::EventStore,
    message::SeqRange,
    node::StoredState,
    records::{SharedKey, SharedValue},
};
use covey_types::{Incarnation, Name, NodeId, event::EventRecord, hlc::Stamp, wire};
use futures::TryStreamExt as _;
use serde::de::DeserializeOwned;

use super::{
    columns::{StoredAddresses, node_of},
    error::{BadRow, StoreError},
    events::{self, COLUMNS, JOINS},
    rows,
    seal::unseal,
    sql::{self, QueryBuilder, Sqlite, SqliteConnection},
};

/// Reads all data except the older events.
pub(super) async fn load(
    from: &mut SqliteConnection,
    path: &Path,
) -> Result<StoredState, StoreError> {
    let fail = |source| StoreError::at(path, source);
    let bad = |row| StoreError::row(path, row);
    let profile = load_single(rows::PROFILE, from).await.map_err(fail)?.map_err(bad)?;
    let incarnation = incarnation(from).await.map_err(fail)?.map_err(bad)?.unwrap_or_default();
    let events_from = load_single(rows::EVENTS_FROM, from).await.map_err(fail)?.map_err(bad)?;
    let writes_since = load_single(rows::WRITES_SINCE, from).await.map_err(fail)?.map_err(bad)?;
    let shared = load_shared(from).await.map_err(fail)?.map_err(bad)?;
    let snapshots =
        load_named("snapshot", "SELECT name, body FROM snapshot", from).await.map_err(fail)?;
    let snapshots = snapshots.map_err(bad)?;
    let locals = load_named("local", "SELECT name, body FROM local", from).await.map_err(fail)?;
    let locals = locals.map_err(bad)?;
    let event_extents = extents(from).await.map_err(fail)?.map_err(bad)?;
    let events = load_recent(from).await.map_err(fail)?.map_err(bad)?;
    let addresses = load_addresses(from).await.map_err(fail)?.map_err(bad)?;
    Ok(StoredState {
        catalogs: Vec::new(),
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
pub(super) async fn incarnation(from: &mut SqliteConnection) -> LoadedRows<Option<Incarnation>> {
    let last: Option<Vec<u8>> = sql::query_scalar("SELECT value FROM single WHERE name = ?")
        .bind(rows::INCARNATION)
        .fetch_optional(from)
        .await?;
    let number = |sealed: Vec<u8>| {
        let bytes = unseal(&[rows::INCARNATION.as_bytes()], &sealed)?.try_into().ok()?;
        Some(Incarnation(u64::from_be_bytes(bytes)))
    };
    Ok(last.map(|sealed| number(sealed).ok_or(BadRow("single"))).transpose())
}

/// Content of a table, or a damaged row, or an error of SQLite.
pub(super) type LoadedRows<T> = Result<Result<T, BadRow>, sql::Error>;

async fn load_single<T: DeserializeOwned>(
    name: &'static str,
    from: &mut SqliteConnection,
) -> LoadedRows<Option<T>> {
    let row: Option<Vec<u8>> = sql::query_scalar("SELECT value FROM single WHERE name = ?")
        .bind(name)
        .fetch_optional(from)
        .await?;
    let decoded = |sealed: Vec<u8>| decode_sealed(&[name.as_bytes()], &sealed, "single");
    Ok(row.map(decoded).transpose())
}

async fn load_shared(
    from: &mut SqliteConnection,
) -> LoadedRows<Vec<(SharedKey, Stamp, SharedValue)>> {
    let stored: Vec<(Vec<u8>, Vec<u8>, Vec<u8>)> =
        sql::query_as("SELECT key, stamp, value FROM shared").fetch_all(from).await?;
    let row = |(key, stamp, value): (Vec<u8>, Vec<u8>, Vec<u8>)| {
        let value = decode_sealed(&[&key, &stamp], &value, "shared")?;
        Ok((decode(&key, "shared")?, decode(&stamp, "shared")?, value))
    };
    Ok(stored.into_iter().map(row).collect())
}

async fn load_named<T: DeserializeOwned>(
    table: &'static str,
    query: &'static str,
    from: &mut SqliteConnection,
) -> LoadedRows<Vec<(Name, T)>> {
    let stored: Vec<(String, Vec<u8>)> = sql::query_as(query).fetch_all(from).await?;
    let row = |(name, body): (String, Vec<u8>)| {
        let body = decode_sealed(&[name.as_bytes()], &body, table)?;
        Ok((Name::new(&name).map_err(|_invalid| BadRow(table))?, body))
    };
    Ok(stored.into_iter().map(row).collect())
}

/// Returns the range of stored events of each node.
pub(super) async fn extents(from: &mut SqliteConnection) -> LoadedRows<BTreeMap<NodeId, SeqRange>> {
    type Stored = (Vec<u8>, i64, i64, Option<i64>, Option<i64>);
    let stored: Vec<Stored> = sql::query_as(
        "SELECT node, first, last, \
            (SELECT min(seq) FROM event WHERE origin = n.id), \
            (SELECT max(seq) FROM event WHERE origin = n.id) \
         FROM node n WHERE last > 0 OR EXISTS (SELECT * FROM event WHERE origin = n.id)",
    )
    .fetch_all(from)
    .await?;
    let number = |number: i64| u64::try_from(number).map_err(|_negative| BadRow("node"));
    let row = |(node, first, last, least, most): Stored| {
        if least.unwrap_or(first) != first || most.unwrap_or(last) != last {
            return Err(BadRow("node"));
        }
        let range = SeqRange { first: number(first)?, last: number(last)? };
        Ok((node_of(&node, "node")?, range))
    };
    Ok(stored.into_iter().map(row).collect())
}

/// Size limit in bytes of the newest events that a node starts with.
const RECENT_SIZE: usize = 8 * 1024 * 1024;

async fn load_recent(from: &mut SqliteConnection) -> LoadedRows<Vec<Arc<EventRecord>>> {
    let mut sql = QueryBuilder::<Sqlite>::new(format!(
        "SELECT {COLUMNS} FROM {JOINS} ORDER BY e.wall DESC, e.counter DESC, n.node DESC LIMIT "
    ));
    sql.push_bind(i64::try_from(EventStore::RECENT_CAPACITY).unwrap_or(i64::MAX));
    let query = sql.build();
    let mut stored = query.fetch(from);
    let mut events = Vec::new();
    let mut size = 0;
    while let Some(row) = stored.try_next().await?
        && size <= RECENT_SIZE
    {
        match events::event_of(&row) {
            Ok(event) => {
                size += event.weight();
                events.push(event);
            }
            Err(bad) => return Ok(Err(bad)),
        }
    }
    events.reverse();
    Ok(Ok(events))
}

async fn load_addresses(from: &mut SqliteConnection) -> LoadedRows<Vec<StoredAddresses>> {
    let stored: Vec<(Vec<u8>, String, String)> =
        sql::query_as("SELECT node, lobby, fabric FROM address").fetch_all(from).await?;
    let list = |text: String| text.lines().map(str::to_owned).collect();
    let row = |(node, lobby, fabric): (Vec<u8>, String, String)| {
        Ok((node_of(&node, "address")?, list(lobby), list(fabric)))
    };
    Ok(stored.into_iter().map(row).collect())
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
