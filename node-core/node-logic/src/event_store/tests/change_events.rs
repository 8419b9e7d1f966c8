//! Events derived from changes of the cluster state.

use std::{sync::Arc, time::Duration};

use covey_types::{
    event::{EventKind, EventRecord},
    ids::{Name, NodeId},
};

use super::{ME, OTHER, Stamp, Store, Wall};
use crate::{
    event_store::StoreContext,
    message::{EventBatch, SeqRange},
};

/// Origin of these events: the Raft group, not a node.
const GROUP: NodeId = NodeId([7; 32]);

#[test]
fn duplicate_change_is_stored_once_and_not_pushed() {
    let mut store = Store::new();
    store.apply_changes(&[1, 2]);
    store.apply_changes(&[2, 3]);
    store.receive(vec![change(3)]);

    assert_eq!(numbers(&store.sync()), [1, 2, 3]);
    assert_eq!(store.finish_step(StoreContext::PeerUp), []);
    assert!(store.take_messages().is_empty(), "no peer is notified");
    assert!(
        store.take_publications().is_empty(),
        "the other nodes derive the same events themselves"
    );
}

#[test]
fn change_received_from_a_peer_is_not_stored_again() {
    let mut store = Store::new();
    store.receive(vec![change(1), change(2)]);

    store.apply_changes(&[1, 2, 3]);

    assert_eq!(numbers(&store.sync()), [1, 2, 3]);
}

#[test]
fn changes_after_a_gap_wait_for_those_of_peers() {
    let mut store = Store::new();
    store.apply_changes(&[4, 5]);
    assert!(store.sync().is_empty());

    store.advance(Duration::from_secs(2));
    let range = SeqRange::up_to(4);
    let events = (1..=3).map(change).collect();
    store.events.on_chunk(
        store.now,
        OTHER,
        EventBatch { origin: GROUP, held: range, events },
        &mut store.out,
    );

    assert_eq!(numbers(&store.sync()), [1, 2, 3, 4, 5]);
    assert_eq!(store.events.ranges()[&GROUP], SeqRange::up_to(5));
}

#[test]
fn unfilled_gap_is_skipped() {
    let mut store = Store::new();
    store.apply_changes(&[4, 5]);
    let due = store.events.next_timeout().unwrap();
    store.advance(Duration::from_secs(3));
    assert!(due <= store.now.at);

    store.events.on_timeout(store.now, &mut store.out);

    assert_eq!(numbers(&store.sync()), [4, 5]);
    assert_eq!(store.events.ranges()[&GROUP], SeqRange { first: 4, last: 5 });
}

impl Store {
    fn apply_changes(&mut self, numbers: &[u64]) {
        let events = numbers.iter().copied().map(change).collect();
        self.events.on_log_events(self.now, events, &mut self.out);
    }
}

fn change(seq: u64) -> Arc<EventRecord> {
    let stamp = Stamp { wall: Wall(seq), counter: 0, node: GROUP };
    let kind = EventKind::CounterCreated { counter: Name::new("hits").unwrap() };
    Arc::new(EventRecord { origin: GROUP, seq, stamp, actor: Some(ME), payload: kind })
}

fn numbers(events: &[Arc<EventRecord>]) -> Vec<u64> {
    events.iter().map(|event| event.seq).collect()
}
