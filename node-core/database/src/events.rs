//! Conversion of events to rows, and of rows to events.
//!
//! A row holds the payload of an event as JSON, in the column `fact`. The kind, agent, correlation
//! and parent are repeated in columns of their own, so that queries can use indexes. Nodes and
//! kinds are stored as small ids that refer to the tables `node` and `kind`.

use std::{borrow::Cow, collections::HashMap, sync::Arc};

use covey_types::{
    NodeId, Wall,
    event::{AppEvent, EventKind, EventRecord},
    hlc::Stamp,
};

use super::{
    columns::{column, node_of},
    error::BadRow,
    sql::{self, Row as _, SqliteConnection, SqliteRow},
};

/// Columns that [`event_of`] reads, with the aliases of [`JOINS`].
pub(super) const COLUMNS: &str = "n.node, e.seq, e.wall, e.counter, a.node, e.fact, e.sum";
/// Tables that contain the parts of an event.
pub(super) const JOINS: &str =
    "event e JOIN node n ON n.id = e.origin LEFT JOIN node a ON a.id = e.actor";

/// Positions of the columns in [`COLUMNS`].
pub(super) mod position {
    pub(super) const ORIGIN: usize = 0;
    pub(super) const SEQ: usize = 1;
    pub(super) const WALL: usize = 2;
    pub(super) const COUNTER: usize = 3;
    pub(super) const ACTOR: usize = 4;
    pub(crate) const PAYLOAD: usize = 5;
    pub(super) const CHECKSUM: usize = 6;
}

/// Value of the agent column for an event about several agents, whose names are in the payload. No
/// agent can have this name.
pub(super) const SEVERAL_AGENTS: &str = "*";

/// Database ids of nodes and event kinds.
#[derive(Debug, Default)]
pub(super) struct Ids {
    nodes: HashMap<NodeId, i64>,
    kinds: HashMap<String, i64>,
}

impl Ids {
    /// Reads the ids of a database.
    pub(super) async fn load(connection: &mut SqliteConnection) -> Result<Self, sql::Error> {
        let nodes: Vec<(i64, Vec<u8>)> = sql::query_as("SELECT id, node FROM node")
            .fetch_all(&mut *connection)
            .await?;
        let kinds: Vec<(i64, String)> = sql::query_as("SELECT id, name FROM kind")
            .fetch_all(connection)
            .await?;

        let mut ids = Self::default();
        for (id, key) in nodes {
            if let Ok(node) = node_of(&key, "node") {
                ids.nodes.insert(node, id);
            }
        }
        for (id, name) in kinds {
            ids.kinds.insert(name, id);
        }

        Ok(ids)
    }

    /// Returns the id of a node, and assigns one if there is none.
    pub(super) async fn node(
        &mut self,
        node: NodeId,
        connection: &mut SqliteConnection,
    ) -> Result<i64, sql::Error> {
        if let Some(id) = self.nodes.get(&node) {
            return Ok(*id);
        }

        let id = sql::query_scalar("INSERT INTO node (node) VALUES (?) RETURNING id")
            .bind(node.0.to_vec())
            .fetch_one(connection)
            .await?;
        self.nodes.insert(node, id);
        Ok(id)
    }

    /// Returns the id of an event kind, and assigns one if there is none.
    async fn kind(
        &mut self,
        kind: &str,
        connection: &mut SqliteConnection,
    ) -> Result<i64, sql::Error> {
        if let Some(id) = self.kinds.get(kind) {
            return Ok(*id);
        }

        let id = sql::query_scalar("INSERT INTO kind (name) VALUES (?) RETURNING id")
            .bind(kind.to_owned())
            .fetch_one(connection)
            .await?;
        self.kinds.insert(kind.to_owned(), id);
        Ok(id)
    }
}

/// Event with its payload as JSON and its checksum. Encoding is most of the work for a row, and
/// needs no database connection.
#[derive(Debug)]
pub(super) struct EncodedEvent<'a> {
    event: &'a EventRecord,
    payload_json: String,
    sum: i64,
}

impl<'a> EncodedEvent<'a> {
    pub(super) fn new(event: &'a EventRecord) -> Result<Self, sql::Error> {
        let payload_json = serde_json::to_string(&event.payload)
            .map_err(|error| sql::Error::Encode(Box::new(error)))?;
        let actor = event.actor.as_ref().map(|actor_id| actor_id.0.as_slice());
        let sum = checksum(event.origin.0.as_slice(), actor, numbers_of(event), &payload_json);

        Ok(Self { event, payload_json, sum })
    }
}

/// Returns the sequence number, wall time and counter of an event, as column values.
fn numbers_of(event: &EventRecord) -> [i64; 3] {
    let Stamp { wall, counter, .. } = event.stamp;
    [column(event.seq), column(wall.0), i64::from(counter)]
}

/// Event as the columns of a row. Nodes and the kind are given by their database ids.
#[derive(Debug)]
pub(super) struct EventRow {
    /// Node that recorded the event.
    pub(super) origin: i64,
    /// Position of the event in its origin's log.
    pub(super) seq: i64,
    /// Wall-clock time in milliseconds. With `counter`, it forms the event's timestamp.
    pub(super) wall: i64,
    pub(super) counter: i64,
    pub(super) kind: i64,
    pub(super) actor: Option<i64>,
    pub(super) agent: Option<String>,
    pub(super) correlation: Option<String>,
    /// Origin of the parent event.
    pub(super) parent_node: Option<i64>,
    pub(super) parent_seq: Option<i64>,
    pub(super) payload_json: String,
    /// Checksum of the event.
    pub(super) sum: i64,
}

impl EventRow {
    /// Creates the row of an event. Nodes and kinds that have no id yet are inserted through
    /// `connection`.
    pub(super) async fn new(
        encoded: EncodedEvent<'_>,
        ids: &mut Ids,
        connection: &mut SqliteConnection,
    ) -> Result<Self, sql::Error> {
        let EncodedEvent { event, payload_json, sum } = encoded;

        let actor = match event.actor {
            Some(actor) => Some(ids.node(actor, connection).await?),
            None => None,
        };
        let parent = event.report().and_then(|report| report.parent);
        let parent_node = match parent {
            Some(parent) => Some(ids.node(parent.origin, connection).await?),
            None => None,
        };
        let [seq, wall, counter] = numbers_of(event);

        Ok(Self {
            origin: ids.node(event.origin, connection).await?,
            seq,
            wall,
            counter,
            kind: ids.kind(kind_of(&event.payload, &payload_json), connection).await?,
            actor,
            agent: agent_of(&event.payload),
            correlation: event.correlation().map(Cow::into_owned),
            parent_node,
            parent_seq: parent.map(|parent| column(parent.seq)),
            sum,
            payload_json,
        })
    }

    /// Returns `true` if the event has no agent, no correlation and no parent. Such rows can be
    /// inserted with a shorter, faster statement.
    pub(super) fn is_plain(&self) -> bool {
        self.agent.is_none() && self.correlation.is_none() && self.parent_node.is_none()
    }
}

/// CRC-32 of an event: origin, actor, numbers and payload. A fast checksum suffices against errors
/// of the disk, and thousands are computed per second.
fn checksum(origin: &[u8], actor: Option<&[u8]>, numbers: [i64; 3], payload_json: &str) -> i64 {
    let mut hasher = crc32fast::Hasher::new();
    hasher.update(origin);
    hasher.update(actor.unwrap_or_default());
    hasher.update(numbers.map(i64::to_be_bytes).as_flattened());
    hasher.update(payload_json.as_bytes());
    i64::from(hasher.finalize())
}

/// Decodes a row of [`COLUMNS`].
pub(super) fn event_of(row: &SqliteRow) -> Result<Arc<EventRecord>, BadRow> {
    match decode_row(row) {
        Some(event) if has_valid_checksum(row) == Some(true) => Ok(Arc::new(event)),
        _ => Err(BadRow("event")),
    }
}

/// Verifies the checksum of a row of [`COLUMNS`]. A row without a checksum counts as valid; `None`
/// if a column has the wrong type.
pub(super) fn has_valid_checksum(row: &SqliteRow) -> Option<bool> {
    let stored_sum: Option<i64> = row.try_get(position::CHECKSUM).ok()?;
    let Some(stored_sum) = stored_sum else {
        return Some(true);
    };

    let origin = row.try_get(position::ORIGIN).ok()?;
    let actor = row.try_get(position::ACTOR).ok()?;
    let seq = row.try_get(position::SEQ).ok()?;
    let wall = row.try_get(position::WALL).ok()?;
    let counter = row.try_get(position::COUNTER).ok()?;
    let payload_json = row.try_get(position::PAYLOAD).ok()?;

    Some(stored_sum == checksum(origin, actor, [seq, wall, counter], payload_json))
}

/// Decodes a row without verifying its checksum; `None` if a column is invalid.
fn decode_row(row: &SqliteRow) -> Option<EventRecord> {
    let origin = node_at(row, position::ORIGIN)?;
    let seq = number_at(row, position::SEQ)?;
    let actor = match row.try_get::<Option<&[u8]>, _>(position::ACTOR).ok()? {
        Some(_) => Some(node_at(row, position::ACTOR)?),
        None => None,
    };
    let payload = EventKind::from_json(row.try_get(position::PAYLOAD).ok()?).ok()?;

    let stamp = Stamp {
        wall: Wall(number_at(row, position::WALL)?),
        counter: u32::try_from(number_at(row, position::COUNTER)?).ok()?,
        node: origin,
    };
    Some(EventRecord { origin, seq, stamp, actor, payload })
}

fn node_at(row: &SqliteRow, index: usize) -> Option<NodeId> {
    let key: &[u8] = row.try_get(index).ok()?;
    node_of(key, "event").ok()
}

fn number_at(row: &SqliteRow, index: usize) -> Option<u64> {
    let value: i64 = row.try_get(index).ok()?;
    u64::try_from(value).ok()
}

/// Returns the name of an event's kind. An application's event carries its own name, such as
/// `shop.order`. For a built-in event, the name is the serde tag in `json`, the encoded payload.
pub(super) fn kind_of<'a>(kind: &'a EventKind, json: &'a str) -> &'a str {
    if let EventKind::Reported(AppEvent { kind, .. }) = kind.base_kind() {
        return kind.as_str();
    }

    // The JSON starts with `{"kind":"NAME"`, so the name can be cut out without parsing the rest.
    json.strip_prefix(r#"{"kind":""#)
        .and_then(|rest| rest.split('"').next())
        .unwrap_or_default()
}

/// Returns the value of the agent column: the agent or name that a payload is about, or
/// `SEVERAL_AGENTS`.
pub(super) fn agent_of(kind: &EventKind) -> Option<String> {
    if kind.repeats().is_some_and(|repeats| !repeats.names.is_empty()) {
        return Some(SEVERAL_AGENTS.to_owned());
    }

    kind.subject()?.agent().map(|name| name.as_str().to_owned())
}
