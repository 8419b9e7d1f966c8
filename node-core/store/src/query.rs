//! Queries of stored events.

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
    events::{COLUMNS, JOINS, SEVERAL, event_of},
    sql::{self, QueryBuilder, Sqlite, SqlitePool},
};

/// Filter and order of events; an empty field matches all.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoreEventQuery {
    /// Kinds, any of them: the JSON name of a kind of Covey (`agent_started`), `reported` for all
    /// events of applications, or the prefix of an application's type (`shop.order`, `shop.`).
    pub kinds: BTreeSet<String>,
    pub origin: Option<NodeId>,
    pub agent: Option<Name>,
    pub correlation: Option<String>,
    pub parent: Option<EventId>,
    /// Text in the JSON of the event; the case of A to Z is ignored.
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
    /// Events of one page: as many as a person can look through.
    pub const MAX_LIMIT: u32 = 1_000;
    /// Approximate size in bytes of the payloads on one page: a page of large events holds fewer.
    const MAX_SIZE: usize = 4 * 1024 * 1024;
    /// Kinds that are read along separate indexes; for more kinds, all events are scanned.
    const MAX_KINDS: usize = 64;
}

/// Position of an event in the global order, which is the same on every node; stays valid after
/// appends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct EventCursor {
    wall: Wall,
    counter: u32,
    event: EventId,
}

/// Error of a text that is no cursor: use one from a page.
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
        let parse = || {
            let mut parts = text.splitn(3, '.');
            let wall = Wall(parts.next()?.parse().ok()?);
            let counter = parts.next()?.parse().ok()?;
            let event = parts.next()?.parse().ok()?;
            Some(Self { wall, counter, event })
        };
        parse().ok_or(CursorError)
    }
}

/// Page of a result.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoreEventPage {
    /// Events in the requested order.
    pub events: Vec<Arc<EventRecord>>,
    /// Position of the last event, if more follow: the next page is `before` it, or `after` it in
    /// the order [`EventOrder::Oldest`].
    pub next: Option<EventCursor>,
}

/// Returns as many events as fit into a message to another node, and the rest of the last batch.
pub(super) async fn load(
    from: &SqlitePool,
    origin: NodeId,
    first: u64,
    limit: u32,
) -> Result<Vec<Arc<EventRecord>>, EventReadError> {
    let mut sql = QueryBuilder::<Sqlite>::new(format!(
        "SELECT {COLUMNS} FROM {JOINS} WHERE e.origin = (SELECT id FROM node WHERE node = "
    ));
    sql.push_bind(origin.0.to_vec()).push(") AND e.seq >= ").push_bind(column(first));
    sql.push(" ORDER BY e.seq LIMIT ").push_bind(i64::from(limit));
    let query = sql.build();
    let mut rows = query.fetch(from);
    let mut events = Vec::new();
    let mut size = 0;
    let mut next = first;
    while let Some(row) = rows.try_next().await? {
        let event = event_of(&row)?;
        size += event.weight();
        let whole = events.last().is_some_and(|last: &Arc<EventRecord>| last.ends_batch());
        if !event.follows(next) || (whole && size > REPAIR_SIZE) {
            break;
        }
        next = event.seq + 1;
        events.push(event);
    }
    Ok(events)
}

pub(super) async fn page(
    from: &SqlitePool,
    query: &StoreEventQuery,
) -> Result<StoreEventPage, EventReadError> {
    let kinds = match kinds(from, &query.kinds).await? {
        Some(kinds) if kinds.is_empty() => return Ok(StoreEventPage::default()),
        kinds => kinds,
    };
    let limit = query.limit.clamp(1, StoreEventQuery::MAX_LIMIT);
    // One extra row shows that another page follows.
    let wanted = limit + 1;
    let mut sql = QueryBuilder::<Sqlite>::new("");
    match kinds {
        Some(kinds) if kinds.len() <= StoreEventQuery::MAX_KINDS => {
            sql.push("SELECT * FROM (");
            for (i, kind) in kinds.iter().enumerate() {
                sql.push(if i == 0 { "" } else { " UNION ALL " });
                sql.push("SELECT * FROM (");
                select(&mut sql, query, &[*kind]);
                sql.push(" LIMIT ").push_bind(wanted).push(")");
            }
            sql.push(")");
            let way = query.order.sql();
            sql.push(format!(" ORDER BY wall {way}, counter {way}, origin {way}, seq {way}"));
        }
        kinds => select(&mut sql, query, kinds.as_deref().unwrap_or_default()),
    }
    sql.push(" LIMIT ").push_bind(wanted);
    let built = sql.build().persistent(false);
    let mut rows = built.fetch(from);
    let mut events = Vec::new();
    let mut size = 0;
    let mut more = false;
    while let Some(row) = rows.try_next().await? {
        let event = event_of(&row)?;
        size += event.weight();
        if events.len() == limit as usize
            || (size > StoreEventQuery::MAX_SIZE && !events.is_empty())
        {
            more = true;
            break;
        }
        events.push(event);
    }
    let next = events.last().filter(|_| more).map(|event| cursor(event));
    Ok(StoreEventPage { events, next })
}

/// Database ids of the requested kinds; `None` for all kinds.
async fn kinds(
    from: &SqlitePool,
    asked: &BTreeSet<String>,
) -> Result<Option<Vec<i64>>, sql::Error> {
    if asked.is_empty() {
        return Ok(None);
    }
    let mut sql = QueryBuilder::<Sqlite>::new("SELECT id FROM kind WHERE FALSE");
    for kind in asked {
        if kind == "reported" {
            sql.push(" OR instr(name, '.') > 0");
            continue;
        }
        let whole = kind.strip_suffix('.').unwrap_or(kind);
        sql.push(" OR name = ").push_bind(whole.to_owned());
        if kind.contains('.') {
            // `/` follows `.` in ASCII, so the range contains every name with the prefix.
            sql.push(" OR (name > ").push_bind(format!("{whole}."));
            sql.push(" AND name < ").push_bind(format!("{whole}/")).push(")");
        }
    }
    Ok(Some(sql.build_query_scalar().persistent(false).fetch_all(from).await?))
}

impl EventOrder {
    fn sql(self) -> &'static str {
        match self {
            Self::Newest => "DESC",
            Self::Oldest => "ASC",
        }
    }
}

/// Adds a sorted selection of the events of one kind, of several or of all. The events of one kind
/// are read along an index, so that a rare kind costs no more than a frequent one.
fn select(sql: &mut QueryBuilder<Sqlite>, query: &StoreEventQuery, kinds: &[i64]) {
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
            sql.push(" AND +e.kind IN (");
            let mut list = sql.separated(", ");
            for kind in kinds {
                list.push_bind(*kind);
            }
            sql.push(")");
        }
    }
    filter(sql, query);
    let places = [(query.before, "<=", "<"), (query.after, ">=", ">")];
    for (place, at, beyond) in places {
        let Some(place) = place else { continue };
        let wall = column(place.wall.0);
        let counter = i64::from(place.counter);
        // The first condition finds the position in the index, the second separates equal stamps.
        sql.push(format!(" AND (e.wall, e.counter) {at} ("));
        sql.push_bind(wall).push(", ").push_bind(counter);
        sql.push(format!(") AND (e.wall, e.counter, n.node, e.seq) {beyond} ("));
        sql.push_bind(wall).push(", ").push_bind(counter).push(", ");
        sql.push_bind(place.event.origin.0.to_vec()).push(", ");
        sql.push_bind(column(place.event.seq)).push(")");
    }
    let way = query.order.sql();
    sql.push(format!(" ORDER BY e.wall {way}, e.counter {way}, n.node {way}, e.seq {way}"));
}

fn filter(sql: &mut QueryBuilder<Sqlite>, query: &StoreEventQuery) {
    let node = "(SELECT id FROM node WHERE node = ";
    if let Some(origin) = query.origin {
        // `+` avoids the index of a node's events, which has another order.
        sql.push(format!(" AND +e.origin = {node}")).push_bind(origin.0.to_vec()).push(")");
    }
    if let Some(agent) = &query.agent {
        sql.push(" AND e.agent IN (").push_bind(agent.as_str().to_owned());
        sql.push(", ").push_bind(SEVERAL).push(") AND (e.agent <> ").push_bind(SEVERAL);
        sql.push(" OR instr(e.fact, ").push_bind(format!("\"{agent}\"")).push(") > 0)");
    }
    if let Some(correlation) = &query.correlation {
        sql.push(" AND e.correlation = ").push_bind(correlation.clone());
    }
    if let Some(parent) = query.parent {
        sql.push(format!(" AND e.parent_node = {node}")).push_bind(parent.origin.0.to_vec());
        sql.push(") AND e.parent_seq = ").push_bind(column(parent.seq));
    }
    if let Some(text) = &query.text {
        let json = serde_json::Value::from(text.as_str()).to_string().to_ascii_lowercase();
        let inner = json.get(1..json.len().saturating_sub(1)).unwrap_or_default();
        sql.push(" AND instr(lower(e.fact), ").push_bind(inner.to_owned()).push(") > 0");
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
