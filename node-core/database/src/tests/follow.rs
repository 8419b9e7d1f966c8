//! Following events from a position.

use std::collections::BTreeSet;

use covey_node_logic::outbox::Expiry;
use covey_types::{NodeId, Wall};

use super::{A, B, Folder, TestStore, event, open, started};
use crate::{Edge, EventGap, FollowPosition, StoreEvent};

#[tokio::test]
async fn follower_gets_each_event_once_while_more_arrive() {
    let folder = Folder::new();
    let (mut store, _) = open(&folder.database()).await;
    let mut position = FollowPosition::default();
    let mut event_ids = Vec::new();

    for round in 0..20_u64 {
        // The events of `B` arrive late: their stamps are earlier than those that the follower has
        // read.
        let events = (1..=7).map(|i| event(A, round * 7 + i, 1_000 + round, started()));
        let late_events = (1..=3).map(|i| event(B, round * 3 + i, 1 + round, started()));
        store.append(round, events.chain(late_events).collect()).await;
        store.notifications(1).await;
        let page = store.store.follow_events(&position, 8).await.unwrap();
        assert!(page.gaps.is_empty());
        event_ids.extend(page.events.iter().map(|event| (event.origin, event.seq)));
        // A follower stores its position as text.
        position = page.position.to_string().parse().unwrap();
    }
    loop {
        let page = store.store.follow_events(&position, 8).await.unwrap();
        event_ids.extend(page.events.iter().map(|event| (event.origin, event.seq)));
        position = page.position;
        if !page.more {
            break;
        }
    }

    assert_eq!(event_ids.len(), 200);
    assert_eq!(event_ids.iter().collect::<BTreeSet<_>>().len(), 200);
    for node in [A, B] {
        let seqs = event_ids
            .iter()
            .filter(|(origin, _)| *origin == node)
            .map(|(_, seq)| *seq);
        assert!(seqs.is_sorted(), "{node:?}");
    }
    assert_eq!(position, store.store.event_position(Edge::Newest).await.unwrap());
}

#[tokio::test]
async fn dropped_events_are_reported_as_a_gap() {
    let folder = Folder::new();
    let (mut store, _) = open(&folder.database()).await;
    store
        .append(1, (1..=9).map(|seq| event(A, seq, seq, started())).collect())
        .await;
    store
        .append(2, (1..=2).map(|seq| event(B, seq, seq, started())).collect())
        .await;
    store.notifications(2).await;

    drop_before(&mut store, 5).await;

    let old_position: FollowPosition = [(A, 1)].into_iter().collect();
    let page = store.store.follow_events(&old_position, 100).await.unwrap();
    let gaps = [EventGap { origin: A, from: 2, to: 4 }, EventGap { origin: B, from: 1, to: 2 }];
    assert_eq!(page.gaps.iter().copied().collect::<BTreeSet<_>>(), gaps.into());
    assert_eq!(page.events.iter().map(|event| event.seq).collect::<Vec<_>>(), [5, 6, 7, 8, 9]);
    let next_page = store.store.follow_events(&page.position, 100).await.unwrap();
    assert_eq!((next_page.events.len(), next_page.gaps.len()), (0, 0));
    let oldest = store.store.event_position(Edge::Oldest).await.unwrap();
    assert_eq!((oldest.last(A), oldest.last(B)), (4, 2));
}

#[tokio::test]
async fn follower_wakes_when_events_are_written() {
    let folder = Folder::new();
    let (store, _) = open(&folder.database()).await;
    let mut changes = store.store.subscribe_events();

    store.append(1, vec![event(A, 1, 1, started())]).await;
    changes.changed().await.unwrap();

    let page = store
        .store
        .follow_events(&FollowPosition::default(), 9)
        .await
        .unwrap();
    assert_eq!(page.events.len(), 1);
}

#[test]
fn invalid_position_is_refused() {
    for text in ["", "?", "AAAA", "oldest"] {
        assert!(text.parse::<FollowPosition>().is_err(), "{text}");
    }
    let position: FollowPosition = [(NodeId([4; 32]), 7), (A, 0)].into_iter().collect();
    assert_eq!(position.to_string().parse(), Ok(position));
}

/// Deletes the events that are stamped before `wall`, and waits for the report.
pub(super) async fn drop_before(store: &mut TestStore, wall: u64) {
    let expiry = Expiry { before: Wall(wall), bytes: u64::MAX, own: (A, u64::MAX) };
    store.store.drop_events(expiry).await;
    assert!(matches!(store.notifications(1).await[..], [StoreEvent::Dropped { .. }]));
}
