//! Queries of stored events.
//!
//! `page` serves searches: it filters the events of all nodes, and pages through them in time order
//! with a cursor. `load` serves replication: it returns consecutive events of one *origin*, the
//! node that recorded and numbered them.

use std::{collections::BTreeSet, str::FromStr, sync::Arc};

use covey_types::{
    Name, NodeId, Wall,
    event::{EventId, EventRecord},
    hlc::Stamp,
    limits::REPAIR_SIZE,
};
use futures::TryStreamExt as _;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{
    columns::column,
    error::EventReadError,
    events::{COLUMNS, JOINS, SEVERAL_AGENTS, event_of},
    sql::{self, QueryBuilder, Sqlite, SqlitePool},
};

/// Filter and order of events; an empty field matches all.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoreEventQuery {
    /// Kinds to match. Each is the JSON name of a built-in kind (`agent_started`), `reported` for
    /// all events of applications, or a prefix of an application's event type (`shop.order`,
    /// `shop.`).
    pub kinds: BTreeSet<String>,
    pub origin: Option<NodeId>,
    pub agent: Option<Name>,
    pub correlation: Option<String>,
    pub parent: Option<EventId>,
    /// Text that the JSON of the event must contain, compared without regard to ASCII case.
    pub text: Option<String>,
    /// Start of the time range.
    pub since: Option<Wall>,
    /// End of the time range, exclusive.
    pub until: Option<Wall>,
    pub order: EventOrder,
    /// Only events older than this cursor.
    pub before: Option<EventCursor>,
    /// Only events newer than this cursor.
    pub after: Option<EventCursor>,
    /// Number of events; at most [`StoreEventQuery::MAX_LIMIT`] per page.
    pub limit: u32,
}

/// Order of events.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum EventOrder {
    /// Newest event first.
    #[default]
    Newest,
    /// Oldest event first.
    Oldest,
}

impl StoreEventQuery {
    /// Maximum number of events on one page.
    pub const MAX_LIMIT: u32 = 1_000;
    /// Approximate limit on the bytes of the events on one page. A page ends early at this limit.
    const MAX_SIZE: usize = 4 * 1024 * 1024;
    /// Maximum number of kinds that each get an indexed subquery. With more kinds, the query scans
    /// all events.
    const MAX_KINDS: usize = 64;
}

/// Marks an event's position in the time order of all events. A cursor means the same on every
/// node, and stays valid when events are added.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct EventCursor {
    wall: Wall,
    counter: u32,
    event: EventId,
}

impl EventCursor {
    /// Parses the text form, `<wall>.<counter>.<event id>`.
    fn parse(text: &str) -> Option<Self> {
        let mut parts = text.splitn(3, '.');
        let wall = Wall(parts.next()?.parse().ok()?);
        let counter = parts.next()?.parse().ok()?;
        let event = parts.next()?.parse().ok()?;
        Some(Self { wall, counter, event })
    }
}

/// Error for a text that is not a valid cursor. Valid cursors come from `StoreEventPage::next`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected a cursor that a page of events gave")]
pub struct CursorError;

impl std::fmt::Display for EventCursor {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}.{}.{}", self.wall.0, self.counter, self.event)
    }
}

impl FromStr for EventCursor {
    type Err = CursorError;

    fn from_str(text: &str) -> Result<Self, CursorError> {
        Self::parse(text).ok_or(CursorError)
    }
}

/// Page of a result.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoreEventPage {
    /// Events in the requested order.
    pub events: Vec<Arc<EventRecord>>,
    /// Cursor of the last event, if more events follow. To get the next page, pass it as `before`,
    /// or as `after` if the order is [`EventOrder::Oldest`].
    pub next: Option<EventCursor>,
}

/// Loads up to `limit` consecutive events of `origin`, starting at sequence number `first`.
///
/// Stops at a gap, or when the events outgrow `REPAIR_SIZE`, the size of a message to another node.
/// That size limit never splits a *batch*, a group of events that were recorded together.
pub(super) async fn load(
    pool: &SqlitePool,
    origin: NodeId,
    first: u64,
    limit: u32,
) -> Result<Vec<Arc<EventRecord>>, EventReadError> {
    let mut sql = QueryBuilder::<Sqlite>::new(format!(
        "SELECT {COLUMNS} FROM {JOINS} WHERE e.origin = (SELECT id FROM node WHERE node = "
    ));
    sql.push_bind(origin.0.to_vec())
        .push(") AND e.seq >= ")
        .push_bind(column(first));
    sql.push(" ORDER BY e.seq LIMIT ").push_bind(i64::from(limit));
    let query = sql.build();

    let mut rows = query.fetch(pool);
    let mut events: Vec<Arc<EventRecord>> = Vec::new();
    let mut size = 0;
    let mut next_seq = first;
    while let Some(row) = rows.try_next().await? {
        let event = event_of(&row)?;
        size += event.weight();

        let is_batch_complete = events.last().is_some_and(|last| last.ends_batch());
        if !event.follows(next_seq) || (is_batch_complete && size > REPAIR_SIZE) {
            break;
        }

        next_seq = event.seq + 1;
        events.push(event);
    }

    Ok(events)
}

/// Returns one page of the events that match `query`.
pub(super) async fn page(
    pool: &SqlitePool,
    query: &StoreEventQuery,
) -> Result<StoreEventPage, EventReadError> {
    let kinds = match kind_ids(pool, &query.kinds).await? {
        // No stored event has any of the requested kinds.
        Some(kinds) if kinds.is_empty() => return Ok(StoreEventPage::default()),
        Some(kinds) => kinds,
        // From here on, an empty list means that all kinds match.
        None => Vec::new(),
    };

    let limit = query.limit.clamp(1, StoreEventQuery::MAX_LIMIT);
    // One extra row shows that another page follows.
    let row_limit = limit + 1;

    let mut sql = QueryBuilder::<Sqlite>::new("");
    if kinds.is_empty() || kinds.len() > StoreEventQuery::MAX_KINDS {
        push_select(&mut sql, query, &kinds);
    } else {
        push_union(&mut sql, query, &kinds, row_limit);
    }
    sql.push(" LIMIT ").push_bind(row_limit);
    // The SQL varies with the filters, so the prepared statement is not cached.
    let statement = sql.build().persistent(false);

    let mut rows = statement.fetch(pool);
    let mut page = StoreEventPage::default();
    let mut size = 0;
    while let Some(row) = rows.try_next().await? {
        let event = event_of(&row)?;
        size += event.weight();

        // The first event is returned whatever its size, so that paging makes progress.
        let is_too_large = size > StoreEventQuery::MAX_SIZE && !page.events.is_empty();
        if page.events.len() == limit as usize || is_too_large {
            page.next = page.events.last().map(|last| cursor(last));
            break;
        }
        page.events.push(event);
    }

    Ok(page)
}

/// Returns the database ids of the kinds that match `patterns`; `None` if there are no patterns,
/// which selects all kinds.
async fn kind_ids(
    pool: &SqlitePool,
    patterns: &BTreeSet<String>,
) -> Result<Option<Vec<i64>>, sql::Error> {
    if patterns.is_empty() {
        return Ok(None);
    }

    let mut sql = QueryBuilder::<Sqlite>::new("SELECT id FROM kind WHERE FALSE");
    for kind in patterns {
        if kind == "reported" {
            // Only the event types of applications contain a dot.
            sql.push(" OR instr(name, '.') > 0");
            continue;
        }

        let type_name = kind.trim_suffix('.');
        sql.push(" OR name = ").push_bind(type_name.to_owned());
        if kind.contains('.') {
            // `/` follows `.` in ASCII, so the range contains every name with the prefix.
            sql.push(" OR (name > ").push_bind(format!("{type_name}."));
            sql.push(" AND name < ").push_bind(format!("{type_name}/")).push(")");
        }
    }

    Ok(Some(sql.build_query_scalar().persistent(false).fetch_all(pool).await?))
}

impl EventOrder {
    fn sql(self) -> &'static str {
        match self {
            Self::Newest => "DESC",
            Self::Oldest => "ASC",
        }
    }
}

/// Appends a sorted union of one indexed subquery per kind, each with at most `row_limit` rows.
fn push_union(
    sql: &mut QueryBuilder<Sqlite>,
    query: &StoreEventQuery,
    kinds: &[i64],
    row_limit: u32,
) {
    sql.push("SELECT * FROM (");
    for (index, kind) in kinds.iter().enumerate() {
        if index > 0 {
            sql.push(" UNION ALL ");
        }
        sql.push("SELECT * FROM (");
        push_select(sql, query, &[*kind]);
        sql.push(" LIMIT ").push_bind(row_limit).push(")");
    }
    sql.push(")");

    let direction = query.order.sql();
    sql.push(format!(
        " ORDER BY wall {direction}, counter {direction}, origin {direction}, seq {direction}"
    ));
}

/// Appends a sorted `SELECT` of the events with one of `kinds`, or of all events if `kinds` is
/// empty.
///
/// A single kind is read through an index, so that a rare kind costs no more than a frequent one.
fn push_select(sql: &mut QueryBuilder<Sqlite>, query: &StoreEventQuery, kinds: &[i64]) {
    sql.push(format!(
        "SELECT {COLUMNS}, e.wall AS wall, e.counter AS counter, n.node AS origin, e.seq AS seq \
         FROM {JOINS} WHERE TRUE"
    ));

    match kinds {
        [] => {}
        [kind] => {
            sql.push(" AND e.kind = ").push_bind(*kind);
        }
        kinds => {
            // The unary `+` keeps SQLite from using the index by kind, which is not in time order
            // across kinds.
            sql.push(" AND +e.kind IN (");
            let mut list = sql.separated(", ");
            for kind in kinds {
                list.push_bind(*kind);
            }
            sql.push(")");
        }
    }

    push_filters(sql, query);
    if let Some(before) = query.before {
        push_bound(sql, "<", before);
    }
    if let Some(after) = query.after {
        push_bound(sql, ">", after);
    }

    let direction = query.order.sql();
    sql.push(format!(
        " ORDER BY e.wall {direction}, e.counter {direction}, n.node {direction}, e.seq {direction}"
    ));
}

/// Appends the condition that an event lies before (`<`) or after (`>`) the cursor `bound`.
fn push_bound(sql: &mut QueryBuilder<Sqlite>, operator: &'static str, bound: EventCursor) {
    let wall = column(bound.wall.0);
    let counter = i64::from(bound.counter);

    // The first condition is inclusive, and lets SQLite seek in the index.
    sql.push(format!(" AND (e.wall, e.counter) {operator}= ("));
    sql.push_bind(wall).push(", ").push_bind(counter).push(")");

    // The second condition orders events with equal stamps by origin and sequence number.
    sql.push(format!(" AND (e.wall, e.counter, n.node, e.seq) {operator} ("));
    sql.push_bind(wall).push(", ").push_bind(counter).push(", ");
    sql.push_bind(bound.event.origin.0.to_vec()).push(", ");
    sql.push_bind(column(bound.event.seq)).push(")");
}

/// Appends the conditions of `query`, except those on kinds and cursors.
fn push_filters(sql: &mut QueryBuilder<Sqlite>, query: &StoreEventQuery) {
    let node_subquery = "(SELECT id FROM node WHERE node = ";

    if let Some(origin) = query.origin {
        // The unary `+` keeps SQLite from using the index by origin, which is not in time order.
        sql.push(format!(" AND +e.origin = {node_subquery}"))
            .push_bind(origin.0.to_vec())
            .push(")");
    }

    if let Some(agent) = &query.agent {
        // An event about several agents has `SEVERAL_AGENTS` in its column, and names the agents
        // only in its JSON.
        sql.push(" AND e.agent IN (").push_bind(agent.as_str().to_owned());
        sql.push(", ").push_bind(SEVERAL_AGENTS).push(")");
        sql.push(" AND (e.agent <> ").push_bind(SEVERAL_AGENTS);
        sql.push(" OR instr(e.fact, ")
            .push_bind(format!("\"{agent}\""))
            .push(") > 0)");
    }

    if let Some(correlation) = &query.correlation {
        sql.push(" AND e.correlation = ").push_bind(correlation.clone());
    }

    if let Some(parent) = query.parent {
        sql.push(format!(" AND e.parent_node = {node_subquery}"))
            .push_bind(parent.origin.0.to_vec());
        sql.push(") AND e.parent_seq = ").push_bind(column(parent.seq));
    }

    if let Some(text) = &query.text {
        // Escapes the text as in the stored JSON, and strips the surrounding quotes.
        let json = serde_json::Value::from(text.as_str())
            .to_string()
            .to_ascii_lowercase();
        let escaped_text = json.get(1..json.len().saturating_sub(1)).unwrap_or_default();
        sql.push(" AND instr(lower(e.fact), ")
            .push_bind(escaped_text.to_owned())
            .push(") > 0");
    }

    if let Some(since) = query.since {
        sql.push(" AND e.wall >= ").push_bind(column(since.0));
    }
    if let Some(until) = query.until {
        sql.push(" AND e.wall < ").push_bind(column(until.0));
    }
}

fn cursor(event: &EventRecord) -> EventCursor {
    let Stamp { wall, counter, .. } = event.stamp;
    EventCursor { wall, counter, event: event.id() }
}
