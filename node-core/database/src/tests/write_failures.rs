//! Store whose disk rejects writes for a while.

use std::time::Duration;

use covey_node_logic::message::SeqRange;
use covey_types::Ticket;
use tokio::{sync::mpsc, time::timeout};

use super::{
    A, Folder, Store, StoreEvent, TestStore, appended, event, open, started, writer_options,
};
use crate::sql::{self, ConnectOptions as _, Connection as _};

/// Appends fail while another process locks the database. They are written in order and
/// acknowledged once the lock is released.
#[tokio::test]
async fn failed_write_is_retried_when_the_disk_recovers() {
    let folder = Folder::new();
    let options = writer_options(&folder.database()).busy_timeout(Duration::from_millis(10));
    let (events, receiver) = mpsc::channel(16);
    let (store, _) =
        Store::open_with(&folder.database(), A, events, |_| options, crate::schema::STEPS)
            .await
            .unwrap();
    let mut store = TestStore { store, receiver };
    let mut blocker = writer_options(&folder.database()).connect().await.unwrap();
    sql::raw_sql("BEGIN IMMEDIATE").execute(&mut blocker).await.unwrap();

    store.append(1, vec![event(A, 1, 1, started())]).await;
    store.append(2, vec![event(A, 2, 2, started())]).await;
    for (ticket, notification) in [1, 2].into_iter().zip(store.notifications(2).await) {
        assert!(
            matches!(&notification, StoreEvent::Failed { ticket: actual, .. } if *actual == Ticket(ticket))
        );
    }
    assert!(store.store.fault().is_some());
    sql::raw_sql("ROLLBACK").execute(&mut blocker).await.unwrap();
    blocker.close().await.unwrap();

    assert_eq!(store.notifications(3).await, [appended(1), appended(2), StoreEvent::Recovered]);
    assert!(store.store.fault().is_none());
    store.append(3, vec![event(A, 3, 3, started())]).await;
    assert_eq!(store.notifications(1).await, [appended(3)]);
    store.close().await;
    let (_store, loaded) = open(&folder.database()).await;
    assert_eq!(loaded.event_extents.get(&A), Some(&SeqRange::up_to(3)));
}

#[tokio::test]
async fn steady_jobs_do_not_postpone_the_retry() {
    let folder = Folder::new();
    let options = writer_options(&folder.database()).busy_timeout(Duration::from_millis(10));
    let (events, receiver) = mpsc::channel(16);
    let (store, _) =
        Store::open_with(&folder.database(), A, events, |_| options, crate::schema::STEPS)
            .await
            .unwrap();
    let mut store = TestStore { store, receiver };
    let mut blocker = writer_options(&folder.database()).connect().await.unwrap();
    sql::raw_sql("BEGIN IMMEDIATE").execute(&mut blocker).await.unwrap();
    store.append(1, vec![event(A, 1, 1, started())]).await;
    assert!(matches!(store.notifications(1).await[..], [StoreEvent::Failed { .. }]));
    sql::raw_sql("ROLLBACK").execute(&mut blocker).await.unwrap();
    blocker.close().await.unwrap();

    let send_jobs = async {
        while store.store.fault().is_some() {
            store.store.flush().await;
        }
    };
    timeout(Duration::from_secs(60), send_jobs)
        .await
        .expect("the write is retried");

    assert_eq!(store.notifications(2).await, [appended(1), StoreEvent::Recovered]);
}

#[tokio::test]
async fn damaged_database_issues_no_incarnation() {
    let folder = Folder::new();
    let (store, _) = open(&folder.database()).await;

    store.store.on_damage("a bad page".to_owned());

    assert!(store.next_incarnation().await.is_err());
}

/// One event above the limit of pending writes is reported as an overflow. No event is lost.
#[tokio::test]
async fn pending_writes_are_bounded() {
    const MAX_PENDING: u64 = 200_000;
    let folder = Folder::new();
    let options = writer_options(&folder.database()).busy_timeout(Duration::from_millis(10));
    let (events, receiver) = mpsc::channel(16);
    let (store, _) =
        Store::open_with(&folder.database(), A, events, |_| options, crate::schema::STEPS)
            .await
            .unwrap();
    let mut store = TestStore { store, receiver };
    let mut blocker = writer_options(&folder.database()).connect().await.unwrap();
    sql::raw_sql("BEGIN IMMEDIATE").execute(&mut blocker).await.unwrap();

    store
        .append(1, (1..=MAX_PENDING).map(|seq| event(A, seq, seq, started())).collect())
        .await;
    assert!(matches!(store.notifications(1).await[..], [StoreEvent::Failed { .. }]));
    store.append(2, vec![event(A, MAX_PENDING + 1, 1, started())]).await;

    let notifications = store.notifications(2).await;
    assert!(
        matches!(notifications[..], [StoreEvent::Failed { .. }, StoreEvent::Overrun]),
        "{notifications:?}"
    );
    sql::raw_sql("ROLLBACK").execute(&mut blocker).await.unwrap();
    blocker.close().await.unwrap();
    assert_eq!(store.notifications(3).await, [appended(1), appended(2), StoreEvent::Recovered]);
    store.close().await;
    let (_store, loaded) = open(&folder.database()).await;
    assert_eq!(loaded.event_extents.get(&A), Some(&SeqRange::up_to(MAX_PENDING + 1)));
}
