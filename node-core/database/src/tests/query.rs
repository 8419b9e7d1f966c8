//! Queries of stored events, and their order.

use std::sync::Arc;

use covey_node_logic::outbox::{Expiry, StoreRecord};
use covey_types::{
    Wall,
    event::{AppEvent, EventBody, EventClass, EventId, EventKind, EventRecord, EventType, Repeats},
};

use super::{
    A, B, Folder, event, name, open, plan, stamp, started, wait_until_closed, with_history,
};
use crate::{EventOrder, Store, StoreEvent, StoreEventQuery};

/// Covers both insert statements: the short one for events with a common actor and no optional
/// columns, and the general one.
#[tokio::test]
async fn events_of_any_shape_round_trip() {
    let folder = Folder::new();
    let (mut store, _) = open(&folder.database()).await;
    let kind = |seq: u64| {
        let EventKind::Reported(app_event) = report("shop.order") else {
            panic!("it was reported")
        };
        let correlation = (seq == 150).then(|| "o-7".to_owned());
        EventKind::Reported(AppEvent { correlation, ..app_event })
    };
    let make_event = |seq: u64| {
        let stamp = stamp(A, seq);
        let actor = (seq > 100).then_some(B);
        Arc::new(EventRecord { origin: A, seq, stamp, actor, payload: kind(seq) })
    };
    let events: Vec<Arc<EventRecord>> = (1..=300).map(make_event).collect();

    store
        .append(1, events.iter().cloned().map(StoreRecord::Event).collect())
        .await;
    store.notifications(1).await;

    assert_eq!(store.store.load_events(A, 1, 300).await.unwrap(), events);
}

#[tokio::test]
async fn events_of_an_origin_load_in_order_up_to_a_gap() {
    let folder = Folder::new();
    let (mut store, _) = open(&folder.database()).await;
    let sequence = [3, 1, 2, 5].map(|seq| event(A, seq, seq, started()));
    store.append(1, sequence.to_vec()).await;
    store.append(2, vec![event(B, 1, 1, started())]).await;
    store.notifications(2).await;

    let seqs = |events: Vec<Arc<EventRecord>>| events.iter().map(|e| e.seq).collect::<Vec<_>>();
    assert_eq!(seqs(store.store.load_events(A, 1, 10).await.unwrap()), [1, 2, 3]);
    assert_eq!(seqs(store.store.load_events(A, 2, 1).await.unwrap()), [2]);
    assert!(store.store.load_events(A, 4, 10).await.unwrap().is_empty());
}

#[tokio::test]
async fn query_filters_combine() {
    let folder = Folder::new();
    let store = with_history(&folder).await;
    let query_times = async |query: StoreEventQuery| {
        let query = StoreEventQuery { limit: 100, ..query };
        let page = store.store.query_events(&query).await.unwrap();
        page.events.iter().map(|event| event.stamp.wall.0).collect::<Vec<_>>()
    };
    let kinds = |kinds: &[&str]| kinds.iter().map(|kind| (*kind).to_owned()).collect();

    assert_eq!(query_times(StoreEventQuery::default()).await, [50, 40, 30, 20, 10]);
    let query = StoreEventQuery { kinds: kinds(&["agent_started"]), ..StoreEventQuery::default() };
    assert_eq!(query_times(query).await, [30, 20]);
    let query = StoreEventQuery {
        kinds: kinds(&["agent_exited", "node_started"]),
        ..StoreEventQuery::default()
    };
    assert_eq!(query_times(query).await, [50, 40, 10]);
    let query = StoreEventQuery { origin: Some(B), ..StoreEventQuery::default() };
    assert_eq!(query_times(query).await, [50, 30]);
    let query = StoreEventQuery { agent: Some(name("greeter")), ..StoreEventQuery::default() };
    assert_eq!(query_times(query.clone()).await, [40, 20]);
    let query = StoreEventQuery { kinds: kinds(&["agent_exited"]), ..query };
    assert_eq!(query_times(query).await, [40]);
    let query =
        StoreEventQuery { text: Some("NO SUCH file".to_owned()), ..StoreEventQuery::default() };
    assert_eq!(query_times(query).await, [40]);
    let query = StoreEventQuery { text: Some("100%".to_owned()), ..StoreEventQuery::default() };
    assert!(query_times(query).await.is_empty());
    let since = Some(Wall(20));
    let until = Some(Wall(40));
    assert_eq!(
        query_times(StoreEventQuery { since, until, ..StoreEventQuery::default() }).await,
        [30, 20]
    );
}

#[tokio::test]
async fn event_of_several_agents_is_found_by_each() {
    let folder = Folder::new();
    let mut store = with_history(&folder).await;
    let names = vec![name("greeter"), name("greeter.2")];
    let started = EventKind::AgentStarted { name: name("greeter.2") };
    let event_of_both = started.repeated(&Repeats { times: 2, since: Wall(55), names });
    store.append(2, vec![event(B, 3, 60, event_of_both)]).await;
    store.notifications(1).await;
    let query_times = async |agent: &str| {
        let query =
            StoreEventQuery { agent: Some(name(agent)), limit: 9, ..StoreEventQuery::default() };
        let page = store.store.query_events(&query).await.unwrap();
        page.events.iter().map(|event| event.stamp.wall.0).collect::<Vec<_>>()
    };

    assert_eq!(query_times("greeter").await, [60, 40, 20]);
    assert_eq!(query_times("greeter.2").await, [60]);
    assert_eq!(query_times("other").await, [30]);
    assert_eq!(store.store.check_events().await.unwrap().faults, [""; 0]);
}

#[tokio::test]
async fn pages_follow_each_other_while_events_arrive() {
    let folder = Folder::new();
    let mut store = with_history(&folder).await;
    // With a filter on kinds, each kind is read by a subquery of its own.
    let kinds = ["agent_exited", "agent_started", "node_started"]
        .map(str::to_owned)
        .into();
    let mut query = StoreEventQuery { kinds, limit: 2, ..StoreEventQuery::default() };
    let mut times = Vec::new();

    loop {
        let page = store.store.query_events(&query).await.unwrap();
        times.extend(page.events.iter().map(|event| event.stamp.wall.0));
        store
            .append(9, vec![event(A, 90 + times.len() as u64, 999, started())])
            .await;
        store.notifications(1).await;
        let Some(next) = page.next else { break };
        assert_eq!(next.to_string().parse(), Ok(next));
        query.before = Some(next);
    }

    assert_eq!(times, [50, 40, 30, 20, 10]);
}

#[tokio::test]
async fn events_before_and_after_a_position_are_found_in_either_order() {
    let folder = Folder::new();
    let store = with_history(&folder).await;
    let newest = StoreEventQuery { limit: 3, ..StoreEventQuery::default() };
    let cursor = store.store.query_events(&newest).await.unwrap().next;

    for (order, before, after) in
        [(EventOrder::Newest, [20, 10], [50, 40]), (EventOrder::Oldest, [10, 20], [40, 50])]
    {
        for (query, expected) in [
            (StoreEventQuery { before: cursor, ..StoreEventQuery::default() }, before),
            (StoreEventQuery { after: cursor, ..StoreEventQuery::default() }, after),
        ] {
            let page = store
                .store
                .query_events(&StoreEventQuery { order, limit: 9, ..query })
                .await;
            let walls: Vec<_> =
                page.unwrap().events.iter().map(|event| event.stamp.wall.0).collect();
            assert_eq!(walls, expected, "{order:?}");
        }
    }
}

#[tokio::test]
async fn newest_of_a_kind_are_read_along_an_index() {
    let folder = Folder::new();
    let (store, _) = open(&folder.database()).await;
    store.close().await;
    wait_until_closed(&folder.database()).await;

    for order in ["DESC", "ASC"] {
        let sql = format!(
            "SELECT e.fact FROM event e JOIN node n ON n.id = e.origin WHERE e.kind = 1 \
             ORDER BY e.wall {order}, e.counter {order}, n.node {order}, e.seq {order} LIMIT 100"
        );
        let plan = plan(&folder.database(), &sql).await;

        assert!(plan.contains("event_by_kind"), "{plan}");
        assert!(plan.contains("LAST 2 TERMS OF ORDER BY"), "{plan}");
    }
}

#[tokio::test]
async fn type_prefix_finds_all_subtypes() {
    let folder = Folder::new();
    let (mut store, _) = open(&folder.database()).await;
    let types = ["shop.order", "shop.order.paid", "shop.orders", "shop.order-2", "shipping.done"];
    let events = (1..).zip(types).map(|(seq, kind)| event(A, seq, seq, report(kind)));
    store
        .append(1, events.chain([event(A, 6, 6, started())]).collect())
        .await;
    store.notifications(1).await;
    let query_seqs = async |kind: &str| {
        let kinds = [kind.to_owned()].into();
        seqs(&store.store, StoreEventQuery { kinds, limit: 10, ..StoreEventQuery::default() }).await
    };

    assert_eq!(query_seqs("shop.order").await, [2, 1]);
    assert_eq!(query_seqs("shop.").await, [4, 3, 2, 1]);
    assert_eq!(query_seqs("shop.order.paid").await, [2]);
    assert_eq!(query_seqs("reported").await, [5, 4, 3, 2, 1]);
    assert_eq!(query_seqs("node_started").await, [6]);
    assert!(query_seqs("shop.nothing").await.is_empty());
}

#[tokio::test]
async fn queries_by_correlation_and_parent_find_their_events() {
    let folder = Folder::new();
    let (mut store, _) = open(&folder.database()).await;
    let correlated_event = |correlation: &str, parent| {
        let EventKind::Reported(report) = report("shop.order") else {
            panic!("not reported")
        };
        EventKind::Reported(AppEvent {
            correlation: Some(correlation.to_owned()),
            parent,
            ..report
        })
    };
    let first = Some(EventId { origin: A, seq: 1 });
    let events = vec![
        event(A, 1, 1, correlated_event("one", None)),
        event(B, 1, 2, correlated_event("one", first)),
        event(A, 2, 3, correlated_event("two", first)),
    ];
    store.append(1, events).await;
    store.notifications(1).await;

    let query =
        StoreEventQuery { correlation: Some("one".into()), limit: 9, ..StoreEventQuery::default() };
    let page = store.store.query_events(&query).await.unwrap();
    assert_eq!(page.events.iter().map(|event| event.origin).collect::<Vec<_>>(), [B, A]);
    let query = StoreEventQuery { parent: first, limit: 9, ..StoreEventQuery::default() };
    assert_eq!(seqs(&store.store, query).await, [2, 1]);
}

#[tokio::test]
async fn paging_in_either_order_returns_events_with_equal_stamps_once() {
    let folder = Folder::new();
    let (mut store, _) = open(&folder.database()).await;
    // All events of both nodes have the same time and counter.
    let events = (1..=5).flat_map(|seq| [event(A, seq, 7, started()), event(B, seq, 7, started())]);
    store.append(1, events.collect()).await;
    store.notifications(1).await;

    for order in [EventOrder::Newest, EventOrder::Oldest] {
        let mut query = StoreEventQuery { order, limit: 3, ..StoreEventQuery::default() };
        let mut event_ids = Vec::new();
        loop {
            let page = store.store.query_events(&query).await.unwrap();
            event_ids.extend(page.events.iter().map(|event| (event.origin, event.seq)));
            let Some(next) = page.next else { break };
            match order {
                EventOrder::Newest => query.before = Some(next),
                EventOrder::Oldest => query.after = Some(next),
            }
        }
        let mut expected: Vec<_> = [A, B]
            .into_iter()
            .flat_map(|node| (1..=5).map(move |seq| (node, seq)))
            .collect();
        if order == EventOrder::Newest {
            expected.reverse();
        }
        assert_eq!(event_ids, expected, "{order:?}");
    }
}

async fn seqs(store: &Store, query: StoreEventQuery) -> Vec<u64> {
    let page = store.query_events(&query).await.unwrap();
    page.events.iter().map(|event| event.seq).collect()
}

pub(super) fn report(kind: &str) -> EventKind {
    EventKind::Reported(AppEvent {
        kind: EventType::new(kind).unwrap(),
        body: EventBody::default(),
        correlation: None,
        parent: None,
        class: EventClass::Local,
        batch: None,
        source: None,
    })
}

/// An `EventsLost` event records the range that a node lost with its disk. That range does not
/// count as a gap.
#[tokio::test]
async fn events_continue_after_a_lost_range() {
    let folder = Folder::new();
    let (mut store, _) = open(&folder.database()).await;
    let loss_event = event(B, 33, 33, EventKind::EventsLost { from: 3, to: 32 });
    let records = vec![event(B, 1, 1, started()), event(B, 2, 2, started()), loss_event];
    store.append(1, records).await;
    store.append(2, vec![event(B, 34, 34, started())]).await;
    store.notifications(2).await;

    for (from, expected_seqs) in [(1, vec![1, 2, 33, 34]), (3, vec![33, 34]), (20, vec![33, 34])] {
        let events = store.store.load_events(B, from, 10).await.unwrap();
        assert_eq!(events.iter().map(|event| event.seq).collect::<Vec<_>>(), expected_seqs);
    }
    let check = store.store.check_events().await.unwrap();
    assert_eq!((check.events, check.faults), (4, Vec::new()));
    let own = (A, 0);
    store
        .store
        .drop_events(Expiry { own, before: Wall(3), bytes: u64::MAX })
        .await;
    let dropped = StoreEvent::Dropped { firsts: vec![(B, 33)], more: true };
    assert_eq!(store.notifications(1).await, [dropped]);
}
