//! Detection of corrupted events.

use super::{A, Folder, event, open, query::report, started};
use crate::{
    open::writer_options,
    sql::{self, ConnectOptions as _},
};

#[tokio::test]
async fn intact_events_have_no_faults() {
    let folder = Folder::new();
    let (mut store, _) = open(&folder.database()).await;
    store
        .append(1, vec![event(A, 1, 1, started()), event(A, 2, 2, report("a.b"))])
        .await;
    store.notifications(1).await;

    let check = store.store.check_events().await.unwrap();

    assert_eq!((check.events, check.faults), (2, Vec::new()));
}

#[tokio::test]
async fn check_reports_every_kind_of_damage() {
    for (damage, expected_text) in [
        ("DELETE FROM event WHERE seq = 2", "should be there"),
        ("UPDATE event SET fact = '{' WHERE seq = 2", "is not what was written"),
        ("UPDATE event SET fact = '{', sum = NULL WHERE seq = 2", "is no event"),
        ("UPDATE event SET wall = 3 WHERE seq = 2", "is not what was written"),
        ("UPDATE event SET actor = origin WHERE seq = 2", "is not what was written"),
        ("UPDATE event SET kind = 2 WHERE seq = 1", "do not match its content"),
        ("UPDATE event SET correlation = 'x' WHERE seq = 2", "do not match its content"),
        ("UPDATE node SET last = 9", "should be there"),
    ] {
        let folder = Folder::new();
        let (mut store, _) = open(&folder.database()).await;
        let events = vec![
            event(A, 1, 1, report("a.b")),
            event(A, 2, 2, report("a.c")),
            event(A, 3, 3, report("a.b")),
        ];
        store.append(1, events).await;
        store.notifications(1).await;
        edit_while_open(&folder, damage).await;

        let check = store.store.check_events().await.unwrap();

        assert!(
            check.faults.iter().any(|fault| fault.contains(expected_text)),
            "{damage}: {check:?}"
        );
    }
}

/// Edits the database while the store is open, to simulate bit rot.
async fn edit_while_open(folder: &Folder, sql: &'static str) {
    let mut connection = writer_options(&folder.database()).connect().await.unwrap();
    sql::raw_sql(sql).execute(&mut connection).await.unwrap();
    sql::Connection::close(connection).await.unwrap();
}
