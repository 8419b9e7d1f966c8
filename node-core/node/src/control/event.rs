//! Commands to append, search, follow and verify events.
//!
//! Each node numbers its own events, and every member stores the events of all nodes, so reads use
//! the local database only. Besides the events of Covey itself there are *application events*,
//! which people and programs append, with dotted types such as `shop.order.paid`.

mod stored;
mod subscription;

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Deref,
    sync::Arc,
    time::Duration,
};

use covey_node_logic::{Command, CommandOutcome, event_store::EventLag};
use covey_types::{
    Name, NodeId, Wall,
    event::{AppEvent, EventClass, EventId, EventKind, EventRecord, EventType},
};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use ts_rs::TS;

pub use covey_database::{EventCheck, EventGap, EventOrder, EventOrigin};
pub(super) use stored::{follow, statistics};
pub use subscription::*;

use super::{
    ApiResult, CheckEvents, Control, ErrorCode,
    caller::Caller,
    dispatch::{unexpected, up_to},
};
use crate::observe::event_text::{Sentence, describe_event, describe_repeats};

/// Stored event, with its description for people.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[ts(optional_fields)]
pub struct EventView {
    #[serde(flatten)]
    pub record: Arc<EventRecord>,
    /// Description of one occurrence, without the body of an application event.
    pub sentence: Sentence,
    /// Remark for an event that stands for several occurrences, such as `12 times in 5 min`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repeats: Option<String>,
}

impl From<Arc<EventRecord>> for EventView {
    fn from(record: Arc<EventRecord>) -> Self {
        Self { sentence: describe_event(&record), repeats: describe_repeats(&record), record }
    }
}

impl Deref for EventView {
    type Target = EventRecord;

    fn deref(&self) -> &EventRecord {
        &self.record
    }
}

/// Appends application events, all or none.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct AppendEvents {
    /// Events: at most 1,000, with bodies of at most 1 MiB in total.
    pub events: Vec<NewEvent>,
    /// Durability required before the acknowledgement; default `local`, this node's disk.
    #[serde(default)]
    #[ts(as = "Option<EventClass>", optional)]
    pub class: EventClass,
}

/// Event to append.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct NewEvent {
    /// Type of the event: words separated by dots, such as `shop.order.paid`.
    #[serde(rename = "type")]
    pub kind: EventType,
    /// Body, at most 64 KiB.
    #[serde(default)]
    #[ts(type = "Record<string, unknown>")]
    pub body: Map<String, Value>,
    /// Correlation id, shared by related events.
    pub correlation: Option<String>,
    /// Event that caused this event.
    pub parent: Option<EventId>,
}

/// Acknowledgement of appended events.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct EventsAppended {
    /// Id of the first event; the other events have the sequence numbers that follow.
    pub first: EventId,
    pub count: u32,
    /// Number of disks known to hold the events.
    pub copies: u32,
}

/// Searches stored events. All filters must match.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(default, deny_unknown_fields)]
#[ts(optional_fields)]
pub struct EventQuery {
    /// Event kinds, as tagged in [`EventKind`], or prefixes of event types, such as `shop.order` or
    /// `shop.`.
    pub kinds: Option<Vec<String>>,
    /// Node that recorded the event.
    pub origin: Option<NodeId>,
    /// Agent or name that the event concerns.
    pub name: Option<Name>,
    pub correlation: Option<String>,
    pub parent: Option<EventId>,
    /// Text within the JSON of the event; ASCII letters match in either case.
    pub text: Option<String>,
    /// Start of the time range, inclusive, in milliseconds since the Unix epoch.
    pub since: Option<Wall>,
    /// End of the time range, exclusive, in milliseconds since the Unix epoch.
    pub until: Option<Wall>,
    /// Order of the events; default `newest`.
    pub order: Option<EventOrder>,
    /// Cursor from [`EventPage::next`]: returns only older events, for the next page of `newest`.
    pub before: Option<String>,
    /// Cursor from [`EventPage::next`]: returns only newer events, for the next page of `oldest`.
    pub after: Option<String>,
    /// Maximum number of events: default 100, at most 1,000.
    pub limit: Option<u32>,
}

/// Page of stored events.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct EventPage {
    /// Events in the requested order.
    pub events: Vec<EventView>,
    /// Cursor of the last event, for `before` or `after` of the next page; `None` on the last page.
    pub next: Option<String>,
}

/// Reads an event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct GetEvent {
    /// Id of the event: `origin/seq`.
    pub event: EventId,
}

/// Reads the oldest events with a correlation id, in causal order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct TraceEvents {
    pub correlation: String,
}

/// Events with the same correlation id.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct EventTrace {
    /// Events, at most 1,000: parents before children, otherwise ordered by timestamp.
    pub events: Vec<EventView>,
    /// `true` if more events exist.
    pub more: bool,
}

/// Reads the events after a position, and waits if there are none.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct FollowEvents {
    /// Position from an earlier reply, `oldest` or `newest`.
    pub position: String,
    /// Maximum number of events: default 100, at most 1,000.
    #[ts(optional)]
    pub limit: Option<u32>,
    /// Longest wait for an event, in milliseconds: default 0, at most 30,000. With `newest`, the
    /// reply is immediate.
    #[serde(default)]
    #[ts(as = "Option<u32>", optional)]
    pub wait_ms: u32,
}

/// Events after a position.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct EventsFollowed {
    /// Events, each exactly once, in order for each node.
    pub events: Vec<EventView>,
    /// Ranges of events that were deleted by retention.
    pub gaps: Vec<EventGap>,
    /// Position to continue from, valid on every node.
    pub position: String,
    /// `true` if more events are available now.
    pub more: bool,
}

/// Statistics of the events stored on this node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct EventStatistics {
    pub events: u64,
    /// Size of the events in bytes.
    pub bytes: u64,
    /// Size of the database in bytes.
    pub file_bytes: u64,
    /// Retention limit of the size in bytes.
    pub max_bytes: u64,
    /// Retention limit of the age in milliseconds.
    pub max_age_ms: u64,
    /// Statistics for each node with stored events.
    pub origins: Vec<EventOrigin>,
    /// Replication lag of other members for this node's events.
    pub lags: Vec<EventLag>,
}

impl EventQuery {
    /// Default number of events in a page.
    pub const DEFAULT_LIMIT: u32 = 100;
    /// Maximum number of events in a page.
    pub const MAX_LIMIT: u32 = covey_database::StoreEventQuery::MAX_LIMIT;
}

impl FollowEvents {
    /// Longest wait.
    pub const MAX_WAIT: Duration = Duration::from_secs(30);
    /// Position before the oldest stored event.
    pub const OLDEST: &str = "oldest";
    /// Position after the newest event.
    pub const NEWEST: &str = "newest";
}

pub(super) async fn append(caller: &Caller, request: AppendEvents) -> ApiResult<EventsAppended> {
    let source = caller.name();
    let mut reports = Vec::with_capacity(request.events.len());
    for event in request.events {
        reports.push(AppEvent {
            kind: event.kind,
            body: event.body.into(),
            correlation: event.correlation,
            parent: event.parent,
            // Placeholders: the node sets the real class and batch when it stores the event.
            class: EventClass::Local,
            batch: None,
            source: source.clone(),
        });
    }

    let outcome = caller
        .command(Command::Report { reports, class: request.class })
        .await?;
    let CommandOutcome::Reported(receipt) = outcome else {
        return Err(unexpected(&outcome));
    };

    Ok(EventsAppended {
        first: EventId { origin: receipt.origin, seq: receipt.first },
        count: receipt.count,
        copies: receipt.copies,
    })
}

pub(super) async fn query(control: &Control, query: EventQuery) -> ApiResult<EventPage> {
    check_limit(query.limit)?;
    for kind in query.kinds.as_deref().unwrap_or_default() {
        check_kind(kind)?;
    }

    let page = control.node.query_events(&query.into_store_query()?).await?;
    let events = page.events.into_iter().map(EventView::from).collect();
    Ok(EventPage { events, next: page.next.map(|next| next.to_string()) })
}

pub(super) async fn get(control: &Control, request: GetEvent) -> ApiResult<Option<EventView>> {
    let EventId { origin, seq } = request.event;
    let limit = 1;
    let records = control.caller.store.load_events(origin, seq, limit).await?;
    Ok(records.into_iter().next().map(EventView::from))
}

pub(super) async fn trace(control: &Control, request: TraceEvents) -> ApiResult<EventTrace> {
    let correlation_query = EventQuery {
        correlation: Some(request.correlation),
        order: Some(EventOrder::Oldest),
        limit: Some(EventQuery::MAX_LIMIT),
        ..EventQuery::default()
    };
    let page = query(control, correlation_query).await?;

    Ok(EventTrace { events: causal(page.events, id_and_parent), more: page.next.is_some() })
}

pub(super) async fn check(control: &Control, _: CheckEvents) -> ApiResult<EventCheck> {
    Ok(control.caller.store.check_events().await?)
}

fn check_limit(limit: Option<u32>) -> ApiResult<()> {
    if let Some(limit) = limit {
        up_to("limit", limit, EventQuery::MAX_LIMIT)?;
    }
    Ok(())
}

/// Checks one entry of a `kinds` filter. An entry with a dot selects application events by their
/// type. Any other entry must name one of Covey's own event kinds, which the error then lists.
fn check_kind(kind: &str) -> ApiResult<()> {
    if kind.contains('.') {
        return check_type_prefix(kind);
    }

    // We keep no list of the kinds. Instead we let serde parse a stub event of this kind, because
    // its "unknown variant" error lists all valid kinds.
    match serde_json::from_value::<EventKind>(serde_json::json!({ "kind": kind })) {
        Err(error) if error.to_string().starts_with("unknown variant") => {
            Err(ErrorCode::BadArguments { reason: error.to_string() }.into())
        }
        // The kind is known. Any other error only means that the stub lacks the kind's fields.
        _ => Ok(()),
    }
}

/// Checks the type of an application event, or a prefix of such types.
fn check_type_prefix(prefix: &str) -> ApiResult<()> {
    // Complete a prefix such as `shop.` with a dummy word, so that it validates as a type.
    let mut full_type = prefix.to_owned();
    if full_type.ends_with('.') {
        full_type.push('x');
    }

    EventType::new(&full_type)
        .map_err(|error| ErrorCode::BadArguments { reason: error.to_string() })?;
    Ok(())
}

/// Returns the id of an event, and the id of its parent.
fn id_and_parent(event: &EventView) -> (EventId, Option<EventId>) {
    (event.id(), event.report().and_then(|report| report.parent))
}

/// Reorders `items` so that each parent comes before its children. Sorting by timestamp is not
/// enough: if the parent was recorded on a node whose clock runs ahead, it looks newer than its
/// child.
///
/// `id_and_parent` returns the id of an item and the id of its parent.
pub(super) fn causal<T, I: Copy + Ord>(
    items: Vec<T>,
    id_and_parent: impl Fn(&T) -> (I, Option<I>),
) -> Vec<T> {
    let mut unplaced_ids: BTreeSet<I> =
        items.iter().map(&id_and_parent).map(|(id, _)| id).collect();
    let mut children_by_parent: BTreeMap<I, Vec<T>> = BTreeMap::new();
    let mut ordered = Vec::with_capacity(items.len());

    for item in items {
        // An item waits if its parent is in the list but has not been placed yet.
        let (_, parent) = id_and_parent(&item);
        if let Some(parent) = parent
            && unplaced_ids.contains(&parent)
        {
            children_by_parent.entry(parent).or_default().push(item);
            continue;
        }

        // Place the item, followed by all descendants that were waiting for it.
        let mut ready = vec![item];
        while let Some(next) = ready.pop() {
            let (id, _) = id_and_parent(&next);
            unplaced_ids.remove(&id);
            ordered.push(next);

            if let Some(children) = children_by_parent.remove(&id) {
                // Reversed, because `ready` is a stack and the children must keep their order.
                ready.extend(children.into_iter().rev());
            }
        }
    }

    ordered
}

#[cfg(test)]
mod tests {
    use covey_types::hlc::Stamp;

    use super::*;

    #[test]
    fn child_whose_clock_was_behind_comes_after_its_parent() {
        let events = vec![event(3, Some(5)), event(4, Some(3)), event(5, None), event(6, None)];
        let order = causal(events, id_and_parent);

        assert_eq!(order.iter().map(|event| event.seq).collect::<Vec<_>>(), [5, 3, 4, 6]);
    }

    #[test]
    fn view_is_the_record_with_a_sentence_beside_its_fields() {
        let view = event(3, None);

        let json = serde_json::to_value(&view).unwrap();

        assert_eq!(json["seq"], 3);
        assert_eq!(json["sentence"], serde_json::json!(["shop.order"]));
        assert_eq!(serde_json::from_value::<EventView>(json).unwrap(), view);
    }

    #[test]
    fn missing_parent_delays_no_event() {
        let order = causal(vec![event(3, Some(1)), event(4, None)], id_and_parent);

        assert_eq!(order.iter().map(|event| event.seq).collect::<Vec<_>>(), [3, 4]);
    }

    fn event(seq: u64, parent: Option<u64>) -> EventView {
        let origin = NodeId([1; 32]);
        let report = AppEvent {
            kind: EventType::new("shop.order").unwrap(),
            body: Map::new().into(),
            correlation: None,
            parent: parent.map(|seq| EventId { origin, seq }),
            class: EventClass::Local,
            batch: None,
            source: None,
        };
        let stamp = Stamp { wall: Wall(seq), counter: 0, node: origin };
        let kind = EventKind::Reported(report);
        Arc::new(EventRecord { origin, seq, stamp, actor: None, payload: kind }).into()
    }
}
