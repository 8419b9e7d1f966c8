//! Recovery after the loss of a disk: events come back from peers, and no number is reused.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use covey_types::ids::NodeId;

use super::{
    Effect, EventBatch, EventClass, EventKind, EventRecord, EventStore, ME, Message, OTHER,
    Publication, Retention, SeqRange, Store, StoreContext, StoreRecord, SyncMessage, THIRD, event,
    report,
};
use crate::message::Digest;

/// Numbers up to 32 may have been used. Peers hold those up to 3.
#[test]
fn own_events_are_recovered_and_numbering_continues_above_them() {
    let mut store = store_numbering_from(33);
    store.append(started());
    assert_eq!(store.sync(), [], "no event has a sequence number yet");

    store.receive_digest(OTHER, 3);
    let request = SyncMessage::WantEvents { origin: ME, from: 1 };
    assert_eq!(store.take_messages(), [(OTHER, Message::Repair(request))]);
    store.receive_batch(OTHER, (1..=3).map(|seq| event(ME, seq, None)).collect());
    assert_eq!(numbers(&store.sync()), [1, 2, 3]);
    store.wait(Duration::from_secs(3));

    let new_events = store.sync();
    assert_eq!(numbers(&new_events), [33, 34]);
    assert_eq!(new_events[0].payload, EventKind::EventsLost { from: 4, to: 32 });
    assert_eq!(new_events[1].payload, started());
    store.advance(Duration::from_secs(1));
    store.events.on_timeout(store.now, &mut store.out);
    let Some(Publication::Events(pushed_events)) = store.take_publications().pop() else {
        panic!("not pushed")
    };
    assert_eq!(numbers(&pushed_events), [33, 34], "regained events are not pushed again");
}

#[test]
fn numbering_skips_ahead_if_no_peer_has_own_events() {
    for (context, wait_s) in [(StoreContext::Single, 0), (StoreContext::PeersDown, 10)] {
        let mut store = store_numbering_from(33);
        store.append(started());
        store.advance(Duration::from_secs(wait_s));

        store.finish_step(context);

        let records = store.records();
        assert!(
            records.contains(&StoreRecord::EventsFrom { origin: ME, first: 33 }),
            "{records:?}"
        );
        assert_eq!(store.events.ranges()[&ME], SeqRange { first: 33, last: 34 });
    }
}

#[test]
fn numbering_is_unchanged_if_nothing_was_lost() {
    let mut store = store_numbering_from(1);

    store.report(vec![report()], EventClass::Local).unwrap();

    assert_eq!(numbers(&store.sync()), [1]);
}

/// An event is published only after it is on disk. If a peer has an event that this disk lacks, the
/// disk has therefore lost its tail.
#[test]
fn disk_that_lost_its_latest_events_fetches_them_and_continues() {
    let mut store = store_numbering_from(1);
    store.append(started());
    store.sync();
    store.receive_ack(OTHER, 1);
    store.receive_digest(THIRD, 1);
    assert!(
        store.take_reported_losses().is_empty(),
        "the peers have no events that this node lacks"
    );

    store.receive_ack(OTHER, 3);
    store.receive_digest(THIRD, 3);
    store.append(started());
    store.receive_batch(THIRD, vec![event(ME, 2, None)]);

    assert_eq!(store.take_reported_losses(), [3], "the loss is reported once");
    assert_eq!(numbers(&store.sync()), [2]);
    store.wait(Duration::from_secs(3));
    let new_events = store.sync();
    assert_eq!(numbers(&new_events), [4, 5]);
    assert_eq!(new_events[0].payload, EventKind::EventsLost { from: 3, to: 3 });
}

/// A known loss of a disk is not reported again.
#[test]
fn own_events_under_recovery_are_not_reported_missing() {
    let mut store = store_numbering_from(33);

    store.receive_ack(OTHER, 3);
    store.receive_digest(OTHER, 3);

    assert!(store.take_reported_losses().is_empty());
}

/// A member that holds more events keeps them, and one that holds fewer fetches the missing ones.
#[test]
fn peers_keep_their_events_from_before_a_loss() {
    for (stored_count, is_accepted) in [(5, true), (3, true), (2, false)] {
        let mut store = Store::new();
        store.receive((1..=stored_count).map(|seq| event(OTHER, seq, None)).collect());
        store.sync();

        store.receive(vec![loss_event(OTHER, 4, 33), event(OTHER, 34, None)]);

        let last = if is_accepted { 34 } else { stored_count };
        assert_eq!(store.events.ranges()[&OTHER], SeqRange { first: 1, last }, "{stored_count}");
        let request = Message::Repair(SyncMessage::WantEvents { origin: OTHER, from: 3 });
        assert_eq!(store.take_messages().contains(&(OTHER, request)), !is_accepted);
        let records = store.records();
        let is_skip = |record: &StoreRecord| matches!(record, StoreRecord::EventsFrom { .. });
        assert!(!records.iter().any(is_skip), "nothing is dropped: {records:?}");
    }
}

#[test]
fn new_node_accepts_a_loss_event_as_the_first_event() {
    let mut store = Store::new();

    store.receive(vec![loss_event(THIRD, 1, 33)]);

    assert_eq!(store.events.ranges()[&THIRD], SeqRange { first: 33, last: 33 });
}

fn store_numbering_from(from: u64) -> Store {
    let mut store = Store::new();
    let events = EventStore::new(store.now, ME, BTreeMap::new(), Vec::new(), Retention::default());
    store.events = events.with_next_number(store.now, from);
    store
}

fn loss_event(origin: NodeId, from: u64, seq: u64) -> Arc<EventRecord> {
    let template = EventRecord::clone(&event(origin, seq, None));
    Arc::new(EventRecord { payload: EventKind::EventsLost { from, to: seq - 1 }, ..template })
}

fn started() -> EventKind {
    EventKind::NodeStarted { version: String::new() }
}

fn numbers(events: &[Arc<EventRecord>]) -> Vec<u64> {
    events.iter().map(|event| event.seq).collect()
}

impl Store {
    pub(super) fn append(&mut self, kind: EventKind) {
        self.events.append(self.now, None, kind, &mut self.out);
    }

    fn receive_digest(&mut self, from: NodeId, last: u64) {
        let digest = Digest { events: [(ME, SeqRange::up_to(last))].into(), ..Digest::default() };
        self.events.on_digest(self.now, from, &digest, &mut self.out);
    }

    fn receive_batch(&mut self, from: NodeId, events: Vec<Arc<EventRecord>>) {
        let range = SeqRange::up_to(events.last().unwrap().seq);
        let batch = EventBatch { origin: ME, held: range, events };
        self.events.on_chunk(self.now, from, batch, &mut self.out);
    }

    fn wait(&mut self, span: Duration) {
        self.finish_step(StoreContext::PeerUp);
        assert_eq!(self.sync(), [], "the store waits for more events");
        self.advance(span);
        self.finish_step(StoreContext::PeerUp);
    }

    fn take_reported_losses(&mut self) -> Vec<u64> {
        self.collect_effects();
        let last = |effect| {
            if let Effect::OwnEventsLost { last } = effect {
                Some(last)
            } else {
                None
            }
        };
        std::mem::take(&mut self.effects)
            .into_iter()
            .filter_map(last)
            .collect()
    }

    fn records(&mut self) -> Vec<StoreRecord> {
        self.out.take_records()
    }
}
