//! Other formats: an earlier one is migrated, and any other is refused.

use std::fs;

use tokio::sync::mpsc;

use super::{A, Folder, SeqRange, closed, edit, event, open, started};
use crate::{
    Store, StoreError,
    open::writing,
    schema::{FORMAT, STEPS, apply_migrations, copy_of, format},
    sql::{self, ConnectOptions as _, Connection as _},
};

/// The next format has one more migration. Restoring the backup, without the newer recovery file,
/// restores the old database.
#[tokio::test]
async fn database_is_migrated_and_backed_up() {
    let folder = with_an_event().await;
    let path = folder.database();
    let copy = copy_of(&path, FORMAT);
    fs::write(&copy, "left by an earlier update").unwrap();
    let steps: Vec<_> =
        STEPS.iter().copied().chain(["ALTER TABLE node ADD COLUMN tide INTEGER"]).collect();

    for _ in 0..2 {
        let mut connection = writing(&path).connect().await.unwrap();
        apply_migrations(&mut connection, &path, &steps).await.unwrap();
        assert_eq!(format(&mut connection).await.unwrap(), FORMAT + 1);
        let tides = "SELECT count(*) FROM event JOIN node ON node.id = origin WHERE tide IS NULL";
        let events: i64 = sql::query_scalar(tides).fetch_one(&mut connection).await.unwrap();
        assert_eq!(events, 1);
        connection.close().await.unwrap();
    }

    assert_eq!(refused(&folder).await, FORMAT + 1);
    fs::rename(copy, &path).unwrap();
    fs::remove_file(path.with_file_name("recovery")).unwrap();
    let (_store, loaded) = open(&path).await;
    assert_eq!(loaded.event_extents, [(A, SeqRange::up_to(1))].into());
}

#[tokio::test]
async fn database_of_any_other_format_is_refused_and_left_unchanged() {
    for (found, change) in [(99, "PRAGMA user_version = 99"), (3, "PRAGMA user_version = 3")] {
        let folder = with_an_event().await;
        edit(&folder.database(), change).await;
        let before = fs::read(folder.database()).unwrap();

        assert_eq!(refused(&folder).await, found);

        assert_eq!(fs::read(folder.database()).unwrap(), before);
    }
}

#[tokio::test]
async fn recovery_file_of_another_format_is_refused_and_left_unchanged() {
    let folder = with_an_event().await;
    let recovery = folder.database().with_file_name("recovery");
    let mut bytes = fs::read(&recovery).unwrap();
    bytes[8] = 99;
    let sum = blake3::hash(&bytes[8..]);
    bytes[..8].copy_from_slice(&sum.as_bytes()[..8]);
    fs::write(&recovery, &bytes).unwrap();

    assert_eq!(refused(&folder).await, 99);

    assert_eq!(fs::read(&recovery).unwrap(), bytes);
}

async fn with_an_event() -> Folder {
    let folder = Folder::new();
    let (mut store, _) = open(&folder.database()).await;
    store.append(1, vec![event(A, 1, 10, started())]).await;
    store.notifications(1).await;
    store.close().await;
    closed(&folder.database()).await;
    folder
}

/// Returns the format for which a database is refused.
async fn refused(folder: &Folder) -> i64 {
    let refused = Store::open(&folder.database(), A, mpsc::channel(1).0).await;
    let Err(StoreError::Format { found, .. }) = refused else { panic!("{refused:?}") };
    found
}
