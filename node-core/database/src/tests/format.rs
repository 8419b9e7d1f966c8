//! Other formats: any that this version cannot migrate is refused.

use std::fs;

use tokio::sync::mpsc;

use super::{A, Folder, edit, event, open, started, wait_until_closed};
use crate::{
    QuarantineDatabaseError, Store, StoreError,
    open::writer_options,
    outdated_format, quarantine_later_stores,
    sql::{self, ConnectOptions as _, Connection as _},
};

#[tokio::test]
async fn database_of_any_other_format_is_refused_and_left_unchanged() {
    for (found, change) in [(99, "PRAGMA user_version = 99"), (3, "PRAGMA user_version = 3")] {
        let folder = folder_with_one_event().await;
        edit(&folder.database(), change).await;
        let before = fs::read(folder.database()).unwrap();

        assert_eq!(refused_format(&folder).await, found);

        assert_eq!(fs::read(folder.database()).unwrap(), before);
    }
}

#[tokio::test]
async fn outdated_format_is_found_in_the_database_and_in_its_log() {
    let current = folder_with_one_event().await;
    assert_eq!(outdated_format(&current.database()), None);

    let folder = Folder::new();
    let path = folder.database();
    let mut connection = writer_options(&path).connect().await.unwrap();
    assert_eq!(outdated_format(&path), None, "an empty database has no format");

    sql::raw_sql("PRAGMA user_version = 7")
        .execute(&mut connection)
        .await
        .unwrap();
    assert_eq!(outdated_format(&path), Some(7));

    connection.close().await.unwrap();
    assert_eq!(outdated_format(&path), Some(7));
}

#[tokio::test]
async fn recovery_file_of_another_format_is_refused_and_left_unchanged() {
    let folder = folder_with_one_event().await;
    let recovery = folder.database().with_file_name("recovery");
    let mut bytes = fs::read(&recovery).unwrap();
    bytes[8] = 99;
    let sum = blake3::hash(&bytes[8..]);
    bytes[..8].copy_from_slice(&sum.as_bytes()[..8]);
    fs::write(&recovery, &bytes).unwrap();

    assert_eq!(refused_format(&folder).await, 99);

    assert_eq!(fs::read(&recovery).unwrap(), bytes);
}

#[tokio::test]
async fn stores_stay_unless_they_are_later_and_members_can_refill_them() {
    let folder = folder_with_one_event().await;
    let path = folder.database();
    let [group, target] = ["group", "later"].map(|name| path.with_file_name(name));
    edit(&path, "PRAGMA user_version = 99").await;
    let current = folder_with_one_event().await;

    let readable = quarantine_later_stores(&current.database(), &group, A, &target).await;
    let alone = quarantine_later_stores(&path, &group, A, &target).await;

    assert!(matches!(readable, Err(QuarantineDatabaseError::NotLater)), "{readable:?}");
    assert!(matches!(alone, Err(QuarantineDatabaseError::NoMembers)), "{alone:?}");
    assert!(path.exists() && current.database().exists() && !target.exists());
}

pub(super) async fn folder_with_one_event() -> Folder {
    let folder = Folder::new();
    let (mut store, _) = open(&folder.database()).await;
    store.append(1, vec![event(A, 1, 10, started())]).await;
    store.notifications(1).await;
    store.close().await;
    wait_until_closed(&folder.database()).await;
    folder
}

/// Returns the format for which a database is refused.
pub(super) async fn refused_format(folder: &Folder) -> i64 {
    let result = Store::open(&folder.database(), A, mpsc::channel(1).0).await;
    let Err(StoreError::Format { found, .. }) = result else {
        panic!("{result:?}")
    };
    found
}
