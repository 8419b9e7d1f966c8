//! Retention deletes old events, and only those.

use covey_node_logic::{
    message::SeqRange,
    outbox::{Expiry, StoreRecord},
};
use covey_types::{
    Wall,
    event::{AppEvent, EventKind},
};

use super::{A, B, Folder, TestStore, event, follow::drop_before, open, query::report, started};
use crate::StoreEvent;

#[tokio::test]
async fn expired_events_are_deleted_oldest_first() {
    let folder = Folder::new();
    let (mut store, _) = open(&folder.database()).await;
    // The fourth event of `A` was stamped by a clock that was behind.
    let events = [1, 2, 9, 3, 10]
        .into_iter()
        .zip(1..)
        .map(|(wall, seq)| event(A, seq, wall, started()));
    store
        .append(1, events.chain([event(B, 1, 20, started())]).collect())
        .await;
    store.notifications(1).await;

    let expiry = Expiry { before: Wall(5), bytes: u64::MAX, own: (B, 0) };
    store.store.drop_events(expiry).await;

    let firsts = vec![(A, 3)];
    assert_eq!(store.notifications(1).await, [StoreEvent::Dropped { firsts, more: true }]);
    store.close().await;
    let (_store, loaded) = open(&folder.database()).await;
    let extents = [(A, SeqRange { first: 3, last: 5 }), (B, SeqRange::up_to(1))];
    assert_eq!(loaded.event_extents, extents.into());
}

#[tokio::test]
async fn numbers_are_not_reused_after_all_events_are_deleted() {
    let folder = Folder::new();
    let (mut store, _) = open(&folder.database()).await;
    store
        .append(1, (1..=3).map(|seq| event(A, seq, seq, started())).collect())
        .await;
    store.notifications(1).await;
    drop_before(&mut store, 100).await;
    store.close().await;

    let (_store, loaded) = open(&folder.database()).await;

    assert_eq!(loaded.event_extents, [(A, SeqRange { first: 4, last: 3 })].into());
    assert!(loaded.events.is_empty());
}

#[tokio::test]
async fn unreplicated_own_events_are_kept_regardless_of_size() {
    let folder = Folder::new();
    let (mut store, _) = open(&folder.database()).await;
    store
        .append(1, (1..=9).map(|seq| event(A, seq, seq, started())).collect())
        .await;
    store.notifications(1).await;

    let first_seqs = shrink(&mut store, Expiry { before: Wall(99), bytes: 0, own: (A, 4) }).await;

    assert_eq!(first_seqs.last(), Some(&(A, 5)));
    assert_eq!(store.store.event_statistics().await.unwrap().origins[0].first, 5);
}

#[tokio::test]
async fn events_stay_within_the_size_limit_and_the_file_shrinks() {
    const LIMIT: u64 = 4 << 20;
    let folder = Folder::new();
    let (mut store, _) = open(&folder.database()).await;
    for batch in 0..30_u64 {
        let events =
            (1..=1_000).map(|i| event(A, batch * 1_000 + i, batch * 1_000 + i, large_event()));
        store.append(batch, events.collect()).await;
    }
    store.notifications(30).await;
    assert!(store.store.event_statistics().await.unwrap().bytes > 2 * LIMIT);

    let expiry = Expiry { before: Wall(0), bytes: LIMIT, own: (A, u64::MAX) };
    let first_seqs = shrink(&mut store, expiry).await;

    let statistics = store.store.event_statistics().await.unwrap();
    assert!(statistics.bytes <= LIMIT, "{statistics:?}");
    assert!(statistics.bytes >= LIMIT - LIMIT / 10, "{statistics:?}");
    assert_eq!(statistics.origins[0].last, 30_000);
    assert_eq!(Some(&(A, statistics.origins[0].first)), first_seqs.last());
    store.close().await;
    let file_size = std::fs::metadata(folder.database()).unwrap().len();
    assert!(file_size <= LIMIT + LIMIT / 10, "{file_size}");
    let (store, _) = open(&folder.database()).await;
    assert_eq!(store.store.check_events().await.unwrap().faults, Vec::<String>::new());
}

#[tokio::test]
async fn growth_is_reported_once_until_retention_has_run() {
    let folder = Folder::new();
    let (mut store, _) = open(&folder.database()).await;
    let expiry = Expiry { before: Wall(0), bytes: 1 << 20, own: (A, 0) };
    store.store.drop_events(expiry).await;
    store.notifications(1).await;

    for seq in 1..=1_000 {
        store.append(seq, vec![event(A, seq, seq, large_event())]).await;
    }

    let notifications = store.notifications(1_001).await;
    assert_eq!(
        notifications
            .iter()
            .filter(|report| **report == StoreEvent::Grown)
            .count(),
        1
    );
}

#[tokio::test]
async fn events_that_are_gone_everywhere_leave_no_gap() {
    let folder = Folder::new();
    let (mut store, _) = open(&folder.database()).await;
    store
        .append(1, (1..=3).map(|seq| event(B, seq, seq, started())).collect())
        .await;
    let start = StoreRecord::EventsFrom { origin: B, first: 8 };
    store.append(2, vec![start, event(B, 8, 8, started())]).await;
    store.notifications(2).await;

    assert_eq!(store.store.check_events().await.unwrap().faults, Vec::<String>::new());
    store.close().await;
    let (_store, loaded) = open(&folder.database()).await;
    assert_eq!(loaded.event_extents, [(B, SeqRange { first: 8, last: 8 })].into());
}

/// Applies retention until nothing more expires. Returns the new first sequence numbers of all
/// `Dropped` reports.
async fn shrink(store: &mut TestStore, expiry: Expiry) -> Vec<(covey_types::NodeId, u64)> {
    let mut first_seqs = Vec::new();
    loop {
        store.store.drop_events(expiry).await;
        for notification in store.notifications(1).await {
            match notification {
                StoreEvent::Dropped { firsts, more } => {
                    first_seqs.extend(firsts);
                    if !more {
                        return first_seqs;
                    }
                }
                StoreEvent::Grown => {}
                StoreEvent::Appended { .. }
                | StoreEvent::Failed { .. }
                | StoreEvent::Recovered
                | StoreEvent::Overrun => panic!("{notification:?}"),
            }
        }
    }
}

fn large_event() -> EventKind {
    let EventKind::Reported(report) = report("shop.order") else {
        panic!("not reported")
    };
    let body = serde_json::json!({ "text": "x".repeat(200) });
    EventKind::Reported(AppEvent { body: body.as_object().cloned().unwrap().into(), ..report })
}
