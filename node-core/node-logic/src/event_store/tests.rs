//! Event store of one node, and its messages to peers.

mod aggregator;
mod change_events;
mod recovery;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use covey_types::{
    event::{
        AppEvent, BatchPosition, EventBody, EventClass, EventId, EventKind, EventRecord, EventType,
        ReportError,
    },
    hlc::{Clock, Stamp},
    ids::{NodeId, Ticket},
    time::{Instant, Now, Wall},
};

use super::{EventStore, Retention, StoreContext};
use crate::{
    message::{EventBatch, EventSync, Message, Publication, SeqRange, SyncMessage},
    outbox::{CommandError, CommandOutcome, Effect, Expiry, Outbox, Receipt, StoreRecord},
};

const ME: NodeId = NodeId([1; 32]);
const OTHER: NodeId = NodeId([2; 32]);
const THIRD: NodeId = NodeId([3; 32]);
const REPORT_TICKET: Ticket = Ticket(900);

#[test]
fn local_events_are_acknowledged_without_another_node() {
    let mut store = Store::new();

    let receipt = store.report(vec![report(), report()], EventClass::Local);

    assert_eq!(receipt, Ok(Some(Receipt { origin: ME, first: 1, count: 2, copies: 1 })));
}

#[test]
fn replicated_events_wait_until_another_disk_has_them() {
    let mut store = Store::new();
    assert_eq!(store.report(vec![report(), report()], EventClass::Replicated), Ok(None));
    store.sync();
    assert_eq!(store.finish_step(StoreContext::PeerUp), []);

    store.receive_ack(OTHER, 1);
    assert_eq!(store.finish_step(StoreContext::PeerUp), []);
    store.receive_ack(OTHER, 2);

    let receipt = Receipt { origin: ME, first: 1, count: 2, copies: 2 };
    assert_eq!(store.finish_step(StoreContext::PeerUp), [Ok(CommandOutcome::Reported(receipt))]);
}

#[test]
fn replicated_events_on_a_lone_node_report_one_replica() {
    for context in [StoreContext::Single, StoreContext::PeersDown] {
        let mut store = Store::new();
        assert_eq!(store.report(vec![report()], EventClass::Replicated), Ok(None));
        assert_eq!(store.finish_step(context), []);

        store.sync();

        let receipt = Receipt { origin: ME, first: 1, count: 1, copies: 1 };
        assert_eq!(store.finish_step(context), [Ok(CommandOutcome::Reported(receipt))]);
    }
}

#[test]
fn replication_timeout_is_reported() {
    let mut store = Store::new();
    store.report(vec![report()], EventClass::Replicated).unwrap();
    store.sync();

    store.advance(Duration::from_millis(4_999));
    assert_eq!(store.finish_step(StoreContext::PeerUp), []);
    store.advance(Duration::from_millis(1));

    let error = Err(CommandError::Unconfirmed { first: 1, count: 1 });
    assert_eq!(store.finish_step(StoreContext::PeerUp), [error]);
}

#[test]
fn disk_failure_answers_requests_that_wait_for_a_replica() {
    let mut store = Store::new();
    store.report(vec![report()], EventClass::Replicated).unwrap();

    store.events.on_append_failed("full", &mut store.out);

    let error = Err(CommandError::ReadOnly { reason: "full".to_owned() });
    assert_eq!(store.finish_step(StoreContext::PeerUp), [error]);
}

#[test]
fn unknown_parent_is_refused() {
    let mut store = Store::new();
    store.report(vec![report()], EventClass::Local).unwrap();
    let child = |origin, seq| vec![AppEvent { parent: Some(EventId { origin, seq }), ..report() }];

    assert!(store.report(child(ME, 1), EventClass::Local).is_ok());
    for (origin, seq) in [(ME, 0), (ME, 3), (OTHER, 1)] {
        let parent = EventId { origin, seq };
        let result = store.report(child(origin, seq), EventClass::Local);
        assert_eq!(result, Err(ReportError::UnknownParent { parent }));
    }
    assert_eq!(store.events.ranges()[&ME], SeqRange::up_to(2));
}

#[test]
fn origin_is_acknowledged_only_after_the_write() {
    let mut store = Store::new();

    store.receive(vec![event(OTHER, 1, None)]);
    assert_eq!(store.finish_step(StoreContext::PeerUp), []);
    assert!(store.take_messages().is_empty());
    store.sync();
    store.finish_step(StoreContext::PeerUp);

    assert_eq!(store.take_messages(), [(OTHER, Message::Events(EventSync::Ack(1)))]);
}

#[test]
fn acknowledgements_to_the_origin_are_batched() {
    let mut store = Store::new();
    store.receive(vec![event(OTHER, 1, None)]);
    store.sync();
    store.finish_step(StoreContext::PeerUp);
    store.take_messages();

    for seq in 2..10 {
        store.receive(vec![event(OTHER, seq, None)]);
        store.sync();
        store.finish_step(StoreContext::PeerUp);
    }
    assert!(store.take_messages().is_empty());
    store.advance(Duration::from_millis(10));
    store.finish_step(StoreContext::PeerUp);

    assert_eq!(store.take_messages(), [(OTHER, Message::Events(EventSync::Ack(9)))]);
}

#[test]
fn returning_origin_is_acknowledged_again() {
    let mut store = Store::new();
    store.receive(vec![event(OTHER, 1, None)]);
    store.sync();
    store.finish_step(StoreContext::PeerUp);
    store.take_messages();

    store.events.on_connected(OTHER);
    store.finish_step(StoreContext::PeerUp);

    assert_eq!(store.take_messages(), [(OTHER, Message::Events(EventSync::Ack(1)))]);
}

#[test]
fn partial_batch_is_not_accepted() {
    let mut store = Store::new();
    let batch_event = |index| event(OTHER, 2 + u64::from(index), batch_position(index, 3));
    let batch: Vec<_> = (0..3).map(batch_event).collect();
    let events = [vec![event(OTHER, 1, None)], batch.clone()].concat();

    store.receive(events[..3].to_vec());
    assert_eq!(store.events.ranges()[&OTHER], SeqRange::up_to(1));
    store.receive(batch);

    assert_eq!(store.events.ranges()[&OTHER], SeqRange::up_to(4));
}

#[test]
fn batch_of_any_size_is_pushed_in_one_message() {
    let mut store = Store::new();
    let large_event = |_| {
        let body = serde_json::json!({ "text": "x".repeat(10_000) });
        AppEvent { body: body.as_object().cloned().unwrap().into(), ..report() }
    };
    store
        .report((0..50).map(large_event).collect(), EventClass::Local)
        .unwrap();
    let stored_events = store.sync();

    store.events.on_event_request(OTHER, ME, 1, &mut store.out);

    let range = SeqRange::up_to(50);
    let batch = EventBatch { origin: ME, held: range, events: stored_events };
    assert_eq!(store.take_messages(), [(OTHER, Message::Repair(SyncMessage::Events(batch)))]);
}

/// The cache holds the events of other nodes in between the requested ones.
#[test]
fn peer_thousands_of_events_behind_is_served_from_memory() {
    let mut store = Store::new();
    store.receive_ack(OTHER, 0);
    for number in 1..=5 {
        store.report(vec![report(); 1_000], EventClass::Local).unwrap();
        store.receive(vec![event(THIRD, number, None)]);
    }
    store.sync();

    store.events.on_event_request(OTHER, ME, 1_001, &mut store.out);

    let [(OTHER, Message::Repair(SyncMessage::Events(batch)))] = &*store.take_messages() else {
        panic!("nothing is sent")
    };
    assert_eq!(batch.events.first().map(|event| event.seq), Some(1_001));
    assert!(batch.events.iter().all(|event| event.origin == ME));
}

#[test]
fn events_beyond_the_cache_are_read_from_disk() {
    let mut store = Store::new();
    store.report(vec![report(); 9], EventClass::Local).unwrap();
    let stored_events = store.sync();
    for _ in 0..EventStore::RECENT_CAPACITY / 1_000 {
        store.report(vec![report(); 1_000], EventClass::Local).unwrap();
    }
    store.sync();

    store.events.on_event_request(OTHER, ME, 1, &mut store.out);

    let Some(Effect::LoadEvents { ticket, from: 1, .. }) = store.out.poll_effect() else {
        panic!("nothing is read")
    };
    store.events.on_loaded(ticket, stored_events.clone(), &mut store.out);
    let range = SeqRange::up_to(2_009);
    let batch = EventBatch { origin: ME, held: range, events: stored_events };
    assert_eq!(store.take_messages(), [(OTHER, Message::Repair(SyncMessage::Events(batch)))]);
}

/// E2: otherwise a number that peers have seen would be reused after a crash.
#[test]
fn unsynced_events_are_sent_to_no_peer() {
    let mut store = Store::new();
    store.report(vec![report()], EventClass::Local).unwrap();
    store.sync();
    store.report(vec![report(); 2], EventClass::Local).unwrap();

    store.events.on_event_request(OTHER, ME, 1, &mut store.out);
    store.events.on_event_request(THIRD, ME, 2, &mut store.out);

    let Some(Effect::Send { message: Message::Repair(SyncMessage::Events(batch)), .. }) =
        store.out.poll_effect()
    else {
        panic!("nothing is sent")
    };
    assert_eq!(batch.events.len(), 1);
    let effect = store.out.poll_effect();
    assert!(matches!(effect, Some(Effect::LoadEvents { from: 2, .. })), "{effect:?}");
}

#[test]
fn burst_is_announced_instead_of_pushed() {
    let mut store = Store::new();
    for _ in 0..10 {
        store.report(vec![report(); 100], EventClass::Local).unwrap();
    }
    store.sync();

    store.advance(Duration::from_millis(20));
    store.events.on_timeout(store.now, &mut store.out);

    let publications = store.take_publications();
    assert!(matches!(publications[..], [Publication::EventNews(1_000)]), "{publications:?}");
}

#[test]
fn announcement_of_missing_events_triggers_a_fetch() {
    let mut store = Store::new();

    store.events.on_head(store.now, OTHER, 7, &mut store.out);

    let request = SyncMessage::WantEvents { origin: OTHER, from: 1 };
    assert_eq!(store.take_messages(), [(OTHER, Message::Repair(request))]);
}

#[test]
fn peer_with_more_events_is_asked_again_at_once() {
    let mut store = Store::new();
    let range = SeqRange::up_to(5);
    let batch = EventBatch { origin: OTHER, held: range, events: vec![event(OTHER, 1, None)] };

    store.events.on_chunk(store.now, THIRD, batch, &mut store.out);

    let request = SyncMessage::WantEvents { origin: OTHER, from: 2 };
    assert_eq!(store.take_messages(), [(THIRD, Message::Repair(request))]);
}

#[test]
fn request_for_deleted_events_returns_the_remaining_ones() {
    let mut store = Store::new();
    store.report(vec![report(); 9], EventClass::Local).unwrap();
    store.sync();
    store.events.on_dropped(store.now, &[(ME, 5)], false);

    store.events.on_event_request(OTHER, ME, 2, &mut store.out);

    let range = SeqRange { first: 5, last: 9 };
    let batch = EventBatch { origin: ME, held: range, events: Vec::new() };
    assert_eq!(store.take_messages(), [(OTHER, Message::Repair(SyncMessage::Events(batch)))]);
}

#[test]
fn gap_is_skipped_when_no_peer_fills_it() {
    let mut store = Store::new();
    store.receive(vec![event(OTHER, 1, None)]);
    let empty_batch =
        EventBatch { origin: OTHER, held: SeqRange { first: 5, last: 9 }, events: Vec::new() };

    store
        .events
        .on_chunk(store.now, OTHER, empty_batch.clone(), &mut store.out);
    assert_eq!(store.events.ranges()[&OTHER], SeqRange::up_to(1));
    store.advance(Duration::from_secs(3));
    store.out.take_records();
    store.events.on_chunk(store.now, OTHER, empty_batch, &mut store.out);

    assert_eq!(store.events.ranges()[&OTHER], SeqRange { first: 5, last: 4 });
    assert_eq!(store.out.take_records(), [StoreRecord::EventsFrom { origin: OTHER, first: 5 }]);
    let request = SyncMessage::WantEvents { origin: OTHER, from: 5 };
    assert_eq!(store.take_messages(), [(OTHER, Message::Repair(request))]);
}

#[test]
fn gap_that_a_peer_fills_is_not_skipped() {
    let mut store = Store::new();
    let empty_batch =
        EventBatch { origin: OTHER, held: SeqRange { first: 2, last: 2 }, events: Vec::new() };
    store
        .events
        .on_chunk(store.now, THIRD, empty_batch.clone(), &mut store.out);
    store.advance(Duration::from_secs(2));

    store.receive(vec![event(OTHER, 1, None)]);
    store.advance(Duration::from_secs(2));
    store.events.on_chunk(store.now, THIRD, empty_batch, &mut store.out);

    assert_eq!(store.events.ranges()[&OTHER], SeqRange::up_to(1));
}

#[test]
fn retention_deletes_own_events_only_if_replicated() {
    for (context, own_limit) in
        [(StoreContext::PeersDown, 3), (StoreContext::PeerUp, 3), (StoreContext::Single, 5)]
    {
        let mut store = Store::new();
        store.report(vec![report(); 5], EventClass::Local).unwrap();
        store.sync();
        store.receive_ack(OTHER, 3);

        store.advance(Duration::from_secs(60));
        store.finish_step(context);

        let expiry = store.take_expiry().unwrap();
        assert_eq!(expiry.own, (ME, own_limit), "{context:?}");
        assert_eq!(expiry.bytes, Retention::default().bytes);
    }
}

#[test]
fn changed_retention_applies_at_once() {
    let mut store = Store::new();
    let age = Duration::from_secs(5);
    let bytes = 1_000;

    store.events.on_retention(store.now, Retention { age, bytes });
    store.finish_step(StoreContext::Single);

    let before = Wall(store.now.wall.0 - 5_000);
    assert_eq!(store.take_expiry(), Some(Expiry { before, bytes, own: (ME, 0) }));
    store.finish_step(StoreContext::Single);
    assert_eq!(store.take_expiry(), None, "an expiry is already in progress");
}

#[test]
fn revoked_member_counts_as_no_replica() {
    let mut store = Store::new();
    store.report(vec![report()], EventClass::Local).unwrap();
    store.sync();
    store.receive_ack(OTHER, 1);

    store.events.on_members(|node| node == ME);

    assert_eq!(store.events.lags([ME, OTHER].into_iter())[0].events, 1);
}

struct Store {
    events: EventStore,
    out: Outbox,
    now: Now,
    effects: Vec<Effect>,
    tickets: u64,
}

impl Store {
    fn new() -> Self {
        let now = Now { at: Instant(1_000_000), wall: Wall(1_700_000_000_000) };
        let ranges = BTreeMap::new();
        let events = Vec::new();
        Self {
            events: EventStore::new(now, ME, ranges, events, Retention::default()),
            out: Outbox::new(Clock::new(ME, Wall(0)), [1; 32]),
            now,
            effects: Vec::new(),
            tickets: 0,
        }
    }

    fn report(
        &mut self,
        reports: Vec<AppEvent>,
        class: EventClass,
    ) -> Result<Option<Receipt>, ReportError> {
        self.events
            .report(self.now, REPORT_TICKET, ME, reports, class, &mut self.out)
    }

    fn receive(&mut self, events: Vec<Arc<EventRecord>>) {
        let origin = events[0].origin;
        self.events.on_events(self.now, origin, events, &mut self.out);
    }

    fn receive_ack(&mut self, from: NodeId, last: u64) {
        self.events
            .on_event_sync(self.now, from, &EventSync::Ack(last), &mut self.out);
    }

    /// Completes the pending writes, and returns the events among them.
    fn sync(&mut self) -> Vec<Arc<EventRecord>> {
        self.tickets += 1;
        let ticket = Ticket(self.tickets);
        self.events.on_append(ticket);
        self.events.on_appended(self.now, ticket);
        let event = |record| {
            if let StoreRecord::Event(event) = record {
                Some(event)
            } else {
                None
            }
        };
        self.out.take_records().into_iter().filter_map(event).collect()
    }

    fn advance(&mut self, span: Duration) {
        self.now.at = self.now.at + span;
    }

    /// Ends a step, and returns its responses.
    fn finish_step(&mut self, context: StoreContext) -> Vec<Result<CommandOutcome, CommandError>> {
        self.events.finish_step(self.now, || context, &mut self.out);
        self.collect_effects();
        let is_reply = |effect: &mut Effect| matches!(effect, Effect::Reply { .. });
        let replies: Vec<_> = self.effects.extract_if(.., is_reply).collect();
        let to_result = |effect| {
            let Effect::Reply { ticket, result } = effect else {
                return None;
            };
            assert_eq!(ticket, REPORT_TICKET);
            Some(result)
        };
        replies.into_iter().filter_map(to_result).collect()
    }

    fn collect_effects(&mut self) {
        while let Some(effect) = self.out.poll_effect() {
            self.effects.push(effect);
        }
    }

    fn take_messages(&mut self) -> Vec<(NodeId, Message)> {
        self.collect_effects();
        let to_message = |effect| {
            if let Effect::Send { to, message } = effect {
                Some((to, message))
            } else {
                None
            }
        };
        std::mem::take(&mut self.effects)
            .into_iter()
            .filter_map(to_message)
            .collect()
    }

    fn take_publications(&mut self) -> Vec<Publication> {
        self.collect_effects();
        let publication = |effect| {
            if let Effect::Publish(publication) = effect {
                Some(publication)
            } else {
                None
            }
        };
        std::mem::take(&mut self.effects)
            .into_iter()
            .filter_map(publication)
            .collect()
    }

    fn take_expiry(&mut self) -> Option<Expiry> {
        self.collect_effects();
        let to_expiry = |effect| {
            if let Effect::DropEvents(expiry) = effect {
                Some(expiry)
            } else {
                None
            }
        };
        std::mem::take(&mut self.effects).into_iter().find_map(to_expiry)
    }
}

fn report() -> AppEvent {
    let kind = EventType::new("shop.order").unwrap();
    let body = EventBody::default();
    let class = EventClass::Local;
    AppEvent { kind, body, correlation: None, parent: None, class, batch: None, source: None }
}

fn batch_position(index: u32, size: u32) -> Option<BatchPosition> {
    Some(BatchPosition { index, size })
}

fn event(origin: NodeId, seq: u64, batch: Option<BatchPosition>) -> Arc<EventRecord> {
    let stamp = Stamp { wall: Wall(seq), counter: 0, node: origin };
    let kind = EventKind::Reported(AppEvent { batch, ..report() });
    Arc::new(EventRecord { origin, seq, stamp, actor: None, payload: kind })
}
